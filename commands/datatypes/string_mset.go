package datatypes

import (
	"math"
	"strconv"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/resp/wire"
)

// MSET key value [key value ...] sets strings, and overwrites values of any type. If a key is repeated, the last value wins.
// https://redis.io/docs/latest/commands/mset/
var mset = Command{
	Name: "mset", Syntax: "MSET key value [key value ...]",
	Summary: "Atomically creates or modifies the string values of one or more keys.",
	Since:   "1.0.1", Group: "string", Complexity: "O(N) where N is the number of keys to set.",
	Arguments: []Argument{keyValueArgument},
	Arity:     -3, Flags: Write | DenyOOM, Categories: CatWrite | CatString | CatSlow,
	Tips:  []string{"request_policy:multi_shard", "response_policy:all_succeeded"},
	Keys:  []KeySpec{{Flags: []string{"OW", "update"}, Begin: 1, Last: -1, Step: 2}},
	Class: Log,
	Check: checkMSet,
	Run: func(c *Call) error {
		if err := checkMSet(c.Args); err != nil {
			return err
		}
		setPairs(c, c.Args[1:])
		c.Out = wire.AppendSimple(c.Out, "OK")
		return nil
	},
}

func checkMSet(args [][]byte) error {
	if len(args)%2 == 0 {
		return errMSetArity
	}
	return nil
}

func setPairs(c *Call, pairs [][]byte) {
	for i := 0; i+1 < len(pairs); i += 2 {
		c.PrefetchKeys(pairs, i, 2)
		setString(c, pairs[i], pairs[i+1], false)
		c.Notify(commands.EventString, "set", pairs[i])
	}
}

var keyValueArgument = Argument{Name: "data", Type: "block", Multiple: true, Args: []Argument{
	commands.KeyArgument, {Name: "value", Type: "string"},
}}

// MSETEX numkeys key value [key value ...] [NX|XX] [EX|PX|EXAT|PXAT|KEEPTTL]: atomically sets strings with a shared TTL.
// https://redis.io/docs/latest/commands/msetex/
var msetEx = commands.ParsedAt(Command{
	Name: "msetex",
	Syntax: "MSETEX numkeys key value [key value ...] [NX | XX]" +
		" [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL]",
	Summary: "Atomically sets multiple string keys with a shared expiration in a single operation.",
	Since:   "8.4.0", Group: "string", Complexity: "O(N) where N is the number of keys to set.",
	Arguments: []Argument{
		{Name: "numkeys", Type: "integer"}, keyValueArgument,
		{Name: "condition", Type: "oneof", Optional: true, Args: existsConditionArgument.Args}, expirationArgument(keepTTLArgument),
	},
	Arity: -4, Flags: Write | DenyOOM, Categories: CatWrite | CatString | CatSlow,
	Tips:     []string{"request_policy:multi_shard", "response_policy:all_succeeded"},
	Keys:     []KeySpec{{Flags: []string{"OW", "update"}, Begin: 1, Counted: true, Step: 2}},
	FindKeys: msetExKeys,
	Class:    Log,
}, parseMSetEx, runMSetEx, func(c *Call, o msetExOptions) bool {
	some, all, known := quietlyPresent(c, o.pairs)
	return known && (o.nx && some || o.xx && !all)
})

type msetExOptions struct {
	stringOptions
	pairs    [][]byte
	deadline int64
}

func parseMSetEx(args [][]byte, now int64) (o msetExOptions, err error) {
	n, ok := commands.ParseInt(args[1])
	switch {
	case !ok || n < 1 || n > math.MaxInt32:
		return o, errNumKeys
	case int(n) > (len(args)-2)/2:
		return o, errNumPairs
	}
	end := 2 + 2*int(n)
	o.pairs = args[2:end]
	if err = o.parse(args[end:], optionsOfMSetEx); err != nil {
		return o, err
	}
	o.deadline, err = o.expiry.deadline(now, "msetex")
	return o, err
}

func runMSetEx(c *Call, o msetExOptions) error {
	some, all, err := arePresent(c, o.pairs)
	switch {
	case err != nil:
		return err
	case o.nx && some || o.xx && !all:
		c.Out = wire.AppendInt(c.Out, 0)
		return nil
	}
	for p := o.pairs; len(p) > 1; p = p[2:] {
		setUntil(c, p[0], p[1], o.deadline, o.keepTTL)
	}
	c.Out = wire.AppendInt(c.Out, 1)
	return nil
}

// msetExKeys returns the key indexes. It returns nil if numkeys exceeds the number of pairs.
func msetExKeys(args [][]byte) (found []int) {
	n, err := strconv.Atoi(string(args[1]))
	if err != nil || n < 1 || n > (len(args)-2)/2 {
		return nil
	}
	for i := range n {
		found = append(found, 2+2*i)
	}
	return found
}

// MSETNX key value [key value ...]: sets strings if none of the keys exists.
// https://redis.io/docs/latest/commands/msetnx/
var msetNX = Command{
	Name: "msetnx", Syntax: "MSETNX key value [key value ...]",
	Summary: "Atomically modifies the string values of one or more keys only when all keys don't exist.",
	Since:   "1.0.1", Group: "string", Complexity: "O(N) where N is the number of keys to set.",
	Arguments: []Argument{keyValueArgument},
	Arity:     -3, Flags: Write | DenyOOM, Categories: CatWrite | CatString | CatSlow,
	Tips:  []string{"request_policy:multi_shard", "response_policy:agg_min"},
	Keys:  []KeySpec{{Flags: []string{"OW", "insert"}, Begin: 1, Last: -1, Step: 2}},
	Class: Log,
	Check: checkMSetNX,
	Run: func(c *Call) error {
		if err := checkMSetNX(c.Args); err != nil {
			return err
		}
		some, _, err := arePresent(c, c.Args[1:])
		if err != nil {
			return err
		}
		if some {
			c.Out = wire.AppendInt(c.Out, 0)
			return nil
		}
		setPairs(c, c.Args[1:])
		c.Out = wire.AppendInt(c.Out, 1)
		return nil
	},
	Quiet: func(c *Call) bool {
		some, _, known := quietlyPresent(c, c.Args[1:])
		return known && some
	},
}

func checkMSetNX(args [][]byte) error {
	if len(args)%2 == 0 {
		return errMSetNXArity
	}
	return nil
}

// arePresent reports whether some of the keys in the pairs exist, and whether all do.
func arePresent(c *Call, pairs [][]byte) (some, all bool, err error) {
	all = true
	for ; len(pairs) > 1; pairs = pairs[2:] {
		k, err := c.KeyToChange(c.DB, pairs[0])
		if err != nil {
			return false, false, err
		}
		some, all = some || k != nil, all && k != nil
	}
	return some, all, nil
}

// quietlyPresent is like arePresent, for a no-op check (Command.Quiet). known is false if one of the keys has expired, because the
// deletion must be logged first.
func quietlyPresent(c *Call, pairs [][]byte) (some, all, known bool) {
	all = true
	for ; len(pairs) > 1; pairs = pairs[2:] {
		k, known := c.QuietKey(c.DB, pairs[0])
		if !known {
			return false, false, false
		}
		some, all = some || k != nil, all && k != nil
	}
	return some, all, true
}
