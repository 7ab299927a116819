package moving

import (
	"errors"

	"github.com/millrace-io/millrace/commands"
)

// errNoDataCommand is the refusal of a command that the import does not send to the node.
var errNoDataCommand = errors.New("it does not change data, or may block: an import runs only data commands")

// isForbidden reports whether the import must not run a command, whatever the node would reply. The import's user may do much more
// than a Redis ever writes to an AOF. An unknown command is not forbidden: the node rejects it.
func isForbidden(table *commands.Table, args [][]byte) bool {
	c := table.Named(args)
	if c == nil {
		return false
	}
	if _, err := table.Find(args); err != nil {
		return c.Run == nil && c.Sub == nil
	}
	if c.MayBlock != nil && c.MayBlock(args) {
		return true
	}
	return c.Run == nil && !c.In("function") && !c.In("script") && !c.Has(commands.UsesFieldsets)
}

// isStructure reports whether the player handles a command of that name itself.
func isStructure(name string) bool {
	switch name {
	case "SELECT", "PING", "REPLCONF", "PUBLISH", "SPUBLISH", "MULTI", "EXEC":
		return true
	}
	return false
}
