package partitions

import (
	"github.com/millrace-io/millrace/server/config"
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
	interval := b.longestInterval(c)
	// A cluster keeps the longer log, from which a returning node catches up.
	if !b.adaptsInterval(c) || s.o.Cluster != nil {
		return interval
	}
	return min(interval, max(logPerSnapshot*b.newest, shortInterval))
}

// adaptsInterval reports whether the interval may be below snapshot-log-bytes. On a full disk,
// freesSpace decides which snapshots help.
func (b *spaceBudget) adaptsInterval(c *config.Config) bool { return c.AutoSnapshotLog() && !b.low() }

// longestInterval returns the longest interval that the setting and the disk allow.
func (b *spaceBudget) longestInterval(c *config.Config) int64 {
	if !b.adaptsInterval(c) {
		return c.SnapshotLogBytes
	}
	fits := b.headroom()/intervalsOnDisk + b.log/intervalsOnDisk
	return min(c.SnapshotLogBytes, max(fits, disk.Space{Size: b.size}.MinSnapshotInterval(c)))
}

// logTooLong reports whether the partition retains more log than a small disk allows, as after an
// upgrade. There may not be enough space to wait until the next snapshot is due.
func (s *Snapshotter) logTooLong(pt *Partition) bool {
	c := s.live.Config()
	interval := s.set.space.budget.Load().longestInterval(c)
	if interval == c.SnapshotLogBytes {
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
