package control

import (
	"strconv"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/resp/wire"
)

// ROLE: a master returns its offset and its replicas, a replica its master.
// https://redis.io/docs/latest/commands/role/
var role = Command{
	Name: "role", Syntax: "ROLE", Frequent: true,
	Summary: "Return the role of the instance in the context of replication.",
	Since:   "2.8.12", Group: "server", Complexity: "O(1)",
	Arity: 1, Flags: NoScript | Loading | Stale | Fast, Categories: CatAdmin | CatFast | CatDangerous,

	// The offset is the total number of applied log entries across all partitions. A master lists all other nodes that are up. Any
	// other node is a replica of the master that CLUSTER NODES shows. While no leader is known, it reports the state connect and
	// offset -1.
	Differences: "With `routing: proxy`, every node reports master. With `redirect`, only nodes that lead a partition do.",
	Class:       Barrier,
	Serve: func(c *ServeCall) error {
		f := c.Node.Stats(stats.OfReplication | stats.OfPartitions)
		if applied := f.Total().Applied; f.Replication.Follows {
			appendReplica(c, &f.Replication, applied)
		} else {
			appendMaster(c, &f.Replication, applied)
		}
		return nil
	},
}

func appendMaster(c *ServeCall, r *stats.Replication, applied uint64) {
	c.Out = wire.AppendArray(c.Out, 3)
	c.Out = wire.AppendBulkString(c.Out, "master")
	c.Out = wire.AppendInt(c.Out, int64(applied))
	c.Out = wire.AppendArray(c.Out, len(r.Peers))
	for _, p := range r.Peers {
		c.Out = wire.AppendArray(c.Out, 3)
		c.Out = wire.AppendBulkString(c.Out, p.Host)
		c.Out = wire.AppendBulkString(c.Out, strconv.Itoa(p.Port))
		c.Out = wire.AppendBulkString(c.Out, strconv.FormatUint(p.Applied, 10))
	}
}

// appendReplica appends the reply of a replica. Without a known leader, the node appears as a replica that has not connected to its
// master yet.
func appendReplica(c *ServeCall, r *stats.Replication, applied uint64) {
	state, offset := "connected", int64(applied)
	if r.MasterPort == 0 {
		state, offset = "connect", -1
	}
	c.Out = wire.AppendArray(c.Out, 5)
	c.Out = wire.AppendBulkString(c.Out, "slave")
	c.Out = wire.AppendBulkString(c.Out, r.MasterHost)
	c.Out = wire.AppendInt(c.Out, int64(r.MasterPort))
	c.Out = wire.AppendBulkString(c.Out, state)
	c.Out = wire.AppendInt(c.Out, offset)
}

// ReplicationStats returns the replication statistics of a node. cluster is nil for a standalone node.
func ReplicationStats(cluster commands.Cluster) (f stats.Replication) {
	if master, follows := masterOf(cluster); follows {
		return stats.Replication{Follows: true, MasterHost: master.Host, MasterPort: master.Port}
	}
	if cluster != nil {
		f.Peers = cluster.Topology().Peers()
	}
	return f
}

// masterOf reports whether the node should appear to clients as a replica, and of which master. It does if it redirects clients and
// leads no partition. The master is the one in CLUSTER NODES, with port 0 while no leader is known. cluster is nil for a standalone
// node.
func masterOf(cluster commands.Cluster) (master commands.Endpoint, follows bool) {
	if cluster == nil || !cluster.Redirects() {
		return commands.Endpoint{}, false
	}
	t := cluster.Topology()
	if len(t.Leads(t.Self)) > 0 {
		return commands.Endpoint{}, false
	}
	if n := t.MasterOf(t.Self); n != nil {
		master = n.Client
	}
	return master, true
}
