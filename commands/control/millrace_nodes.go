package control

import (
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/resp/wire"
)

// MILLRACE NODES: the members, and the nodes that were removed.
var millraceNodes = Command{
	Name: "nodes", Syntax: "MILLRACE NODES", Frequent: true,
	Summary: "Returns the cluster's nodes with their addresses, states, the partitions they lead, and their replication lag.",
	Since:   "0.1.0", Group: "cluster", Complexity: "O(N) where N is the number of nodes and partitions",
	Differences: "The reply has one map per node:\n\n" +
		"| field | meaning |\n|---|---|\n" +
		"| `id`, `redis-id` | the node's ID, and its form in CLUSTER NODES |\n" +
		"| `cluster-addr`, `client-addr` | its addresses for other nodes and for clients |\n" +
		"| `self` | 1 for this node |\n" +
		"| `state` | up, down, joining, leaving or removed |\n" +
		"| `voter` | 1 if it has finished joining, and is a voter in all its partitions (or a learner because of `max-voters`) |\n" +
		"| `leads` | the numbers of the partitions that it leads |\n" +
		"| `lag` | per partition, how many log entries it is behind the leader; null if unknown or not a replica |\n" +
		"| `version`, `knows` | its Millrace version when last up, and the highest feature level that version supports |\n" +
		"| `level` | its current feature level; 0 if it is unreachable |",
	Arity: 2, Flags: Admin | NoScript | Loading | Stale, Categories: CatAdmin | CatSlow | CatDangerous,
	Class: Own,
	Serve: requireCluster(func(c *ServeCall, cluster commands.Cluster) error {
		t := cluster.Topology()
		c.Out = wire.AppendArray(c.Out, len(t.Nodes))
		for i := range t.Nodes {
			c.Out = appendStatus(t, c.Out, c.Session.Proto(), &t.Nodes[i])
		}
		return nil
	}),
}

func appendStatus(t *commands.Topology, b []byte, proto wire.Proto, n *commands.ClusterNode) []byte {
	b = wire.AppendMap(b, proto, 12)
	for _, pair := range [][2]string{
		{"id", n.ID.String()}, {"redis-id", n.ID.RedisID()},
		{"cluster-addr", n.Bus.String()}, {"client-addr", n.Client.String()},
	} {
		b = wire.AppendBulkString(b, pair[0])
		b = wire.AppendBulkString(b, pair[1])
	}
	b = commands.AppendIntPair(b, "self", commands.Yes(n.ID == t.Self))
	b = wire.AppendBulkString(b, "state")
	b = wire.AppendBulkString(b, n.State.String())
	b = commands.AppendIntPair(b, "voter", commands.Yes(!n.Joins && votesInAll(t, n.ID)))
	leads := t.Leads(n.ID)
	b = wire.AppendBulkString(b, "leads")
	b = wire.AppendArray(b, len(leads))
	for _, i := range leads {
		b = wire.AppendInt(b, int64(i))
	}
	b = wire.AppendBulkString(b, "lag")
	b = wire.AppendArray(b, len(t.Partitions))
	for i := range t.Partitions {
		if r := t.Partitions[i].Replica(n.ID); r != nil && r.Lag >= 0 {
			b = wire.AppendInt(b, r.Lag)
		} else {
			b = wire.AppendNull(b, proto)
		}
	}
	b = wire.AppendBulkString(b, "version")
	b = wire.AppendBulkString(b, n.Version)
	b = commands.AppendIntPair(b, "knows", int(n.Knows))
	return commands.AppendIntPair(b, "level", int(n.Level))
}

// votesInAll reports whether a node is a voter or a permanent learner in all of its partitions, except those that a split is creating.
func votesInAll(t *commands.Topology, id commands.NodeID) bool {
	for i := range t.Partitions {
		p := &t.Partitions[i]
		isNew := p.Number != 0 && (p.Slots == nil || len(p.Replicas) == 0)
		if isNew || p.Nodes != nil && !slices.Contains(p.Nodes, id) {
			continue
		}
		if r := t.Partitions[i].Replica(id); r == nil || !r.Voter && !slices.Contains(p.Learners, id) {
			return false
		}
	}
	return len(t.Partitions) > 0
}
