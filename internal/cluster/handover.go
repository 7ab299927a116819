package cluster

import (
	"context"
	"sync"
	"time"
)

// HandOver hands the leadership of all groups over before the node stops, so that the other
// nodes need not wait for an election time-out. It returns when other nodes lead, or when no
// other node can.
func (c *Cluster) HandOver(ctx context.Context) {
	c.stopping.Store(true)
	c.broadcast(kindStopping)
	var wg sync.WaitGroup
	for _, g := range c.groups() {
		wg.Go(func() { c.handOver(ctx, g) })
	}
	wg.Wait()
}

// handOver tries to hand a group over, until another node leads it.
func (c *Cluster) handOver(ctx context.Context, g *group) {
	for ctx.Err() == nil {
		node, _, known := g.Leader()
		if known && node != c.o.Node || !c.hasSuccessor(g) {
			return
		}
		if known {
			if err := g.TransferTo(0); err != nil {
				c.o.Logger.Debug("leadership was not handed over", "partition", g.id(), "err", err)
			}
		}
		select {
		case <-ctx.Done():
		case <-time.After(busyPace / 10):
		}
	}
}

// hasSuccessor reports whether any other voter of a group is up.
func (c *Cluster) hasSuccessor(g *group) bool {
	list, err := members(g)
	if err != nil {
		return false
	}
	for _, m := range list {
		if l := c.look(m.node); m.voter && m.node != c.o.Node && l.up && !l.stopping {
			return true
		}
	}
	return false
}
