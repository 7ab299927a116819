package control

import (
	"errors"

	"github.com/millrace-io/millrace/commands"
)

// MILLRACE TRANSFER [partition] [node-id]: makes another node the leader.
var millraceTransfer = Command{
	Name: "transfer", Syntax: "MILLRACE TRANSFER [partition] [node-id]",
	Summary: "Transfers leadership of one partition, or of all partitions, to a node.",
	Since:   "0.1.0", Group: "cluster", Complexity: "Blocks until the target node is the leader.",
	Differences: "Without a node-id, it spreads leadership evenly, which undoes earlier transfers; this fails if the intended leader is down. " +
		"A node-id pins the leadership. Clients see a brief latency spike and lose no data.",
	Arguments: []Argument{{Name: "partition", Type: "integer", Optional: true}, {Name: "node-id", Type: "string", Optional: true}},
	Arity:     -2, Flags: Admin | NoScript, Categories: CatAdmin | CatSlow | CatDangerous,
	Class: Barrier, Serve: requireCluster(serveTransfer),
}

func serveTransfer(c *ServeCall, cluster commands.Cluster) error {
	t, args := cluster.Topology(), c.Args[2:]
	partition, to := commands.AllPartitions, commands.NodeID(0)
	var err error
	if len(args) > 0 && len(args[0]) < len(commands.NodeID(0).String()) {
		if partition, err = partitionOf(t, args[0]); err != nil {
			return err
		}
		args = args[1:]
	}
	if len(args) > 0 {
		n, err := memberOf(t, args[0])
		switch {
		case err != nil:
			return err
		case n.State != commands.NodeUp:
			return errors.New("ERR node " + n.ID.String() + " cannot become leader: it is " + n.State.String())
		}
		to, args = n.ID, args[1:]
	}
	if len(args) > 0 {
		return commands.ErrSyntax
	}
	cluster.Transfer(partition, to, whenDone(c))
	return nil
}
