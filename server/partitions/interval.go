package partitions

import (
	"github.com/millrace-io/millrace/server/partitions/disk"
	"github.com/millrace-io/millrace/storage/snapshot"
)

const (
	// A standalone node takes a snapshot when the log has grown by logPerSnapshot times the size of
	// the last, which bounds the write amplification, and at least by shortInterval.
	logPerSnapshot = 12
	shortInterval  = 96 << 20
	// intervalsOnDisk is how many intervals the unreserved space must hold: two of retained log and
	// one that is written during a snapshot, and as much again for the data that they add.
	intervalsOnDisk = 6
	// checksPerInterval is how often the growth of the log is checked, in addition to every second.
	checksPerInterval = 16
)

// snapshotInterval returns the log growth after which a snapshot is due. Unless snapshot-log-bytes
// is set, it follows the size of the snapshots and the free space.
func (s *Set) snapshotInterval() int64 {
	c, b := s.o.Live.Config(), s.space.budget.Load()
	interval := c.SnapshotLogBytes
	if !c.AutoSnapshotLog() || b.low() { // on a full disk, freesSpace decides which snapshots help
		return interval
	}
	if s.o.Cluster == nil { // a cluster keeps the longer log, from which a returning node catches up
		interval = min(interval, max(logPerSnapshot*b.newest, shortInterval))
	}
	fits := b.headroom()/intervalsOnDisk + b.log/intervalsOnDisk
	return min(interval, max(fits, disk.Space{Size: b.size}.MinSnapshotInterval(c)))
}

// logTooLong reports whether the partition retains the log of a longer interval, as after an
// upgrade. The disk may not have the space to wait until the next snapshot is due.
func (s *Snapshotter) logTooLong(pt *Partition) bool {
	interval := s.set.snapshotInterval()
	if interval == s.live.Config().SnapshotLogBytes {
		return false
	}
	retained := s.disk.Log.BytesPinned(pt.group.ID(), pt.snapshots.SecondNewest())
	return retained/snapshot.Retained > max(interval, s.set.Dataset())
}

// signalGrowthLocked wakes the Snapshotter as the log grows. Fast writers can fill several
// intervals in a second.
func (g *spaceGuard) signalGrowthLocked() {
	logged := g.budget.Load().logged
	if int64(logged-g.signaledAt) < g.set.snapshotInterval()/checksPerInterval || !g.set.o.Live.Config().AutoSnapshotLog() {
		return
	}
	g.signaledAt = logged
	g.grown.Notify()
}
