package partitions

import (
	"errors"
	"time"

	"github.com/millrace-io/millrace/storage/snapshot"
)

const (
	// A node is idle if its log grows by less than 1/idlePart of snapshot-log-bytes in idlePeriod.
	idlePeriod = 20 * time.Second
	idlePart   = 256
	// An idle node takes snapshots only to free more than 1/reclaimPart of snapshot-log-bytes.
	reclaimPart = 8
)

// idleState belongs to the goroutine of Snapshotter.Run.
type idleState struct {
	since   time.Time // the start of the current period
	written uint64    // Log.Written at that time
	stuck   int64     // the reclaimable bytes that the last snapshots did not free, such as uncommitted log entries
}

// reclaimIfIdle replaces all snapshots of an idle node if that frees more than it writes. Otherwise deleted data would occupy the disk
// until writes resume, because the growth of the log schedules snapshots.
func (s *Snapshotter) reclaimIfIdle() error {
	if time.Since(s.idle.since) < idlePeriod {
		return nil
	}
	written, logBytes := s.disk.Log.Written(), s.live.Config().SnapshotLogBytes
	idle := !s.idle.since.IsZero() && int64(written-s.idle.written) < logBytes/idlePart
	freed, cost := s.reclaimable()
	s.idle = idleState{since: time.Now(), written: written, stuck: min(s.idle.stuck, freed)}
	space := s.set.space.budget.Load()
	if !idle || freed-s.idle.stuck <= max(cost, logBytes/reclaimPart) || space.free <= space.snapshots {
		return nil
	}
	for range snapshot.Retained {
		if s.set.anyExporting() || !s.begin() {
			return nil
		}
		if err := errors.Join(s.snapshotOfMeta(), s.take(s.set.All())); err != nil {
			return err
		}
	}
	s.idle.stuck, _ = s.reclaimable()
	return nil
}

// reclaimable estimates the bytes of log and snapshots that replacing all snapshots would free, and the bytes that it would write.
func (s *Snapshotter) reclaimable() (freed, cost int64) {
	var pinned, stored int64
	if s.meta != nil {
		pinned = s.disk.Log.BytesPinned(s.meta.Log.ID(), s.meta.Snapshots.SecondNewest())
	}
	for _, pt := range s.set.All() {
		next, kept := pt.snapshotSizes()
		cost += snapshot.Retained * next
		stored += kept[0] + kept[1]
		pinned = max(pinned, s.disk.Log.BytesPinned(pt.group.ID(), pt.snapshots.SecondNewest()))
	}
	return max(pinned+stored-cost, 0), cost
}
