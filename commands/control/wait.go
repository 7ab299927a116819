package control

import (
	"errors"
	"math"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/resp/wire"
)

var (
	errNumLocal = errors.New("ERR value is out of range, value must between 0 and 1")
)

// WAIT numreplicas timeout: the number of other nodes that have this connection's writes. It is 0 for a standalone node.
// https://redis.io/docs/latest/commands/wait/
var waitReplicas = Command{
	Name: "wait", Syntax: "WAIT numreplicas timeout",
	Summary: "Wait for the synchronous replication of all the write commands sent in the context of the current connection.",
	Since:   "3.0.0", Group: "generic", Complexity: "O(1)",
	Arguments: []Argument{{Name: "numreplicas", Type: "integer"}, {Name: "timeout", Type: "integer"}},
	Arity:     3, Flags: NoScript, Categories: CatSlow | CatConnection,
	Tips: []string{"request_policy:all_shards", "response_policy:agg_min"},

	Differences: "Never blocks, because writes are committed before they are acknowledged. Returns how many other nodes are guaranteed to have " +
		"every acknowledged write: half of a partition's voters, rounded down (the minimum over all partitions). That is 1 with several " +
		"partitions of 3 replicas each, 2 with one partition on five nodes, and 0 on a standalone node.",
	Class: Barrier, Traits: Stateless,
	Serve: func(c *ServeCall) error {
		if _, err := commands.ParseInteger(c.Args[1]); err != nil {
			return err
		}
		if _, err := commands.ParseTimeout(c.Args[2], math.MaxInt64); err != nil {
			return err
		}
		c.Out = wire.AppendInt(c.Out, copies(c))
		return nil
	},
}

// WAITAOF numlocal numreplicas timeout: whether this node has this connection's writes on disk, and how many other nodes do. The
// command syncs the log if the fsync setting does not already guarantee that.
// https://redis.io/docs/latest/commands/waitaof/
var waitAOF = Command{
	Name: "waitaof", Syntax: "WAITAOF numlocal numreplicas timeout",
	Summary: "Blocks until all of the preceding write commands sent by the connection are written to the append-only file of the master and/or replicas.",
	Since:   "7.2.0", Group: "generic", Complexity: "O(1)",
	// With fsync set to everysec or no, the log is synced immediately.
	Differences: "Waits until the local log is fsynced, then returns two numbers: 1 for this node, and the value that WAIT would return.",
	Arguments: []Argument{
		{Name: "numlocal", Type: "integer"}, {Name: "numreplicas", Type: "integer"}, {Name: "timeout", Type: "integer"},
	},
	Arity: 4, Flags: NoScript, Categories: CatSlow | CatConnection,
	Tips:  []string{"request_policy:all_shards", "response_policy:agg_min"},
	Class: Barrier,
	Serve: func(c *ServeCall) error {
		if err := checkWaitAOF(c.Args); err != nil {
			return err
		}
		node, copies, fill := c.Node, copies(c), c.Later()
		go func() { // a sync is slow, and must not block the event loop
			if err := node.SyncLog(); err != nil {
				fill(commands.AppendError(nil, errors.New("ERR "+err.Error())))
				return
			}
			fill(wire.AppendInt(wire.AppendInt(wire.AppendArray(nil, 2), 1), copies))
		}()
		return nil
	},
}

// copies returns how many other nodes are certain to have all acknowledged changes.
func copies(c *ServeCall) int64 {
	if cluster := c.Node.Cluster(); cluster != nil {
		return int64(cluster.Topology().Copies())
	}
	return 0
}

func checkWaitAOF(args [][]byte) error {
	local, err := commands.ParseInteger(args[1])
	switch {
	case err != nil:
		return err
	case local < 0 || local > 1:
		return errNumLocal
	}
	replicas, err := commands.ParseInteger(args[2])
	if err != nil || replicas < 0 {
		return commands.ErrMustBePositive
	}
	_, err = commands.ParseTimeout(args[3], math.MaxInt64)
	return err
}
