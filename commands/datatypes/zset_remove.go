package datatypes

import (
	"slices"
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// ZREM key member [member ...]: removes members, and returns the number removed.
// https://redis.io/docs/latest/commands/zrem/
var zrem = Command{
	Name: "zrem", Syntax: "ZREM key member [member ...]",
	Summary: "Removes one or more members from a sorted set. Deletes the sorted set if all members were removed.",
	Since:   "1.2.0", Group: "sorted-set",
	Complexity: "O(M*log(N)) with N being the number of elements in the sorted set and M the number of elements to be removed.",
	History:    [][2]string{{"2.4.0", "Accepts multiple elements."}},
	Arguments:  []Argument{commands.KeyArgument, manyMembersArgument},
	Arity:      -3, Flags: Write | Fast, Categories: CatWrite | CatSortedSet | CatFast,
	Keys:  commands.OneKey(1, "RW", "delete"),
	Level: 2, Class: Log,
	Quiet: func(c *Call) bool {
		z, known := quietAs(c, c.Args[1], (*keyspace.Key).SortedSet)
		return known && !slices.ContainsFunc(c.Args[2:], z.Has)
	},
	Run: func(c *Call) error {
		name := c.Args[1]
		k, z, err := toChange(c, name, (*keyspace.Key).SortedSet)
		if err != nil {
			return err
		}
		removed := 0
		if slices.ContainsFunc(c.Args[2:], z.Has) {
			c.DB.Edit(k)
			for _, member := range c.Args[2:] {
				if z.Delete(member) {
					removed++
				}
			}
			c.Notify(commands.EventZset, "zrem", name)
			dropIfEmpty(c, name, z.Len())
		}
		c.Out = wire.AppendInt(c.Out, int64(removed))
		return nil
	},
}

// ZREMRANGEBYRANK, ZREMRANGEBYSCORE and ZREMRANGEBYLEX remove the members in a range, and return the number removed.
// https://redis.io/docs/latest/commands/zremrangebyscore/
var (
	zremRangeByRank = zremRangeCommand("zremrangebyrank", "2.0.0", "within a range of indexes",
		[]Argument{commands.KeyArgument, {Name: "start", Type: "integer"}, {Name: "stop", Type: "integer"}}, rangeByIndex)
	zremRangeByScore = zremRangeCommand("zremrangebyscore", "1.2.0", "within a range of scores",
		[]Argument{commands.KeyArgument, {Name: "min", Type: "double"}, {Name: "max", Type: "double"}}, rangeByScore)
	zremRangeByLex = zremRangeCommand("zremrangebylex", "2.8.9", "within a lexicographical range",
		[]Argument{commands.KeyArgument, {Name: "min", Type: "string"}, {Name: "max", Type: "string"}}, rangeByName)
)

func zremRangeCommand(name, since, which string, arguments []Argument, find func(first, last []byte) (findRange, error)) Command {
	parse := func(args [][]byte) (findRange, error) { return find(args[2], args[3]) }
	run := func(c *Call, in findRange) error { return removeRange(c, name, in) }
	return commands.Parsed(Command{
		Name: name, Syntax: strings.ToUpper(name) + " key " + arguments[1].Name + " " + arguments[2].Name,
		Summary: "Removes members in a sorted set " + which + ". Deletes the sorted set if all members were removed.",
		Since:   since, Group: "sorted-set",
		Complexity: "O(log(N)+M) with N being the number of elements in the sorted set and M the number of elements removed by the operation.",
		Arguments:  arguments,
		Arity:      4, Flags: Write, Categories: CatWrite | CatSortedSet | CatSlow,
		Keys:  commands.OneKey(1, "RW", "delete"),
		Level: 2, Class: Log,
	}, parse, run, func(c *Call, in findRange) bool {
		z, known := quietAs(c, c.Args[1], (*keyspace.Key).SortedSet)
		if !known {
			return false
		}
		from, to := in(c, z)
		return from == to
	})
}

func removeRange(c *Call, event string, in findRange) error {
	k, z, err := toChange(c, c.Args[1], (*keyspace.Key).SortedSet)
	if err != nil {
		return err
	}
	from, to := in(c, z)
	if from < to {
		c.DB.Edit(k)
		z.Cut(from, to)
		c.Notify(commands.EventZset, event, c.Args[1])
		dropIfEmpty(c, c.Args[1], z.Len())
	}
	c.Out = wire.AppendInt(c.Out, int64(to-from))
	return nil
}
