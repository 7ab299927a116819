package datatypes

import (
	"strings"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// ZPOPMIN and ZPOPMAX remove and return the members with the lowest or the highest scores. With a count, RESP3 returns each member as
// its own array.
// https://redis.io/docs/latest/commands/zpopmin/
var (
	zpopMin = zpopCommand("zpopmin", "Returns the lowest-scoring members from a sorted set after removing them. Deletes the sorted set if the last member was popped.")
	zpopMax = zpopCommand("zpopmax", "Returns the highest-scoring members from a sorted set after removing them. Deletes the sorted set if the last member was popped.")
)

func zpopCommand(event, summary string) Command {
	run := func(c *Call, count int) error { return zpop(c, event, count) }
	return commands.Parsed(Command{
		Name: event, Syntax: strings.ToUpper(event) + " key [count]",
		Summary: summary, Since: "5.0.0", Group: "sorted-set",
		Complexity: "O(log(N)*M) with N being the number of elements in the sorted set, and M being the number of elements popped.",
		Arguments:  []Argument{commands.KeyArgument, {Name: "count", Type: "integer", Optional: true}},
		Arity:      -2, Flags: Write | Fast, Categories: CatWrite | CatSortedSet | CatFast,
		Keys:  commands.OneKey(1, "RW", "access", "delete"),
		Level: 2, Class: Log,
		Quiet: isMissing,
	}, zpopCount, run, nil)
}

// zpopCount returns the count argument, or -1 if there is none.
func zpopCount(args [][]byte) (int, error) {
	switch len(args) {
	case 2:
		return -1, nil
	case 3:
		n, err := commands.ParseIntOr(args[2], commands.ErrMustBePositive)
		if n < 0 {
			err = commands.ErrMustBePositive
		}
		return int(n), err
	}
	return 0, commands.ErrSyntax
}

func zpop(c *Call, event string, count int) error {
	name := c.Args[1]
	k, z, err := toChange(c, name, (*keyspace.Key).SortedSet)
	if err != nil {
		return err
	}
	members := min(max(count, -count), z.Len())
	pairs := count >= 0 && c.Proto == wire.RESP3
	appendPairsHeader(c, members, pairs)
	if members > 0 {
		popMembers(c, k, name, event, members, pairs)
	}
	return nil
}

// popMembers pops members from the sorted set k, and appends them with their scores to the reply, in pairs or as a flat list. event is
// zpopmin or zpopmax, and selects the end. The set must have at least count members.
func popMembers(c *Call, k *keyspace.Key, name []byte, event string, count int, pairs bool) {
	c.DB.Edit(k)
	z, _ := k.SortedSet() // the caller has checked the type
	n := z.Len()
	from, members := 0, z.From(0)
	if event == "zpopmax" {
		from, members = n-count, z.Back(n-1)
	}
	_ = appendScored(c, count, members, pairs) // cannot fail: its only error is ErrLong, which applies to reads
	z.Cut(from, from+count)
	c.Notify(commands.EventZset, event, name)
	dropIfEmpty(c, name, n-count)
}

// BZPOPMIN and BZPOPMAX pop a member from the first non-empty sorted set, or block until there is one.
// https://redis.io/docs/latest/commands/bzpopmin/
var (
	bzpopMin = blockingZPopCommand("bzpopmin", "lowest")
	bzpopMax = blockingZPopCommand("bzpopmax", "highest")
)

func blockingZPopCommand(name, which string) Command {
	return commands.Parsed(Command{
		Name: name, Syntax: strings.ToUpper(name) + " key [key ...] timeout",
		Summary: "Removes and returns the member with the " + which + " score from one or more sorted sets. Blocks until a member is available otherwise. " +
			"Deletes the sorted set if the last element was popped.",
		Since: "5.0.0", Group: "sorted-set",
		Complexity: "O(log(N)) with N being the number of elements in the sorted set.",
		History:    [][2]string{timeoutIsDouble},
		Arguments:  []Argument{commands.ManyKeysArgument, timeoutArgument},
		Arity:      -3, Flags: Write | Blocking | Fast, Categories: CatWrite | CatSortedSet | CatFast | CatBlocking,
		Keys:  []KeySpec{{Flags: []string{"RW", "access", "delete"}, Begin: 1, Last: -2, Step: 1}},
		Level: 2, Class: Log, MayBlock: mayWait, Spread: commands.SpreadPop,
		Quiet: areMissing,
	}, parseLastSeconds, runBZPop, nil)
}

func runBZPop(c *Call, timeout time.Duration) error {
	return popFirst(c, keyspace.SortedSetKind, c.Args[1:len(c.Args)-1], timeout, 1, func(name []byte, k *keyspace.Key) {
		c.Out = wire.AppendBulk(wire.AppendArray(c.Out, 3), name)
		popMembers(c, k, name, strings.TrimPrefix(c.Command.Name, "b"), 1, false)
	})
}

// ZMPOP numkeys key [key ...] <MIN|MAX> [COUNT count]: pops members from the first non-empty sorted set.
// https://redis.io/docs/latest/commands/zmpop/
var zmpop = commands.Parsed(Command{
	Name: "zmpop", Syntax: "ZMPOP numkeys key [key ...] <MIN | MAX> [COUNT count]",
	Summary: "Returns the highest- or lowest-scoring members from one or more sorted sets after removing them. Deletes the sorted set if the last member was popped.",
	Since:   "7.0.0", Group: "sorted-set",
	Complexity: "O(K) + O(M*log(N)) where K is the number of provided keys, N being the number of elements in the sorted set, and M being the number of elements popped.",
	Arguments:  manyPopArguments("MIN", "MAX"),
	Arity:      -4, Flags: Write, Categories: CatWrite | CatSortedSet | CatSlow,
	Keys:  []KeySpec{{Flags: []string{"RW", "access", "delete"}, Begin: 1, Counted: true, Step: 1}},
	Level: 2, Class: Log,
	Quiet: areMissing,
}, parseZMPop, popManyMembers, nil)

// BZMPOP timeout numkeys key [key ...] <MIN|MAX> [COUNT count]: the blocking variant of ZMPOP.
// https://redis.io/docs/latest/commands/bzmpop/
var bzmpop = commands.Parsed(Command{
	Name: "bzmpop", Syntax: "BZMPOP timeout numkeys key [key ...] <MIN | MAX> [COUNT count]",
	Summary: "Removes and returns a member by score from one or more sorted sets. Blocks until a member is available otherwise. Deletes the sorted set if the last element was popped.",
	Since:   "7.0.0", Group: "sorted-set", Complexity: zmpop.Complexity,
	Arguments: append([]Argument{timeoutArgument}, zmpop.Arguments...),
	Arity:     -5, Flags: Write | Blocking, Categories: CatWrite | CatSortedSet | CatSlow | CatBlocking,
	Keys:  []KeySpec{{Flags: []string{"RW", "access", "delete"}, Begin: 2, Counted: true, Step: 1}},
	Level: 2, Class: Log, MayBlock: mayWait, Spread: commands.SpreadPop,
	Quiet: areMissing,
}, parseBZMPop, popManyMembers, nil)

func parseZMPop(args [][]byte) (manyPop, error) { return parseManyPop(args, 1, "min", "max") }

func parseBZMPop(args [][]byte) (manyPop, error) { return parseManyPop(args, 2, "min", "max") }

// popManyMembers runs ZMPOP and BZMPOP.
func popManyMembers(c *Call, p manyPop) error {
	return popFirst(c, keyspace.SortedSetKind, p.names, p.timeout, p.count, func(name []byte, k *keyspace.Key) {
		z, _ := k.SortedSet()
		count := min(p.count, z.Len())
		c.Out = wire.AppendBulk(wire.AppendArray(c.Out, 2), name)
		appendPairsHeader(c, count, true)
		event := "zpopmax"
		if p.first {
			event = "zpopmin"
		}
		popMembers(c, k, name, event, count, true)
	})
}
