package control

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/resp/wire"
)

// MILLRACE LOST [VERIFY | DROP digest]: lists or deletes the cold entries that have no intact copy.
var millraceLost = Command{
	Name: "lost", Syntax: "MILLRACE LOST [VERIFY | DROP digest]",
	Summary: "Returns the cold entries that no node can read, as JSON, or deletes them.",
	Since:   "0.7.0", Group: "cluster", Complexity: "O(N) where N is the number of keys and blocks of cold entries",
	Differences: "`VERIFY` first reads all pack files; otherwise the list has only the damage found so far. " +
		"`DROP` takes the `digest` of that list, and fails if the list has changed. It returns the number of deleted entries: " +
		"see [Damaged cold entries](../run/recover.md#damaged-cold-entries).",
	Arguments: []Argument{{Name: "action", Type: "oneof", Optional: true, Args: []Argument{
		{Name: "verify", Type: "pure-token", Token: "VERIFY"}, {Name: "digest", Type: "string", Token: "DROP"},
	}}},
	Arity: -2, Flags: Admin | NoScript | NoMulti, Categories: CatAdmin | CatSlow | CatDangerous,
	Class: Barrier,
	Serve: serveLost,
}

func serveLost(c *ServeCall) error {
	node, verify := c.Node, len(c.Args) == 3 && commands.EqualFold(c.Args[2], "verify")
	switch {
	case len(c.Args) == 2 || verify:
		c.Background(func() ([]byte, error) {
			list, err := node.LostEntries(verify)
			if err != nil {
				return nil, commands.WithCode(err)
			}
			return wire.AppendBulk(nil, list), nil
		})
	case len(c.Args) == 4 && commands.EqualFold(c.Args[2], "drop"):
		digest := string(c.Args[3])
		c.Background(func() ([]byte, error) {
			entries, err := node.DropLost(digest)
			if err != nil {
				return nil, commands.WithCode(err)
			}
			return wire.AppendInt(nil, int64(entries)), nil
		})
	default:
		return commands.ErrSyntax
	}
	return nil
}
