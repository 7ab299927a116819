package datatypes

import (
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/resp/wire"
)

// GET key: a string, or null when the key is missing.
// https://redis.io/docs/latest/commands/get/
var get = Command{
	Name: "get", Syntax: "GET key",
	Summary: "Returns the string value of a key.",
	Since:   "1.0.0", Group: "string", Complexity: "O(1)",
	Arguments: []Argument{commands.KeyArgument},
	Arity:     2, Flags: ReadOnly | Fast, Categories: CatRead | CatString | CatFast,
	Keys:  commands.OneKey(1, "RO", "access"),
	Class: Read,
	Run: func(c *Call) error {
		text, err := readText(c, c.Args[1])
		if err != nil {
			return err
		}
		return c.SendText(text != nil, text)
	},
}

// MGET key [key ...]: the strings, with null for each key that is missing or not a string.
// https://redis.io/docs/latest/commands/mget/
var mget = Command{
	Name: "mget", Syntax: "MGET key [key ...]",
	Summary: "Atomically returns the string values of one or more keys.",
	Since:   "1.0.0", Group: "string", Complexity: "O(N) where N is the number of keys to retrieve.",
	Arguments: []Argument{commands.ManyKeysArgument},
	Arity:     -2, Flags: ReadOnly | Fast, Categories: CatRead | CatString | CatFast,
	Tips:  []string{"request_policy:multi_shard"},
	Keys:  []KeySpec{{Flags: []string{"RO", "access"}, Begin: 1, Last: -1, Step: 1}},
	Class: Read, Spread: commands.SpreadList,
	Run: func(c *Call) error {
		c.Out = wire.AppendArray(c.Out, len(c.Args)-1)
		for i, name := range c.Args[1:] {
			c.PrefetchKeys(c.Args[1:], i, 1)
			k, err := c.Reader(name)
			if err != nil {
				return err
			}
			var text []byte
			if k != nil {
				text, _ = k.String() // nil for other types
			}
			if c.TooLongWith(text) {
				return commands.ErrLong
			}
			commands.AppendText(c, text != nil, text)
		}
		return nil
	},
}

// GETDEL key: returns a string and deletes it.
// https://redis.io/docs/latest/commands/getdel/
var getDel = Command{
	Name: "getdel", Syntax: "GETDEL key",
	Summary: "Returns the string value of a key after deleting the key.",
	Since:   "6.2.0", Group: "string", Complexity: "O(1)",
	Arguments: []Argument{commands.KeyArgument},
	Arity:     2, Flags: Write | Fast, Categories: CatWrite | CatString | CatFast,
	Keys:  commands.OneKey(1, "RW", "access", "delete"),
	Class: Log,
	Run: func(c *Call) error {
		k, text, err := textOrMiss(c, c.Args[1])
		if err != nil {
			return err
		}
		commands.AppendText(c, k != nil, text)
		if k != nil {
			c.Remove(c.Args[1])
		}
		return nil
	},
	Quiet: isMissing,
}

// GETEX key [EX|PX|EXAT|PXAT n|PERSIST]: returns a string and optionally changes its TTL.
// https://redis.io/docs/latest/commands/getex/
var getEx = commands.Parsed(Command{
	Name:    "getex",
	Syntax:  "GETEX key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST]",
	Summary: "Returns the string value of a key after setting its expiration time.",
	Since:   "6.2.0", Group: "string", Complexity: "O(1)",
	Arguments: []Argument{commands.KeyArgument, expirationArgument(Argument{Name: "persist", Type: "pure-token", Token: "PERSIST"})},
	Arity:     -2, Flags: Write | Fast, Categories: CatWrite | CatString | CatFast,
	Keys: []KeySpec{{
		Notes: "RW and UPDATE because it changes the TTL",
		Flags: []string{"RW", "access", "update"}, Begin: 1, Step: 1,
	}},
	Class: Log,
}, parseGetEx, runGetEx, func(c *Call, o stringOptions) bool {
	k, known := c.QuietKey(c.DB, c.Args[1])
	return known && (k == nil || o.expiry.number == nil && (!o.persist || k.Deadline() == 0))
})

func parseGetEx(args [][]byte) (o stringOptions, err error) {
	err = o.parse(args[2:], optionsOfGetEx)
	return o, err
}

func runGetEx(c *Call, o stringOptions) error {
	k, text, err := textOrMiss(c, c.Args[1])
	if err != nil {
		return err
	}
	if k == nil {
		commands.AppendText(c, false, nil)
		return nil
	}
	// As in Redis the number is checked only if the key exists.
	deadline, err := o.expiry.deadline(c.Now, "getex")
	if err != nil {
		return err
	}
	commands.AppendText(c, true, text)
	switch {
	case deadline != 0 && deadline <= c.Now:
		c.Remove(c.Args[1])
	case deadline != 0 || o.persist && k.Deadline() != 0:
		c.DB.SetDeadline(k, deadline)
		c.DB.Touch(k)
		event := "expire"
		if o.persist {
			event = "persist"
		}
		c.Notify(commands.EventGeneric, event, c.Args[1])
	}
	return nil
}

// GETSET key value: sets a string and returns the old one.
// https://redis.io/docs/latest/commands/getset/
var getSet = Command{
	Name: "getset", Syntax: "GETSET key value",
	Summary: "Returns the previous string value of a key after setting it to a new value.",
	Since:   "1.0.0", Group: "string", Complexity: "O(1)",
	DeprecatedSince: "6.2.0", ReplacedBy: "`SET` with the `!GET` argument",
	Arguments: []Argument{commands.KeyArgument, {Name: "value", Type: "string"}},
	Arity:     3, Flags: Write | DenyOOM | Fast, Categories: CatWrite | CatString | CatFast,
	Keys:  commands.OneKey(1, "RW", "access", "update"),
	Class: Log,
	Run: func(c *Call) error {
		k, text, err := textOrMiss(c, c.Args[1])
		if err != nil {
			return err
		}
		commands.AppendText(c, k != nil, text)
		setString(c, c.Args[1], c.Args[2], false)
		c.Notify(commands.EventString, "set", c.Args[1])
		return nil
	},
}

// GETRANGE key start end: a part of a string, both ends included. Negative ends count from
// the end of the string. SUBSTR is its old name.
// https://redis.io/docs/latest/commands/getrange/
var (
	getRange = getRangeCommand("getrange", "2.4.0", "Returns a substring of the string stored at a key.")
	subStr   = deprecated(getRangeCommand("substr", "1.0.0", "Returns a substring from a string value."), "2.0.0", "`GETRANGE`")
)

func getRangeCommand(name, since, summary string) Command {
	return commands.Parsed(Command{
		Name: name, Syntax: strings.ToUpper(name) + " key start end",
		Summary: summary, Since: since, Group: "string", Complexity: "O(N) where N is the length of the returned string.",
		Arguments: []Argument{commands.KeyArgument, {Name: "start", Type: "integer"}, {Name: "end", Type: "integer"}},
		Arity:     4, Flags: ReadOnly, Categories: CatRead | CatString | CatSlow,
		Keys:  commands.OneKey(1, "RO", "access"),
		Class: Read,
	}, parseTextRange, runGetRange, nil)
}

func deprecated(c Command, since, replacedBy string) Command {
	c.DeprecatedSince, c.ReplacedBy = since, replacedBy
	return c
}

// textRange is an inclusive range within a string. Negative indexes count from the end.
type textRange struct{ start, end int64 }

func parseTextRange(args [][]byte) (r textRange, err error) {
	r.start, err = commands.ParseInteger(args[2])
	if err == nil {
		r.end, err = commands.ParseInteger(args[3])
	}
	return r, err
}

func runGetRange(c *Call, r textRange) error {
	text, err := readText(c, c.Args[1])
	if err != nil {
		return err
	}
	part := rangeOf(text, r.start, r.end)
	if c.TooLongFor(len(part)) {
		return commands.ErrLong
	}
	c.SendBulk(part)
	return nil
}

// rangeOf returns the part of text from start to end, both included.
func rangeOf(text []byte, start, end int64) []byte {
	if isReversed(start, end) {
		return nil
	}
	from, to := clampRange(int64(len(text)), start, end)
	return text[from:to]
}

// isReversed reports whether both indexes are negative and start is after end. Most commands treat such a range as empty, whereas
// clampRange would return the first position if both indexes lie before the start of the string.
func isReversed(start, end int64) bool { return start < 0 && end < 0 && start > end }

// clampRange resolves an inclusive range against a string of length n, and returns [from, to), or 0, 0 if the range is empty.
func clampRange(n, start, end int64) (from, to int64) {
	if start < 0 {
		start = max(start+n, 0)
	}
	if end < 0 {
		end = max(end+n, 0)
	}
	end = min(end, n-1)
	if start > end {
		return 0, 0
	}
	return start, end + 1
}

// STRLEN key: the length of a string in bytes; 0 for a missing key.
// https://redis.io/docs/latest/commands/strlen/
var strLen = Command{
	Name: "strlen", Syntax: "STRLEN key",
	Summary: "Returns the length of a string value.",
	Since:   "2.2.0", Group: "string", Complexity: "O(1)",
	Arguments: []Argument{commands.KeyArgument},
	Arity:     2, Flags: ReadOnly | Fast, Categories: CatRead | CatString | CatFast,
	Keys:  commands.OneKey(1, "RO"),
	Class: Read,
	Run: func(c *Call) error {
		text, err := readText(c, c.Args[1])
		if err != nil {
			return err
		}
		c.Out = wire.AppendInt(c.Out, int64(len(text)))
		return nil
	},
}

// DIGEST key: the digest of a string, for IFDEQ and IFDNE; null when the key is missing.
// https://redis.io/docs/latest/commands/digest/
var digest = Command{
	Name: "digest", Syntax: "DIGEST key",
	Summary: "Returns the XXH3 hash of a string value.",
	Since:   "8.4.0", Group: "string", Complexity: "O(N) where N is the length of the string value.",
	Arguments: []Argument{commands.KeyArgument},
	Arity:     2, Flags: ReadOnly | Fast, Categories: CatRead | CatString | CatFast,
	Keys:  commands.OneKey(1, "RO", "access"),
	Class: Read,
	Run: func(c *Call) error {
		text, err := readText(c, c.Args[1])
		if err != nil {
			return err
		}
		if text == nil {
			c.Out = wire.AppendNull(c.Out, c.Proto)
			return nil
		}
		c.Out = wire.AppendBulkString(c.Out, digestOf(text))
		return nil
	},
}
