//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package datatypes

import (
	"errors"
	"math/big"
	"strconv"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

var errNoExpiry = errors.New("ERR ENX flag requires an expiration")

// INCREX key [BYINT n | BYFLOAT n] [LBOUND n] [UBOUND n] [SATURATE] [EX | PX | EXAT | PXAT | PERSIST] [ENX]: increments a number
// within bounds and sets its TTL, so a rate limiter needs no script. The reply holds the new value and the applied increment, which is
// 0 if the sum is out of bounds.
// https://redis.io/docs/latest/commands/increx/
var incrEx = commands.ParsedAt(Command{
	Name: "increx",
	Syntax: "INCREX key [BYFLOAT increment | BYINT increment] [LBOUND lowerbound] [UBOUND upperbound] [SATURATE] " +
		"[EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST] [ENX]",
	Summary: "Increments the numeric value of a key by a number and sets its expiration time. Uses 0 as initial value if the key doesn't exist.",
	Since:   "8.8.0", Group: "string", Complexity: "O(1)",
	Arguments: []Argument{
		commands.KeyArgument,
		{Name: "increment", Type: "oneof", Optional: true, Args: []Argument{
			{Name: "float", Type: "double", Token: "BYFLOAT"}, {Name: "integer", Type: "integer", Token: "BYINT"},
		}},
		{Name: "lowerbound", Type: "string", Token: "LBOUND", Optional: true},
		{Name: "upperbound", Type: "string", Token: "UBOUND", Optional: true},
		{Name: "saturate", Type: "pure-token", Token: "SATURATE", Optional: true},
		expirationArgument(Argument{Name: "persist", Type: "pure-token", Token: "PERSIST"}),
		{Name: "enx", Type: "pure-token", Token: "ENX", Optional: true},
	},
	Arity: -2, Flags: Write | DenyOOM | Fast, Categories: CatWrite | CatString | CatFast,
	Keys:  commands.OneKey(1, "RW", "access", "update"),
	Level: 3, Class: Log,
}, parseIncrEx, runIncrEx, func(c *Call, o increxOptions) bool {
	k, known := c.QuietKey(c.DB, c.Args[1])
	if !known || k != nil && k.Kind() != keyspace.StringKind {
		return false
	}
	var text []byte
	if k != nil {
		text, _ = k.String()
	}
	s, err := o.add(text)
	return err != nil || s.refused
})

// increxOptions holds the parsed arguments of INCREX.
type increxOptions struct {
	stringOptions       // the expiry, or persist
	onlyFirst     bool  // ENX: set the expiry only if the key has no TTL
	deadline      int64 // 0 leaves the TTL unchanged
	add           func(text []byte) (sum, error)
}

// sum is the result of an addition.
type sum struct {
	value, added []byte // formatted as in Redis
	float        bool
	refused      bool // the sum is out of bounds, so value is unchanged
}

// incrementOptions holds the increment, the bounds and SATURATE.
type incrementOptions struct {
	by           int64
	float        *big.Float // nil for an integer increment, which is in by
	given        bool       // BYINT or BYFLOAT was given
	lower, upper []byte     // nil if not given
	saturates    bool
}

func parseIncrEx(args [][]byte, now int64) (o increxOptions, err error) {
	var w incrementOptions
	w.by = 1
	for i := 2; i < len(args); i++ {
		var next []byte
		if i+1 < len(args) {
			next = args[i+1]
		}
		used, err := w.option(args[i], next)
		if err != nil {
			return o, err
		}
		if used == 0 {
			used = o.option(args[i], next)
		}
		if used == 0 {
			return o, commands.ErrSyntax
		}
		i += used - 1
	}
	o.add, err = w.integers()
	if w.float != nil {
		o.add, err = w.floats()
	}
	switch {
	case err != nil:
		return o, err
	case o.onlyFirst && o.expiry.number == nil:
		return o, errNoExpiry
	}
	o.deadline, err = o.expiry.deadline(now, "increx")
	return o, err
}

// option parses one option, and returns the number of arguments consumed, or 0 if the option is unknown or repeated. As in Redis, an
// invalid increment is reported before later options are parsed.
func (o *incrementOptions) option(word, next []byte) (used int, err error) {
	switch {
	case commands.EqualFold(word, "saturate") && !o.saturates:
		o.saturates = true
		return 1, nil
	case next == nil:
		return 0, nil
	case !o.given && commands.EqualFold(word, "byint"):
		o.given = true
		o.by, err = commands.ParseIntOr(next, errIncrement)
	case !o.given && commands.EqualFold(word, "byfloat"):
		o.given = true
		o.float, err = floatIncrement(next)
	case o.lower == nil && commands.EqualFold(word, "lbound"):
		o.lower = next
	case o.upper == nil && commands.EqualFold(word, "ubound"):
		o.upper = next
	default:
		return 0, nil
	}
	return 2, err
}

func (o *increxOptions) option(word, next []byte) int {
	switch {
	case commands.EqualFold(word, "enx") && !o.onlyFirst && !o.persist:
		o.onlyFirst = true
		return 1
	case commands.EqualFold(word, "persist") && !o.persist && !o.onlyFirst && o.expiry.number == nil:
		o.persist = true
		return 1
	case next != nil && o.expiry.number == nil && o.expires(word, next):
		return 2
	}
	return 0
}

func runIncrEx(c *Call, o increxOptions) error {
	name := c.Args[1]
	k, text, err := textToChange(c, name)
	if err != nil {
		return err
	}
	s, err := o.add(text)
	if err != nil {
		return err
	}
	c.Out = wire.AppendArray(c.Out, 2)
	c.Out = s.appendNumber(s.appendNumber(c.Out, c.Proto, s.value), c.Proto, s.added)
	if s.refused {
		return nil
	}
	if o.deadline != 0 && o.deadline <= c.Now {
		if k != nil {
			c.Remove(name)
		}
		return nil
	}
	event, form := "incrby", keyspace.Plain
	if s.float {
		event, form = "incrbyfloat", keyspace.Text
	}
	if k == nil {
		k = c.DB.PutString(name, nil)
	}
	k = c.DB.SetOwnedString(k, s.value, form)
	c.Notify(commands.EventString, event, name)
	switch {
	case o.persist && k.Deadline() != 0:
		c.DB.SetDeadline(k, 0)
		c.Notify(commands.EventGeneric, "persist", name)
	case o.deadline != 0 && (!o.onlyFirst || k.Deadline() == 0):
		c.DB.SetDeadline(k, o.deadline)
		c.Notify(commands.EventGeneric, "expire", name)
	}
	return nil
}

func (s *sum) appendNumber(out []byte, p wire.Proto, text []byte) []byte {
	kind := byte(':')
	if s.float {
		if p != wire.RESP3 {
			return wire.AppendBulk(out, text)
		}
		kind = ','
	}
	return append(append(append(out, kind), text...), "\r\n"...)
}

func integerText(n int64) []byte { return strconv.AppendInt(nil, n, 10) }
