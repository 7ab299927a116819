package overview_test

import (
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/observe/overview"
)

func TestFutureIDsAreNamedButHealthy(t *testing.T) {
	r := newShop(func(r *overview.Report) {
		r.FutureStreams = []stats.FutureStream{{Stream: "orders"}, {Database: 2, Stream: "jobs"}}
	})
	if text := findingsText(r); !strings.Contains(text, "in the future in orders and jobs (db2).") || !strings.HasPrefix(r.Sentence, "Healthy") {
		t.Errorf("%s %s", r.Sentence, text)
	}
}

func TestReplacedSnapshotsAreReportedForAnHour(t *testing.T) {
	for age, want := range map[time.Duration]bool{time.Minute: true, time.Hour: false} {
		r := newShop(func(r *overview.Report) { r.Nodes[1].SnapshotsLost = r.At.Add(-age) })
		if text := findingsText(r); strings.Contains(text, "has replaced them") != want {
			t.Errorf("after %v: %q, want a report: %v", age, text, want)
		}
		if !strings.HasPrefix(r.Sentence, "Healthy") {
			t.Errorf("after %v: %s", age, r.Sentence)
		}
	}
}

func TestNewestBackupDoesNotDependOnSystemClocks(t *testing.T) {
	r := shop()
	set := func(n *overview.Node, file string, ahead, age time.Duration) {
		n.Clocks.Now = r.At.Add(ahead)
		n.Backups = stats.BackupStatus{Every: 3600, File: file, Last: n.Clocks.Now.Add(-age)}
	}
	set(&r.Nodes[0], "old", 0, time.Hour)
	set(&r.Nodes[1], "old", 24*time.Hour, time.Hour)
	set(&r.Nodes[2], "new", -24*time.Hour, time.Minute)
	if b := r.Backups(); b.File != "new" || r.At.Sub(b.Last) != time.Minute {
		t.Errorf("%s, %v old", b.File, r.At.Sub(b.Last))
	}
}
