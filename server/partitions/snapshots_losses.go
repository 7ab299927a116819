package partitions

import (
	"context"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/storage/snapshot"
)

// drainWithin limits the wait for the log entries in flight, which a partition without a quorum never applies.
const drainWithin = 2 * time.Second

// takeForLosses takes the snapshots that lost packs call for (see tiered.Packer.LossSnapshotDue). begin
// is like Snapshotter.begin.
func (s *Snapshotter) takeForLosses(ctx context.Context, begin func() bool) error {
	if s.set.Follows() { // a standby rebuilds its packs from the archive
		return nil
	}
	taken, versions := s.set.Packer.LossSnapshotDue(), s.slotVersions()
	if taken == nil || s.lossSnapshotBlocked() {
		return nil
	}
	defer s.disk.Pacer.Hurry(pacer.Snapshots)()
	draining, cancel := context.WithTimeout(ctx, drainWithin)
	defer cancel()
	for _, pt := range s.set.All() {
		_ = pt.Barrier(draining) // an entry that is not applied by now is not acknowledged either
	}
	if !begin() {
		return nil
	}
	err := s.take(s.set.All())
	if err == nil && slices.Equal(versions, s.slotVersions()) { // take skips a partition that has begun to export slots
		taken()
	}
	return err
}

func (s *Snapshotter) slotVersions() (versions []uint64) {
	for _, pt := range s.set.All() {
		versions = append(versions, pt.Ownership().Version)
	}
	return versions
}

// lossSnapshotBlocked reports whether the snapshots must wait for disk space, or for a slot migration
// to pause. Those that a restart needs may use the space that is reserved for deleting data.
func (s *Snapshotter) lossSnapshotBlocked() bool {
	space := s.set.space.budget.Load()
	needed := space.snapshots
	if s.set.LogNeedsLostPacks() {
		needed = space.largest
	}
	return space.free <= needed || s.set.anyExporting()
}

// LogNeedsLostPacks reports whether a restart could fail for lack of packs until the node has taken
// a snapshot.
func (s *Set) LogNeedsLostPacks() bool { return !s.Follows() && s.Packer.LogNeedsLostPacks() }

// RestartNeedsSnapshot reports whether a restart could fail until the node has taken a snapshot.
// Slot migrations pause for that snapshot.
func (s *Set) RestartNeedsSnapshot() bool {
	return s.LogNeedsLostPacks() || s.Snapshotter.files.unreplaced.Load()
}

// UnsafeToStop reports whether the snapshot that a restart needs cannot be taken now.
func (s *Snapshotter) UnsafeToStop() bool {
	return s.set.LogNeedsLostPacks() && (s.lossSnapshotBlocked() || s.Stats().Failed)
}

// BeforeStop takes a snapshot if the log could not be replayed without packs that are lost, including
// those whose files were deleted just now. It also replaces a newest snapshot that is damaged.
func (s *Snapshotter) BeforeStop(ctx context.Context) {
	s.disk.Packs.CheckFiles()
	begin := func() bool { return s.await(ctx) == nil }
	s.checkFiles(ctx, (*snapshot.Store).CheckFiles)
	s.logFailure(ctx, s.takeForLosses(ctx, begin))
	s.checkFiles(ctx, (*snapshot.Store).RecheckNewest)
	s.logFailure(ctx, s.replaceLost(begin))
	if s.anyNeedsReplacement() {
		s.logger.Error("stopping with missing or damaged snapshots; the next start may fail", "code", "snapshot-lost")
	}
}
