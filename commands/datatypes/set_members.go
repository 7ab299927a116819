package datatypes

import (
	"bytes"
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/collections"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// SADD key member [member ...]: adds members to a set, and returns how many of them are new.
// https://redis.io/docs/latest/commands/sadd/
var sadd = Command{
	Name: "sadd", Syntax: "SADD key member [member ...]",
	Summary: "Adds one or more members to a set. Creates the key if it doesn't exist.",
	Since:   "1.0.0", Group: "set",
	Complexity: "O(1) for each element added, so O(N) to add N elements when the command is called with multiple arguments.",
	History:    [][2]string{{"2.4.0", "Accepts multiple `member` arguments."}},
	Arguments:  []Argument{commands.KeyArgument, manyMembersArgument},
	Arity:      -3, Flags: Write | DenyOOM | Fast, Categories: CatWrite | CatSet | CatFast,
	Keys:  commands.OneKey(1, "RW", "insert"),
	Level: 2, Class: Log, Run: runSAdd,
	Quiet: func(c *Call) bool {
		s, known := quietAs(c, c.Args[1], (*keyspace.Key).Set)
		return known && hasAll(s, c.Args[2:])
	},
}

var (
	memberArgument      = Argument{Name: "member", Type: "string"}
	manyMembersArgument = Argument{Name: "member", Type: "string", Multiple: true}
)

func runSAdd(c *Call) error {
	name, members := c.Args[1], c.Args[2:]
	k, s, err := toChange(c, name, (*keyspace.Key).Set)
	if err != nil {
		return err
	}
	added := 0
	if c.Applying && !hasAll(s, members) { // if the command runs as a read, it is a no-op: the set has all of the members
		s = commands.EditAs(c, k, name, keyspace.SetKind, (*keyspace.Key).Set)
		for _, m := range members {
			if s.Add(m) {
				added++
			}
		}
		c.Notify(commands.EventSet, "sadd", name)
	}
	c.Out = wire.AppendInt(c.Out, int64(added))
	return nil
}

func hasAll(s *collections.Set, members [][]byte) bool {
	return !slices.ContainsFunc(members, func(m []byte) bool { return !s.Has(m) })
}

// SREM key member [member ...]: removes members from a set, and returns the number removed.
// https://redis.io/docs/latest/commands/srem/
var srem = Command{
	Name: "srem", Syntax: "SREM key member [member ...]",
	Summary: "Removes one or more members from a set. Deletes the set if the last member was removed.",
	Since:   "1.0.0", Group: "set", Complexity: "O(N) where N is the number of members to be removed.",
	History:   [][2]string{{"2.4.0", "Accepts multiple `member` arguments."}},
	Arguments: []Argument{commands.KeyArgument, manyMembersArgument},
	Arity:     -3, Flags: Write | Fast, Categories: CatWrite | CatSet | CatFast,
	Keys:  commands.OneKey(1, "RW", "delete"),
	Level: 2, Class: Log, Run: runSRem,
	Quiet: func(c *Call) bool {
		s, known := quietAs(c, c.Args[1], (*keyspace.Key).Set)
		return known && !slices.ContainsFunc(c.Args[2:], s.Has)
	},
}

func runSRem(c *Call) error {
	name, members := c.Args[1], c.Args[2:]
	k, s, err := toChange(c, name, (*keyspace.Key).Set)
	if err != nil {
		return err
	}
	removed := 0
	if slices.ContainsFunc(members, s.Has) {
		c.DB.Edit(k)
		for _, m := range members {
			if s.Delete(m) {
				removed++
			}
		}
		c.Notify(commands.EventSet, "srem", name)
		dropIfEmpty(c, name, s.Len())
	}
	c.Out = wire.AppendInt(c.Out, int64(removed))
	return nil
}

// SCARD key: the number of members of a set; 0 for a missing key.
// https://redis.io/docs/latest/commands/scard/
var scard = Command{
	Name: "scard", Syntax: "SCARD key",
	Summary: "Returns the number of members in a set.",
	Since:   "1.0.0", Group: "set", Complexity: "O(1)",
	Arguments: []Argument{commands.KeyArgument},
	Arity:     2, Flags: ReadOnly | Fast, Categories: CatRead | CatSet | CatFast,
	Keys:  commands.OneKey(1, "RO"),
	Class: Read,
	Run: func(c *Call) error {
		s, err := readAs(c, c.Args[1], (*keyspace.Key).Set)
		if err != nil {
			return err
		}
		c.Out = wire.AppendInt(c.Out, int64(s.Len()))
		return nil
	},
}

// SISMEMBER key member: 1 if the set has the member, else 0.
// https://redis.io/docs/latest/commands/sismember/
var sismember = Command{
	Name: "sismember", Syntax: "SISMEMBER key member",
	Summary: "Determines whether a member belongs to a set.",
	Since:   "1.0.0", Group: "set", Complexity: "O(1)",
	Arguments: []Argument{commands.KeyArgument, memberArgument},
	Arity:     3, Flags: ReadOnly | Fast, Categories: CatRead | CatSet | CatFast,
	Keys:  commands.OneKey(1, "RO"),
	Class: Read,
	Run: func(c *Call) error {
		s, err := readAs(c, c.Args[1], (*keyspace.Key).Set)
		if err != nil {
			return err
		}
		c.Out = wire.AppendInt(c.Out, int64(commands.Yes(s.Has(c.Args[2]))))
		return nil
	},
}

// SMISMEMBER key member [member ...]: an array with 1 for each member that the set has, and 0 for the others.
// https://redis.io/docs/latest/commands/smismember/
var smismember = Command{
	Name: "smismember", Syntax: "SMISMEMBER key member [member ...]",
	Summary: "Determines whether multiple members belong to a set.",
	Since:   "6.2.0", Group: "set", Complexity: "O(N) where N is the number of elements being checked for membership",
	Arguments: []Argument{commands.KeyArgument, manyMembersArgument},
	Arity:     -3, Flags: ReadOnly | Fast, Categories: CatRead | CatSet | CatFast,
	Keys:  commands.OneKey(1, "RO", "access"),
	Class: Read,
	Run: func(c *Call) error {
		s, err := readAs(c, c.Args[1], (*keyspace.Key).Set)
		if err != nil {
			return err
		}
		c.Out = wire.AppendArray(c.Out, len(c.Args)-2)
		for _, m := range c.Args[2:] {
			c.Out = wire.AppendInt(c.Out, int64(commands.Yes(s.Has(m))))
		}
		return nil
	},
}

// SMEMBERS key: all members of a set.
// https://redis.io/docs/latest/commands/smembers/
var smembers = Command{
	Name: "smembers", Syntax: "SMEMBERS key",
	Summary: "Returns all members of a set.",
	Since:   "1.0.0", Group: "set", Complexity: "O(N) where N is the set cardinality.",
	Arguments: []Argument{commands.KeyArgument},
	Arity:     2, Flags: ReadOnly, Categories: CatRead | CatSet | CatSlow,
	Tips:  []string{"nondeterministic_output_order"},
	Keys:  commands.OneKey(1, "RO", "access"),
	Class: Read,
	Run: func(c *Call) error {
		s, err := readAs(c, c.Args[1], (*keyspace.Key).Set)
		if err != nil {
			return err
		}
		c.Out = wire.AppendSet(c.Out, c.Proto, s.Len())
		return appendBulks(c, s.Len(), s.All())
	},
}

// SMOVE source destination member: moves a member from one set to another. It returns 0 when the source does not have it.
// https://redis.io/docs/latest/commands/smove/
var smove = Command{
	Name: "smove", Syntax: "SMOVE source destination member",
	Summary: "Moves a member from one set to another.",
	Since:   "1.0.0", Group: "set", Complexity: "O(1)",
	Arguments: []Argument{
		{Name: "source", Type: "key", KeySpec: 1}, {Name: "destination", Type: "key", KeySpec: 2}, memberArgument,
	},
	Arity: 4, Flags: Write | Fast, Categories: CatWrite | CatSet | CatFast,
	Keys: []KeySpec{
		{Flags: []string{"RW", "access", "delete"}, Begin: 1, Step: 1},
		{Flags: []string{"RW", "insert"}, Begin: 2, Step: 1},
	},
	Level: 2, Class: Log, Run: runSMove,
	Quiet: func(c *Call) bool {
		from, known := quietAs(c, c.Args[1], (*keyspace.Key).Set)
		_, alsoKnown := c.QuietKey(c.DB, c.Args[2])
		return known && alsoKnown && (!from.Has(c.Args[3]) || bytes.Equal(c.Args[1], c.Args[2]))
	},
}

func runSMove(c *Call) error {
	source, destination, member := c.Args[1], c.Args[2], c.Args[3]
	fromKey, from, err := toChange(c, source, (*keyspace.Key).Set)
	if err != nil {
		return err
	}
	if fromKey == nil { // if the source is missing, Redis does not check the destination's type
		c.Out = wire.AppendInt(c.Out, 0)
		return nil
	}
	toKey, to, err := toChange(c, destination, (*keyspace.Key).Set)
	if err != nil {
		return err
	}
	has := from.Has(member)
	c.Out = wire.AppendInt(c.Out, int64(commands.Yes(has)))
	if !has || fromKey == toKey {
		return nil
	}
	c.DB.Edit(fromKey)
	from.Delete(member)
	c.Notify(commands.EventSet, "srem", source)
	dropIfEmpty(c, source, from.Len())
	if !to.Has(member) {
		commands.EditAs(c, toKey, destination, keyspace.SetKind, (*keyspace.Key).Set).Add(member)
		c.Notify(commands.EventSet, "sadd", destination)
	}
	return nil
}

// SSCAN key cursor [MATCH pattern] [COUNT n]: some members of a set, and the cursor of the next call.
// https://redis.io/docs/latest/commands/sscan/
var sscan = commands.ScanCommand(Command{
	Name: "sscan", Summary: "Iterates over members of a set.", Group: "set",
	Complexity: "O(log N + COUNT) for every call, with N being the number of members.",
	Categories: CatSet,
}, keyspace.SetKind)
