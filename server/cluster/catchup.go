package cluster

import (
	"context"
	"time"
)

// catchUp tracks a learner's progress in rounds. A round ends when the learner has the log entry that was last when the round began.
// Once a round takes less than roundWithin, the learner can be promoted without stalling the group.
type catchUp struct {
	target uint64
	began  time.Time
	asked  time.Time
}

const (
	roundWithin = time.Second
	askEvery    = busyPace
	askWithin   = 2 * time.Second
	// maxBehind is how many log entries a node may lag and still receive leadership.
	maxBehind = 256
)

// caughtUp asks a learner for its progress, and reports whether it may become a voter.
func (r *reconciler) caughtUp(ctx context.Context, g *group, node uint64) bool {
	ch := g.catchUps[node]
	now := time.Now()
	if ch == nil {
		ch = &catchUp{target: g.LastIndex(), began: now}
		g.catchUps[node] = ch
	} else if now.Sub(ch.asked) < askEvery {
		return false
	}
	ch.asked = now
	there, err := r.progressOf(ctx, g, node)
	if err != nil || there.Last < ch.target {
		return false
	}
	if time.Since(ch.began) <= roundWithin {
		delete(g.catchUps, node)
		return true
	}
	ch.target, ch.began = g.LastIndex(), time.Now()
	return false
}

// isClose reports whether a node has applied nearly all of the log, and so could lead at once. A node that has just started may have
// the whole log without having applied it.
func (r *reconciler) isClose(ctx context.Context, g *group, node uint64) bool {
	end := g.LastIndex()
	there, err := r.progressOf(ctx, g, node)
	return err == nil && there.Applied+maxBehind >= end
}

// progressOf asks another node for the progress of its replica of a group.
func (r *reconciler) progressOf(ctx context.Context, g *group, node uint64) (Progress, error) {
	if node == r.c.o.Node {
		return r.c.progressIn(g), nil
	}
	return getReplicaProgress.Call(ctx, r.c.RPC, node, g.number)
}
