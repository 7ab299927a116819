package broadcast

import (
	"context"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/rpc"
)

const (
	// checkEvery is how often the leader of a prepared partition checks that a coordinator exists.
	checkEvery = 200 * time.Millisecond
	// recoverWithin is how long a node that starts waits for the recovery.
	recoverWithin = 5 * time.Second
)

// isCoordinating reports whether a node may still commit the command with a number.
var isCoordinating = rpc.Method[uint64, bool]{Name: "broadcast.IsCoordinating", Timeout: time.Second, Stage: rpc.Joined}

// Notify must be called when a local replica has prepared a command. It does not block.
func (c *Coordinator) Notify() { c.wake.Notify() }

// Run finishes the commands whose coordinator has failed, until ctx ends.
func (c *Coordinator) Run(ctx context.Context) {
	defer c.stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.wake:
		}
		for before := c.prepared(); len(before) > 0 && syncx.Sleep(ctx, checkEvery); before = c.prepared() {
			for n, leads := range c.prepared() {
				if _, waited := before[n]; waited && leads && !c.hasCoordinator(ctx, n) {
					c.recover(ctx, n)
				}
			}
		}
	}
}

// Stopped reports whether Run has ended.
func (c *Coordinator) Stopped() bool { return c.running.Err() != nil }

// AwaitRecovery blocks until the commands that the local replicas have prepared are finished, for at most recoverWithin.
func (c *Coordinator) AwaitRecovery(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, recoverWithin)
	defer cancel()
	for n := range c.prepared() {
		_ = syncx.Until(ctx, 10*time.Millisecond, func() bool { // after a timeout, invariant 3 still protects writes
			_, prepared := c.prepared()[n]
			return !prepared
		})
	}
}

// prepared returns the numbers that local replicas have prepared, and whether this node leads any of those.
func (c *Coordinator) prepared() map[uint64]bool {
	all := map[uint64]bool{}
	for _, r := range c.node.Replicas() {
		if r.Broadcast.Prepared() {
			all[r.Broadcast.Number] = all[r.Broadcast.Number] || r.Leads
		}
	}
	return all
}

func (c *Coordinator) hasCoordinator(ctx context.Context, n uint64) bool {
	if c.peers == nil {
		return c.coordinates(n)
	}
	return slices.ContainsFunc(isCoordinating.All(ctx, c.peers, c.node.UpNodes(), n), func(r rpc.Result[bool]) bool { return r.Value })
}

func (c *Coordinator) handleIsCoordinating(_ context.Context, _ mesh.Identity, n uint64) (bool, error) {
	return c.coordinates(n), nil
}

func (c *Coordinator) coordinates(n uint64) bool {
	current := c.current.Load()
	return current == n || current == unnumbered
}

// recover leaves a failure to the next round of Run. Its cause, such as a partition without a quorum, is reported elsewhere.
func (c *Coordinator) recover(ctx context.Context, n uint64) {
	committed, known := c.finish(ctx, n)
	if _, prepared := c.prepared()[n]; known && !prepared {
		c.logger.Info("interrupted command for all partitions ended", "number", n, "committed", committed == n)
	}
}
