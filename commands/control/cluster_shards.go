package control

import (
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/resp/wire"
)

// CLUSTER SHARDS: the slots and nodes of each leader. Unlike SLOTS, it also shows replicas that are down. A shard comprises all
// partitions that one node leads, because clients identify a shard by its master.
var clusterShards = clusterSubcommand(Command{
	Name: "shards", Syntax: "CLUSTER SHARDS",
	Summary: "Get array of cluster slots to node mappings.",
	Since:   "7.0.0", Complexity: "O(N) where N is the total number of cluster nodes",
	Arity: 2,
	Tips:  []string{"nondeterministic_output"},

	// A node that leads a partition is shown only as a master, because clients assume
	// that a node is either a master or a replica.
}, serveClusterShards)

// shard is the set of partitions that one node leads, or a single partition without a known leader.
type shard struct {
	master     *commands.ClusterNode
	slots      []commands.SlotRange
	partitions []*commands.ClusterPartition
}

// shards groups the partitions by leader, in partition order.
func shards(t *commands.Topology) (list []*shard) {
	for i := range t.Partitions {
		p := &t.Partitions[i]
		leader := t.LeaderOf(p)
		at := slices.IndexFunc(list, func(s *shard) bool { return leader != nil && s.master == leader })
		if at < 0 {
			list, at = append(list, &shard{master: leader}), len(list)
		}
		list[at].slots = append(list[at].slots, p.Slots...)
		list[at].partitions = append(list[at].partitions, p)
	}
	for _, s := range list {
		s.slots = joined(s.slots)
	}
	return list
}

// joined returns the ranges sorted, with adjacent ranges merged.
func joined(ranges []commands.SlotRange) (list []commands.SlotRange) {
	ranges = slices.Clone(ranges)
	slices.SortFunc(ranges, func(a, b commands.SlotRange) int { return int(a.First) - int(b.First) })
	for _, r := range ranges {
		if n := len(list); n > 0 && int(list[n-1].Last)+1 == int(r.First) {
			list[n-1].Last = r.Last
		} else {
			list = append(list, r)
		}
	}
	return list
}

// nodes returns the shard's nodes for clients, master first. It includes replicas that are down. It omits the masters of other shards,
// and nodes that clients cannot reach yet.
func (s *shard) nodes(t *commands.Topology) (nodes []*commands.ClusterNode) {
	if s.master != nil {
		nodes = append(nodes, s.master)
	}
	for _, p := range s.partitions {
		for _, r := range p.Replicas {
			if n := t.Node(r.Node); n != nil && n.State != commands.NodeRemoved && n.Client.Port != 0 && len(t.Leads(n.ID)) == 0 && !slices.Contains(nodes, n) {
				nodes = append(nodes, n)
			}
		}
	}
	return nodes
}

func serveClusterShards(c *ServeCall, cluster commands.Cluster) error {
	plain := cluster.Topology()
	t := plain
	if c.Session.TLS() {
		t = plain.ForTLS()
	}
	list := slices.DeleteFunc(shards(t), func(s *shard) bool { return len(s.nodes(t)) == 0 }) // leaves out shards without a node to show
	proto := c.Session.Proto()
	c.Out = wire.AppendArray(c.Out, len(list))
	for _, s := range list {
		c.Out = wire.AppendMap(c.Out, proto, 2)
		c.Out = wire.AppendBulkString(c.Out, "slots")
		c.Out = wire.AppendArray(c.Out, 2*len(s.slots))
		for _, r := range s.slots {
			c.Out = wire.AppendInt(c.Out, int64(r.First))
			c.Out = wire.AppendInt(c.Out, int64(r.Last))
		}
		nodes := s.nodes(t)
		c.Out = wire.AppendBulkString(c.Out, "nodes")
		c.Out = wire.AppendArray(c.Out, len(nodes))
		for _, n := range nodes {
			c.Out = s.appendNode(c.Out, proto, n, plain.Node(n.ID).Client.Port)
		}
	}
	return nil
}

// appendNode appends a node with the host that the session can use. As in Redis, port does not depend
// on the session: TLS clients use tls-port.
func (s *shard) appendNode(b []byte, proto wire.Proto, n *commands.ClusterNode, port int) []byte {
	role := "replica"
	if n == s.master {
		role = "master"
	}
	fields := 7
	if n.TLS.Port != 0 {
		fields++
	}
	b = wire.AppendMap(b, proto, fields)
	b = wire.AppendBulkString(b, "id")
	b = wire.AppendBulkString(b, n.ID.RedisID())
	b = wire.AppendBulkString(b, "port")
	b = wire.AppendInt(b, int64(port))
	if n.TLS.Port != 0 {
		b = wire.AppendBulkString(b, "tls-port")
		b = wire.AppendInt(b, int64(n.TLS.Port))
	}
	for _, pair := range [][2]string{{"ip", n.Client.Host}, {"endpoint", n.Client.Host}, {"role", role}} {
		b = wire.AppendBulkString(b, pair[0])
		b = wire.AppendBulkString(b, pair[1])
	}
	b = wire.AppendBulkString(b, "replication-offset")
	b = wire.AppendInt(b, int64(s.applied(n.ID)))
	b = wire.AppendBulkString(b, "health")
	return wire.AppendBulkString(b, healthOf(n))
}

// applied returns the node's progress: the sum of its applied indexes over the partitions.
func (s *shard) applied(id commands.NodeID) (sum uint64) {
	for _, p := range s.partitions {
		if r := p.Replica(id); r != nil {
			sum += r.Applied
		}
	}
	return sum
}

// healthOf returns the health value that Redis 7 sends for a node. Redis sends "fail", although its documentation lists "failed".
func healthOf(n *commands.ClusterNode) string {
	switch {
	case n.Serves():
		return "online"
	case n.State == commands.NodeJoining && !n.Stalled:
		return "loading"
	}
	return "fail"
}
