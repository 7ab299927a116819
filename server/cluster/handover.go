package cluster

import (
	"context"
	"sync"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/server/cluster/rpc"
)

// HandOver transfers the leadership of all groups before the node stops, so that the other nodes need not wait for an election
// timeout. It returns when other nodes lead, or when no other node can.
func (c *Cluster) HandOver(ctx context.Context) {
	c.stopping.Store(true)
	c.Broadcast(rpc.StoppingMessage)
	var wg sync.WaitGroup
	for _, g := range c.Groups.groups() {
		wg.Go(func() { c.reconciler.handOver(ctx, g) })
	}
	wg.Wait()
}

// handOver retries the leadership transfer of a group until another node leads it.
func (r *reconciler) handOver(ctx context.Context, g *group) {
	for ctx.Err() == nil {
		node, _, known := g.Leader()
		if known && node != r.c.o.Node || !r.hasSuccessor(g) {
			return
		}
		if known {
			if err := g.TransferTo(0); err != nil {
				r.c.o.Logger.Debug("leadership transfer failed", "partition", g.id(), "err", err)
			}
		}
		syncx.Sleep(ctx, busyPace/10)
	}
}

// hasSuccessor reports whether any other voter of a group is up.
func (r *reconciler) hasSuccessor(g *group) bool {
	list, err := members(g)
	if err != nil {
		return false
	}
	for _, m := range list {
		if l := r.c.Links.get(m.node); m.voter && m.node != r.c.o.Node && l.up && !l.stopping {
			return true
		}
	}
	return false
}
