package commandstest

import (
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/control"
	"github.com/millrace-io/millrace/internal/state/feature"
)

// OlderTable returns the command table of the previous version. It lacks the newest feature level, the commands that require it, and
// the commands named in without.
func OlderTable(without ...string) *commands.Table {
	return TableAt(feature.Newest-1, without...)
}

// TableAt returns the command table of a version that supports feature levels up to level, without the named commands.
func TableAt(level uint32, without ...string) *commands.Table {
	return tableOf(func(c *commands.Command) bool { return c.Level <= level && !slices.Contains(without, c.Name) }).WithLevel(level)
}

// NewerTable returns the current command table, modified so that the given commands require the newest feature level.
func NewerTable(brought ...string) *commands.Table {
	level := feature.Newest
	return tableOf(func(c *commands.Command) bool {
		if slices.Contains(brought, c.Name) {
			c.Level = level
		}
		return true
	})
}

// TableWith returns the current command table, in which a command calls before each time it runs.
func TableWith(name string, before func()) *commands.Table {
	return tableOf(func(c *commands.Command) bool {
		if run := c.Run; c.Name == name {
			c.Run = func(call *commands.Call) error {
				before()
				return run(call)
			}
		}
		return true
	})
}

// tableOf returns a table with copies of the commands for which change returns true.
func tableOf(change func(c *commands.Command) (keep bool)) *commands.Table {
	var list []*commands.Command
	for _, c := range control.NewTable().Commands() {
		c := *c
		c.Keys = slices.Clone(c.Keys) // NewTableOf modifies the key specifications
		subs := slices.Clone(c.Sub)
		for i, sub := range subs {
			sub := *sub
			sub.Keys = slices.Clone(sub.Keys)
			subs[i] = &sub
		}
		c.Sub = subs
		if change(&c) {
			list = append(list, &c)
		}
	}
	return commands.NewTableOf(list)
}

// Table returns the table of all commands.
func Table() *commands.Table { return control.NewTable() }
