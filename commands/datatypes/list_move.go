package datatypes

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// LMOVE moves an element from one end of a list to an end of another list, or of the same one. BLMOVE is the blocking variant.
// RPOPLPUSH and BRPOPLPUSH always move from right to left.
// https://redis.io/docs/latest/commands/lmove/
var (
	lmove = moveCommand(Command{
		Name: "lmove", Syntax: "LMOVE source destination <LEFT | RIGHT> <LEFT | RIGHT>", Arity: 5,
		Summary: "Returns an element after popping it from one list and pushing it to another. Deletes the list if the last element was moved.",
		Since:   "6.2.0", Arguments: []Argument{endArgument("wherefrom"), endArgument("whereto")},
	})
	rpoplpush = moveCommand(Command{
		Name: "rpoplpush", Syntax: "RPOPLPUSH source destination", Arity: 3,
		Summary: "Returns the last element of a list after removing and pushing it to another list. Deletes the list if the last element was popped.",
		Since:   "1.2.0", DeprecatedSince: "6.2.0", ReplacedBy: "`LMOVE` with the `RIGHT` and `LEFT` arguments",
	})
	blmove = moveCommand(Command{
		Name: "blmove", Syntax: "BLMOVE source destination <LEFT | RIGHT> <LEFT | RIGHT> timeout", Arity: 6,
		Summary: "Pops an element from a list, pushes it to another list and returns it. Blocks until an element is available otherwise. Deletes the list if the last element was moved.",
		Since:   "6.2.0", Arguments: []Argument{endArgument("wherefrom"), endArgument("whereto"), timeoutArgument},
	})
	brpoplpush = moveCommand(Command{
		Name: "brpoplpush", Syntax: "BRPOPLPUSH source destination timeout", Arity: 4,
		Summary: "Pops an element from a list, pushes it to another list and returns it. Block until an element is available otherwise. Deletes the list if the last element was popped.",
		Since:   "2.2.0", DeprecatedSince: "6.2.0", ReplacedBy: "`BLMOVE` with the `RIGHT` and `LEFT` arguments",
		History: [][2]string{timeoutIsDouble}, Arguments: []Argument{timeoutArgument},
	})
)

// LMOVEM source destination <LEFT | RIGHT> <LEFT | RIGHT> [<COUNT | EXACTLY> n <OBO | BULK>] is LMOVE for several elements. OBO moves
// them one by one, so that the last one ends up outermost, while BULK preserves their order. BLMOVEM blocks until one element is
// available, or all n with EXACTLY.
// https://redis.io/docs/latest/commands/lmovem/
var (
	lmovem = moveCommand(Command{
		Name: "lmovem", Arity: -5,
		Syntax:  "LMOVEM source destination <LEFT | RIGHT> <LEFT | RIGHT> [<COUNT count | EXACTLY exactly> <OBO | BULK>]",
		Summary: "Moves up to (or exactly) a number of elements from one list to another and returns them. Deletes the source list if it becomes empty.",
		Since:   "8.10.0", Complexity: "O(N) where N is the number of elements moved.",
		Arguments: []Argument{endArgument("wherefrom"), endArgument("whereto"), howManyArgument},
	})
	blmovem = moveCommand(Command{
		Name: "blmovem", Arity: -6,
		Syntax: "BLMOVEM source destination <LEFT | RIGHT> <LEFT | RIGHT> timeout [<COUNT count | EXACTLY exactly> <OBO | BULK>]",
		Summary: "Moves up to (or exactly) a number of elements from one list to another and returns them. Blocks until the elements are available otherwise." +
			" Deletes the source list if it becomes empty.",
		Since: "8.10.0", Complexity: "O(N) where N is the number of elements moved.",
		Arguments: []Argument{endArgument("wherefrom"), endArgument("whereto"), timeoutArgument, howManyArgument},
	})
)

func endArgument(name string) Argument {
	return Argument{Name: name, Type: "oneof", Args: []Argument{
		{Name: "left", Type: "pure-token", Token: "LEFT"},
		{Name: "right", Type: "pure-token", Token: "RIGHT"},
	}}
}

var howManyArgument = Argument{Name: "how-many", Type: "block", Optional: true, Args: []Argument{
	{Name: "selector", Type: "oneof", Args: []Argument{
		{Name: "count", Type: "integer", Token: "COUNT"}, {Name: "exactly", Type: "integer", Token: "EXACTLY"},
	}},
	{Name: "ordering", Type: "oneof", Args: []Argument{
		{Name: "obo", Type: "pure-token", Token: "OBO"}, {Name: "bulk", Type: "pure-token", Token: "BULK"},
	}},
}}

// moveCommand fills in the common fields of the LMOVE family.
func moveCommand(m Command) Command {
	m.Group = "list"
	if m.Complexity == "" {
		m.Complexity = "O(1)"
	}
	m.Arguments = append([]Argument{
		{Name: "source", Type: "key", KeySpec: 1}, {Name: "destination", Type: "key", KeySpec: 2},
	}, m.Arguments...)
	m.Flags, m.Categories = Write|DenyOOM, CatWrite|CatList|CatSlow
	m.Keys = []KeySpec{
		{Flags: []string{"RW", "access", "delete"}, Begin: 1, Step: 1},
		{Flags: []string{"RW", "insert"}, Begin: 2, Step: 1},
	}
	m.Level, m.Class = 2, Log
	m.Wakes = func(args [][]byte) commands.Wake {
		return commands.Wake{Keys: args[2:3], Kind: keyspace.ListKind, Elements: 1}
	}
	blocks, many := strings.HasPrefix(m.Name, "b"), strings.HasSuffix(m.Name, "m")
	if blocks {
		m.Flags, m.Categories, m.MayBlock = m.Flags|Blocking, m.Categories|CatBlocking, mayWait
	}
	parse := func(args [][]byte) (listMove, error) { return parseListMove(args, blocks) }
	run := func(c *Call, m listMove) error { return moveOrWait(c, m, blocks, many) }
	return commands.Parsed(m, parse, run, func(c *Call, m listMove) bool {
		l, known := quietAs(c, c.Args[1], (*keyspace.Key).List)
		return known && l.Len() < m.minCount
	})
}

// listMove holds the arguments after the keys.
type listMove struct {
	from, to           string // the ends: l or r
	maxCount, minCount int    // bounds on the number of elements to move; 1 except for LMOVEM
	bulk               bool   // preserve the order instead of moving the elements one by one
	timeout            time.Duration
}

func parseListMove(args [][]byte, blocks bool) (m listMove, err error) {
	m, rest := listMove{from: "r", to: "l", maxCount: 1, minCount: 1}, args[3:]
	if len(rest) > 1 {
		if m.from, err = parseEnd(rest[0]); err != nil {
			return m, err
		}
		if m.to, err = parseEnd(rest[1]); err != nil {
			return m, err
		}
		rest = rest[2:]
	}
	if blocks {
		if m.timeout, err = commands.ParseSeconds(rest[0]); err != nil {
			return m, err
		}
		rest = rest[1:]
	}
	if len(rest) > 0 {
		err = m.parseCount(rest)
	}
	return m, err
}

func parseEnd(word []byte) (string, error) {
	switch {
	case commands.EqualFold(word, "left"):
		return "l", nil
	case commands.EqualFold(word, "right"):
		return "r", nil
	}
	return "", commands.ErrSyntax
}

// moveOrWait runs the commands of the LMOVE family. If many is set, the reply is an array.
func moveOrWait(c *Call, m listMove, blocks, many bool) error {
	_, from, err := firstWith(c, keyspace.ListKind, c.Args[1:2])
	if err != nil {
		return err
	}
	if from != nil {
		if l, _ := from.List(); l.Len() >= m.minCount {
			return moveElements(c, from, m, many)
		}
	}
	switch {
	case blocks && c.WaitToPop(keyspace.ListKind, c.Args[1:2], m.timeout, m.maxCount):
		c.Wait.MinElements = m.minCount
	case many:
		c.Out = wire.AppendNullArray(c.Out, c.Proto)
	default:
		c.Out = wire.AppendNull(c.Out, c.Proto)
	}
	return nil
}

func moveElements(c *Call, from *keyspace.Key, m listMove, many bool) error {
	source, destination := c.Args[1], c.Args[2]
	to, _, err := toChange(c, destination, (*keyspace.Key).List)
	if err != nil {
		return err
	}
	c.DB.Edit(from)
	l, _ := from.List()
	n := min(m.maxCount, l.Len())
	start := 0
	if m.from == "r" {
		start = l.Len() - n
	}
	moved := make([][]byte, 0, n) // in the order in which they are pushed
	for element := range l.From(start) {
		moved = append(moved, bytes.Clone(element))
		if len(moved) == n {
			break
		}
	}
	if m.bulk && m.to == "l" || !m.bulk && m.from == "r" {
		slices.Reverse(moved)
	}
	l.Cut(start, start+n)
	pushTo(c, to, destination, m.to+"push", moved...)
	c.Notify(commands.EventList, m.from+"pop", source)
	dropIfEmpty(c, source, l.Len())
	if many {
		c.Out = wire.AppendArray(c.Out, n)
	}
	if m.to == "l" {
		slices.Reverse(moved) // the reply lists the elements in destination order
	}
	for _, element := range moved {
		c.Out = wire.AppendBulk(c.Out, element)
	}
	return nil
}

// parseCount parses how many elements to move, and in which order.
func (m *listMove) parseCount(args [][]byte) error {
	exactly := commands.EqualFold(args[0], "exactly")
	if len(args) != 3 || !exactly && !commands.EqualFold(args[0], "count") {
		return commands.ErrSyntax
	}
	n, ok := commands.ParseInt(args[1])
	if !ok || n <= 0 {
		return errPopCount
	}
	m.maxCount = int(n)
	if exactly {
		m.minCount = m.maxCount
	}
	m.bulk = commands.EqualFold(args[2], "bulk")
	if !m.bulk && !commands.EqualFold(args[2], "obo") {
		return commands.ErrSyntax
	}
	return nil
}
