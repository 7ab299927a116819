package control

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/resp/wire"
)

// MILLRACE SYNCCLOCK [DRYRUN]: steps the partitions' clocks to the system time.
var millraceSyncClock = Command{
	Name: "syncclock", Syntax: "MILLRACE SYNCCLOCK [DRYRUN]",
	Summary: "Steps the clocks of all partitions to the system time on which a majority of the nodes agree.",
	Since:   "0.6.0", Group: "cluster", Complexity: "O(N) where N is the number of keys, pending entries and idempotent IDs",
	Differences: "Returns the number and the step in milliseconds of each partition whose clock differed by more than a second. DRYRUN " +
		"changes nothing. A step forward [can delete data](../run/cluster.md#correct-a-wrong-clock).",
	Arguments: []Argument{{Name: "dryrun", Type: "pure-token", Token: "DRYRUN", Optional: true}},
	Arity:     -2, Flags: Admin | NoScript | NoMulti, Categories: CatAdmin | CatSlow | CatDangerous,
	Class: Barrier,
	Serve: func(c *ServeCall) error {
		dryRun := len(c.Args) == 3 && commands.EqualFold(c.Args[2], "dryrun")
		if len(c.Args) > 2 && !dryRun {
			return commands.ErrSyntax
		}
		node := c.Node
		c.Background(func() ([]byte, error) {
			steps, err := node.SyncClock(dryRun)
			if err != nil {
				return nil, commands.WithCode(err)
			}
			b := wire.AppendArray(nil, 2*len(steps))
			for _, s := range steps {
				b = wire.AppendInt(wire.AppendInt(b, int64(s.Partition)), s.By)
			}
			return b, nil
		})
		return nil
	},
}
