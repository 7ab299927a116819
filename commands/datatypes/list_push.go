package datatypes

import (
	"bytes"
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// LPUSH, RPUSH, LPUSHX and RPUSHX add elements to one end of a list. The X variants do not create the list.
// https://redis.io/docs/latest/commands/lpush/
var (
	lpush  = pushCommand("lpush", "1.0.0", "Prepends one or more elements to a list. Creates the key if it doesn't exist.", true)
	rpush  = pushCommand("rpush", "1.0.0", "Appends one or more elements to a list. Creates the key if it doesn't exist.", true)
	lpushX = pushCommand("lpushx", "2.2.0", "Prepends one or more elements to a list only when the list exists.", false)
	rpushX = pushCommand("rpushx", "2.2.0", "Appends an element to a list only when the list exists.", false)
)

func pushCommand(name, since, summary string, creates bool) Command {
	history := [][2]string{{"2.4.0", "Accepts multiple `element` arguments."}}
	if !creates {
		history = [][2]string{{"4.0.0", "Accepts multiple `element` arguments."}}
	}
	command := Command{
		Name: name, Syntax: strings.ToUpper(name) + " key element [element ...]",
		Summary: summary, Since: since, Group: "list", History: history,
		Complexity: "O(1) for each element added, so O(N) to add N elements when the command is called with multiple arguments.",
		Arguments:  []Argument{commands.KeyArgument, {Name: "element", Type: "string", Multiple: true}},
		Arity:      -3, Flags: Write | DenyOOM | Fast, Categories: CatWrite | CatList | CatFast,
		Keys:  commands.OneKey(1, "RW", "insert"),
		Level: 2, Class: Log, Wakes: wakesForPush,
		Run: func(c *Call) error { return pushElements(c, strings.TrimSuffix(name, "x"), creates) },
	}
	if !creates {
		command.Quiet, command.Wakes = isMissing, wakesNobody
	}
	return command
}

// pushElements adds the elements Args[2:] to one end of the list Args[1]. The event is lpush or rpush.
func pushElements(c *Call, event string, creates bool) error {
	name := c.Args[1]
	k, _, err := toChange(c, name, (*keyspace.Key).List)
	if err != nil {
		return err
	}
	if k == nil && !creates {
		c.Out = wire.AppendInt(c.Out, 0)
		return nil
	}
	c.Out = wire.AppendInt(c.Out, int64(pushTo(c, k, name, event, c.Args[2:]...)))
	return nil
}

// pushTo adds elements to the list k, or to a new list if k is nil, and returns the new length. event is lpush or rpush, and selects
// the end.
func pushTo(c *Call, k *keyspace.Key, name []byte, event string, elements ...[]byte) (n int) {
	l := commands.EditAs(c, k, name, keyspace.ListKind, (*keyspace.Key).List)
	n = l.Len()
	for _, element := range elements {
		if event == "lpush" {
			l.Insert(0, element)
		} else {
			l.Insert(n, element)
		}
		n++
	}
	c.SignalKey(k, name)
	c.Notify(commands.EventList, event, name)
	return n
}

// LINSERT key <BEFORE|AFTER> pivot element: inserts an element next to the first occurrence of pivot.
// https://redis.io/docs/latest/commands/linsert/
var linsert = commands.Parsed(Command{
	Name: "linsert", Syntax: "LINSERT key <BEFORE | AFTER> pivot element",
	Summary: "Inserts an element before or after another element in a list.",
	Since:   "2.2.0", Group: "list",
	Complexity: "O(N) where N is the number of elements to traverse before seeing the value pivot. This means that inserting somewhere on the left end on the list (head) can be considered O(1) and inserting somewhere on the right end (tail) is O(N).",
	Arguments: []Argument{
		commands.KeyArgument,
		{Name: "where", Type: "oneof", Args: []Argument{
			{Name: "before", Type: "pure-token", Token: "BEFORE"},
			{Name: "after", Type: "pure-token", Token: "AFTER"},
		}},
		{Name: "pivot", Type: "string"},
		{Name: "element", Type: "string"},
	},
	Arity: 5, Flags: Write | DenyOOM, Categories: CatWrite | CatList | CatSlow,
	Keys:  commands.OneKey(1, "RW", "insert"),
	Level: 2, Class: Log,
	Quiet: func(c *Call) bool { return lacksElement(c, c.Args[3]) },
}, parseBeside, runLInsert, nil)

func runLInsert(c *Call, beside int) error {
	k, l, err := toChange(c, c.Args[1], (*keyspace.Key).List)
	if err != nil || k == nil {
		c.Out = wire.AppendInt(c.Out, 0)
		return err
	}
	for i, element := range elementsFrom(c, l, false) {
		if bytes.Equal(element, c.Args[3]) {
			c.DB.Edit(k)
			l.Insert(i+beside, c.Args[4])
			c.SignalKey(k, c.Args[1])
			c.Notify(commands.EventList, "linsert", c.Args[1])
			c.Out = wire.AppendInt(c.Out, int64(l.Len()))
			return nil
		}
	}
	c.Out = wire.AppendInt(c.Out, -1)
	return nil
}

// parseBeside returns the new element's offset from the pivot's index: 0 for BEFORE, 1 for AFTER.
func parseBeside(args [][]byte) (int, error) {
	switch word := args[2]; {
	case commands.EqualFold(word, "before"):
		return 0, nil
	case commands.EqualFold(word, "after"):
		return 1, nil
	}
	return 0, commands.ErrSyntax
}
