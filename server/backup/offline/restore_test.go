package offline_test

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/control"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/partitions/fsm"
	"github.com/millrace-io/millrace/storage/snapshot"
	"github.com/millrace-io/millrace/storage/vfs"
)

var (
	discard = slog.New(slog.DiscardHandler)
	table   = control.NewTable()
)

// backupOf returns a backup of one partition that has just run the commands. edit may be nil.
func backupOf(t *testing.T, edit func(*backup.Head), lines ...string) string {
	t.Helper()
	head := backup.Head{Level: table.Level(), Partitions: 1, Databases: 16, Moment: time.Now()}
	applied := replication.Head{Level: head.Level, Time: head.Moment.UnixMilli(), Index: 1}
	m := commands.NewMachine(table, head.Databases, discard)
	m.AtLevel(head.Level)
	m.Begin(applied.Index, applied.Time)
	for _, line := range lines {
		args := bytes.Fields([]byte(line))
		command, err := table.Find(args)
		must.OK(t, err)
		if reply, _ := m.Apply(commands.Request{Command: command, Args: args, Proto: wire.RESP2}, 0, nil); reply[0] == '-' {
			t.Fatalf("%s: %s", line, reply)
		}
	}
	if edit != nil {
		edit(&head)
	}
	var file strings.Builder
	w, err := backup.NewWriter(&file, head)
	must.OK(t, err)
	must.OK(t, errors.Join(w.Partition(0, applied.Index), applied.Write(w), m.State().View().Snapshot(w), w.Close()))
	return file.String()
}

// restored restores a backup into an existing empty directory.
func restored(t *testing.T, file string, o offline.RestoreOptions) (dir string) {
	t.Helper()
	dir = t.TempDir()
	_, err := offline.Restore(strings.NewReader(file), dir, o)
	must.OK(t, err)
	return dir
}

// firstState returns the state of partition 0 in a new directory.
func firstState(t *testing.T, fs vfs.FS, dir string) *keyspace.State {
	t.Helper()
	store, err := snapshot.OpenReadOnly(fs, dir, 1)
	must.OK(t, err)
	r, err := store.Open(store.Newest())
	must.OK(t, err)
	state, err := fsm.StateIn(r)
	must.OK(t, errors.Join(err, r.Close()))
	return state
}

func TestRestoreRejectsUnusableFiles(t *testing.T) {
	whole := backupOf(t, nil, "SET k v")
	for _, row := range []struct{ name, file, want string }{
		{"truncated", whole[:len(whole)-9], fmt.Sprintf("use an earlier one): truncated after %d bytes", len(whole)-9)},
		{"RDB", "REDIS0010", "not a Millrace backup but a Redis RDB file"},
		{"compressed", "\x1f\x8b", "not a Millrace backup: if the file is compressed or encrypted, decompress or decrypt it first"},
		{"later format", "MILLRACE BACKUP 4 {}\n", "use that version"},
		{"later level", backupOf(t, func(h *backup.Head) { h.Version, h.Level = "9.1.0", 900 }),
			"the backup was written by Millrace 9.1.0: use that version or a later one"},
		{"missing partition", backupOf(t, func(h *backup.Head) { h.Partitions = 2 }), "partition 1 of 2 is missing"},
		{"without its packs", backupOf(t, func(h *backup.Head) { h.PacksIn = "packs-a" }), "in its original location"},
	} {
		parent := t.TempDir()
		_, err := offline.Restore(strings.NewReader(row.file), filepath.Join(parent, "new"), offline.RestoreOptions{})
		if left, _ := os.ReadDir(parent); !strings.Contains(fmt.Sprint(err), row.want) || len(left) > 0 {
			t.Errorf("%s: %v; left behind: %v", row.name, err, left)
		}
	}
}

func TestOldBackupReportsWhatIsPendingAndDue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := backupOf(t, nil, "XADD jobs 1-0 n 1", "XADD jobs 2-0 n 2", "XADD jobs 3-0 n 3",
			"XGROUP CREATE jobs crew 0", "XREADGROUP GROUP crew ann COUNT 2 STREAMS jobs >", "SET k v EX 3600",
			"XQ.SCHEDULE jobs soon IN 3600000 * n 4", "XQ.SCHEDULE jobs never AT 9000000000000 * n 5")
		time.Sleep(2 * time.Hour)
		content, err := offline.ExamineBackup(strings.NewReader(file))
		must.OK(t, err)
		for _, want := range []string{"pending     2\n", "expired     1 keys, ", "due         1 scheduled entries, "} {
			if !strings.Contains(content.String(), "\n"+want) {
				t.Errorf("no %q in:\n%s", want, content)
			}
		}
	})
}

// Locks and sessions in an old backup can come back as they were.
func TestTimeToLiveFromNow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := backupOf(t, nil, "SET {b}lasts v EX 3600", "SET {b}stays v") // in the first of two partitions
		time.Sleep(3 * time.Hour)
		for o, ttl := range map[offline.RestoreOptions]time.Duration{
			{}: -2 * time.Hour, {TTLFromNow: true}: time.Hour, {TTLFromNow: true, Partitions: 2}: time.Hour,
		} {
			db := firstState(t, vfs.OS(), restored(t, file, o)).DB(0)
			for key, want := range map[string]int64{"{b}lasts": time.Now().Add(ttl).UnixMilli(), "{b}stays": 0} {
				if k, _ := db.Get([]byte(key), 0); k.Deadline() != want {
					t.Errorf("%+v: %s has the deadline %d, want %d", o, key, k.Deadline(), want)
				}
			}
		}
	})
}

// The level, not the version, determines which versions can restore a backup.
func TestBackupReportsItsFeatureLevel(t *testing.T) {
	content, err := offline.ExamineBackup(strings.NewReader(backupOf(t, func(h *backup.Head) { h.Level = 4 })))
	must.OK(t, err)
	if content.Level != 4 || !strings.Contains(content.String(), "\nlevel       4\n") {
		t.Errorf("level %d in:\n%s", content.Level, content)
	}
}
