package control

import (
	"errors"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// MILLRACE SPLIT partition [slot]: starts migrating some of a partition's hash slots to a new partition.
var millraceSplit = Command{
	Name: "split", Syntax: "MILLRACE SPLIT partition [slot]",
	Summary: "Migrates a partition's hash slots, from the given slot upward, to a new partition. Without a slot, migrates about half of the data.",
	Since:   "0.3.0", Group: "cluster", Complexity: "O(N) where N is the number of keys in the partition",
	Differences: "Returns OK once the operation is scheduled.",
	Arguments:   []Argument{{Name: "partition", Type: "integer"}, {Name: "slot", Type: "integer", Optional: true}},
	Arity:       -3, Flags: Admin | NoScript, Categories: CatAdmin | CatSlow | CatDangerous,
	Class: Barrier,
	Serve: requireCluster(func(c *ServeCall, cluster commands.Cluster) error {
		partition, slot, err := parseSplit(cluster, c.Args)
		if err == nil {
			cluster.Split(partition, slot, whenDone(c))
		}
		return err
	}),
}

// MILLRACE CHECKSPLIT partition [slot]: reports the commands that a split would break.
var millraceCheckSplit = Command{
	Name: "checksplit", Syntax: "MILLRACE CHECKSPLIT partition [slot]", Frequent: true,
	Summary: "Returns warnings about recent commands that would fail after a split.",
	Since:   "0.4.0", Group: "cluster", Complexity: "O(N) where N is the number of keys in the partition",
	Differences: "Each node remembers the commands of the last 10 to 20 minutes, until it restarts. Without warnings, the array is empty.",
	Arguments:   millraceSplit.Arguments,
	Arity:       -3, Flags: Admin | NoScript, Categories: CatAdmin | CatSlow | CatDangerous,
	Class: Barrier,
	Serve: requireCluster(func(c *ServeCall, cluster commands.Cluster) error {
		partition, slot, err := parseSplit(cluster, c.Args)
		if err != nil {
			return err
		}
		c.Background(func() ([]byte, error) {
			warnings, err := cluster.CheckSplit(partition, slot)
			reply := wire.AppendArray(nil, len(warnings))
			for _, w := range warnings {
				reply = wire.AppendBulkString(reply, w)
			}
			return reply, err
		})
		return nil
	}),
}

func parseSplit(cluster commands.Cluster, args [][]byte) (partition, slot int, err error) {
	partition, err = partitionOf(cluster.Topology(), args[2])
	switch {
	case err != nil || len(args) == 3:
		return partition, commands.Halves, err
	case len(args) > 4:
		return 0, 0, commands.ErrSyntax
	}
	n, ok := commands.ParseInt(args[3])
	if !ok || n < 0 || n >= keyspace.Slots {
		return 0, 0, errors.New("ERR invalid slot '" + commands.Quoted(args[3]) + "': expected a number from 0 to 16383")
	}
	return partition, int(n), nil
}

// MILLRACE MERGE partition: starts migrating all of a partition's hash slots to a neighboring partition.
var millraceMerge = Command{
	Name: "merge", Syntax: "MILLRACE MERGE partition",
	Summary: "Migrates all of a partition's hash slots to the partition with the preceding slot range or, if there is none, the following one.",
	Since:   "0.3.0", Group: "cluster", Complexity: "O(N) where N is the number of keys in the partition",
	Differences: "Returns OK once the operation is scheduled.",
	Arguments:   []Argument{{Name: "partition", Type: "integer"}},
	Arity:       3, Flags: Admin | NoScript, Categories: CatAdmin | CatSlow | CatDangerous,
	Class: Barrier,
	Serve: requireCluster(func(c *ServeCall, cluster commands.Cluster) error {
		partition, err := partitionOf(cluster.Topology(), c.Args[2])
		if err == nil {
			cluster.Merge(partition, whenDone(c))
		}
		return err
	}),
}

// MILLRACE CANCEL: ends a split or a merge early.
var millraceCancel = Command{
	Name: "cancel", Syntax: "MILLRACE CANCEL",
	Summary: "Stops a split or merge. Slots already migrated stay on the target.",
	Since:   "0.3.0", Group: "cluster", Complexity: "O(1)",
	Arity: 2, Flags: Admin | NoScript, Categories: CatAdmin | CatSlow | CatDangerous,
	Class: Barrier,
	Serve: requireCluster(func(c *ServeCall, cluster commands.Cluster) error {
		cluster.Cancel(whenDone(c))
		return nil
	}),
}
