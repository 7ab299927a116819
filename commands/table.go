package commands

import (
	"bytes"
	"slices"

	"github.com/millrace-io/millrace/internal/state/feature"
)

// Table finds commands by name. It never changes after NewTableOf.
type Table struct {
	list    []*Command
	buckets [256][]*Command // indexed by bucketOf; four times as fast as a map lookup

	routed    []*Command // the commands that only routers send
	internals []internal
	level     uint32 // the highest feature level that a binary with this table supports
	numbers   int    // number of commands and subcommands registered so far
	values    valueLimit

	scripts   *sharedCode[compiled]
	libraries *sharedCode[library]
}

// NewTableOf returns a table that takes ownership of the given commands. It is for tests and for
// control.NewTable, which returns the table of all commands.
func NewTableOf(list []*Command) *Table {
	t := &Table{list: list, internals: internals(), level: feature.Newest, values: maxValues}
	t.scripts, t.libraries = new(sharedCode[compiled]), new(sharedCode[library])
	t.raiseLevelFor(list)
	for _, c := range t.list {
		b := &t.buckets[bucketOf([]byte(c.Name))]
		*b = append(*b, c)
		t.register(c, nil)
		for _, sub := range c.Sub {
			t.register(sub, c)
		}
	}
	for _, c := range t.list {
		for _, cmd := range append([]*Command{c}, c.Sub...) {
			if cmd.implies != "" {
				cmd.implied = t.Lookup([]byte(cmd.implies))
			}
		}
	}
	t.routed = slices.Concat(definitionCommands(t), shardCommands(), spanCommands(), modeCommands(), broadcastCommands())
	return t
}

// Routed returns the named command that only routers send, or nil.
func (t *Table) Routed(name string) *Command {
	for _, c := range t.routed {
		if c.Name == name {
			return c
		}
	}
	return nil
}

func (t *Table) register(c, container *Command) {
	c.container, c.number = container, t.numbers
	c.title = titleOf(c.FullName())
	c.toScripts = answerOf(c)
	t.numbers++
	for i := range c.Keys {
		k := &c.Keys[i]
		k.access, k.routedOnly = accessOf(k.Flags), slices.Contains(k.Flags, NotKey)
	}
	c.returnsData = returnsData(c)
	if rearranges(c) {
		c.Traits |= Rearranges
	}
}

// Commands returns all top-level commands. Subcommands are in the Sub field of their parent. The caller must not change the slice.
func (t *Table) Commands() []*Command { return t.list }

// Lookup returns the top-level command with the given case-insensitive name, or nil.
func (t *Table) Lookup(name []byte) *Command {
	for _, c := range t.buckets[bucketOf(name)] {
		if EqualFold(name, c.Name) {
			return c
		}
	}
	return nil
}

// bucketOf returns a case-insensitive hash of a name.
func bucketOf(name []byte) byte {
	n := len(name)
	if n == 0 {
		return 0
	}
	return byte(n)<<5 ^ name[0]&31<<3 ^ name[n/2]&31<<1 ^ name[n-1]&31
}

// LookupFull returns the command with the given case-insensitive full name, such as "xgroup|create", or nil.
func (t *Table) LookupFull(name []byte) *Command {
	container, sub, found := bytes.Cut(name, []byte("|"))
	c := t.Lookup(container)
	if c != nil && found {
		return c.subcommand(sub)
	}
	return c
}

// Find returns the command that args call. If there is none, or the number of arguments is
// wrong, it returns Redis' error. args must not be empty.
func (t *Table) Find(args [][]byte) (*Command, error) {
	c := t.Lookup(args[0])
	if c == nil {
		return nil, unknownCommand(args)
	}
	if c.Sub != nil && len(args) > 1 {
		sub := c.subcommand(args[1])
		if sub == nil {
			return nil, unknownSubcommand(c, args[1])
		}
		c = sub
	}
	if !c.arityFits(len(args)) {
		return nil, WrongArity(c)
	}
	return c, nil
}

// Named returns the command that args name, or nil. It does not check the arity.
func (t *Table) Named(args [][]byte) *Command {
	c := t.Lookup(args[0])
	if c != nil && c.Sub != nil && len(args) > 1 {
		return c.subcommand(args[1])
	}
	return c
}

func (c *Command) subcommand(name []byte) *Command {
	for _, sub := range c.Sub {
		if EqualFold(name, sub.Name) {
			return sub
		}
	}
	return nil
}

func (c *Command) arityFits(n int) bool {
	return n == c.Arity || c.Arity < 0 && n >= -c.Arity
}
