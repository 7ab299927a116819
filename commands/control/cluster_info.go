package control

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/resp/wire"
)

// CLUSTER INFO: whether all slots are served, and cluster statistics.
var clusterInfo = clusterSubcommand(Command{
	Name: "info", Syntax: "CLUSTER INFO",
	Summary: "Provides info about Redis Cluster node state.",
	Since:   "3.0.0", Complexity: "O(1)",
	Arity: 2,
	Tips:  []string{"nondeterministic_output"},

	// cluster_state is ok if this node knows a leader for every slot. The epoch counts changes to nodes and partitions.
	// cluster_my_epoch is the highest term among the partitions that the node leads.
}, serveClusterInfo)

// CLUSTER LINKS: the connections to other nodes.
var clusterLinks = clusterSubcommand(Command{
	Name: "links", Syntax: "CLUSTER LINKS",
	Summary: "Returns a list of all TCP links to and from peer nodes in cluster.",
	Since:   "7.0.0", Complexity: "O(N) where N is the total number of Cluster nodes",
	Arity: 2,
	Tips:  []string{"nondeterministic_output"},
}, serveClusterLinks)

// CLUSTER MYID: the id of this node.
var clusterMyID = clusterSubcommand(Command{
	Name: "myid", Syntax: "CLUSTER MYID",
	Summary: "Return the node id.",
	Since:   "3.0.0", Complexity: "O(1)",
	Arity: 2,
}, serveOwnID(commands.NodeID.RedisID))

// CLUSTER MYSHARDID: a stable ID, independent of the partitions that the node leads.
var clusterMyShardID = clusterSubcommand(Command{
	Name: "myshardid", Syntax: "CLUSTER MYSHARDID",
	Summary: "Returns the shard ID of a node.",
	Since:   "7.2.0", Complexity: "O(1)",
	Arity: 2,
	Tips:  []string{"nondeterministic_output"},

	// Each node has its own shard ID, because a node can lead some partitions and follow others.
}, serveOwnID(commands.NodeID.ShardID))

func serveOwnID(form func(commands.NodeID) string) func(*ServeCall, commands.Cluster) error {
	return func(c *ServeCall, cluster commands.Cluster) error {
		c.Out = wire.AppendBulkString(c.Out, form(cluster.Topology().Self))
		return nil
	}
}

func serveClusterInfo(c *ServeCall, _ commands.Cluster) error {
	var b infoText
	b.clusterState(&c.Node.Stats(stats.OfCluster).Cluster)
	c.Out = wire.AppendVerbatim(c.Out, c.Session.Proto(), b.String())
	return nil
}

// ClusterStats returns the statistics of a cluster. cluster is nil for a standalone node.
func ClusterStats(cluster commands.Cluster) (f stats.Cluster) {
	if cluster == nil {
		return f
	}
	t := cluster.Topology()
	f.SlotsAssigned, f.SlotsServed = t.SlotCounts()
	f.Epoch, f.OwnEpoch = t.Epoch, epochOf(t, t.Self)
	for i := range t.Nodes {
		if n := &t.Nodes[i]; n.State != commands.NodeRemoved {
			f.Nodes = append(f.Nodes, stats.Member{Node: n.ID.String(), Linked: n.State != commands.NodeDown})
		}
	}
	f.Members, f.Leaders = len(f.Nodes), leaders(t)
	f.Sent, f.Received, f.Dropped = cluster.Traffic()
	return f
}

// leaders returns the number of nodes that lead a partition.
func leaders(t *commands.Topology) (n int) {
	for _, s := range shards(t) {
		if s.master != nil {
			n++
		}
	}
	return n
}

func serveClusterLinks(c *ServeCall, cluster commands.Cluster) error {
	links, proto := cluster.Links(), c.Session.Proto()
	c.Out = wire.AppendArray(c.Out, len(links))
	for _, l := range links {
		direction := "from"
		if l.Outgoing {
			direction = "to"
		}
		b := wire.AppendMap(c.Out, proto, 6)
		for _, pair := range [][2]string{{"direction", direction}, {"node", l.Node.RedisID()}} {
			b = wire.AppendBulkString(b, pair[0])
			b = wire.AppendBulkString(b, pair[1])
		}
		b = commands.AppendIntPair(b, "create-time", int(l.Created.UnixMilli()))
		b = wire.AppendBulkString(b, "events")
		b = wire.AppendBulkString(b, "rw")
		b = commands.AppendIntPair(b, "send-buffer-allocated", l.Buffer)
		c.Out = commands.AppendIntPair(b, "send-buffer-used", l.Buffered)
	}
	return nil
}
