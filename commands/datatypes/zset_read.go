package datatypes

import (
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/collections"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// ZCARD key: the number of members in a sorted set; 0 for a missing key.
// https://redis.io/docs/latest/commands/zcard/
var zcard = Command{
	Name: "zcard", Syntax: "ZCARD key",
	Summary: "Returns the number of members in a sorted set.",
	Since:   "1.2.0", Group: "sorted-set", Complexity: "O(1)",
	Arguments: []Argument{commands.KeyArgument},
	Arity:     2, Flags: ReadOnly | Fast, Categories: CatRead | CatSortedSet | CatFast,
	Keys:  commands.OneKey(1, "RO"),
	Class: Read,
	Run: func(c *Call) error {
		z, err := readAs(c, c.Args[1], (*keyspace.Key).SortedSet)
		if err != nil {
			return err
		}
		c.Out = wire.AppendInt(c.Out, int64(z.Len()))
		return nil
	},
}

// ZCOUNT returns the number of members in a score range, and ZLEXCOUNT the number in a lexicographical range.
// https://redis.io/docs/latest/commands/zcount/
var (
	zcount    = countCommand("zcount", "2.0.0", "Returns the count of members in a sorted set that have scores within a range.", "double", rangeByScore)
	zlexCount = countCommand("zlexcount", "2.8.9", "Returns the number of members in a sorted set within a lexicographical range.", "string", rangeByName)
)

func countCommand(name, since, summary, bound string, find func(lower, upper []byte) (findRange, error)) Command {
	return Command{
		Name: name, Syntax: strings.ToUpper(name) + " key min max",
		Summary: summary, Since: since, Group: "sorted-set",
		Complexity: "O(log(N)) with N being the number of elements in the sorted set.",
		Arguments:  []Argument{commands.KeyArgument, {Name: "min", Type: bound}, {Name: "max", Type: bound}},
		Arity:      4, Flags: ReadOnly | Fast, Categories: CatRead | CatSortedSet | CatFast,
		Keys:  commands.OneKey(1, "RO", "access"),
		Class: Read,
		Run: func(c *Call) error {
			in, err := find(c.Args[2], c.Args[3])
			if err != nil {
				return err
			}
			z, err := readAs(c, c.Args[1], (*keyspace.Key).SortedSet)
			if err != nil {
				return err
			}
			from, to := in(c, z)
			c.Out = wire.AppendInt(c.Out, int64(to-from))
			return nil
		},
	}
}

// ZRANK and ZREVRANK return the index of a member in ascending or descending score order.
// https://redis.io/docs/latest/commands/zrank/
var (
	zrank    = rankCommand("zrank", "Returns the index of a member in a sorted set ordered by ascending scores.", false)
	zrevRank = rankCommand("zrevrank", "Returns the index of a member in a sorted set ordered by descending scores.", true)
)

func rankCommand(name, summary string, reversed bool) Command {
	return Command{
		Name: name, Syntax: strings.ToUpper(name) + " key member [WITHSCORE]",
		Summary: summary, Since: "2.0.0", Group: "sorted-set", Complexity: "O(log(N))",
		History: [][2]string{{"7.2.0", "Added the optional `WITHSCORE` argument."}},
		Arguments: []Argument{
			commands.KeyArgument,
			memberArgument,
			{Name: "withscore", Type: "pure-token", Token: "WITHSCORE", Optional: true},
		},
		Arity: -3, Flags: ReadOnly | Fast, Categories: CatRead | CatSortedSet | CatFast,
		Keys:  commands.OneKey(1, "RO", "access"),
		Class: Read,
		Run: func(c *Call) error {
			if len(c.Args) > 4 {
				return commands.WrongArity(&Command{Name: name})
			}
			withScore := len(c.Args) == 4
			if withScore && !commands.EqualFold(c.Args[3], "withscore") {
				return commands.ErrSyntax
			}
			return appendRank(c, reversed, withScore)
		},
	}
}

func appendRank(c *Call, reversed, withScore bool) error {
	z, err := readAs(c, c.Args[1], (*keyspace.Key).SortedSet)
	if err != nil {
		return err
	}
	rank, found := z.Rank(c.Args[2])
	if reversed {
		rank = z.Len() - 1 - rank
	}
	switch {
	case !found && withScore:
		c.Out = wire.AppendNullArray(c.Out, c.Proto)
	case !found:
		c.Out = wire.AppendNull(c.Out, c.Proto)
	case withScore:
		c.Out = wire.AppendInt(wire.AppendArray(c.Out, 2), int64(rank))
		appendScoreOf(c, z, c.Args[2])
	default:
		c.Out = wire.AppendInt(c.Out, int64(rank))
	}
	return nil
}

// ZSCORE returns the score of a member, and ZMSCORE those of several; null for a missing member.
// https://redis.io/docs/latest/commands/zscore/
var (
	zscore = Command{
		Name: "zscore", Syntax: "ZSCORE key member",
		Summary: "Returns the score of a member in a sorted set.",
		Since:   "1.2.0", Group: "sorted-set", Complexity: "O(1)",
		Arguments: []Argument{commands.KeyArgument, memberArgument},
		Arity:     3, Flags: ReadOnly | Fast, Categories: CatRead | CatSortedSet | CatFast,
		Keys:  commands.OneKey(1, "RO", "access"),
		Class: Read,
		Run: func(c *Call) error {
			z, err := readAs(c, c.Args[1], (*keyspace.Key).SortedSet)
			if err != nil {
				return err
			}
			appendScoreOf(c, z, c.Args[2])
			return nil
		},
	}
	zmscore = Command{
		Name: "zmscore", Syntax: "ZMSCORE key member [member ...]",
		Summary: "Returns the score of one or more members in a sorted set.",
		Since:   "6.2.0", Group: "sorted-set", Complexity: "O(N) where N is the number of members being requested.",
		Arguments: []Argument{commands.KeyArgument, manyMembersArgument},
		Arity:     -3, Flags: ReadOnly | Fast, Categories: CatRead | CatSortedSet | CatFast,
		Keys:  commands.OneKey(1, "RO", "access"),
		Class: Read,
		Run:   eachMember(appendScoreOf),
	}
)

// eachMember returns a Run function that replies with an array, and calls reply to append the element for each member argument.
func eachMember(reply func(c *Call, z *collections.SortedSet, member []byte)) func(c *Call) error {
	return func(c *Call) error {
		z, err := readAs(c, c.Args[1], (*keyspace.Key).SortedSet)
		if err != nil {
			return err
		}
		c.Out = wire.AppendArray(c.Out, len(c.Args)-2)
		for _, member := range c.Args[2:] {
			reply(c, z, member)
		}
		return nil
	}
}

// appendScoreOf appends the score of a member, or null.
func appendScoreOf(c *Call, z *collections.SortedSet, member []byte) {
	if score, ok := z.Score(member); ok {
		c.Out = wire.AppendDouble(c.Out, c.Proto, score)
	} else {
		c.Out = wire.AppendNull(c.Out, c.Proto)
	}
}

// ZRANDMEMBER key [count [WITHSCORES]]: random members. With a negative count, members may repeat.
// https://redis.io/docs/latest/commands/zrandmember/
var zrandMember = Command{
	Name: "zrandmember", Syntax: "ZRANDMEMBER key [count [WITHSCORES]]",
	Summary: "Returns one or more random members from a sorted set.",
	Since:   "6.2.0", Group: "sorted-set", Complexity: "O(N) where N is the number of members returned",
	Arguments: []Argument{commands.KeyArgument, {Name: "options", Type: "block", Optional: true, Args: []Argument{
		{Name: "count", Type: "integer"}, withScoresArgument,
	}}},
	Arity: -2, Flags: ReadOnly, Categories: CatRead | CatSortedSet | CatSlow,
	Tips:  []string{"nondeterministic_output"},
	Keys:  commands.OneKey(1, "RO", "access"),
	Class: Read,
	Run: func(c *Call) error {
		r, err := parseRandom(c.Args, "withscores")
		if err != nil {
			return err
		}
		z, err := readAs(c, c.Args[1], (*keyspace.Key).SortedSet)
		if err != nil {
			return err
		}
		n, ranks, err := randomRanks(c, r.count, z.Len())
		if err != nil {
			return err
		}
		if len(c.Args) > 2 {
			return appendMembers(c, n, func(yield func([]byte, float64) bool) {
				for i := range ranks {
					if !yield(z.At(i)) {
						return
					}
				}
			}, r.withValues)
		}
		for i := range ranks {
			member, _ := z.At(i)
			c.Out = wire.AppendBulk(c.Out, member)
			return nil
		}
		c.Out = wire.AppendNull(c.Out, c.Proto)
		return nil
	},
}

// ZSCAN key cursor [MATCH pattern] [COUNT n]: some members of a sorted set with their scores, and the cursor of the next call.
// https://redis.io/docs/latest/commands/zscan/
var zscan = commands.ScanCommand(Command{
	Name: "zscan", Summary: "Iterates over members and scores of a sorted set.", Group: "sorted-set",
	Complexity: "O(log N + COUNT) for every call, with N being the number of members.",
	Categories: CatSortedSet,
}, keyspace.SortedSetKind)
