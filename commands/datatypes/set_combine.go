package datatypes

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/collections"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// SINTER, SUNION and SDIFF return the members that are in all sets, in any of them, and only in the first one. SINTERSTORE,
// SUNIONSTORE and SDIFFSTORE store the result.
// https://redis.io/docs/latest/commands/sinter/
var (
	sinter = combineCommand("sinter", "Returns the intersect of multiple sets.", interComplexity, intersect)
	sunion = combineCommand("sunion", "Returns the union of multiple sets.", "O(N) where N is the total number of elements in all given sets.", unite)
	sdiff  = combineCommand("sdiff", "Returns the difference of multiple sets.",
		"O(N*M) where N is the cardinality of the first set and M is the number of sets.", subtract)

	sinterstore = combineStoreCommand(sinter, "Stores the intersect of multiple sets in a key.", intersect)
	sunionstore = combineStoreCommand(sunion, "Stores the union of multiple sets in a key.", unite)
	sdiffstore  = combineStoreCommand(sdiff, "Stores the difference of multiple sets in a key.", subtract)
)

const interComplexity = "O(N*M) worst case where N is the cardinality of the smallest set and M is the number of sets."

// setOperation combines one or more sets. It may yield a member more than once. lookups is the number of members that it must examine.
type setOperation func(sets []*collections.Set) (lookups int, members iter.Seq[[]byte])

func combineCommand(name, summary, complexity string, combine setOperation) Command {
	return Command{
		Name: name, Syntax: strings.ToUpper(name) + " key [key ...]",
		Summary: summary, Since: "1.0.0", Group: "set", Complexity: complexity,
		Arguments: []Argument{commands.ManyKeysArgument},
		Arity:     -2, Flags: ReadOnly, Categories: CatRead | CatSet | CatSlow,
		Tips:  []string{"nondeterministic_output_order"},
		Keys:  []KeySpec{{Flags: []string{"RO", "access"}, Begin: 1, Last: -1, Step: 1}},
		Class: Read,
		Run: func(c *Call) error {
			result, err := combineSets(c, c.Args[1:], combine)
			if err != nil {
				return err
			}
			c.Out = wire.AppendSet(c.Out, c.Proto, result.Len())
			return appendBulks(c, result.Len(), result.All())
		},
	}
}

func combineStoreCommand(of Command, summary string, combine setOperation) Command {
	name := of.Name + "store"
	return Command{
		Name: name, Syntax: strings.ToUpper(name) + " destination key [key ...]",
		Summary: summary, Since: "1.0.0", Group: "set", Complexity: of.Complexity,
		Arguments: []Argument{{Name: "destination", Type: "key", KeySpec: 1}, {Name: "key", Type: "key", KeySpec: 2, Multiple: true}},
		Arity:     -3, Flags: Write | DenyOOM, Categories: CatWrite | CatSet | CatSlow,
		Keys: []KeySpec{
			{Flags: []string{"OW", "update"}, Begin: 1, Step: 1},
			{Flags: []string{"RO", "access"}, Begin: 2, Last: -1, Step: 1},
		},
		Level: 2, Class: Log, Quiet: commands.NoneExists,
		Run: func(c *Call) error {
			result, err := combineSets(c, c.Args[2:], combine)
			if err != nil {
				return err
			}
			n := result.Len()
			c.PrepareStore(c.Args[1], n)
			if n > 0 {
				*commands.EditAs(c, nil, c.Args[1], keyspace.SetKind, (*keyspace.Key).Set) = *result
				c.Notify(commands.EventSet, name, c.Args[1])
			}
			c.Out = wire.AppendInt(c.Out, int64(n))
			return nil
		},
	}
}

// SINTERCARD, SUNIONCARD and SDIFFCARD count what SINTER, SUNION and SDIFF return, and stop at the limit. SUNIONCARD always
// counts exactly, also with APPROX.
// https://redis.io/docs/latest/commands/sintercard/
var (
	sintercard = setCountCommand("sintercard", "7.0.0", "Returns the number of members of the intersect of multiple sets.", interComplexity, intersect)
	sunioncard = setCountCommand("sunioncard", "8.10.0", "Returns the number of members of the union of multiple sets.",
		"O(N*M) where N is the total number of elements in all given sets and M is the number of sets.", uniteOnce)
	sdiffcard = setCountCommand("sdiffcard", "8.10.0", "Returns the number of members of the difference between the first set and all successive sets.",
		"O(N*M) where N is the cardinality of the first set and M is the number of sets.", subtract)
)

// setCountCommand returns a command that counts members. members must yield each member only once.
func setCountCommand(name, since, summary, complexity string, members setOperation) Command {
	run := func(c *Call, o setCount) error { return countMembers(c, o, members) }
	command := commands.Parsed(Command{
		Name: name, Syntax: strings.ToUpper(name) + " numkeys key [key ...] [LIMIT limit]",
		Summary: summary, Since: since, Group: "set", Complexity: complexity,
		Arguments: []Argument{numKeysArgument, commands.ManyKeysArgument, {Name: "limit", Type: "integer", Token: "LIMIT", Optional: true}},
		Arity:     -3, Flags: ReadOnly | MovableKeys, Categories: CatRead | CatSet | CatSlow,
		Keys:  []KeySpec{{Flags: []string{"RO", "access"}, Begin: 1, Counted: true, Step: 1}},
		Class: Read,
	}, parseSetCount, run, nil)
	if name == "sunioncard" {
		command.Syntax = "SUNIONCARD numkeys key [key ...] [APPROX] [LIMIT limit]"
		command.Arguments = slices.Insert(command.Arguments, 2, Argument{Name: "approx", Type: "pure-token", Token: "APPROX", Optional: true})
	}
	return command
}

// combineSets combines the sets at the keys into a new one.
func combineSets(c *Call, names [][]byte, combine setOperation) (*collections.Set, error) {
	sets, err := setsAt(c, names)
	if err != nil {
		return nil, err
	}
	lookups, members := combine(sets)
	if err := c.ChargeRows(lookups); err != nil {
		return nil, err
	}
	result := new(collections.Set)
	for m := range members {
		result.Add(m)
	}
	return result, nil
}

func setsAt(c *Call, names [][]byte) ([]*collections.Set, error) {
	sets := make([]*collections.Set, len(names))
	for i, name := range names {
		var err error
		if sets[i], err = readAs(c, name, (*keyspace.Key).Set); err != nil {
			return nil, err
		}
	}
	return sets, nil
}

func intersect(sets []*collections.Set) (lookups int, members iter.Seq[[]byte]) {
	slices.SortStableFunc(sets, func(a, b *collections.Set) int { return cmp.Compare(a.Len(), b.Len()) })
	return sets[0].Len() * len(sets), without(sets[0], sets[1:], false)
}

func subtract(sets []*collections.Set) (lookups int, members iter.Seq[[]byte]) {
	return sets[0].Len() * len(sets), without(sets[0], sets[1:], true)
}

// without yields the members of s that are in none of the other sets if has is true, or in all of them if has is false.
func without(s *collections.Set, others []*collections.Set, has bool) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for m := range s.All() {
			if !slices.ContainsFunc(others, func(o *collections.Set) bool { return o.Has(m) == has }) && !yield(m) {
				return
			}
		}
	}
}

func unite(sets []*collections.Set) (lookups int, members iter.Seq[[]byte]) {
	for _, s := range sets {
		lookups += s.Len()
	}
	return lookups, func(yield func([]byte) bool) {
		for _, s := range sets {
			for m := range s.All() {
				if !yield(m) {
					return
				}
			}
		}
	}
}

func countMembers(c *Call, o setCount, combine setOperation) error {
	sets, err := setsAt(c, o.names)
	if err != nil {
		return err
	}
	lookups, members := combine(sets)
	if err := c.ChargeRows(lookups); err != nil {
		return err
	}
	n := int64(0)
	for range members {
		n++
		if n == o.limit {
			break
		}
	}
	c.Out = wire.AppendInt(c.Out, n)
	return nil
}

// uniteOnce is like unite, but yields no duplicates.
func uniteOnce(sets []*collections.Set) (lookups int, members iter.Seq[[]byte]) {
	for i, s := range sets {
		lookups += s.Len() * (i + 1)
	}
	return lookups, func(yield func([]byte) bool) {
		for i, s := range sets {
			for m := range without(s, sets[:i], true) {
				if !yield(m) {
					return
				}
			}
		}
	}
}

// setCount holds the arguments of SINTERCARD, SUNIONCARD and SDIFFCARD.
type setCount struct {
	names [][]byte // keys of the sets
	limit int64    // 0 means no limit
}

func parseSetCount(args [][]byte) (s setCount, err error) {
	n, ok := commands.ParseInt(args[1])
	switch {
	case !ok || n < 1:
		return s, errNoKeys
	case n > int64(len(args)-2):
		return s, commands.ErrTooManyKeys
	}
	for o := args[2+n:]; len(o) > 0; o = o[1:] {
		switch {
		case commands.EqualFold(o[0], "approx") && commands.EqualFold(args[0], "sunioncard"):
		case !commands.EqualFold(o[0], "limit") || len(o) == 1:
			return s, commands.ErrSyntax
		default:
			s.limit, ok = commands.ParseInt(o[1])
			if !ok || s.limit < 0 {
				return s, errNegativeCount
			}
			o = o[1:]
		}
	}
	s.names = args[2 : 2+n]
	return s, nil
}
