package partitions

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/broken"
	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/storage/snapshot"
)

const (
	// checkFilesEvery is how often the node checks that its snapshot files are unchanged.
	checkFilesEvery = 5 * time.Second
	// A failing disk changes no metadata, so the node also reads its newest snapshots: every
	// scrubEvery, but at most scrubRate bytes per second on average.
	scrubEvery = 20 * time.Second
	scrubRate  = 1 << 20
)

// fileWatch tracks the snapshot files that were deleted or damaged while the node was running. Its
// fields are atomic, because health checks must not wait for a store.
type fileWatch struct {
	found      atomic.Pointer[time.Time]
	unreplaced atomic.Bool
}

// LostSnapshots returns when a snapshot file was last found deleted or damaged, or the zero time,
// and whether any has yet to be replaced.
func (s *Snapshotter) LostSnapshots() (found time.Time, unreplaced bool) {
	if at := s.files.found.Load(); at != nil {
		found = *at
	}
	return found, s.files.unreplaced.Load()
}

// stores returns the snapshot stores of the partitions and the meta group.
func (s *Snapshotter) stores() (all []*snapshot.Store) {
	for _, pt := range s.set.All() {
		all = append(all, pt.store)
	}
	if s.meta != nil {
		all = append(all, s.meta.Snapshots.Store())
	}
	return all
}

// watchFiles looks for lost snapshots until ctx ends. Run replaces them.
func (s *Snapshotter) watchFiles(ctx context.Context) {
	scrubbed := time.Now()
	for syncx.Sleep(ctx, checkFilesEvery) {
		s.checkFiles(ctx, (*snapshot.Store).CheckFiles)
		if time.Since(scrubbed) >= s.scrubInterval() {
			s.checkFiles(ctx, (*snapshot.Store).RecheckNewest)
			scrubbed = time.Now()
		}
	}
}

func (s *Snapshotter) scrubInterval() time.Duration {
	var total int64
	for _, pt := range s.set.All() {
		_, size := pt.snapshots.Newest()
		total += size
	}
	return max(scrubEvery, time.Duration(total/scrubRate)*time.Second)
}

// checkFiles runs a check on each store, and reports the snapshots that it finds lost.
func (s *Snapshotter) checkFiles(ctx context.Context, check func(*snapshot.Store, context.Context) []error) {
	if broken.Is(broken.SnapshotsNotRechecked) {
		return
	}
	for _, store := range s.stores() {
		lost := errors.Join(check(store, ctx)...)
		if lost == nil || !slices.Contains(s.stores(), store) { // a dropped replica's files are deleted
			continue
		}
		s.logger.Error("snapshot is missing or damaged; replacing it", "code", "snapshot-lost", "err", lost)
		s.files.unreplaced.Store(true)
		s.files.found.Store(new(time.Now()))
	}
}

// replaceLost takes snapshots until they have displaced the lost ones. They may use the space that
// is reserved for deleting data. begin is like Snapshotter.begin.
func (s *Snapshotter) replaceLost(begin func() bool) (err error) {
	if !s.files.unreplaced.Load() && !s.anyNeedsReplacement() {
		return nil
	}
	defer s.disk.Pacer.Hurry(pacer.Snapshots)()
	for range snapshot.Retained {
		if err == nil {
			err = s.replaceOnce(begin)
		}
	}
	s.files.unreplaced.Store(s.anyNeedsReplacement())
	return err
}

func (s *Snapshotter) anyNeedsReplacement() bool {
	return slices.ContainsFunc(s.stores(), (*snapshot.Store).NeedsReplacement)
}

// replaceOnce takes one snapshot of each group that has lost one.
func (s *Snapshotter) replaceOnce(begin func() bool) (err error) {
	if s.meta != nil && s.meta.Snapshots.Store().NeedsReplacement() {
		err = s.snapshotOfMeta()
	}
	for _, pt := range s.set.All() {
		if !pt.store.NeedsReplacement() {
			continue
		}
		next, _ := pt.snapshotSizes()
		if s.set.space.measure().free <= next || !begin() {
			continue
		}
		var of []*Partition
		if slices.Contains(s.set.All(), pt) { // begin may have waited for the replica's removal
			of = append(of, pt)
		}
		err = errors.Join(err, s.take(of))
	}
	return err
}
