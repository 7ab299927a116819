package partitions

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync/atomic"

	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/backup/archive"
	"github.com/millrace-io/millrace/server/backup/chain"
	"github.com/millrace-io/millrace/server/partitions/tiered"
)

// On a standby, each node has all partitions, and gets their logs from the archive. The Follower methods in this file and in switch.go
// are called from a single goroutine.

// Follower applies the archived log to the replicas of a standby. It also switches replicas between that mode and Raft.
type Follower struct {
	set *Set
	// loading is set while a standby's states are incomplete, or older than what clients have seen. Reads are rejected meanwhile.
	loading  atomic.Bool
	applying syncx.Mutex // held while a standby's states are between two recovery points
}

// Follows reports whether the partitions apply the archived log, as on a standby, instead of running Raft.
func (s *Set) Follows() bool { return s.follows.Load() }

// Positions returns the applied index of each partition.
func (f *Follower) Positions() chain.Positions {
	at := chain.Positions{}
	for _, pt := range f.set.All() {
		at[uint32(pt.ID)] = pt.Position().Index
	}
	return at
}

// CoversAllSlots reports whether the node's replicas cover each slot exactly once.
func (f *Follower) CoversAllSlots() bool {
	var runs []hashslot.Range
	for _, pt := range f.set.All() {
		runs = append(runs, pt.Ownership().Range)
	}
	return hashslot.CoverAll(runs)
}

// Store appends entries to a partition's log. An entry with index 1 creates the partition. Other entries of an unknown partition are
// skipped: it was removed before the backup that seeded the node.
func (f *Follower) Store(ctx context.Context, number uint32, entries []chain.Entry) (err error) {
	pt := f.set.Get(replication.PartitionID(number))
	if len(entries) == 0 || pt == nil && entries[0].Index > 1 {
		return nil
	}
	if pt == nil {
		if pt, err = f.set.Add(ctx, replication.PartitionID(number), nil); err != nil {
			return err
		}
	}
	all := make([]replication.LogEntry, len(entries))
	for i, e := range entries {
		all[i] = replication.LogEntry(e)
	}
	return pt.Follower.Store(all)
}

// Apply applies the logs up to a recovery point. It does so concurrently, because a partition may wait for another's migration batch.
// Partition 0 holds the users, so it runs first until it blocks: a client must not see an entry that was added after its permission
// was revoked.
func (f *Follower) Apply(ctx context.Context, upto chain.Positions) error {
	f.applying.Lock()
	defer f.applying.Unlock()
	for _, pt := range f.set.All() {
		f.set.batches.Reached(uint32(pt.ID), pt.Ownership().Version)
	}
	usersApplied, usersWait := make(chan struct{}), f.set.batches.NextWait()
	err := f.set.eachConcurrently(func(pt *Partition) error {
		defer f.set.batches.Gone(uint32(pt.ID)) // afterwards, unblock the partitions that still wait for a migration batch from pt
		if pt.ID == 0 {
			defer close(usersApplied)
		} else {
			select {
			case <-usersApplied:
			case <-usersWait:
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		return pt.Follower.Follow(ctx, upto[uint32(pt.ID)])
	})
	if f.set.Solo != nil {
		f.set.Settings.Adopt()
	}
	if err == nil && !f.CoversAllSlots() {
		err = fmt.Errorf("%w: the partitions do not cover all hash slots", replication.ErrDiverged)
	}
	return err
}

func (f *Follower) standbyCheckpoints(ctx context.Context) (all []replication.Checkpoint, err error) {
	if f.applying.LockContext(ctx) != nil {
		return nil, errors.New("the standby is busy applying the archive: try again")
	}
	defer f.applying.Unlock()
	for _, pt := range f.set.All() {
		m, err := pt.Checkpoint()
		if err != nil {
			return nil, err
		}
		all = append(all, m)
	}
	return all, nil
}

// DropUnless drops the partitions that have no slots and are no longer wanted.
func (f *Follower) DropUnless(ctx context.Context, wanted func(number uint32) bool) error {
	for _, pt := range f.set.All() {
		if pt.ID == 0 || pt.Ownership().Len() > 0 || wanted(uint32(pt.ID)) {
			continue
		}
		if err := f.SaveBatches(ctx); err != nil { // snapshot imported migration batches first: only this partition's log could recreate them
			return err
		}
		if err := f.set.Drop(ctx, pt, math.MaxUint64); err != nil {
			return err
		}
	}
	return nil
}

// SaveBatches takes snapshots of the replicas that have imported a migration batch since their last snapshot.
func (f *Follower) SaveBatches(ctx context.Context) error {
	var targets []*Partition
	for _, pt := range f.set.All() {
		if pt.unsavedBatch() {
			targets = append(targets, pt)
		}
	}
	if targets == nil {
		return nil
	}
	if err := f.set.Snapshotter.await(ctx); err != nil {
		return err
	}
	return f.set.Snapshotter.take(targets)
}

// CheckReseed returns an error unless the disk has space for a backup's states, in place of the
// snapshots, and for its new packs. Both sizes are uncompressed.
func (f *Follower) CheckReseed(stateBytes, packBytes int64) error {
	d := f.set.o.Disk
	if stored, files := d.Packs.Stored(), d.Packs.Stats().Files; files > 0 && files < stored {
		packBytes = int64(float64(packBytes) * float64(files) / float64(stored))
	}
	for _, pt := range f.set.All() {
		_, kept := pt.snapshotSizes()
		stateBytes -= kept[0] + kept[1]
	}
	return d.CheckFree(stateBytes + packBytes)
}

// Reseed replaces all states with those of a backup, one at a time. After an error, some may be from the backup and others older.
func (f *Follower) Reseed(ctx context.Context, from *archive.Reader, of []backup.Linked) error {
	f.applying.Lock()
	defer f.applying.Unlock()
	f.set.o.Disk.Packs.AtLevel(from.Head().Level)
	wanted := map[replication.PartitionID]bool{}
	for _, l := range of {
		id := replication.PartitionID(l.Number)
		wanted[id] = true
		if f.set.Get(id) == nil {
			if _, err := f.set.Add(ctx, id, nil); err != nil {
				return err
			}
		}
	}
	for _, pt := range f.set.All() {
		if !wanted[pt.ID] {
			if err := f.set.Drop(ctx, pt, math.MaxUint64); err != nil {
				return err
			}
		}
	}
	if err := f.set.Snapshotter.await(ctx); err != nil { // holding the snapshot lock also keeps the imported packs from being deleted as unreferenced
		return err
	}
	f.set.batches.Drop(func(*keyspace.MigrationBatch) bool { return true })
	err := from.EachPartition(of, func(l backup.Linked) error { return f.reseed(f.set.Get(replication.PartitionID(l.Number)), from, l) })
	return errors.Join(err, f.set.Snapshotter.take(nil))
}

func (f *Follower) reseed(pt *Partition, from replication.SectionReader, l backup.Linked) (err error) {
	packs := tiered.NewImport(f.set.o.Disk.Packs)
	defer func() { err = errors.Join(err, packs.Abort()) }()
	if err := pt.empty(); err != nil {
		return err
	}
	f.set.batches.Gone(uint32(pt.ID))
	err = pt.Follower.Reseed(l.Index, l.Term, func(to replication.SectionWriter) error {
		if err := replication.CopySections(to, packs.Without(from, backup.KindPack)); err != nil {
			return err
		}
		return packs.Flush()
	})
	if err != nil {
		return err
	}
	return pt.group.Reset(l.Index, l.Term)
}

// empty deletes a replica's log and snapshots. It deletes the log first, because startup can resume from a remaining snapshot.
func (pt *Partition) empty() error {
	if err := pt.group.Reset(0, 0); err != nil {
		return err
	}
	for _, info := range slices.Backward(pt.store.List()) {
		if err := pt.store.Delete(info.ID); err != nil {
			return err
		}
	}
	return pt.store.DeleteLost()
}

// StoredTerm returns the highest term that the replica has seen.
func (pt *Partition) StoredTerm() uint64 {
	_, term := pt.snapshots.End()
	return max(term, pt.group.State().Term)
}

// SetLoading makes the replicas reject reads, while their states are incomplete or older than what clients have seen.
func (f *Follower) SetLoading(loading bool) { f.loading.Store(loading) }
