package control

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/resp/wire"
)

// MILLRACE SETTINGS [RESET setting]: the settings of the node, and where their values come from.
var millraceSettings = Command{
	Name: "settings", Syntax: "MILLRACE SETTINGS [RESET setting]",
	Summary: "Returns all settings of the node and the source of each value, or undoes CONFIG SET for one setting.",
	Since:   "0.3.0", Group: "cluster", Complexity: "O(N) where N is the number of settings",
	Differences: "The JSON omits secrets. RESET reverts each node to [its local value](../run/cluster.md#cluster-wide-settings).",
	Arguments:   []Argument{{Name: "setting", Type: "string", Token: "RESET", Optional: true}},
	Arity:       -2, Flags: Admin | NoScript | Loading | Stale, Categories: CatAdmin | CatSlow | CatDangerous,
	Class: Barrier,
	Serve: func(c *ServeCall) error {
		node := c.Node
		switch {
		case len(c.Args) == 2:
			c.Background(func() ([]byte, error) {
				text, err := node.Settings()
				return wire.AppendBulk(nil, text), err
			})
		case len(c.Args) == 4 && commands.EqualFold(c.Args[2], "reset"):
			name := string(c.Args[3])
			c.Background(func() ([]byte, error) { return wire.AppendSimple(nil, "OK"), node.ResetSetting(name) })
		default:
			return commands.ErrSyntax
		}
		return nil
	},
}
