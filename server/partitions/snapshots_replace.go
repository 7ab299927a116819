package partitions

import (
	"context"
	"errors"
	"fmt"
	"slices"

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
