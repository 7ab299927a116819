package datatypes

import (
	"iter"
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/collections"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// HGET, HEXISTS and HSTRLEN return the value of a hash field, whether the field exists, and the length of its value.
// https://redis.io/docs/latest/commands/hget/
var (
	hget = hgetCommand("hget", "2.0.0", "Returns the value of a field in a hash.", []string{"RO", "access"},
		func(c *Call, value []byte, found bool) error { return c.SendText(found, value) })
	hexists = hgetCommand("hexists", "2.0.0", "Determines whether a field exists in a hash.", []string{"RO"},
		func(c *Call, _ []byte, found bool) error {
			n := int64(0)
			if found {
				n = 1
			}
			c.Out = wire.AppendInt(c.Out, n)
			return nil
		})
	hstrLen = hgetCommand("hstrlen", "3.2.0", "Returns the length of the value of a field.", []string{"RO"},
		func(c *Call, value []byte, _ bool) error {
			c.Out = wire.AppendInt(c.Out, int64(len(value)))
			return nil
		})
)

func hgetCommand(name, since, summary string, access []string, show func(c *Call, value []byte, found bool) error) Command {
	return Command{
		Name: name, Syntax: strings.ToUpper(name) + " key field",
		Summary: summary, Since: since, Group: "hash", Complexity: "O(1)",
		Arguments: []Argument{commands.KeyArgument, fieldArgument},
		Arity:     3, Flags: ReadOnly | Fast, Categories: CatRead | CatHash | CatFast,
		Keys:  commands.OneKey(1, access...),
		Class: Read,
		Run: func(c *Call) error {
			h, err := readAs(c, c.Args[1], (*keyspace.Key).Hash)
			if err != nil {
				return err
			}
			value, found := h.Get(c.Args[2], c.Now)
			return show(c, value, found)
		},
	}
}

// HMGET key field [field ...]: the values of these fields, with null for each one that is missing.
// https://redis.io/docs/latest/commands/hmget/
var hmget = Command{
	Name: "hmget", Syntax: "HMGET key field [field ...]",
	Summary: "Returns the values of all fields in a hash.",
	Since:   "2.0.0", Group: "hash", Complexity: "O(N) where N is the number of fields being requested.",
	Arguments: []Argument{commands.KeyArgument, fieldsArgument},
	Arity:     -3, Flags: ReadOnly | Fast, Categories: CatRead | CatHash | CatFast,
	Keys:  commands.OneKey(1, "RO", "access"),
	Class: Read,
	Run: func(c *Call) error {
		h, err := readAs(c, c.Args[1], (*keyspace.Key).Hash)
		if err != nil {
			return err
		}
		c.Out = wire.AppendArray(c.Out, len(c.Args)-2)
		for _, name := range c.Args[2:] {
			value, found := h.Get(name, c.Now)
			if c.TooLongWith(value) {
				return commands.ErrLong
			}
			if !c.SendPart() {
				return nil
			}
			commands.AppendText(c, found, value)
		}
		return nil
	},
}

// HGETALL, HKEYS and HVALS return a whole hash, its fields, or their values.
// https://redis.io/docs/latest/commands/hgetall/
var (
	hgetAll = hgetAllCommand("hgetall", "Returns all fields and values in a hash.", func(c *Call, h *collections.Hash) error {
		if c.HoldsPartition() && h.Len(c.Now) > commands.MaxWalk {
			return commands.ErrLong
		}
		c.Out = wire.AppendMap(c.Out, c.Proto, h.Len(c.Now))
		return appendBulks(c, 2*h.Len(c.Now), flat(h.All(c.Now)))
	})
	hkeys = hgetAllCommand("hkeys", "Returns all fields in a hash.", func(c *Call, h *collections.Hash) error {
		return appendValues(c, h.Len(c.Now), func(yield func([]byte) bool) {
			h.All(c.Now)(func(name, _ []byte) bool { return yield(name) })
		})
	})
	hvals = hgetAllCommand("hvals", "Returns all values in a hash.", func(c *Call, h *collections.Hash) error {
		return appendValues(c, h.Len(c.Now), func(yield func([]byte) bool) {
			h.All(c.Now)(func(_, value []byte) bool { return yield(value) })
		})
	})
)

func hgetAllCommand(name, summary string, show func(c *Call, h *collections.Hash) error) Command {
	return Command{
		Name: name, Syntax: strings.ToUpper(name) + " key",
		Summary: summary, Since: "2.0.0", Group: "hash", Complexity: "O(N) where N is the size of the hash.",
		Arguments: []Argument{commands.KeyArgument},
		Arity:     2, Flags: ReadOnly, Categories: CatRead | CatHash | CatSlow,
		Tips:  []string{"nondeterministic_output_order"},
		Keys:  commands.OneKey(1, "RO", "access"),
		Class: Read,
		Run: func(c *Call) error {
			h, err := readAs(c, c.Args[1], (*keyspace.Key).Hash)
			if err != nil {
				return err
			}
			return show(c, h)
		},
	}
}

// flat yields each field followed by its value.
func flat(fields iter.Seq2[[]byte, []byte]) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		fields(func(name, value []byte) bool { return yield(name) && yield(value) })
	}
}

// HLEN key: the number of fields in a hash; 0 for a missing key.
// https://redis.io/docs/latest/commands/hlen/
var hlen = Command{
	Name: "hlen", Syntax: "HLEN key",
	Summary: "Returns the number of fields in a hash.",
	Since:   "2.0.0", Group: "hash", Complexity: "O(1)",
	Arguments: []Argument{commands.KeyArgument},
	Arity:     2, Flags: ReadOnly | Fast, Categories: CatRead | CatHash | CatFast,
	Keys:  commands.OneKey(1, "RO"),
	Class: Read,
	Run: func(c *Call) error {
		h, err := readAs(c, c.Args[1], (*keyspace.Key).Hash)
		if err != nil {
			return err
		}
		c.Out = wire.AppendInt(c.Out, int64(h.Len(c.Now)))
		return nil
	},
}

// HRANDFIELD key [count [WITHVALUES]]: random fields. With a negative count, fields may repeat.
// https://redis.io/docs/latest/commands/hrandfield/
var hrandField = commands.Parsed(Command{
	Name: "hrandfield", Syntax: "HRANDFIELD key [count [WITHVALUES]]",
	Summary: "Returns one or more random fields from a hash.",
	Since:   "6.2.0", Group: "hash", Complexity: "O(N) where N is the number of fields returned",
	Arguments: []Argument{commands.KeyArgument, {Name: "options", Type: "block", Optional: true, Args: []Argument{
		{Name: "count", Type: "integer"}, {Name: "withvalues", Type: "pure-token", Token: "WITHVALUES", Optional: true},
	}}},
	Arity: -2, Flags: ReadOnly, Categories: CatRead | CatHash | CatSlow,
	Tips:  []string{"nondeterministic_output"},
	Keys:  commands.OneKey(1, "RO", "access"),
	Class: Read,
}, parseHRandField, runHRandField, nil)

func parseHRandField(args [][]byte) (randomChoice, error) { return parseRandom(args, "withvalues") }

func runHRandField(c *Call, r randomChoice) error {
	h, err := readAs(c, c.Args[1], (*keyspace.Key).Hash)
	if err != nil {
		return err
	}
	h = h.Without(c.Now)
	n, ranks, err := randomRanks(c, r.count, h.Len(c.Now))
	switch {
	case err != nil:
		return err
	case len(c.Args) == 2 && n == 0:
		c.Out = wire.AppendNull(c.Out, c.Proto)
		return nil
	case r.withValues && c.Proto == wire.RESP2:
		c.Out = wire.AppendArray(c.Out, 2*n)
	case len(c.Args) > 2:
		c.Out = wire.AppendArray(c.Out, n)
	}
	for i := range ranks {
		name, value := h.At(i)
		if c.TooLongWith(value) {
			return commands.ErrLong
		}
		if !c.SendPart() {
			return nil
		}
		if r.withValues && c.Proto == wire.RESP3 {
			c.Out = wire.AppendArray(c.Out, 2)
		}
		c.Out = wire.AppendBulk(c.Out, name)
		if r.withValues {
			c.Out = wire.AppendBulk(c.Out, value)
		}
	}
	return nil
}

// HSCAN key cursor [MATCH pattern] [COUNT n] [NOVALUES]: some fields of a hash, and the cursor of the next call.
// https://redis.io/docs/latest/commands/hscan/
var hscan = commands.ScanCommand(Command{
	Name: "hscan", Syntax: " [NOVALUES]",
	Summary: "Iterates over fields and values of a hash.", Group: "hash",
	Complexity: "O(log N + COUNT) for every call, with N being the number of fields.",
	Arguments:  []Argument{{Name: "novalues", Type: "pure-token", Token: "NOVALUES", Optional: true}},
	Categories: CatHash,
}, keyspace.HashKind)
