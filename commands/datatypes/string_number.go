package datatypes

import (
	"math"
	"math/big"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// INCR, DECR, INCRBY and DECRBY add to an integer string. A missing key counts as 0. The key keeps its TTL.
// https://redis.io/docs/latest/commands/incr/
var (
	incr = incrCommand("incr", "1.0.0", "Increments the integer value of a key by one. Uses 0 as initial value if the key doesn't exist.", 1)
	decr = incrCommand("decr", "1.0.0", "Decrements the integer value of a key by one. Uses 0 as initial value if the key doesn't exist.", -1)

	incrBy = incrByCommand("incrby", "increment", "Increments the integer value of a key by a number. Uses 0 as initial value if the key doesn't exist.",
		func(args [][]byte) (int64, error) { return commands.ParseInteger(args[2]) })
	decrBy = incrByCommand("decrby", "decrement", "Decrements a number from the integer value of a key. Uses 0 as initial value if the key doesn't exist.",
		func(args [][]byte) (int64, error) {
			n, err := commands.ParseInteger(args[2])
			if err == nil && n == math.MinInt64 {
				err = errDecrOverflow
			}
			return -n, err
		})
)

func incrCommand(name, since, summary string, by int64) Command {
	return Command{
		Name: name, Syntax: strings.ToUpper(name) + " key",
		Summary: summary, Since: since, Group: "string", Complexity: "O(1)",
		Arguments: []Argument{commands.KeyArgument},
		Arity:     2, Flags: Write | DenyOOM | Fast, Categories: CatWrite | CatString | CatFast,
		Keys:  commands.OneKey(1, "RW", "access", "update"),
		Class: Log,
		Run:   func(c *Call) error { return addToNumber(c, by) },
	}
}

func incrByCommand(name, argument, summary string, parse func(args [][]byte) (int64, error)) Command {
	return commands.Parsed(Command{
		Name: name, Syntax: strings.ToUpper(name) + " key " + argument,
		Summary: summary, Since: "1.0.0", Group: "string", Complexity: "O(1)",
		Arguments: []Argument{commands.KeyArgument, {Name: argument, Type: "integer"}},
		Arity:     3, Flags: Write | DenyOOM | Fast, Categories: CatWrite | CatString | CatFast,
		Keys:  commands.OneKey(1, "RW", "access", "update"),
		Class: Log,
	}, parse, addToNumber, nil)
}

// addToNumber adds by to the integer in the key Args[1].
func addToNumber(c *Call, by int64) error {
	k, text, err := textToChange(c, c.Args[1])
	if err != nil {
		return err
	}
	var n int64
	if k != nil {
		if n, err = commands.ParseInteger(text); err != nil {
			return err
		}
	}
	if n, err = sumOf(n, by); err != nil {
		return err
	}
	var digits [20]byte
	sum := strconv.AppendInt(digits[:0], n, 10)
	if k == nil {
		c.DB.PutString(c.Args[1], sum)
	} else {
		c.DB.SetString(k, sum, keyspace.Plain)
	}
	c.Notify(commands.EventString, "incrby", c.Args[1])
	c.Out = wire.AppendInt(c.Out, n)
	return nil
}

// sumOf adds integers as INCRBY does.
func sumOf(a, b int64) (int64, error) {
	if b > 0 && a > math.MaxInt64-b || b < 0 && a < math.MinInt64-b {
		return 0, errOverflow
	}
	return a + b, nil
}

// INCRBYFLOAT key increment: adds to a numeric string. A missing key counts as 0. The key keeps its TTL. The sum is computed in
// software, so that it does not depend on a replica's CPU.
// https://redis.io/docs/latest/commands/incrbyfloat/
var incrByFloat = Command{
	Name: "incrbyfloat", Syntax: "INCRBYFLOAT key increment",
	Summary: "Increments the floating point value of a key by a number. Uses 0 as initial value if the key doesn't exist.",
	Since:   "2.6.0", Group: "string", Complexity: "O(1)",
	Arguments: []Argument{commands.KeyArgument, {Name: "increment", Type: "double"}},
	Arity:     3, Flags: Write | DenyOOM | Fast, Categories: CatWrite | CatString | CatFast,
	Keys:  commands.OneKey(1, "RW", "access", "update"),
	Class: Log,
	Run: func(c *Call) error {
		k, text, err := textToChange(c, c.Args[1])
		if err != nil {
			return err
		}
		n := new(big.Float)
		if k != nil {
			if n, err = commands.ParseLongDouble(text); err != nil {
				return err
			}
		}
		by, err := commands.ParseLongDouble(c.Args[2])
		if err != nil {
			return err
		}
		sum, err := addLongDoubles(n, by)
		if err != nil {
			return err
		}
		digits := appendLongDouble(nil, sum)
		if k == nil {
			k = c.DB.PutString(c.Args[1], nil)
		}
		c.DB.SetOwnedString(k, digits, keyspace.Text)
		c.Notify(commands.EventString, "incrbyfloat", c.Args[1])
		c.Out = wire.AppendBulk(c.Out, digits)
		return nil
	},
}

const longDoubleDigits = 17 // maximum number of decimal places in a result

// addLongDoubles returns the sum, or an error if it is infinite or not a number.
func addLongDoubles(a, b *big.Float) (*big.Float, error) {
	if a.IsInf() || b.IsInf() {
		return nil, errInfinite
	}
	sum := new(big.Float).SetPrec(commands.LongDoubleBits).Add(a, b)
	if sum.MantExp(nil) > commands.LongDoubleTop {
		return nil, errInfinite
	}
	return sum, nil
}

// appendLongDouble formats a number as Redis does: without an exponent, with at most 17 decimal places, and without trailing zeros.
func appendLongDouble(b []byte, f *big.Float) []byte {
	text := strings.TrimRight(f.Text('f', longDoubleDigits), "0")
	text = strings.TrimSuffix(text, ".")
	if text == "-0" {
		text = "0"
	}
	return append(b, text...)
}
