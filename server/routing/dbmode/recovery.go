package dbmode

import (
	"context"
	"time"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/syncx"
)

// abandonedAfter is how long a change may make no progress before another node ends it.
const abandonedAfter = 3 * time.Second

// Notify must be called when the modes in a local replica have changed. It does not block.
func (c *Coordinator) Notify() { c.wake.Notify() }

// Run finishes the changes whose coordinator has failed, until ctx ends.
func (c *Coordinator) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.wake:
		}
		for before := c.unfinished(); len(before) > 0 && syncx.Sleep(ctx, abandonedAfter); before = c.unfinished() {
			for db, now := range c.unfinished() {
				if now.leads && now.newest == before[db].newest {
					c.finish(ctx, db, now.newest)
				}
			}
		}
	}
}

// change is an unfinished change of one database.
type change struct {
	newest keyspace.Mode // among the local replicas
	leads  bool          // this node leads a partition that lacks the decision
}

func (c *Coordinator) unfinished() map[int]change {
	replicas := c.node.Replicas()
	var merged *keyspace.Sharding
	for _, r := range replicas {
		merged = merged.Merge(r.Sharding)
	}
	all := map[int]change{}
	for db, newest := range merged.All() {
		for _, r := range replicas {
			if newest.Changing() || r.Sharding.Of(db).Version < newest.Version {
				all[db] = change{newest, all[db].leads || r.Leads}
			}
		}
	}
	return all
}

// finish leaves a failure to the next round of Run. Its cause, such as a partition without a quorum, is reported elsewhere.
func (c *Coordinator) finish(ctx context.Context, db int, newest keyspace.Mode) {
	if decided, err := c.decide(ctx, db, newest.Aborted()); err == nil {
		c.logger.Info("interrupted change of a database's mode ended", "db", db, "mode", decided.String())
	}
}
