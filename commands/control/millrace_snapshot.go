package control

import "github.com/millrace-io/millrace/commands"

// MILLRACE SNAPSHOT [partition]: takes a snapshot on this node, and replies when it is durable.
var millraceSnapshot = Command{
	Name: "snapshot", Syntax: "MILLRACE SNAPSHOT [partition]",
	Summary: "Takes a snapshot of one partition, or of all partitions, on this node of a cluster. On a standalone node, use SAVE.",
	Since:   "0.1.0", Group: "cluster", Complexity: "O(N) where N is the total number of keys in the partition",
	Differences: "Returns OK once the snapshot is durable, and fails while another is in progress.",
	Arguments:   []Argument{{Name: "partition", Type: "integer", Optional: true}},
	Arity:       -2, Flags: Admin | NoScript, Categories: CatAdmin | CatSlow | CatDangerous,
	Class: Barrier,
	Serve: requireCluster(func(c *ServeCall, cluster commands.Cluster) error {
		partition := commands.AllPartitions
		switch len(c.Args) {
		case 2:
		case 3:
			var err error
			if partition, err = partitionOf(cluster.Topology(), c.Args[2]); err != nil {
				return err
			}
		default:
			return commands.ErrSyntax
		}
		cluster.Snapshot(partition, whenDone(c))
		return nil
	}),
}
