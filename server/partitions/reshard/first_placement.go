package reshard

import (
	"context"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/server/cluster"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/cluster/placement"
)

// placeNewCluster places the partitions of a new cluster without waiting for calmFor, as soon as all nodes
// that were listed have joined. It returns when that is done, or when the usual rules begin to apply: by
// then the partitions may have too much data to move at once.
func (re *rebalancer) placeNewCluster(ctx context.Context) {
	for ; ctx.Err() == nil; syncx.Sleep(ctx, 2*syncx.Tick) {
		founders, late := cluster.UnplacedFounders(re.Meta.State()), time.Since(re.began) >= calmFor
		switch {
		case founders == 0, late && !re.Meta.IsLeader():
			return
		case !re.Meta.IsLeader():
		case late, re.Replicas.Follows(), re.continuePlacing(ctx, founders):
			if re.Meta.EndFirstPlacement(ctx) == nil {
				return
			}
		}
	}
}

// continuePlacing starts the operations that are possible now, and reports whether none is left.
func (re *rebalancer) continuePlacing(ctx context.Context, founders int) (done bool) {
	if state := re.Meta.State(); len(state.Nodes()) < founders || len(state.Migrations()) > 0 {
		return false
	}
	polled, state := re.Observer.Poll(ctx), re.Meta.State()
	isSilent := func(n cluster.NodeStatus) bool { return !n.Answered }
	if polled.Version != state.Version() || slices.ContainsFunc(polled.Nodes, isSilent) {
		return false
	}
	c := re.cluster(state, polled)
	for i := range c.Nodes {
		c.Nodes[i].Up = true // a node finishes joining only after the placement
	}
	operations := placement.First(c)
	if len(operations) == 0 && c.Partitions[0].Slots > 0 && c.Replicas > 0 && len(c.Nodes) > c.Replicas {
		// The members become the voters of the new partition, which must not have fewer than partition 0.
		if slices.ContainsFunc(state.Nodes(), func(n meta.Node) bool { return n.Phase == meta.Joining }) {
			return false
		}
		operations = append(operations, placement.EmptyZero)
	}
	re.start(ctx, state, operations)
	return len(operations) == 0
}
