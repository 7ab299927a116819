package partitions

import (
	"time"

	"github.com/millrace-io/millrace/replication/raftstore"
	"github.com/millrace-io/millrace/storage/log"
)

// A start runs the scripts of the log again. So a snapshot is due when they have taken maxScripted since the last one. A large
// state waits for longer, as a snapshot of it costs more: a second for each scriptedPerSecond bytes.
const (
	maxScripted       = 5 * time.Second
	scriptedPerSecond = 128 << 20
)

// allDue returns the partitions whose snapshot is due.
func (s *Saver) allDue() (due []*Partition) {
	for _, pt := range s.set.All() {
		if s.Due(pt) && !pt.Holding().Gives() {
			due = append(due, pt)
		}
	}
	return due
}

// Due reports whether the partition's next snapshot is due: when the log has grown by more than snapshot-log-bytes, and by more
// than half the size of the last snapshot, since that snapshot; or when scripts have run for long. All partitions write one log,
// and an old snapshot of one of them keeps the entries of all. So the entries of the others count, too, as a start has to read
// them. When the log has no room, a snapshot is due if it frees more than it takes. After one that failed another is due as soon
// as there is room for it.
func (s *Saver) Due(pt *Partition) bool {
	index, size := pt.snapshots.Newest()
	grown, pinned := pt.group.LogBytes(index), s.pinned(pt.group, pt.snapshots)
	if len(s.set.All()) > 1 {
		grown = max(grown, pinned)
	}
	if grown > s.live.Config().SnapshotLogBytes && grown > size/2 {
		return true
	}
	if time.Duration(pt.scripted.Load()) > max(maxScripted, time.Duration(size/scriptedPerSecond)*time.Second) {
		return true
	}
	if pt.unsavedParcel() && !s.set.anyGives() { // its leader has asked a majority only
		return true
	}
	if pt.replaced.Load() { // the damaged packs may be named by the snapshot before the leader's only
		return true
	}
	if pt.unsaved.Load() {
		free, err := s.disk.Free()
		return err != nil || free > pt.dataset.Load()
	}
	// Two more snapshots free all log segments that the second newest one of now keeps.
	return s.disk.Log.SpaceErr() != nil && s.disk.Log.BytesPinned(pt.group.ID(), pt.snapshots.SecondNewest()) > max(size, pt.dataset.Load())
}

// pinned returns the size of the log segments that the group's newest snapshot keeps from being
// deleted. A new snapshot lets go of them.
func (s *Saver) pinned(g *log.Group, taken *raftstore.Snapshots) int64 {
	index, _ := taken.Newest()
	if g.LastIndex() <= index {
		// The newest snapshot is up to date. Another one of the same state would free what is kept
		// in case the newest is damaged.
		index = taken.SecondNewest()
	}
	return s.disk.Log.BytesPinned(g.ID(), index)
}

// takeMeta takes a snapshot of the meta group when that would free more than snapshot-log-bytes
// of the log. While the log has no room, it takes one that frees anything at all.
func (s *Saver) takeMeta() error {
	if s.meta == nil {
		return nil
	}
	due := s.pinned(s.meta.Log, s.meta.Snapshots) > s.live.Config().SnapshotLogBytes
	if s.disk.Log.SpaceErr() != nil {
		// The log keeps what is behind the second newest snapshot, and each start adds entries behind the
		// newest: what these alone keep is no measure here.
		due = s.disk.Log.BytesPinned(s.meta.Log.ID(), s.meta.Snapshots.SecondNewest()) > 0
	}
	if !due {
		return nil
	}
	if taken, err := s.meta.Snapshot(); err != nil || !taken {
		return err
	}
	return s.collect()
}

// collect deletes the log segments that no group needs. Each group needs the entries behind its
// second newest snapshot: should the newest be damaged, the one before it and the log are enough.
// The archive may need earlier ones.
func (s *Saver) collect() error {
	keep := map[log.GroupID]uint64{}
	archived, waits := s.set.archived()
	for _, pt := range s.set.All() {
		keep[pt.group.ID()] = pt.snapshots.SecondNewest() + 1
		if waits {
			keep[pt.group.ID()] = min(keep[pt.group.ID()], archived[uint32(pt.ID)]+1)
		}
	}
	if s.meta != nil {
		keep[s.meta.Log.ID()] = s.meta.Snapshots.SecondNewest() + 1
	}
	return s.disk.Log.Collect(func(id log.GroupID) uint64 { return keep[id] })
}
