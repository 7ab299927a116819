package replication

import (
	"context"
	"slices"
	"time"
)

// runAgain has Raft apply the log entries behind the leader's snapshot. Raft does that when a new entry comes,
// so a cut is logged. The comparison at that cut also shows whether the snapshot has helped.
func (c *comparison) runAgain(ctx context.Context) {
	if !c.restored.IsZero() && time.Since(c.restored) < healPause {
		select {
		case <-ctx.Done():
			return
		case <-time.After(healPause):
		}
	}
	c.restored = time.Now()
	c.needs.Store(0)
	c.compare()
	select {
	case <-ctx.Done():
		return
	case <-c.mark():
	}
	c.ready.Store(true)
	c.health.CompareAndSwap(healthRestored, healthGood)
	c.logger.Info("restored this replica from a snapshot of the leader")
}

// othersDiffer reports whether the state of a node other than self is wrong.
func (c *comparison) othersDiffer(self uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(c.wrong, func(node uint64) bool { return node != self })
}

// askForSnapshot tells the others which snapshot this replica needs, if no cut has told them.
func (c *comparison) askForSnapshot() {
	for _, m := range c.group.committed() {
		if index := c.needs.Load(); index != 0 && m.Node != c.group.self {
			c.group.sendTo(m.Node, msgSnapshot, index)
		}
	}
}

// heardNeed notes that another replica needs a snapshot with that index.
func (c *comparison) heardNeed(index uint64) {
	c.others.Store(index)
	c.look()
}

// snapshotAsked reports, once, whether another replica has asked for a snapshot that this one lacks and can take.
func (c *comparison) snapshotAsked() bool {
	index := c.others.Swap(0)
	if index == 0 || c.state.shown.Load() < index {
		return false
	}
	list, err := c.stores.Snapshots.List()
	return err == nil && (len(list) == 0 || list[0].Index < index)
}
