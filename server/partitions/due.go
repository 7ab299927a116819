package partitions

import (
	"time"

	"github.com/millrace-io/millrace/replication/raftstore"
	"github.com/millrace-io/millrace/server/partitions/tiered"
	"github.com/millrace-io/millrace/storage/log"
)

// Log replay at startup reruns scripts, so a snapshot is due once scripts have run for maxScripted since the last snapshot. The limit
// is higher for a large state, whose snapshot costs more: one second per scriptedPerSecond bytes.
const (
	maxScripted       = 5 * time.Second
	scriptedPerSecond = 128 << 20
)

// allDue returns the partitions whose snapshot is due.
func (s *Snapshotter) allDue() (due []*Partition) {
	for _, pt := range s.set.All() {
		if s.Due(pt) && !pt.Ownership().HasPendingExport() {
			due = append(due, pt)
		}
	}
	return due
}

// Due reports whether the partition's next snapshot is due: when the log has grown by more than snapshotInterval, and by more than
// half the size of the last snapshot, since that snapshot; or when scripts have run for long. Other partitions' entries count too: all
// partitions share one log, an old snapshot of one pins the entries of all, and startup has to read them. When the log is out of
// space, a snapshot is due if it frees more than it uses. A failed snapshot is due again as soon as there is space for it.
func (s *Snapshotter) Due(pt *Partition) bool {
	index, size := pt.snapshots.Newest()
	grown, pinned := pt.group.LogBytes(index), s.pinned(pt.group, pt.snapshots)
	if len(s.set.All()) > 1 {
		grown = max(grown, pinned)
	}
	if grown > s.set.snapshotInterval() && grown > size/2 {
		return true
	}
	if time.Duration(pt.scripted.Load()) > max(maxScripted, time.Duration(size/scriptedPerSecond)*time.Second) {
		return true
	}
	if pt.unsavedBatch() && !s.set.anyExporting() { // a slot migration waits for snapshots on only a majority of the replicas
		return true
	}
	if pt.replaced.Load() { // the snapshot before the leader's may be the only one that references the damaged packs, and a new snapshot displaces it
		return true
	}
	if s.freesSpace(pt) || s.logTooLong(pt) {
		return true
	}
	if pt.unsaved.Load() {
		free, err := s.disk.Free()
		return err != nil || free > pt.dataset.Load()
	}
	// If the log is out of space, compare a snapshot's size with what it helps to free: two more snapshots release all log segments
	// that are retained for the current second newest snapshot.
	return s.disk.Log.SpaceErr() != nil && s.disk.Log.BytesPinned(pt.group.ID(), pt.snapshots.SecondNewest()) > max(size, pt.dataset.Load())
}

// freesSpace reports whether a snapshot is due because a disk is nearly full.
func (s *Snapshotter) freesSpace(pt *Partition) bool {
	b := s.set.space.budget.Load()
	if !b.scarce() {
		return false
	}
	next, kept := pt.snapshotSizes()
	pinned := s.disk.Log.BytesPinned(pt.group.ID(), pt.snapshots.SecondNewest())
	switch {
	case b.free <= next:
		return false
	case b.free < b.snapshots && pinned+kept[0]+kept[1] <= 2*next:
		return false // it would use up the space that is needed after a trim
	case max(kept[0], kept[1])-next > b.worthFreeing()/int64(len(s.set.All())):
		return true
	case b.peersLow && pt.hasShrunk(): // a replica on a full disk needs the small snapshot instead of the log
		return true
	case !b.tight():
		return b.dataset < pinned/tiered.DiskCopies
	}
	return pinned > b.worthFreeing()
}

// hasShrunk reports whether the log since the second newest snapshot has deleted enough data to be
// worth a snapshot.
func (pt *Partition) hasShrunk() bool {
	memory, cold := pt.Sizes()
	return max(pt.peakSize.Load(), pt.olderPeakSize.Load())-memory-cold > max(memory/8, minSpaceStep)
}

// dueForPacks reports whether snapshots of all partitions are due in order to delete unused packs.
func (s *Snapshotter) dueForPacks() bool {
	switch b := s.set.space.budget.Load(); {
	case b.free <= b.snapshots:
	case b.low() || b.peersLow: // rewriting may be waiting for the space, however little it is
		return s.set.Packer.SnapshotFrees(min(b.worthFreeing(), max(s.set.CopySpace().Rewrite, minSpaceStep)))
	case b.tight():
		return s.set.Packer.SnapshotFrees(b.worthFreeing())
	}
	return s.set.Packer.SnapshotDue()
}

// pinned returns the size of the log segments that are retained because of the Raft group's newest snapshot. A new snapshot releases
// them.
func (s *Snapshotter) pinned(g *log.Group, taken *raftstore.Snapshots) int64 {
	index, _ := taken.Newest()
	if g.LastIndex() <= index {
		// The newest snapshot is up to date. Another snapshot of the same state would release the segments that are retained in case
		// the newest is corrupt.
		index = taken.SecondNewest()
	}
	return s.disk.Log.BytesPinned(g.ID(), index)
}

// takeMeta takes a snapshot of the meta group if that would free more than snapshotInterval of the log. While a disk is nearly
// full, it takes one if that frees anything at all.
func (s *Snapshotter) takeMeta() error {
	if s.meta == nil {
		return nil
	}
	due := s.pinned(s.meta.Log, s.meta.Snapshots) > s.set.snapshotInterval()
	if b := s.set.space.budget.Load(); s.disk.Log.SpaceErr() != nil || b.scarce() {
		// Measure from the second newest snapshot, because the log is retained from there. The newest snapshot is not a useful
		// reference, because every restart appends entries after it.
		due = s.disk.Log.BytesPinned(s.meta.Log.ID(), s.meta.Snapshots.SecondNewest()) > 0
	}
	if !due {
		return nil
	}
	return s.snapshotOfMeta()
}

// snapshotOfMeta takes a snapshot of the meta group, if the node has one.
func (s *Snapshotter) snapshotOfMeta() error {
	if s.meta == nil {
		return nil
	}
	if taken, err := s.meta.Snapshot(); err != nil || !taken {
		return err
	}
	return s.collect()
}

// collect deletes the log segments that no group needs. Each group needs the entries after its second newest snapshot, so that it can
// recover if the newest is corrupt. The archive may need earlier entries.
func (s *Snapshotter) collect() error {
	keep := map[log.GroupID]uint64{}
	archived, waits := s.set.archived()
	var forSnapshots, forArchive int64
	for _, pt := range s.set.All() {
		keep[pt.group.ID()] = pt.snapshots.SecondNewest() + 1
		if waits {
			keep[pt.group.ID()] = min(keep[pt.group.ID()], archived[uint32(pt.ID)]+1)
			forSnapshots = max(forSnapshots, s.disk.Log.BytesPinned(pt.group.ID(), pt.snapshots.SecondNewest()))
			forArchive = max(forArchive, s.disk.Log.BytesPinned(pt.group.ID(), archived[uint32(pt.ID)]))
		}
	}
	s.set.archiveLags.Store(forArchive > forSnapshots)
	if s.meta != nil {
		keep[s.meta.Log.ID()] = s.meta.Snapshots.SecondNewest() + 1
	}
	return s.disk.Log.Collect(func(id log.GroupID) uint64 { return keep[id] })
}
