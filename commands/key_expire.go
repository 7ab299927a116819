package commands

import (
	"errors"
	"math"
	"strings"

	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// The EXPIRE family sets the expiration time of a key. The commands differ in the time unit, and in whether the time is relative or
// absolute.
// https://redis.io/docs/latest/commands/expire/
var (
	expire    = expireCommand("expire", "seconds", "1.0.0", 1000, true, "Sets the expiration time of a key in seconds.")
	pexpire   = expireCommand("pexpire", "milliseconds", "2.6.0", 1, true, "Sets the expiration time of a key in milliseconds.")
	expireAt  = expireCommand("expireat", "unix-time-seconds", "1.2.0", 1000, false, "Sets the expiration time of a key to a Unix timestamp.")
	pexpireAt = expireCommand("pexpireat", "unix-time-milliseconds", "2.6.0", 1, false, "Sets the expiration time of a key to a Unix milliseconds timestamp.")
)

func expireCommand(name, unit, since string, ms int64, fromNow bool, summary string) Command {
	parse := func(args [][]byte, now int64) (ExpireOptions, error) {
		return parseExpire(args, name, ms, fromNow, now)
	}
	kind := "integer"
	if !fromNow {
		kind = "unix-time"
	}
	return ParsedAt(Command{
		Name: name, Syntax: strings.ToUpper(name) + " key " + unit + " [NX | XX | GT | LT]",
		Summary: summary, Since: since, Group: "generic", Complexity: "O(1)",
		History:   [][2]string{{"7.0.0", "Added options: `NX`, `XX`, `GT` and `LT`."}},
		Arguments: []Argument{KeyArgument, {Name: unit, Type: kind}, ExpireConditionArgument},
		Arity:     -3, Flags: Write | Fast, Categories: CatKeyspace | CatWrite | CatFast,
		Keys:  OneKey(1, "RW", "update"),
		Class: Log,
		Entries: EntryUse{Keeps: func(args [][]byte, _ *keyspace.StreamValue) int {
			if ttl, _ := ParseInt(args[2]); fromNow && ttl > 0 {
				return blocking.All
			}
			return 0
		}},
		Quiet: func(c *Call) bool {
			k, expired := c.DB.Get(c.Args[1], c.Now)
			return k == nil && !expired
		},
	}, parse, runExpire, nil)
}

// ExpireOptions are the arguments of an EXPIRE.
type ExpireOptions struct {
	Deadline       int64 // Unix ms
	nx, xx, gt, lt bool
}

var (
	errExpireNX   = errors.New("ERR NX and XX, GT or LT options at the same time are not compatible")
	errExpireGTLT = errors.New("ERR GT and LT options at the same time are not compatible")
)

func parseExpire(args [][]byte, name string, ms int64, fromNow bool, now int64) (o ExpireOptions, err error) {
	for _, option := range args[3:] {
		if !o.SetCondition(option) {
			return o, errors.New("ERR Unsupported option " + Quoted(option))
		}
	}
	switch {
	case o.nx && (o.xx || o.gt || o.lt):
		return o, errExpireNX
	case o.gt && o.lt:
		return o, errExpireGTLT
	}
	n, err := ParseInteger(args[2])
	if err != nil {
		return o, err
	}
	if n > math.MaxInt64/ms || n < math.MinInt64/ms {
		return o, InvalidExpire(name)
	}
	o.Deadline = n * ms
	if fromNow {
		if o.Deadline > math.MaxInt64-now {
			return o, InvalidExpire(name)
		}
		o.Deadline += now
	}
	return o, nil
}

func runExpire(c *Call, o ExpireOptions) error {
	k := c.DB.GetForWrite(c.Args[1], c.Now)
	if k == nil || !o.Allowed(k.Deadline()) {
		c.Out = wire.AppendInt(c.Out, 0)
		return nil
	}
	if o.Deadline <= c.Now {
		c.Remove(c.Args[1])
	} else {
		c.DB.SetDeadline(k, o.Deadline)
		c.DB.Touch(k)
		c.Notify(EventGeneric, "expire", c.Args[1])
	}
	c.Out = wire.AppendInt(c.Out, 1)
	return nil
}

// SetCondition parses NX, XX, GT or LT. It returns false for any other word.
func (o *ExpireOptions) SetCondition(word []byte) bool {
	switch {
	case EqualFold(word, "nx"):
		o.nx = true
	case EqualFold(word, "xx"):
		o.xx = true
	case EqualFold(word, "gt"):
		o.gt = true
	case EqualFold(word, "lt"):
		o.lt = true
	default:
		return false
	}
	return true
}

// Allowed reports whether NX, XX, GT or LT allow changing the expiration time old of a key or a field. 0 means no expiration, and
// compares as infinite.
func (o *ExpireOptions) Allowed(old int64) bool {
	has := old != 0
	switch {
	case o.nx && has, o.xx && !has:
		return false
	case o.gt:
		return has && o.Deadline > old
	case o.lt:
		return !has || o.Deadline < old
	}
	return true
}

// PERSIST key: removes the TTL of a key.
// https://redis.io/docs/latest/commands/persist/
var persist = Command{
	Name: "persist", Syntax: "PERSIST key",
	Summary: "Removes the expiration time of a key.",
	Since:   "2.2.0", Group: "generic", Complexity: "O(1)",
	Arguments: []Argument{KeyArgument},
	Arity:     2, Flags: Write | Fast, Categories: CatKeyspace | CatWrite | CatFast,
	Keys:  OneKey(1, "RW", "update"),
	Class: Log,
	Run: func(c *Call) error {
		k, err := c.KeyToChange(c.DB, c.Args[1])
		if err != nil {
			return err
		}
		if k == nil || k.Deadline() == 0 {
			c.Out = wire.AppendInt(c.Out, 0)
			return nil
		}
		c.DB.SetDeadline(k, 0)
		c.DB.Touch(k)
		c.Notify(EventGeneric, "persist", c.Args[1])
		c.Out = wire.AppendInt(c.Out, 1)
		return nil
	},
	Quiet: func(c *Call) bool {
		k, expired := c.DB.Get(c.Args[1], c.Now)
		return !expired && (k == nil || k.Deadline() == 0)
	},
}

// The TTL family returns the expiration time of a key: -1 for a key without one, -2 for a missing key. TTL rounds to the nearest
// second, as in Redis.
// https://redis.io/docs/latest/commands/ttl/
var (
	ttl = ttlCommand("ttl", "1.0.0", "Returns the expiration time in seconds of a key.", []string{"nondeterministic_output"},
		func(deadline, now int64) int64 { return nearestSecond(deadline - now) })
	pttl = ttlCommand("pttl", "2.6.0", "Returns the expiration time in milliseconds of a key.", []string{"nondeterministic_output"},
		func(deadline, now int64) int64 { return deadline - now })
	expireTime = ttlCommand("expiretime", "7.0.0", "Returns the expiration time of a key as a Unix timestamp.", nil,
		func(deadline, _ int64) int64 { return nearestSecond(deadline) })
	pexpireTime = ttlCommand("pexpiretime", "7.0.0", "Returns the expiration time of a key as a Unix milliseconds timestamp.", nil,
		func(deadline, _ int64) int64 { return deadline })
)

func ttlCommand(name, since, summary string, tips []string, show func(deadline, now int64) int64) Command {
	return Command{
		Name: name, Syntax: strings.ToUpper(name) + " key",
		Summary: summary, Since: since, Group: "generic", Complexity: "O(1)",
		Arguments: []Argument{KeyArgument},
		Arity:     2, Flags: ReadOnly | Fast, Categories: CatKeyspace | CatRead | CatFast,
		Tips: tips, Keys: OneKey(1, "RO", "access"),
		Class: Read,
		Run: func(c *Call) error {
			k, err := c.Reader(c.Args[1])
			switch {
			case err != nil:
				return err
			case k == nil:
				c.Out = wire.AppendInt(c.Out, -2)
			case k.Deadline() == 0:
				c.Out = wire.AppendInt(c.Out, -1)
			default:
				c.Out = wire.AppendInt(c.Out, max(show(k.Deadline(), c.Now), 0))
			}
			return nil
		},
	}
}

// nearestSecond rounds milliseconds to seconds without an overflow.
func nearestSecond(ms int64) int64 { return ms/1000 + (ms%1000+500)/1000 }

// InvalidExpire returns the error for an expiration time that is out of range.
func InvalidExpire(command string) error {
	return errors.New("ERR invalid expire time in '" + command + "' command")
}
