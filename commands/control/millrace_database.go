package control

import (
	"errors"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/resp/wire"
)

var errUnshardedRedirect = errors.New("ERR an unsharded database needs the setting 'routing proxy': cluster clients compute the slots themselves")

// MILLRACE DATABASE index [UNSHARDED | SHARDED]: returns or changes how the keys of a database map to slots.
var millraceDatabase = Command{
	Name: "database", Syntax: "MILLRACE DATABASE index [UNSHARDED | SHARDED]",
	Summary: "Keeps all keys of a database in one partition (UNSHARDED), or spreads them again (SHARDED).",
	Since:   "0.4.0", Group: "cluster", Complexity: "O(N) where N is the number of partitions",
	Differences: "Without a mode, it returns `sharded` or `unsharded`. See [when the mode can change](../run/partitions.md#changing-the-mode).",
	Arguments: []Argument{
		{Name: "index", Type: "integer"},
		{Name: "mode", Type: "oneof", Optional: true, Args: []Argument{
			{Name: "unsharded", Type: "pure-token", Token: "UNSHARDED"}, {Name: "sharded", Type: "pure-token", Token: "SHARDED"},
		}},
	},
	Arity: -3, Flags: Admin | NoScript | commands.NoMulti, Categories: CatAdmin | CatSlow | CatDangerous,
	Class: Barrier,
	Serve: serveDatabase,
}

func serveDatabase(c *ServeCall) error {
	node := c.Node
	db, err := commands.ParseInteger(c.Args[2])
	unsharded := len(c.Args) == 4 && commands.EqualFold(c.Args[3], "unsharded")
	sharded := len(c.Args) == 4 && commands.EqualFold(c.Args[3], "sharded")
	switch {
	case err != nil:
		return err
	case len(c.Args) > 3 && !unsharded && !sharded:
		return commands.ErrSyntax
	case unsharded && commands.Redirects(node):
		return errUnshardedRedirect
	case db < 0 || db >= int64(node.Databases()):
		return commands.ErrDBIndex
	case len(c.Args) == 3:
		c.Out = wire.AppendBulkString(c.Out, node.Modes().Sharding().Of(int(db)).String())
		return nil
	}
	c.Background(func() ([]byte, error) { return wire.AppendSimple(nil, "OK"), node.Modes().Change(int(db), unsharded) })
	return nil
}
