package control

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/resp/wire"
)

// MILLRACE COMPACT: erases deleted stream entries from the disks.
var millraceCompact = Command{
	Name: "compact", Syntax: "MILLRACE COMPACT",
	Summary: "Erases deleted stream entries from the pack files, snapshots and logs of all nodes.",
	Since:   "0.6.0", Group: "cluster", Complexity: "O(N) where N is the number of keys and stream entries",
	Differences: "Returns OK only when every node has finished. See [Erasing data](../run/storage.md#erasing-data).",
	Arity:       2, Flags: Admin | NoScript | NoMulti, Categories: CatAdmin | CatSlow | CatDangerous,
	Class: Barrier,
	Serve: func(c *ServeCall) error {
		node := c.Node
		c.Background(func() ([]byte, error) {
			if err := node.Compact(); err != nil {
				return nil, commands.WithCode(err)
			}
			return wire.AppendSimple(nil, "OK"), nil
		})
		return nil
	},
}
