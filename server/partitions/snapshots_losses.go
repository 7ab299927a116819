package partitions

import (
	"context"
	"time"
)

// drainWithin limits the wait for the log entries in flight, which a partition without a quorum never applies.
const drainWithin = 2 * time.Second

// takeForLosses takes the snapshots that lost packs call for (see tiered.Packer.LossSnapshotDue). begin
// is like Snapshotter.begin.
func (s *Snapshotter) takeForLosses(ctx context.Context, begin func() bool) error {
	if s.set.Follows() { // a standby rebuilds its packs from the archive
		return nil
	}
	taken := s.set.Packer.LossSnapshotDue()
	if space := s.set.space.budget.Load(); taken == nil || space.free <= space.snapshots || s.set.anyExporting() {
		return nil
	}
	draining, cancel := context.WithTimeout(ctx, drainWithin)
	defer cancel()
	for _, pt := range s.set.All() {
		_ = pt.Barrier(draining) // an entry that is not applied by now is not acknowledged either
	}
	if !begin() {
		return nil
	}
	err := s.take(s.set.All())
	if err == nil {
		taken()
	}
	return err
}

// BeforeStop takes a snapshot if the log could not be replayed without packs that are lost, including
// those whose files were deleted just now.
func (s *Snapshotter) BeforeStop(ctx context.Context) {
	s.disk.Packs.CheckFiles()
	s.logFailure(ctx, s.takeForLosses(ctx, func() bool { return s.await(ctx) == nil }))
}
