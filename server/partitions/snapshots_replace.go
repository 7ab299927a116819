package partitions

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/storage/log"
	"github.com/millrace-io/millrace/storage/snapshot"
)

// ReplaceAll replaces both snapshots of each replica, so that no restart replays a log entry that
// was applied before the call.
func (s *Snapshotter) ReplaceAll(ctx context.Context) error {
	applied := map[*Partition]uint64{}
	for _, pt := range s.set.All() {
		applied[pt] = pt.Applied()
	}
	for range snapshot.Retained {
		if space := s.set.space.budget.Load(); space.free <= space.snapshots {
			return errors.New("not enough free disk space for a snapshot")
		}
		if err := s.await(ctx); err != nil {
			return err
		}
		if err := errors.Join(s.snapshotOfMeta(), s.take(s.set.All())); err != nil {
			return err
		}
	}
	for _, pt := range s.set.All() {
		list, intact := pt.Snapshots()
		index, known := applied[pt]
		older := slices.ContainsFunc(list, func(one snapshot.Info) bool { return one.Index < index })
		if !known || !intact || older || len(list) < snapshot.Retained {
			return fmt.Errorf("cannot replace the snapshots of partition %s: one is damaged or in use, or the replica is being moved", pt.ID)
		}
	}
	return nil
}

// collectWithin is how long CollectLog waits for the archive.
const collectWithin = 30 * time.Second

// TurnLog begins a new log segment, whose number CollectLog takes.
func (s *Snapshotter) TurnLog() (log.SegmentNum, error) { return s.disk.Log.Turn() }

// CollectLog removes the log segments before the given one. ReplaceAll must have returned since TurnLog.
func (s *Snapshotter) CollectLog(ctx context.Context, first log.SegmentNum) (err error) {
	ctx, cancel := context.WithTimeout(ctx, collectWithin)
	defer cancel()
	pinned := syncx.Until(ctx, time.Second, func() bool {
		err = errors.Join(s.snapshotOfMeta(), s.collect()) // just after a start, the meta group may have taken none
		return err != nil || s.disk.Log.Oldest() >= first
	})
	switch {
	case pinned == nil:
		return err
	case s.set.archiveLags.Load():
		return errors.New("the archive still needs earlier segments of the write-ahead log: wait until it has caught up")
	}
	return errors.New("a Raft group still needs earlier segments of the write-ahead log")
}
