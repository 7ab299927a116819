package assembly

import (
	"context"
	"errors"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/cluster/clocks"
	"github.com/millrace-io/millrace/server/partitions"
)

// newClocks returns the node's clock monitor. The partitions may be opened later.
func newClocks(n *Node) *clocks.Monitor {
	o := clocks.Options{
		Self: n.start.origin.Node, RPC: n.rpc, Wall: n.outside.Wall, Logger: n.logger,
		Partitions: func() []*partitions.Partition { return n.partitions.All() },
	}
	if n.membership != nil {
		o.Cluster = n.membership.Observer
	}
	return clocks.New(o)
}

// SyncClock implements commands.Operator.
func (no node) SyncClock(dryRun bool) ([]stats.ClockStep, error) {
	if no.n.partitions.Follows() {
		return nil, errors.New("READONLY a standby takes its time from the primary: run millrace cluster sync-clock there")
	}
	ctx, cancel := no.n.life.untilStopped(context.Background())
	defer cancel()
	defer no.n.collector.Forget() // or health would still ask for this command
	return no.n.clocks.Sync(ctx, dryRun)
}
