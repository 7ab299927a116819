package datatypes

import (
	"errors"
	"math/big"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// HSET and HMSET set fields of a hash. They differ only in the reply: the number of new fields, or OK.
// https://redis.io/docs/latest/commands/hset/
var (
	hset = hsetCommand(Command{
		Name: "hset", Summary: "Creates or modifies the value of a field in a hash.",
		Complexity: "O(1) for each field/value pair added, so O(N) to add N field/value pairs when the command is called with multiple field/value pairs.",
		History:    [][2]string{{"4.0.0", "Accepts multiple `field` and `value` arguments."}},
	})
	hmset = hsetCommand(Command{
		Name: "hmset", Summary: "Sets the values of multiple fields.",
		Complexity:      "O(N) where N is the number of fields being set.",
		DeprecatedSince: "4.0.0", ReplacedBy: "`HSET` with multiple field-value pairs",
	})
)

func hsetCommand(command Command) Command {
	name := command.Name
	command.Syntax = strings.ToUpper(name) + " key field value [field value ...]"
	command.Since, command.Group = "2.0.0", "hash"
	command.Arguments = []Argument{commands.KeyArgument, pairsArgument}
	command.Arity, command.Flags, command.Categories = -4, Write|DenyOOM|Fast, CatWrite|CatHash|CatFast
	command.Keys = commands.OneKey(1, "RW", "update")
	command.Level, command.Class = 2, Log
	command.Check = func(args [][]byte) error {
		if len(args)%2 == 1 {
			return commands.WrongArity(&Command{Name: name})
		}
		return nil
	}
	command.Run = func(c *Call) error {
		if err := command.Check(c.Args); err != nil {
			return err
		}
		added, err := setFields(c)
		switch {
		case err != nil:
			return err
		case name == "hmset":
			c.Out = wire.AppendSimple(c.Out, "OK")
		default:
			c.Out = wire.AppendInt(c.Out, int64(added))
		}
		return nil
	}
	return command
}

// setFields sets the fields Args[2:] of the hash Args[1], and returns how many of them are new.
func setFields(c *Call) (added int, err error) {
	name := c.Args[1]
	k, _, err := toChange(c, name, (*keyspace.Key).Hash)
	if err != nil {
		return 0, err
	}
	h := commands.EditAs(c, k, name, keyspace.HashKind, (*keyspace.Key).Hash)
	for pair := c.Args[2:]; len(pair) > 0; pair = pair[2:] {
		if h.Set(pair[0], pair[1], c.Now) {
			added++
		}
	}
	c.Notify(commands.EventHash, "hset", name)
	return added, nil
}

// HSETNX key field value: sets a field that does not exist yet.
// https://redis.io/docs/latest/commands/hsetnx/
var hsetNX = Command{
	Name: "hsetnx", Syntax: "HSETNX key field value",
	Summary: "Sets the value of a field in a hash only when the field doesn't exist.",
	Since:   "2.0.0", Group: "hash", Complexity: "O(1)",
	Arguments: []Argument{commands.KeyArgument, fieldArgument, valueArgument},
	Arity:     4, Flags: Write | DenyOOM | Fast, Categories: CatWrite | CatHash | CatFast,
	Keys:  commands.OneKey(1, "RW", "insert"),
	Level: 2, Class: Log,
	Run: func(c *Call) error {
		_, h, err := toChange(c, c.Args[1], (*keyspace.Key).Hash)
		if err != nil {
			return err
		}
		if h.Has(c.Args[2], c.Now) {
			c.Out = wire.AppendInt(c.Out, 0)
			return nil
		}
		added, err := setFields(c)
		c.Out = wire.AppendInt(c.Out, int64(added))
		return err
	},
	Quiet: func(c *Call) bool {
		h, known := quietAs(c, c.Args[1], (*keyspace.Key).Hash)
		return known && h.Has(c.Args[2], c.Now)
	},
}

// HDEL key field [field ...]: removes fields, and returns the number removed.
// https://redis.io/docs/latest/commands/hdel/
var hdel = Command{
	Name: "hdel", Syntax: "HDEL key field [field ...]",
	Summary: "Deletes one or more fields and their values from a hash. Deletes the hash if no fields remain.",
	Since:   "2.0.0", Group: "hash", Complexity: "O(N) where N is the number of fields to be removed.",
	History:   [][2]string{{"2.4.0", "Accepts multiple `field` arguments."}},
	Arguments: []Argument{commands.KeyArgument, fieldsArgument},
	Arity:     -3, Flags: Write | Fast, Categories: CatWrite | CatHash | CatFast,
	Keys:  commands.OneKey(1, "RW", "delete"),
	Level: 2, Class: Log,
	Run: func(c *Call) error {
		k, h, err := toChange(c, c.Args[1], (*keyspace.Key).Hash)
		if err != nil {
			return err
		}
		changes := fieldChanges{c: c, key: k, hash: h}
		for _, name := range c.Args[2:] {
			changes.delete(name)
		}
		changes.notify("hdel")
		c.Out = wire.AppendInt(c.Out, int64(changes.deleted))
		return nil
	},
	Quiet: func(c *Call) bool {
		h, known := quietAs(c, c.Args[1], (*keyspace.Key).Hash)
		return known && !hasAnyField(c, h, c.Args[2:])
	},
}

// HINCRBY and HINCRBYFLOAT increment a numeric field. A missing field counts as 0. The field keeps its TTL.
// https://redis.io/docs/latest/commands/hincrby/
var (
	hincrBy = commands.Parsed(Command{
		Name: "hincrby", Syntax: "HINCRBY key field increment",
		Summary: "Increments the integer value of a field in a hash by a number. Uses 0 as initial value if the field doesn't exist.",
		Since:   "2.0.0", Group: "hash", Complexity: "O(1)",
		Arguments: []Argument{commands.KeyArgument, fieldArgument, {Name: "increment", Type: "integer"}},
		Arity:     4, Flags: Write | DenyOOM | Fast, Categories: CatWrite | CatHash | CatFast,
		Keys:  commands.OneKey(1, "RW", "access", "update"),
		Level: 2, Class: Log,
	}, parseIncrement, runHIncrBy, nil)
	hincrByFloat = commands.Parsed(Command{
		Name: "hincrbyfloat", Syntax: "HINCRBYFLOAT key field increment",
		Summary: "Increments the floating point value of a field by a number. Uses 0 as initial value if the field doesn't exist.",
		Since:   "2.6.0", Group: "hash", Complexity: "O(1)",
		Arguments: []Argument{commands.KeyArgument, fieldArgument, {Name: "increment", Type: "double"}},
		Arity:     4, Flags: Write | DenyOOM | Fast, Categories: CatWrite | CatHash | CatFast,
		Keys:  commands.OneKey(1, "RW", "access", "update"),
		Level: 2, Class: Log,
	}, parseFloatIncrement, runHIncrByFloat, nil)
)

var (
	errHashInteger    = errors.New("ERR hash value is not an integer")
	errHashFloat      = errors.New("ERR hash value is not a float")
	errInfiniteNumber = errors.New("ERR value is NaN or Infinity")
)

func parseIncrement(args [][]byte) (int64, error) { return commands.ParseInteger(args[3]) }

func runHIncrBy(c *Call, by int64) error {
	return changeField(c, "hincrby", func(old []byte) ([]byte, error) {
		n, err := commands.ParseIntOr(old, errHashInteger)
		if err != nil {
			return nil, err
		}
		if n, err = sumOf(n, by); err != nil {
			return nil, err
		}
		c.Out = wire.AppendInt(c.Out, n)
		return strconv.AppendInt(nil, n, 10), nil
	})
}

func parseFloatIncrement(args [][]byte) (*big.Float, error) {
	by, err := commands.ParseLongDouble(args[3])
	if err == nil && by.IsInf() {
		err = errInfiniteNumber
	}
	return by, err
}

func runHIncrByFloat(c *Call, by *big.Float) error {
	return changeField(c, "hincrbyfloat", func(old []byte) ([]byte, error) {
		n, err := commands.ParseLongDouble(old)
		if err != nil {
			return nil, errHashFloat
		}
		sum, err := addLongDoubles(n, by)
		if err != nil {
			return nil, err
		}
		digits := appendLongDouble(nil, sum)
		c.Out = wire.AppendBulk(c.Out, digits)
		return digits, nil
	})
}

// changeField replaces the value of the field Args[2] by the result of change. A missing field has the value 0.
func changeField(c *Call, event string, change func(old []byte) ([]byte, error)) error {
	k, h, err := toChange(c, c.Args[1], (*keyspace.Key).Hash)
	if err != nil {
		return err
	}
	value, found := h.Get(c.Args[2], c.Now)
	deadline, _ := h.Deadline(c.Args[2], c.Now)
	if !found {
		value = []byte("0")
	}
	if value, err = change(value); err != nil {
		return err
	}
	commands.EditAs(c, k, c.Args[1], keyspace.HashKind, (*keyspace.Key).Hash).SetUntil(c.Args[2], value, deadline)
	c.Notify(commands.EventHash, event, c.Args[1])
	return nil
}
