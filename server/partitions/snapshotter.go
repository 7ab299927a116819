package partitions

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication/raftstore"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/partitions/disk"
	"github.com/millrace-io/millrace/storage/log"
)

// pollEvery is how often a short wait checks its condition.
const pollEvery = 10 * time.Millisecond

// snapshotCheck is how often the node checks whether a snapshot is due.
const snapshotCheck = time.Second

// snapshotAgain is the retry delay after a failed snapshot, which may have filled a disk that other programs write to.
const snapshotAgain = 10 * time.Second

// Snapshotter takes the snapshots of a node.
type Snapshotter struct {
	set    *Set
	meta   *Meta // nil on a standalone node
	disk   *disk.Disk
	live   *config.Live
	logger *slog.Logger

	mu    sync.Mutex
	known stats.Snapshots // the statistics, except for Runs, which Stats computes from begun

	begun time.Time // when the running snapshot began

	idle  idleState
	files fileWatch

	// asked holds one snapshot request from a client: the function to call when the snapshot ends. Sending never blocks, because only
	// the caller for which begin returned true may send.
	asked chan func(error)
}

// Meta gives access to the Raft group that holds the cluster's metadata. That group shares the node's log with the partitions.
type Meta struct {
	Log       *log.Group
	Snapshots *raftstore.Snapshots
	Snapshot  func() (taken bool, err error) // takes a snapshot
}

func newSnapshotter(set *Set) *Snapshotter {
	return &Snapshotter{
		set: set, meta: set.o.Meta, disk: set.o.Disk, live: set.o.Live, logger: set.o.Logger,
		known: stats.Snapshots{Last: set.o.Started}, asked: make(chan func(error), 1),
	}
}

// Run verifies the snapshots that startup has not read. It then takes the snapshots that are due, and those that clients ask for.
func (s *Snapshotter) Run(ctx context.Context) {
	s.verifyOlder(ctx)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	watcher.Go(func() { s.watchFiles(ctx) })
	tick := time.NewTicker(snapshotCheck)
	defer tick.Stop()
	var failed time.Time // when a snapshot that was due last failed
	for {
		select {
		case <-ctx.Done():
			return
		case done := <-s.asked:
			err := s.take(s.set.All())
			s.logFailure(ctx, err)
			if done != nil {
				done(err)
			}
			continue
		case <-s.set.space.grown:
			s.logFailure(ctx, s.collect()) // the archiver may have released segments
			if len(s.allDue()) == 0 {
				continue
			}
		case <-tick.C:
		}
		_ = s.disk.FinishDrops() // ignore the error: the first failure was logged, and the next tick retries
		// A snapshot received from a leader may have replaced a Raft group's log. Delete the segments that this frees, which matters
		// if the disk is full.
		s.logFailure(ctx, s.collect())
		s.disk.SaveLostPacks()
		if time.Since(failed) < snapshotAgain {
			continue
		}
		err := errors.Join(s.takeForLosses(ctx, s.begin), s.replaceLost(s.begin), s.TakeDue(ctx))
		if err == nil {
			err = s.reclaimIfIdle()
		}
		if err != nil {
			failed = time.Now()
			s.logFailure(ctx, err)
		}
	}
}

// verifyOlder reports damage in the snapshots that startup has not read.
func (s *Snapshotter) verifyOlder(ctx context.Context) {
	for _, pt := range s.set.All() {
		err := pt.snapshots.VerifyOlder(ctx)
		if ctx.Err() != nil {
			return
		}
		dropped := !slices.ContainsFunc(s.set.All(), func(has *Partition) bool { return has.store == pt.store })
		if err != nil && !dropped {
			s.logger.Warn("older snapshot is damaged; the newest is intact", "code", "snapshot-damaged", "partition", pt.ID, "err", err)
		}
	}
}

// TakeDue takes the snapshots that are due. The meta group's comes first, because it needs very little space.
func (s *Snapshotter) TakeDue(ctx context.Context) error {
	err := s.takeMeta()
	due := s.allDue()
	if s.dueForPacks() {
		due = s.set.All()
	}
	if len(due) > 0 && s.begin() {
		s.set.Packer.PackBeforeSnapshot(ctx)
		err = errors.Join(err, s.take(due))
	}
	return err
}

func (s *Snapshotter) logFailure(ctx context.Context, err error) {
	if err != nil && ctx.Err() == nil {
		s.logger.Error("snapshot failed; the log keeps growing", "code", "snapshot-failed", "err", err)
	}
}

// Start asks Run to take a snapshot of each partition, and to call done with the result. It returns false if a snapshot is already
// running.
func (s *Snapshotter) Start(done func(error)) bool {
	if !s.begin() {
		return false
	}
	s.asked <- done
	return true
}

// begin reports whether the caller may take a snapshot now. Only one is taken at a time.
func (s *Snapshotter) begin() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.known.Running {
		return false
	}
	s.known.Running, s.begun = true, time.Now()
	return true
}

// await is like begin, but blocks until the caller may take a snapshot. The caller must then call take.
func (s *Snapshotter) await(ctx context.Context) error {
	for !s.begin() {
		if !syncx.Sleep(ctx, pollEvery) {
			return ctx.Err()
		}
	}
	return nil
}

// Stats returns statistics on the snapshots that this process has taken.
func (s *Snapshotter) Stats() stats.Snapshots {
	s.mu.Lock()
	defer s.mu.Unlock()
	f := s.known
	if f.Running {
		f.Runs = time.Since(s.begun)
	}
	return f
}

// Snapshot takes a snapshot of each partition, and deletes the part of the log that is not needed
// after that. It first waits for a running snapshot, which may lack the latest writes, or fail.
func (s *Snapshotter) Snapshot(ctx context.Context) error {
	if err := s.await(ctx); err != nil {
		return err
	}
	return s.take(s.set.All())
}

// take takes a snapshot of each of these partitions. begin must have returned true.
func (s *Snapshotter) take(of []*Partition) error {
	started := time.Now()
	any := false
	var errs []error
	for _, pt := range of {
		taken, err := s.snapshotOf(pt)
		pt.unsaved.Store(err != nil)
		any = any || taken
		errs = append(errs, err)
	}
	err := errors.Join(errors.Join(errs...), s.set.Packer.Sweep())

	s.mu.Lock()
	defer s.mu.Unlock()
	s.known.Running = false
	s.known.Failed = slices.ContainsFunc(s.set.All(), func(pt *Partition) bool { return pt.unsaved.Load() })
	if err == nil && any {
		s.known.Count++
		s.known.Last, s.known.LastTook = time.Now(), time.Since(started)
	}
	return err
}

// snapshotOf takes a snapshot of one partition. taken is false if the partition has no log entries yet.
func (s *Snapshotter) snapshotOf(pt *Partition) (taken bool, err error) {
	s.set.space.beginSnapshot()
	defer s.set.space.endSnapshot()
	started, scripted, dataset := time.Now(), pt.scripted.Load(), pt.dataset.Load()
	_, cold := pt.Sizes()
	pt.replaced.Store(false)
	taken, err = pt.Partition.Snapshot()
	if err != nil || !taken {
		return false, err
	}
	pt.scripted.Add(-scripted)
	pt.savedDataset.Store(dataset)
	pt.olderPeakSize.Store(pt.peakSize.Swap(dataset + cold))
	if err := s.collect(); err != nil {
		return false, err
	}
	index, size := pt.snapshots.Newest()
	s.logger.Info("snapshot taken", "partition", pt.ID, "index", index, "bytes", size, "took", time.Since(started))
	return true, nil
}

// Begin returns a function that takes a snapshot of these partitions, or nil if a snapshot is already running. The caller must call
// the function, because no other snapshot can start until then.
func (s *Snapshotter) Begin(of []*Partition) (take func() error) {
	if !s.begin() {
		return nil
	}
	return func() error { return s.take(of) }
}
