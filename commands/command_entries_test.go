package commands_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
)

// mayMoveEntries reports whether a write can see a stream, and involves another key or database.
func mayMoveEntries(c *commands.Command) bool {
	if c.Class != commands.Log || c.Scripts || c.Categories&(commands.CatKeyspace|commands.CatStream) == 0 {
		return false
	}
	several := len(c.Keys) != 1 || c.Keys[0].Last != 0
	return several || slices.ContainsFunc(c.Arguments, func(a commands.Argument) bool { return strings.HasSuffix(a.Name, "db") })
}

func TestCommandsThatMayMoveEntriesDeclareIt(t *testing.T) {
	eachCommand(func(c *commands.Command) {
		use := c.Entries
		if mayMoveEntries(c) && use.Transfer == 0 {
			t.Errorf("%s: set Entries.Transfer", c.FullName())
		}
		if (use.Transfer == commands.WholeValue) != (use.Destination != nil) {
			t.Errorf("%s: Entries.Destination must be set exactly if the command transfers a whole value", c.FullName())
		}
	})
}
