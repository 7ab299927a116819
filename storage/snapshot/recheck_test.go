package snapshot_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/storage/snapshot"
	"github.com/millrace-io/millrace/storage/vfs"
)

// withLostNewest returns a store whose snapshot at 10 is intact, and whose snapshot at 20 is lost.
func withLostNewest(t *testing.T) *snapshot.Store {
	m, paths := twoSnapshots(t)
	s := open(t, m)
	wantIndexes(t, s, indexes(open(t, m))) // verifies both
	must.OK(t, m.Remove(paths[0]))
	if lost := s.CheckFiles(t.Context()); len(lost) != 1 {
		t.Fatalf("lost %v, want one file", lost)
	}
	return s
}

// Packs are not swept while a snapshot is damaged, so a lost one must not simply disappear.
func TestLostSnapshotIsDamagedUntilItIsDisplaced(t *testing.T) {
	s := withLostNewest(t)
	for i, want := range []int{1, 1, 0} {
		if got := s.Damaged(); len(got) != want {
			t.Errorf("after %d snapshots: damaged %v, want %d", i, got, want)
		}
		if got := s.NeedsReplacement(); got != (want > 0) {
			t.Errorf("after %d snapshots: needs replacement: %v", i, got)
		}
		must.OK(t, save(s, 20))
	}
}

func TestDeletedLostSnapshotNeedsNoReplacement(t *testing.T) {
	s := withLostNewest(t)
	must.OK(t, s.DeleteLost())
	if s.NeedsReplacement() {
		t.Error("the snapshot still needs replacement")
	}
}

// flipMiddle flips a bit without changing the file's size or, on a simulated disk, its modification time.
func flipMiddle(t *testing.T, disk vfs.FS, path string) {
	f := must.Get(disk.OpenFile(path, os.O_RDWR, 0))(t)
	defer f.Close()
	b, at := make([]byte, 1), must.Get(f.Size())(t)/2
	must.Get(f.ReadAt(b, at))(t)
	b[0] ^= 1
	must.Get(f.WriteAt(b, at))(t)
}

// Otherwise a leader would send the same damaged file for ever.
func TestSentSnapshotIsVerified(t *testing.T) {
	m, paths := twoSnapshots(t)
	s := open(t, m)
	newest := s.List()[0]
	flipMiddle(t, m, paths[0])
	if lost := s.CheckFiles(t.Context()); lost != nil {
		t.Errorf("an unchanged file was read: %v", lost)
	}
	must.OK(t, must.Get(s.Open(newest.ID))(t).Raw().Close())
	if lost := s.CheckFiles(t.Context()); len(lost) != 1 {
		t.Errorf("lost %v, want one file", lost)
	}
}

func TestModifiedSnapshotIsVerified(t *testing.T) {
	dir := t.TempDir()
	s := must.Get(snapshot.Open(vfs.OS(), dir, 1))(t)
	must.OK(t, save(s, 10))
	path := must.Get(filepath.Glob(dir + "/snapshots/1/*.snap"))(t)[0]
	flipMiddle(t, vfs.OS(), path)
	must.OK(t, os.Chtimes(path, time.Time{}, time.Now().Add(time.Hour))) // the file system's clock is coarse
	if lost := s.CheckFiles(t.Context()); len(lost) != 1 {
		t.Errorf("lost %v, want one file", lost)
	}
}
