package assembly

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

// backupOf reads a backup of a running node.
func backupOf(t *testing.T, p *process) []byte {
	t.Helper()
	id, err := node{p.Node}.BeginBackup(true)
	must.OK(t, err)
	var all []byte
	for {
		part, err := node{p.Node}.BackupPart(id)
		must.OK(t, err)
		if len(part) == 0 {
			return all
		}
		all = append(all, part...)
	}
}

// joined returns the hash that the states of all partitions would have in one partition.
func joined(states []*keyspace.State) uint64 {
	return keyspace.Redistribute(states, 1, func(int, uint16) int { return 0 })[0].Hash()
}

// A restored directory has an empty log, which must not pass for the complete history.
func TestRestoredDirectoryWithADamagedSnapshotDoesNotStart(t *testing.T) {
	p := start(t, newDisk())
	dial(t, p).Must(t, "SET k v")
	dir := filepath.Join(t.TempDir(), "restored")
	if _, err := offline.Restore(bytes.NewReader(backupOf(t, p)), dir, offline.RestoreOptions{}); err != nil {
		t.Fatal(err)
	}
	files, _ := filepath.Glob(filepath.Join(dir, "snapshots", "*", "*.snap"))
	if len(files) != 1 || os.Truncate(files[0], 100) != nil {
		t.Fatalf("cannot damage the only snapshot: %v", files)
	}
	for range 2 { // the first attempt must not change that
		err := launch(t, vfs.OS(), servertest.Config(func(c *config.Config) { c.Dir = dir })).wait(t)
		if EndingOf(err) != Damaged || !strings.Contains(err.Error(), files[0]) {
			t.Fatalf("the node exits with %v", err)
		}
	}
}

// A restore with another number of partitions has the same keys with all that belongs to them, and the node finds each
// in the partition where it looks.
func TestRestoreWithAnotherNumberOfPartitions(t *testing.T) {
	suite.Heavy(t, suite.Gate, "further data and partition counts; see TestBackupHasTheOldEntries")
	t.Parallel()
	p := start(t, newDisk(), func(c *config.Config) { c.Partitions = 3 })
	c := dial(t, p)
	c.Must(t, "ACL SETUSER bob on >pw ~* +@all")
	changeAtRandom(t, c, rand.New(rand.NewPCG(firstSeed(t), 0)), 1500)
	c = dial(t, p) // the other one may have selected another database
	for i := range 50 {
		c.Must(t, fmt.Sprintf("SET lasts%d %d", i, i))
	}
	saved := backupOf(t, p)
	for _, partitions := range []int{1, 2, 8} {
		same, other := filepath.Join(t.TempDir(), "same"), filepath.Join(t.TempDir(), "other")
		for dir, n := range map[string]int{same: 0, other: partitions} {
			if _, err := offline.Restore(bytes.NewReader(saved), dir, offline.RestoreOptions{Partitions: n}); err != nil {
				t.Fatal(err)
			}
		}
		want, got := joined(statesIn(t, vfs.OS(), same, 3)), joined(statesIn(t, vfs.OS(), other, partitions))
		if got != want {
			t.Errorf("%d partitions: hash %x, want %x", partitions, got, want)
		}
		again := start(t, vfs.OS(), func(c *config.Config) { c.Dir = other })
		r := dial(t, again)
		for i := range 50 {
			if v := r.Must(t, fmt.Sprintf("GET lasts%d", i)); v != fmt.Sprint(i) {
				t.Errorf("%d partitions: key %d is %v", partitions, i, v)
			}
		}
		r.Must(t, "AUTH bob pw")
		if err := again.stop(t); err != nil {
			t.Error(err)
		}
	}
}
