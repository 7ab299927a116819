package control

import (
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/resp/wire"
)

// CLUSTER SLOTS: the leader and the replicas of each slot range. Clients use it to send commands directly to the leaders.
var clusterSlots = clusterSubcommand(Command{
	Name: "slots", Syntax: "CLUSTER SLOTS",
	Summary: "Get array of Cluster slot to node mappings.",
	Since:   "3.0.0", Complexity: "O(N) where N is the total number of Cluster nodes",
	DeprecatedSince: "7.0.0", ReplacedBy: "`CLUSTER SHARDS`",
	History: [][2]string{{"4.0.0", "Added node IDs."}, {"7.0.0", "Added additional networking metadata field."}},
	Arity:   2,
	Tips:    []string{"nondeterministic_output"},

	// A node that leads a partition is shown only as a master, because clients assume
	// that a node is either a master or a replica. Nodes that are down are omitted. While the leader of a range is unknown, the
	// queried node is listed instead. It replies with CLUSTERDOWN, so that clients retry, and with MOVED as soon as there is a leader.
}, serveClusterSlots)

func serveClusterSlots(c *ServeCall, cluster commands.Cluster) error {
	t := topology(c, cluster)
	ranges := 0
	var body []byte
	for i := range t.Partitions {
		p := &t.Partitions[i]
		nodes := servingNodes(t, p)
		if len(nodes) == 0 {
			continue
		}
		for _, r := range p.Slots {
			ranges++
			body = wire.AppendArray(body, 2+len(nodes))
			body = wire.AppendInt(body, int64(r.First))
			body = wire.AppendInt(body, int64(r.Last))
			for _, n := range nodes {
				body = appendSlotsEntry(n, body)
			}
		}
	}
	c.Out = append(wire.AppendArray(c.Out, ranges), body...)
	return nil
}

func appendSlotsEntry(n *commands.ClusterNode, b []byte) []byte {
	b = wire.AppendArray(b, 4)
	b = wire.AppendBulkString(b, n.Client.Host)
	b = wire.AppendInt(b, int64(n.Client.Port))
	b = wire.AppendBulkString(b, n.ID.RedisID())
	return wire.AppendArray(b, 0) // no further metadata
}

// servingNodes returns the nodes to which clients should send commands for a partition, leader first. If the leader is unknown, this
// node is listed first, unless it is stalled and another one is readable. Omitting the range would be worse: node-redis
// then throws a TypeError repeatedly, and rueidis does not wait, even for a read.
func servingNodes(t *commands.Topology, p *commands.ClusterPartition) []*commands.ClusterNode {
	first := t.LeaderOf(p)
	nodes := readableNodes(t, p)
	if self := t.Node(t.Self); first == nil && self != nil && (!self.Stalled || len(nodes) == 0) {
		first = self
	}
	if first == nil || first.Client.Port == 0 {
		return nodes
	}
	nodes = slices.DeleteFunc(nodes, func(n *commands.ClusterNode) bool { return n == first })
	return append([]*commands.ClusterNode{first}, nodes...)
}

// readableNodes returns the nodes besides the leader from which clients may read the partition: those that are up and lead no
// partition. Clients assume that a node is either a master or a replica. If a node were both, ioredis would read from it without
// READONLY, and be redirected forever.
func readableNodes(t *commands.Topology, p *commands.ClusterPartition) (nodes []*commands.ClusterNode) {
	for i := range p.Replicas {
		r := &p.Replicas[i]
		if n := t.Node(r.Node); n != nil && n.Serves() && n.Client.Port != 0 && len(t.Leads(n.ID)) == 0 {
			nodes = append(nodes, n)
		}
	}
	return nodes
}
