package datatypes

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// maxString is the maximum string length, which is the Redis default for proto-max-bulk-len. The setting itself is not used, because
// it may differ between nodes, and their states would then diverge.
const maxString = 512 << 20

// APPEND key value: appends to a string, or creates the key.
// https://redis.io/docs/latest/commands/append/
var appendTo = Command{
	Name: "append", Syntax: "APPEND key value",
	Summary: "Appends a string to the value of a key. Creates the key if it doesn't exist.",
	Since:   "2.0.0", Group: "string",
	Complexity: "O(1) amortized, because a string's capacity grows in proportion to its length.",
	Arguments:  []Argument{commands.KeyArgument, {Name: "value", Type: "string"}},
	Arity:      3, Flags: Write | DenyOOM | Fast, Categories: CatWrite | CatString | CatFast,
	Keys:  commands.OneKey(1, "RW", "insert"),
	Class: Log,
	Run: func(c *Call) error {
		k, text, err := textToChange(c, c.Args[1])
		if err != nil {
			return err
		}
		tail := c.Args[2]
		length := len(text) + len(tail)
		switch {
		case k == nil:
			c.DB.PutString(c.Args[1], tail)
		case length > maxString:
			return errStringTooLong
		default:
			c.DB.AppendString(k, tail) // even if tail is empty, because Redis counts that as a modification
		}
		c.Notify(commands.EventString, "append", c.Args[1])
		c.Out = wire.AppendInt(c.Out, int64(length))
		return nil
	},
}

// SETRANGE key offset value: overwrites a part of a string, which grows as needed.
// https://redis.io/docs/latest/commands/setrange/
var setRange = commands.Parsed(Command{
	Name: "setrange", Syntax: "SETRANGE key offset value",
	Summary: "Overwrites a part of a string value with another by an offset. Creates the key if it doesn't exist.",
	Since:   "2.2.0", Group: "string", Complexity: "O(N) with N the length of the value.",
	Arguments: []Argument{commands.KeyArgument, {Name: "offset", Type: "integer"}, {Name: "value", Type: "string"}},
	Arity:     4, Flags: Write | DenyOOM, Categories: CatWrite | CatString | CatSlow,
	Keys:  commands.OneKey(1, "RW", "update"),
	Class: Log,
	Quiet: func(c *Call) bool {
		k, known := c.QuietKey(c.DB, c.Args[1])
		return known && len(c.Args[3]) == 0 && (k == nil || k.Kind() == keyspace.StringKind)
	},
}, rangeOffset, runSetRange, nil)

func rangeOffset(args [][]byte) (int64, error) {
	offset, err := commands.ParseInteger(args[2])
	if err == nil && offset < 0 {
		err = errOffset
	}
	return offset, err
}

func runSetRange(c *Call, offset int64) error {
	name, value := c.Args[1], c.Args[3]
	k, text, err := textToChange(c, name)
	switch {
	case err != nil:
		return err
	case len(value) == 0:
		c.Out = wire.AppendInt(c.Out, int64(len(text)))
		return nil
	case offset > maxString-int64(len(value)):
		return errStringTooLong
	}
	changed := editText(c, k, name, int(offset)+len(value))
	copy(changed[offset:], value)
	c.Notify(commands.EventString, "setrange", name)
	c.Out = wire.AppendInt(c.Out, int64(len(changed)))
	return nil
}

// DELEX key [IFEQ|IFNE|IFDEQ|IFDNE x]: deletes a string if the condition holds. Programs
// release locks with it: see docs/moving/libraries.md.
// https://redis.io/docs/latest/commands/delex/
var delEx = Command{
	Name: "delex", Syntax: "DELEX key [IFEQ ifeq-value | IFNE ifne-value | IFDEQ ifdeq-digest | IFDNE ifdne-digest]",
	Summary: "Conditionally removes the specified key based on value or digest comparison.",
	Since:   "8.4.0", Group: "string",
	Complexity: "O(1); O(N) with a condition, where N is the length of the string value.",
	Arguments:  []Argument{commands.KeyArgument, {Name: "condition", Type: "oneof", Optional: true, Args: comparisonArguments}},
	Arity:      -2, Flags: Write | Fast, Categories: CatWrite | CatString | CatFast,
	Keys:  commands.OneKey(1, "RW", "delete"),
	Class: Log, Run: runDelEx,
	Quiet: func(c *Call) bool {
		k, known := c.QuietKey(c.DB, c.Args[1])
		if !known {
			return false
		}
		removes, err := delExRemoves(c.Args, k)
		return err != nil || !removes
	},
}

func runDelEx(c *Call) error {
	k, err := c.KeyToChange(c.DB, c.Args[1])
	if err != nil {
		return err
	}
	removes, err := delExRemoves(c.Args, k)
	if err != nil {
		return err
	}
	n := int64(0)
	if removes {
		n = 1
		c.Remove(c.Args[1])
	}
	c.Out = wire.AppendInt(c.Out, n)
	return nil
}

// delExRemoves reports whether to delete the key. Like Redis it checks the condition only
// if the key exists.
func delExRemoves(args [][]byte, k *keyspace.Key) (bool, error) {
	switch {
	case k == nil:
		return false, nil
	case len(args) == 2:
		return true, nil
	case len(args) != 4:
		return false, errDelExArity
	case k.Kind() != keyspace.StringKind:
		return false, errDelExKind
	}
	m := comparison{comparisonOf(args[2]), args[3]}
	if m.kind == noComparison {
		return false, errDelExIf
	}
	return m.holds(k)
}
