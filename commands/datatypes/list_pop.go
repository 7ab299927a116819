package datatypes

import (
	"strings"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// LPOP and RPOP remove and return elements from one end of a list. With a count they return an array.
// https://redis.io/docs/latest/commands/lpop/
var (
	lpop = popCommand("lpop", "Returns the first elements in a list after removing it. Deletes the list if the last element was popped.")
	rpop = popCommand("rpop", "Returns and removes the last elements of a list. Deletes the list if the last element was popped.")
)

func popCommand(name, summary string) Command {
	parse := func(args [][]byte) (int, error) { return popCount(name, args) }
	run := func(c *Call, count int) error { return popElements(c, name, count) }
	return commands.Parsed(Command{
		Name: name, Syntax: strings.ToUpper(name) + " key [count]",
		Summary: summary, Since: "1.0.0", Group: "list",
		Complexity: "O(N) where N is the number of elements returned",
		History:    [][2]string{{"6.2.0", "Added the `count` argument."}},
		Arguments:  []Argument{commands.KeyArgument, {Name: "count", Type: "integer", Optional: true, Since: "6.2.0"}},
		Arity:      -2, Flags: Write | Fast, Categories: CatWrite | CatList | CatFast,
		Keys:  commands.OneKey(1, "RW", "access", "delete"),
		Level: 2, Class: Log,
		Quiet: isMissing,
	}, parse, run, nil)
}

// popCount returns the count argument, or -1 if there is none.
func popCount(name string, args [][]byte) (int, error) {
	if len(args) > 3 {
		return 0, commands.WrongArity(&Command{Name: name})
	}
	if len(args) == 2 {
		return -1, nil
	}
	n, err := commands.ParseInteger(args[2])
	if err != nil || n < 0 {
		return 0, commands.ErrMustBePositive
	}
	return int(n), nil
}

// popElements runs LPOP and RPOP. A negative count means that none was given.
func popElements(c *Call, event string, count int) error {
	name := c.Args[1]
	k, l, err := toChange(c, name, (*keyspace.Key).List)
	switch {
	case err != nil:
		return err
	case k == nil && count >= 0:
		c.Out = wire.AppendNullArray(c.Out, c.Proto)
		return nil
	case k == nil:
		c.Out = wire.AppendNull(c.Out, c.Proto)
		return nil
	case count == 0:
		c.Out = wire.AppendArray(c.Out, 0)
		return nil
	}
	if count < 0 {
		count = 1
	} else {
		count = min(count, l.Len())
		c.Out = wire.AppendArray(c.Out, count)
	}
	popFrom(c, k, name, event, count)
	return nil
}

// popFrom pops elements from the list k, and appends them to the reply. event is lpop or rpop, and selects the end.
func popFrom(c *Call, k *keyspace.Key, name []byte, event string, count int) {
	c.DB.Edit(k)
	l, _ := k.List() // the caller has checked the type
	n := l.Len()
	from, elements := 0, l.From(0)
	if event == "rpop" {
		from, elements = n-count, l.Back(n-1)
	}
	_ = appendBulks(c, count, elements) // cannot fail: its only error is ErrLong, which applies to reads
	l.Cut(from, from+count)
	c.Notify(commands.EventList, event, name)
	dropIfEmpty(c, name, n-count)
}

// BLPOP and BRPOP pop an element from the first non-empty list, or block until there is one.
// https://redis.io/docs/latest/commands/blpop/
var (
	blpop = blockingPopCommand("blpop", "first")
	brpop = blockingPopCommand("brpop", "last")
)

func blockingPopCommand(name, which string) Command {
	run := func(c *Call, timeout time.Duration) error {
		return popOrWait(c, strings.TrimPrefix(name, "b"), timeout)
	}
	return commands.Parsed(Command{
		Name: name, Syntax: strings.ToUpper(name) + " key [key ...] timeout",
		Summary: "Removes and returns the " + which + " element in a list. Blocks until an element is available otherwise. Deletes the list if the last element was popped.",
		Since:   "2.0.0", Group: "list",
		Complexity: "O(N) where N is the number of provided keys.",
		History:    [][2]string{timeoutIsDouble},
		Arguments:  []Argument{commands.ManyKeysArgument, timeoutArgument},
		Arity:      -3, Flags: Write | Blocking, Categories: CatWrite | CatList | CatSlow | CatBlocking,
		Keys:  []KeySpec{{Flags: []string{"RW", "access", "delete"}, Begin: 1, Last: -2, Step: 1}},
		Level: 2, Class: Log, MayBlock: mayWait, Spread: commands.SpreadPop,
		Quiet: areMissing,
	}, parseLastSeconds, run, nil)
}

func popOrWait(c *Call, event string, timeout time.Duration) error {
	return popFirst(c, keyspace.ListKind, c.Args[1:len(c.Args)-1], timeout, 1, func(name []byte, k *keyspace.Key) {
		c.Out = wire.AppendBulk(wire.AppendArray(c.Out, 2), name)
		popFrom(c, k, name, event, 1)
	})
}

// LMPOP numkeys key [key ...] <LEFT|RIGHT> [COUNT count]: pops elements from the first non-empty list.
// https://redis.io/docs/latest/commands/lmpop/
var lmpop = commands.Parsed(Command{
	Name: "lmpop", Syntax: "LMPOP numkeys key [key ...] <LEFT | RIGHT> [COUNT count]",
	Summary: "Returns multiple elements from a list after removing them. Deletes the list if the last element was popped.",
	Since:   "7.0.0", Group: "list",
	Complexity: "O(N+M) where N is the number of provided keys and M is the number of elements returned.",
	Arguments:  manyPopArguments("LEFT", "RIGHT"),
	Arity:      -4, Flags: Write | MovableKeys, Categories: CatWrite | CatList | CatSlow,
	Keys:  []KeySpec{{Flags: []string{"RW", "access", "delete"}, Begin: 1, Counted: true, Step: 1}},
	Level: 2, Class: Log,
	Quiet: areMissing,
}, parseLMPop, popMany, nil)

// BLMPOP timeout numkeys key [key ...] <LEFT|RIGHT> [COUNT count]: the blocking variant of LMPOP.
// https://redis.io/docs/latest/commands/blmpop/
var blmpop = commands.Parsed(Command{
	Name: "blmpop", Syntax: "BLMPOP timeout numkeys key [key ...] <LEFT | RIGHT> [COUNT count]",
	Summary: "Pops the first element from one of multiple lists. Blocks until an element is available otherwise. Deletes the list if the last element was popped.",
	Since:   "7.0.0", Group: "list",
	Complexity: "O(N+M) where N is the number of provided keys and M is the number of elements returned.",
	Arguments:  append([]Argument{timeoutArgument}, manyPopArguments("LEFT", "RIGHT")...),
	Arity:      -5, Flags: Write | Blocking | MovableKeys, Categories: CatWrite | CatList | CatSlow | CatBlocking,
	Keys:  []KeySpec{{Flags: []string{"RW", "access", "delete"}, Begin: 2, Counted: true, Step: 1}},
	Level: 2, Class: Log, MayBlock: mayWait, Spread: commands.SpreadPop,
	Quiet: areMissing,
}, parseBLMPop, popMany, nil)

func parseLMPop(args [][]byte) (manyPop, error) { return parseManyPop(args, 1, "left", "right") }

func parseBLMPop(args [][]byte) (manyPop, error) { return parseManyPop(args, 2, "left", "right") }

// popMany runs LMPOP and BLMPOP.
func popMany(c *Call, p manyPop) error {
	return popFirst(c, keyspace.ListKind, p.names, p.timeout, p.count, func(name []byte, k *keyspace.Key) {
		l, _ := k.List()
		count := min(p.count, l.Len())
		c.Out = wire.AppendBulk(wire.AppendArray(c.Out, 2), name)
		c.Out = wire.AppendArray(c.Out, count)
		event := "rpop"
		if p.first {
			event = "lpop"
		}
		popFrom(c, k, name, event, count)
	})
}
