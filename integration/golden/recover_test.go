package golden

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/assembly"
	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/config"
)

// Every node's data directory written by a release can be recovered. The new node gives the same replies, so recovery loses nothing
// that a log or a snapshot can hold.
func TestDataDirsOfReleasesCanBeRecovered(t *testing.T) {
	each(t, func(t *testing.T, release string, k kind) {
		markOlder(t, release)
		old, dir := t.TempDir(), t.TempDir()
		written := unpack(t, filepath.Join(release, k.name+".tar.zst"), old)
		unreachable := func(context.Context, string) (net.Conn, error) { return nil, errors.New("unreachable") }
		_, err := assembly.Recover(t.Context(), assembly.Outside{Dial: unreachable}, config.Default(),
			[]string{filepath.Join(old, k.nodes()[0])}, filepath.Join(dir, kinds[0].nodes()[0]), slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		answersAsBefore(t, dir, written, filepath.Join(release, k.name+".txt"))
	})
}

// A backup written by a release can be restored completely.
func TestBackupsOfReleasesCanBeRestored(t *testing.T) {
	each(t, func(t *testing.T, release string, k kind) {
		markOlder(t, release)
		file, err := os.Open(filepath.Join(release, k.name+".backup"))
		if errors.Is(err, os.ErrNotExist) {
			t.Skip("this release has no backup")
		}
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		dir := t.TempDir()
		content, err := offline.Restore(file, filepath.Join(dir, kinds[0].nodes()[0]), offline.RestoreOptions{})
		if err != nil {
			t.Fatal(err)
		}
		answersAsBefore(t, dir, content.Moment, filepath.Join(release, k.name+".txt"))
	})
}

// answersAsBefore starts a standalone node on a directory derived from a release's data, and checks its replies against a transcript.
func answersAsBefore(t *testing.T, dir string, written time.Time, transcript string) {
	t.Helper()
	m := newMachine(kinds[0], dir, written)
	m.table = tableOf(filepath.Dir(transcript))
	nodes := m.start(t)
	ask(t, transcript, nodes[0].Addr)
	m.stop(t, nodes)
	m.table = nil
	nodes = m.start(t)
	askRaised(t, transcript, nodes[0].Addr)
	m.stop(t, nodes)
}

// markOlder restricts the subtests of all but the newest release to the trials.
func markOlder(t *testing.T, release string) {
	t.Helper()
	all := releases(t)
	if filepath.Base(release) != filepath.Base(all[len(all)-1]) {
		suite.Heavy(t, suite.Trials, "a further release; TestDataDirsOfReleasesOpen opens each")
	}
}
