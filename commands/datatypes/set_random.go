package datatypes

import (
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// SPOP key [count]: removes random members from a set and returns them.
// https://redis.io/docs/latest/commands/spop/
var spop = commands.Parsed(Command{
	Name: "spop", Syntax: "SPOP key [count]",
	Summary: "Returns one or more random members from a set after removing them. Deletes the set if the last member was popped.",
	Since:   "1.0.0", Group: "set",
	Complexity: "Without the count argument O(1), otherwise O(N) where N is the value of the passed count.",
	History:    [][2]string{{"3.2.0", "Added the `count` argument."}},
	Arguments:  []Argument{commands.KeyArgument, {Name: "count", Type: "integer", Optional: true, Since: "3.2.0"}},
	Arity:      -2, Flags: Write | Fast, Categories: CatWrite | CatSet | CatFast,
	Tips:  []string{"nondeterministic_output"},
	Keys:  commands.OneKey(1, "RW", "access", "delete"),
	Level: 2, Class: Log, Quiet: isMissing,
}, spopCount, runSPop, nil)

func spopCount(args [][]byte) (int, error) {
	if len(args) > 3 {
		return 0, commands.ErrSyntax
	}
	if len(args) == 2 {
		return 1, nil
	}
	n, err := commands.ParseInteger(args[2])
	if err != nil || n < 0 {
		return 0, commands.ErrMustBePositive
	}
	return int(n), nil
}

func runSPop(c *Call, count int) error {
	name := c.Args[1]
	k, s, err := toChange(c, name, (*keyspace.Key).Set)
	if err != nil {
		return err
	}
	count = min(count, s.Len())
	switch {
	case len(c.Args) > 2:
		c.Out = wire.AppendSet(c.Out, c.Proto, count)
	case k == nil:
		c.Out = wire.AppendNull(c.Out, c.Proto)
	}
	if count == 0 {
		return nil
	}
	_, ranks, err := randomRanks(c, count, s.Len())
	if err != nil {
		return err
	}
	c.DB.Edit(k)
	chosen := slices.Collect(ranks)
	for _, i := range chosen {
		c.Out = wire.AppendBulk(c.Out, s.At(i))
	}
	for _, i := range slices.Backward(chosen) { // backward, so that the remaining indexes stay valid
		s.Cut(i)
	}
	c.Notify(commands.EventSet, "spop", name)
	dropIfEmpty(c, name, s.Len())
	return nil
}

// SRANDMEMBER key [count]: random members of a set. With a negative count, members may repeat.
// https://redis.io/docs/latest/commands/srandmember/
var srandmember = commands.Parsed(Command{
	Name: "srandmember", Syntax: "SRANDMEMBER key [count]",
	Summary: "Gets one or more random members from a set.",
	Since:   "1.0.0", Group: "set",
	Complexity: "Without the count argument O(1), otherwise O(N) where N is the absolute value of the passed count.",
	History:    [][2]string{{"2.6.0", "Added the optional `count` argument."}},
	Arguments:  []Argument{commands.KeyArgument, {Name: "count", Type: "integer", Optional: true, Since: "2.6.0"}},
	Arity:      -2, Flags: ReadOnly, Categories: CatRead | CatSet | CatSlow,
	Tips:  []string{"nondeterministic_output"},
	Keys:  commands.OneKey(1, "RO", "access"),
	Class: Read,
}, memberCount, runSRandMember, nil)

func runSRandMember(c *Call, count int) error {
	s, err := readAs(c, c.Args[1], (*keyspace.Key).Set)
	if err != nil {
		return err
	}
	n, ranks, err := randomRanks(c, count, s.Len())
	switch {
	case err != nil:
		return err
	case len(c.Args) == 2 && n == 0:
		c.Out = wire.AppendNull(c.Out, c.Proto)
		return nil
	case len(c.Args) > 2:
		c.Out = wire.AppendArray(c.Out, n)
	}
	return appendBulks(c, n, func(yield func([]byte) bool) {
		for i := range ranks {
			if !yield(s.At(i)) {
				return
			}
		}
	})
}

func memberCount(args [][]byte) (int, error) {
	if len(args) > 3 {
		return 0, commands.ErrSyntax
	}
	r, err := parseRandom(args, "")
	return r.count, err
}
