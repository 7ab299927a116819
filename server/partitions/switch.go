package partitions

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/partitions/disk"
)

// idleWithin is how long a cluster node's replicas may take to drain their backlog before they are replaced.
const idleWithin = 200 * time.Millisecond

// Follow turns the partitions of a demoted primary into those of a standby. Each applies the archived log from its seal, the log entry
// after which it rejected writes. The error wraps replication.ErrDiverged if the switch succeeded but the states must be reloaded from
// a backup. After any other error the node must stop.
func (f *Follower) Follow(ctx context.Context) error {
	if f.set.Solo == nil {
		return f.replace(ctx, true, false, nil)
	}
	of, _ := f.set.replicas(nil)
	f.set.follows.Store(true)
	return f.set.Solo.Follow(of)
}

// Lead switches the partitions of a standby to Raft. They must have applied the archived log up to the promotion, unless anew is set:
// then they start empty, and get their states from other nodes. member is nil on a standalone node. After an error the node must stop.
func (f *Follower) Lead(ctx context.Context, anew bool, member func(group uint32) replication.Membership) error {
	if f.set.Solo == nil {
		return f.replace(ctx, false, anew, member)
	}
	of, _ := f.set.replicas(nil)
	err := f.set.Solo.Lead(of)
	f.set.follows.Store(err != nil)
	return err
}

// Empty deletes the logs and snapshots of a standby node. The states stay in memory until Lead.
func (f *Follower) Empty(ctx context.Context) error {
	if err := f.set.Snapshotter.await(ctx); err != nil {
		return err
	}
	f.set.resting.Store(true) // keep the pack files, which the in-memory states still reference
	return errors.Join(f.set.eachConcurrently((*Partition).empty), f.set.Snapshotter.take(nil))
}

// replace replaces all replicas of a cluster node with new ones, which apply the archived log if follows is set, and otherwise run
// Raft. Requests wait meanwhile.
func (f *Follower) replace(ctx context.Context, follows, anew bool, member func(group uint32) replication.Membership) error {
	f.set.changing.Lock()
	defer f.set.changing.Unlock()
	if f.set.stopped {
		return errStopped
	}
	old := f.set.All()
	f.set.End()
	if err := f.set.Snapshotter.await(ctx); err != nil {
		return err
	}
	f.set.switching.Store(true)
	f.set.ClusterRouter.Refresh()
	for began := time.Now(); time.Since(began) < idleWithin; {
		time.Sleep(pollEvery)
		if !slices.ContainsFunc(old, func(pt *Partition) bool { return pt.Backlog() > 0 }) {
			break
		}
	}
	var failed, diverged error
	for _, pt := range old {
		pt.RefuseWaiters()
		failed = errors.Join(failed, f.set.retire(pt))
	}
	f.set.follows.Store(follows)
	f.set.o.Follows = nil // needed only at startup
	var all []*Partition
	for _, pt := range old {
		next, err := f.successor(pt, anew)
		if errors.Is(err, replication.ErrDiverged) && follows {
			diverged, err = err, nil
		}
		failed = errors.Join(failed, err)
		if next != nil {
			all = append(all, next)
		}
	}
	if failed != nil {
		return errors.Join(failed, f.set.Snapshotter.take(nil))
	}
	f.set.list(all)
	failed = f.set.wantFloor(all) // not in the promotion's entries, which nodes of 0.8.0 must build identically
	failed = errors.Join(failed, f.set.eachConcurrently(func(pt *Partition) error { return f.set.start(ctx, pt, member) }))
	for i, pt := range all {
		close(old[i].replaces)
		if pt.opened {
			f.set.runs(pt)
		}
	}
	if failed == nil && !follows && old[0].Level() < f.set.floor() {
		f.set.logRaised(f.set.floor(), "promotion")
	}
	f.set.ConfigureNotifications(f.set.o.Live.Config())
	f.set.switching.Store(failed != nil)
	f.set.resting.Store(false)
	f.set.ClusterRouter.Refresh()
	failed = errors.Join(failed, f.set.Snapshotter.take(nil))
	if failed != nil {
		return failed
	}
	return diverged
}

// successor returns the replica that replaces the stopped replica old. The new replica is not started yet. It reuses old's log and
// snapshots and, unless anew is set, old's state.
func (f *Follower) successor(old *Partition, anew bool) (*Partition, error) {
	delete(f.set.remains, old.ID)
	next, err := f.set.open(disk.Replica{ID: old.ID, Snapshots: old.store})
	if err != nil {
		return nil, err
	}
	next.watcher.of.Store(f.set.front)
	if anew {
		next.Follower.NumberLike(old.Partition)
		return next, nil
	}
	next.packs.Inherit(old.packs)
	err = next.Follower.Succeed(old.Partition, func() {
		state := old.Machine.State()
		old.Machine.Clear()
		next.Machine.Adopt(state)
		next.machine.recordSize(state.Memory())
	})
	f.set.ownershipChanged(next)
	return next, err
}
