package control

import (
	"errors"

	"github.com/millrace-io/millrace/commands"
)

// MILLRACE ADD host:port: adds a node that was started with "join: wait" to the cluster.
var millraceAdd = Command{
	Name: "add", Syntax: "MILLRACE ADD host:port",
	Summary: "Adds the node with the given cluster address to the cluster.",
	Since:   "0.1.0", Group: "cluster", Complexity: "Blocks until the node has joined.",
	Differences: "The node must be [waiting to join](../run/cluster.md#add-remove-and-replace-nodes).",
	Arguments:   []Argument{{Name: "host:port", Type: "string"}},
	Arity:       3, Flags: Admin | NoScript, Categories: CatAdmin | CatSlow | CatDangerous,
	Class: Barrier,
	Serve: requireCluster(func(c *ServeCall, cluster commands.Cluster) error {
		addr := string(c.Args[2])
		if at, err := commands.ParseEndpoint(addr); err != nil || at.Host == "" || at.Port == 0 {
			return errors.New("ERR invalid node address: expected host:port, with the node's cluster port")
		}
		cluster.Add(addr, whenDone(c))
		return nil
	}),
}

// MILLRACE REMOVE node-id: removes a node from the cluster.
var millraceRemove = Command{
	Name: "remove", Syntax: "MILLRACE REMOVE node-id",
	Summary: "Removes a node from the cluster. The node may be down, a leader, or this node.",
	Since:   "0.1.0", Group: "cluster", Complexity: "Blocks until no partition needs the node.",
	Differences: "Rejected if the remaining nodes would have no quorum. A removed ID can never rejoin.",
	Arguments:   []Argument{{Name: "node-id", Type: "string"}},
	Arity:       3, Flags: Admin | NoScript, Categories: CatAdmin | CatSlow | CatDangerous,
	Class: Barrier,
	Serve: requireCluster(func(c *ServeCall, cluster commands.Cluster) error {
		t := cluster.Topology()
		n, err := memberOf(t, c.Args[2])
		if err != nil {
			return err
		}
		if ClusterStats(cluster).Members == 1 {
			return errors.New("ERR the last node of a cluster cannot be removed")
		}
		cluster.Remove(n.ID, whenDone(c))
		return nil
	}),
}

// MILLRACE KEEP node-id: cancels the removal of a node that has not left the cluster yet.
var millraceKeep = Command{
	Name: "keep", Syntax: "MILLRACE KEEP node-id",
	Summary: "Cancels the removal of a node that has not left yet.",
	Since:   "0.3.0", Group: "cluster", Complexity: "O(1)",
	Differences: "A leaving node remains a voter until the others have a quorum without it, so removal can be slow.",
	Arguments:   []Argument{{Name: "node-id", Type: "string"}},
	Arity:       3, Flags: Admin | NoScript, Categories: CatAdmin | CatSlow | CatDangerous,
	Class: Barrier,
	Serve: requireCluster(func(c *ServeCall, cluster commands.Cluster) error {
		n, err := memberOf(cluster.Topology(), c.Args[2])
		if err != nil {
			return err
		}
		cluster.Keep(n.ID, whenDone(c))
		return nil
	}),
}
