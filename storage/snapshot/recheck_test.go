package snapshot_test

import (
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/storage/snapshot"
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
