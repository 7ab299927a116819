package datatypes

import (
	"iter"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/collections"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// ZRANGE key start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES]: the members in a range of indexes, scores
// or names.
// https://redis.io/docs/latest/commands/zrange/
var zrange = Command{
	Name: "zrange", Syntax: "ZRANGE key start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES]",
	Summary: "Returns members in a sorted set within a range of indexes.",
	Since:   "1.2.0", Group: "sorted-set",
	Complexity: "O(log(N)+M) with N being the number of elements in the sorted set and M the number of elements returned.",
	History:    [][2]string{{"6.2.0", "Added the `REV`, `BYSCORE`, `BYLEX` and `LIMIT` options."}},
	Arguments: []Argument{
		commands.KeyArgument, {Name: "start", Type: "string"}, {Name: "stop", Type: "string"},
		{Name: "sortby", Type: "oneof", Optional: true, Since: "6.2.0", Args: sortByArguments},
		{Name: "rev", Type: "pure-token", Token: "REV", Optional: true, Since: "6.2.0"},
		{Name: "limit", Type: "block", Token: "LIMIT", Optional: true, Since: "6.2.0", Args: limitArgument.Args},
		withScoresArgument,
	},
	Arity: -4, Flags: ReadOnly, Categories: CatRead | CatSortedSet | CatSlow,
	Keys:  commands.OneKey(1, "RO", "access"),
	Class: Read,
	Run:   func(c *Call) error { return appendRange(c, sortedRange{open: true}) },
}

var (
	sortByArguments = []Argument{
		{Name: "byscore", Type: "pure-token", Token: "BYSCORE"},
		{Name: "bylex", Type: "pure-token", Token: "BYLEX"},
	}
	limitArgument = Argument{Name: "limit", Type: "block", Token: "LIMIT", Optional: true, Args: []Argument{
		{Name: "offset", Type: "integer"}, {Name: "count", Type: "integer"},
	}}
	withScoresArgument = Argument{Name: "withscores", Type: "pure-token", Token: "WITHSCORES", Optional: true}
)

// appendRange runs ZRANGE and its legacy forms. o holds the options that the command name implies.
func appendRange(c *Call, o sortedRange) error {
	r, err := o.parse(c.Args[2:])
	if err != nil {
		return err
	}
	z, err := readAs(c, c.Args[1], (*keyspace.Key).SortedSet)
	if err != nil {
		return err
	}
	n, members := r.of(c, z)
	return appendMembers(c, n, members, r.withScores)
}

// The legacy forms of ZRANGE, which its options supersede.
// https://redis.io/docs/latest/commands/zrangebyscore/
var (
	zrevRange = olderRange(Command{
		Name: "zrevrange", Syntax: "ZREVRANGE key start stop [WITHSCORES]",
		Summary: "Returns members in a sorted set within a range of indexes in reverse order.", Since: "1.2.0",
		Complexity: "O(log(N)+M) with N being the number of elements in the sorted set and M the number of elements returned.",
		ReplacedBy: "`ZRANGE` with the `REV` argument",
		Arguments:  []Argument{commands.KeyArgument, {Name: "start", Type: "integer"}, {Name: "stop", Type: "integer"}, withScoresArgument},
	}, sortedRange{reversed: true})

	zrangeByScore = olderRange(Command{
		Name: "zrangebyscore", Syntax: "ZRANGEBYSCORE key min max [WITHSCORES] [LIMIT offset count]",
		Summary: "Returns members in a sorted set within a range of scores.", Since: "1.0.5",
		ReplacedBy: "`ZRANGE` with the `BYSCORE` argument",
		History:    [][2]string{{"2.0.0", "Added the `WITHSCORES` modifier."}},
		Arguments: []Argument{
			commands.KeyArgument, {Name: "min", Type: "double"}, {Name: "max", Type: "double"},
			{Name: "withscores", Type: "pure-token", Token: "WITHSCORES", Optional: true, Since: "2.0.0"}, limitArgument,
		},
	}, sortedRange{order: byScore})

	zrevRangeByScore = olderRange(Command{
		Name: "zrevrangebyscore", Syntax: "ZREVRANGEBYSCORE key max min [WITHSCORES] [LIMIT offset count]",
		Summary: "Returns members in a sorted set within a range of scores in reverse order.", Since: "2.2.0",
		ReplacedBy: "`ZRANGE` with the `REV` and `BYSCORE` arguments",
		History:    [][2]string{{"2.1.6", "`min` and `max` can be exclusive."}},
		Arguments:  []Argument{commands.KeyArgument, {Name: "max", Type: "double"}, {Name: "min", Type: "double"}, withScoresArgument, limitArgument},
	}, sortedRange{order: byScore, reversed: true})

	zrangeByLex = olderRange(Command{
		Name: "zrangebylex", Syntax: "ZRANGEBYLEX key min max [LIMIT offset count]",
		Summary: "Returns members in a sorted set within a lexicographical range.", Since: "2.8.9",
		ReplacedBy: "`ZRANGE` with the `BYLEX` argument",
		Arguments:  []Argument{commands.KeyArgument, {Name: "min", Type: "string"}, {Name: "max", Type: "string"}, limitArgument},
	}, sortedRange{order: byName})

	zrevRangeByLex = olderRange(Command{
		Name: "zrevrangebylex", Syntax: "ZREVRANGEBYLEX key max min [LIMIT offset count]",
		Summary: "Returns members in a sorted set within a lexicographical range in reverse order.", Since: "2.8.9",
		ReplacedBy: "`ZRANGE` with the `REV` and `BYLEX` arguments",
		Arguments:  []Argument{commands.KeyArgument, {Name: "max", Type: "string"}, {Name: "min", Type: "string"}, limitArgument},
	}, sortedRange{order: byName, reversed: true})
)

// olderRange fills in the common fields of the legacy forms. o holds the options that the command name implies.
func olderRange(command Command, o sortedRange) Command {
	command.Group, command.DeprecatedSince = "sorted-set", "6.2.0"
	if command.Complexity == "" {
		command.Complexity = "O(log(N)+M) with N being the number of elements in the sorted set and M the number of elements being returned. " +
			"If M is constant (e.g. always asking for the first 10 elements with LIMIT), you can consider it O(log(N))."
	}
	command.Arity, command.Flags, command.Categories = -4, ReadOnly, CatRead|CatSortedSet|CatSlow
	command.Keys, command.Class = commands.OneKey(1, "RO", "access"), Read
	command.Run = func(c *Call) error { return appendRange(c, o) }
	return command
}

// ZRANGESTORE dst src min max [BYSCORE | BYLEX] [REV] [LIMIT offset count]: stores what ZRANGE returns.
// https://redis.io/docs/latest/commands/zrangestore/
var zrangeStore = commands.Parsed(Command{
	Name: "zrangestore", Syntax: "ZRANGESTORE dst src min max [BYSCORE | BYLEX] [REV] [LIMIT offset count]",
	Summary: "Stores a range of members from sorted set in a key.",
	Since:   "6.2.0", Group: "sorted-set",
	Complexity: "O(log(N)+M) with N being the number of elements in the sorted set and M the number of elements stored into the destination key.",
	Arguments: []Argument{
		{Name: "dst", Type: "key", KeySpec: 1}, {Name: "src", Type: "key", KeySpec: 2},
		{Name: "min", Type: "string"}, {Name: "max", Type: "string"},
		{Name: "sortby", Type: "oneof", Optional: true, Args: sortByArguments},
		{Name: "rev", Type: "pure-token", Token: "REV", Optional: true},
		limitArgument,
	},
	Arity: -5, Flags: Write | DenyOOM, Categories: CatWrite | CatSortedSet | CatSlow,
	Keys: []KeySpec{
		{Flags: []string{"OW", "update"}, Begin: 1, Step: 1},
		{Flags: []string{"RO", "access"}, Begin: 2, Step: 1},
	},
	Level: 2, Class: Log, Quiet: commands.NoneExists,
}, parseZRangeStore, runZRangeStore, nil)

func parseZRangeStore(args [][]byte) (sortedRange, error) {
	return sortedRange{open: true, stores: true}.parse(args[3:])
}

func runZRangeStore(c *Call, r sortedRange) error {
	z, err := readAs(c, c.Args[2], (*keyspace.Key).SortedSet)
	if err != nil {
		return err
	}
	n, members := r.of(c, z)
	storeMembers(c, c.Command.Name, c.Args[1], n, members)
	return nil
}

// findRange returns the index of the first member in a range, and the index after the last one.
type findRange func(c *Call, z *collections.SortedSet) (from, to int)

// rangeByIndex parses the indexes of a range. Negative indexes count from the end.
func rangeByIndex(first, last []byte) (findRange, error) {
	_, _, err := indexRange(first, last, 0)
	return func(_ *Call, z *collections.SortedSet) (from, to int) {
		from, to, _ = indexRange(first, last, z.Len()) // the indexes have been checked above
		return from, to
	}, err
}

// rangeByScore parses the bounds of a score range.
func rangeByScore(lowest, highest []byte) (findRange, error) {
	low, withoutLow, err := parseScoreBound(lowest)
	if err != nil {
		return nil, err
	}
	high, withoutHigh, err := parseScoreBound(highest)
	return func(_ *Call, z *collections.SortedSet) (from, to int) {
		from = z.CountBelow(low, withoutLow)
		return from, max(from, z.CountBelow(high, !withoutHigh))
	}, err
}

// appendMembers appends an array of the first n members. With scores, the array is flat in RESP2, and holds one pair per member in
// RESP3.
func appendMembers(c *Call, n int, members iter.Seq2[[]byte, float64], withScores bool) error {
	if !withScores {
		return appendValues(c, n, func(yield func([]byte) bool) {
			for member := range members {
				if !yield(member) {
					return
				}
			}
		})
	}
	if c.HoldsPartition() && n > commands.MaxWalk {
		return commands.ErrLong
	}
	pairs := c.Proto == wire.RESP3
	appendPairsHeader(c, n, pairs)
	return appendScored(c, n, members, pairs)
}

// appendPairsHeader appends the array header for n members with their scores: n pairs, or a flat array of 2n elements.
func appendPairsHeader(c *Call, n int, pairs bool) {
	if !pairs {
		n *= 2
	}
	c.Out = wire.AppendArray(c.Out, n)
}

// appendScored appends the first n members with their scores to a reply. The caller has appended the header.
func appendScored(c *Call, n int, members iter.Seq2[[]byte, float64], pairs bool) error {
	if n == 0 {
		return nil
	}
	for member, score := range members {
		if c.TooLongWith(member) {
			return commands.ErrLong
		}
		if !c.SendPart() {
			return nil
		}
		if pairs {
			c.Out = wire.AppendArray(c.Out, 2)
		}
		c.Out = wire.AppendDouble(wire.AppendBulk(c.Out, member), c.Proto, score)
		n--
		if n == 0 {
			return nil
		}
	}
	return nil
}
