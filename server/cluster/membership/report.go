package membership

import (
	"context"
	"slices"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// OverviewWithin is how long other nodes may take to report about themselves.
const OverviewWithin = 500 * time.Millisecond

// Describe fills in the nodes and the partition leaders of a report. It queries the other nodes concurrently, using within as the
// timeout. If within is 0, it does not query them.
func (ob *Observer) Describe(r *overview.Report, within time.Duration) {
	ctx, cancel := context.WithTimeout(ob.m.runCtx, within)
	defer cancel()
	t := ob.Topology()
	nodes := syncx.Map(t.Nodes, func(n commands.ClusterNode) overview.Node { return ob.overviewOf(ctx, t, &n) })
	for _, self := range []bool{true, false} {
		for i := range nodes {
			if nodes[i].Self == self && nodes[i].State != commands.NodeRemoved.String() {
				r.Nodes = append(r.Nodes, nodes[i])
			}
		}
	}
	for i := range t.Partitions {
		part := &t.Partitions[i]
		l := overview.Leader{Partition: part.Number, Behind: map[string]uint64{}, Bytes: part.Bytes, Gives: part.Gives,
			Moves: part.Moves, Everywhere: part.Nodes == nil, Pinned: part.Pinned, Unsplit: part.Unsplit}
		if part.Nodes != nil && !part.Pinned {
			l.Wanted = ob.m.o.Live.Config().ReplicasIn(ob.m.Cluster.Meta.Spreads())
		}
		for _, slots := range part.Slots {
			l.Slots = slots.String()
		}
		if part.Leader != 0 {
			l.Node = part.Leader.String()
		}
		for _, replica := range part.Replicas {
			if replica.Voter {
				l.Voters = append(l.Voters, replica.Node.String())
			} else if slices.Contains(part.Learners, replica.Node) {
				l.Learners = append(l.Learners, replica.Node.String())
			}
			if replica.Lag >= 0 {
				l.Behind[replica.Node.String()] = uint64(replica.Lag)
			}
		}
		r.Leaders = append(r.Leaders, l)
	}
	r.Meta = ob.metaLeader()
	ob.describeFaults(r, t)
}

// metaLeader returns the meta group's leader and replicas according to the last poll.
func (ob *Observer) metaLeader() overview.Leader {
	l := overview.Leader{Behind: map[string]uint64{}}
	polled := ob.polled.Load()
	if polled == nil {
		return l
	}
	for i := range polled.Nodes {
		n, id := &polled.Nodes[i], commands.NodeID(polled.Nodes[i].ID).String()
		r := n.Replicas[0] // the meta group is the first
		if r.Leads {
			l.Node = id
		}
		if r.Voter {
			l.Voters = append(l.Voters, id)
		}
		if n.Answered {
			l.Behind[id] = r.Behind
		}
	}
	return l
}

// overviewOf returns what is known about a node. A node that is down or starting reports nothing itself.
func (ob *Observer) overviewOf(ctx context.Context, t *commands.Topology, n *commands.ClusterNode) (o overview.Node) {
	switch {
	case n.ID == t.Self:
		o = ob.m.o.Node.Overview()
	case mayAnswer(n):
		o, _ = getOverview.Call(ctx, ob.m.Cluster.RPC, uint64(n.ID), rpc.None{}) // on error, report only what the topology shows
	}
	o.ID, o.Addr, o.Self, o.State, o.Version = n.ID.String(), n.Client.String(), n.ID == t.Self, n.State.String(), n.Version
	o.Zone, o.Leaving = n.Zone, n.Leaves
	if n.State == commands.NodeDown {
		o.Since = n.Heard
	}
	return o
}

// AddNewestBackup updates this node's backup statistics if another node has reported a newer backup.
// It leaves a failure of this node as it is.
func (ob *Observer) AddNewestBackup(f *stats.Backups) {
	polled := ob.polled.Load()
	if polled == nil || f.Every == 0 || f.Failed {
		return
	}
	skew := ob.m.skew()
	for i := range polled.Nodes {
		b := polled.Nodes[i].Load.Backup
		at := b.LocalTime(skew)
		if b.File == "" || !at.After(f.Last) {
			continue
		}
		if b.File != f.File {
			f.Took = 0
		}
		f.Last, f.File, f.Bytes = at, b.File, b.Bytes
	}
}

// skew returns how far this node's system clock is ahead of the cluster's time. It does not block.
func (m *Membership) skew() time.Duration {
	return time.Since(time.UnixMilli(m.partitions.Get(0).Now()))
}

// mayAnswer reports whether a node may respond to an RPC: it is neither down nor removed.
func mayAnswer(n *commands.ClusterNode) bool {
	return n.State != commands.NodeDown && n.State != commands.NodeRemoved
}
