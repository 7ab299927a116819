package datatypes

import (
	"slices"
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// SET key value [NX|XX|IFEQ|IFNE|IFDEQ|IFDNE] [GET] [EX|PX|EXAT|PXAT|KEEPTTL]: sets a
// string, and replaces a value of any kind.
// https://redis.io/docs/latest/commands/set/
var set = commands.ParsedAt(Command{
	Name: "set",
	Syntax: "SET key value [NX | XX | IFEQ ifeq-value | IFNE ifne-value | IFDEQ ifdeq-digest | IFDNE ifdne-digest] [GET]" +
		" [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL]",
	Summary: "Sets the string value of a key, ignoring its type. The key is created if it doesn't exist.",
	Since:   "1.0.0", Group: "string", Complexity: "O(1); O(N) for IFEQ, IFNE, IFDEQ and IFDNE, with N the length of the value.",
	History: [][2]string{
		{"2.6.12", "Added the `EX`, `PX`, `NX` and `XX` options."},
		{"6.0.0", "Added the `KEEPTTL` option."},
		{"6.2.0", "Added the `GET`, `EXAT` and `PXAT` option."},
		{"7.0.0", "Allowed the `NX` and `GET` options to be used together."},
		{"8.4.0", "Added the `IFEQ`, `IFNE`, `IFDEQ` and `IFDNE` options."},
	},
	Arguments: []Argument{
		commands.KeyArgument, {Name: "value", Type: "string"},
		{Name: "condition", Type: "oneof", Optional: true, Since: "2.6.12", Args: slices.Concat(existsConditionArgument.Args, comparisonArguments)},
		{Name: "get", Type: "pure-token", Token: "GET", Optional: true, Since: "6.2.0"},
		expirationArgument(keepTTLArgument),
	},
	Arity: -3, Flags: Write | DenyOOM, Categories: CatWrite | CatString | CatSlow,
	Keys: []KeySpec{{
		Varies: setAccess,
		Notes:  "RW and ACCESS due to the optional `GET` argument",
		Flags:  []string{"RW", "access", "update", "variable_flags"}, Begin: 1, Step: 1,
	}},
	Class: Log,
}, parseSet, runSet, quietSet)

// setOptions are the options of SET.
type setOptions struct {
	stringOptions
	deadline int64 // 0 means no expiration
}

// setAccess returns the key's access flags. GET and the comparisons need read access, because they reveal the old value or information
// about it.
func setAccess(args [][]byte) []string {
	if o, err := parseSet(args, 0); err == nil && !o.get && o.only.kind == noComparison {
		return []string{"OW", "update"}
	}
	return []string{"RW", "access", "update"}
}

func parseSet(args [][]byte, now int64) (o setOptions, err error) {
	if err = o.parse(args[3:], optionsOfSet); err != nil {
		return o, err
	}
	o.deadline, err = o.expiry.deadline(now, "set")
	return o, err
}

// allowed reports whether NX, XX and the comparison allow setting the string.
func (o *stringOptions) allowed(exists bool, compared func() (bool, error)) (bool, error) {
	if o.nx && exists || o.xx && !exists {
		return false, nil
	}
	return compared()
}

func runSet(c *Call, o setOptions) error {
	name := c.Args[1]
	k, err := c.KeyToChange(c.DB, name)
	if err != nil {
		return err
	}
	var old []byte
	if o.get {
		if old, err = c.ReadString(k, name); err != nil {
			return err
		}
	}
	sets, err := o.allowed(k != nil, func() (bool, error) { return o.only.holds(k) })
	if err != nil {
		return err
	}
	switch {
	case o.get:
		commands.AppendText(c, k != nil, old)
	case sets:
		c.Out = wire.AppendSimple(c.Out, "OK")
	default:
		c.Out = wire.AppendNull(c.Out, c.Proto)
	}
	if sets {
		setUntil(c, name, c.Args[2], o.deadline, o.keepTTL)
	}
	return nil
}

func quietSet(c *Call, o setOptions) bool {
	k, known := c.QuietKey(c.DB, c.Args[1])
	if !known {
		return false
	}
	sets, err := o.allowed(k != nil, func() (bool, error) { return o.only.holds(k) })
	return err != nil || !sets
}

// SETEX and PSETEX set a string with a TTL. They differ in the time unit.
// https://redis.io/docs/latest/commands/setex/
var (
	setEx = setExCommand("setex", "seconds", "2.0.0", 1000,
		"Sets the string value and expiration time of a key. Creates the key if it doesn't exist.")
	psetEx = setExCommand("psetex", "milliseconds", "2.6.0", 1,
		"Sets both string value and expiration time in milliseconds of a key. The key is created if it doesn't exist.")
)

func setExCommand(name, unit, since string, ms int64, summary string) Command {
	parse := func(args [][]byte, now int64) (int64, error) {
		return expiry{number: args[2], unit: ms}.deadline(now, name)
	}
	return commands.ParsedAt(Command{
		Name: name, Syntax: strings.ToUpper(name) + " key " + unit + " value",
		Summary: summary, Since: since, Group: "string", Complexity: "O(1)",
		Arguments: []Argument{commands.KeyArgument, {Name: unit, Type: "integer"}, {Name: "value", Type: "string"}},
		Arity:     4, Flags: Write | DenyOOM, Categories: CatWrite | CatString | CatSlow,
		Keys:  commands.OneKey(1, "OW", "update"),
		Class: Log,
	}, parse, runSetEx, nil)
}

func runSetEx(c *Call, deadline int64) error {
	setUntil(c, c.Args[1], c.Args[3], deadline, false)
	c.Out = wire.AppendSimple(c.Out, "OK")
	return nil
}

// SETNX key value: sets a string if the key does not exist.
// https://redis.io/docs/latest/commands/setnx/
var setNX = Command{
	Name: "setnx", Syntax: "SETNX key value",
	Summary: "Sets the string value of a key only when the key doesn't exist.",
	Since:   "1.0.0", Group: "string", Complexity: "O(1)",
	Arguments: []Argument{commands.KeyArgument, {Name: "value", Type: "string"}},
	Arity:     3, Flags: Write | DenyOOM | Fast, Categories: CatWrite | CatString | CatFast,
	Keys:  commands.OneKey(1, "OW", "insert"),
	Class: Log,
	Run: func(c *Call) error {
		k, err := c.KeyToChange(c.DB, c.Args[1])
		if err != nil {
			return err
		}
		if k != nil {
			c.Out = wire.AppendInt(c.Out, 0)
			return nil
		}
		c.DB.PutString(c.Args[1], c.Args[2])
		c.Notify(commands.EventString, "set", c.Args[1])
		c.Out = wire.AppendInt(c.Out, 1)
		return nil
	},
	Quiet: func(c *Call) bool { k, _ := c.QuietKey(c.DB, c.Args[1]); return k != nil },
}

// setUntil sets a key to a string that expires at deadline, or never if deadline is 0. If the deadline has passed, it deletes the key
// instead, and emits the events of a key that was set and expired immediately.
func setUntil(c *Call, name, value []byte, deadline int64, keepDeadline bool) {
	passed := deadline != 0 && deadline <= c.Now
	var k *keyspace.Key
	switch {
	case !passed:
		k = setString(c, name, value, keepDeadline)
	case c.DB.Delete(name):
		c.Signal(name)
	default:
		c.Notify(commands.EventNew, "new", name)
	}
	c.Notify(commands.EventString, "set", name)
	if deadline == 0 {
		return
	}
	if k != nil {
		c.DB.SetDeadline(k, deadline)
	}
	c.Notify(commands.EventGeneric, "expire", name)
	if passed {
		c.Notify(commands.EventExpired, "expired", name)
	}
}
