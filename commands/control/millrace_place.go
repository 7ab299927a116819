package control

import "github.com/millrace-io/millrace/commands"

// MILLRACE PLACE partition [node-id ...]: pins the partition's replicas to the given nodes.
var millracePlace = Command{
	Name: "place", Syntax: "MILLRACE PLACE partition [node-id [node-id ...]]",
	Summary: "Moves a partition's replicas to the given nodes and pins them there. Without nodes, restores automatic placement.",
	Since:   "0.3.0", Group: "cluster", Complexity: "O(N) where N is the size of the partition",
	Differences: "Returns OK once the operation is scheduled.",
	Arguments:   []Argument{{Name: "partition", Type: "integer"}, {Name: "node-id", Type: "string", Optional: true, Multiple: true}},
	Arity:       -3, Flags: Admin | NoScript, Categories: CatAdmin | CatSlow | CatDangerous,
	Class: Barrier,
	Serve: requireCluster(func(c *ServeCall, cluster commands.Cluster) error {
		t := cluster.Topology()
		partition, err := partitionOf(t, c.Args[2])
		if err != nil {
			return err
		}
		var nodes []commands.NodeID
		for _, arg := range c.Args[3:] {
			n, err := memberOf(t, arg)
			if err != nil {
				return err
			}
			nodes = append(nodes, n.ID)
		}
		cluster.Place(partition, nodes, whenDone(c))
		return nil
	}),
}
