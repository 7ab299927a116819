//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package datatypes

import (
	"errors"
	"strings"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/collections"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// The HEXPIRE family sets the expiration time of hash fields. The commands differ in the time unit, and in whether the time is
// relative or absolute.
// https://redis.io/docs/latest/commands/hexpire/
var (
	hexpire    = hexpireCommand("hexpire", "seconds", 1000, true, "Sets the expiration time of fields of a hash in seconds.")
	hpexpire   = hexpireCommand("hpexpire", "milliseconds", 1, true, "Sets the expiration time of fields of a hash in milliseconds.")
	hexpireAt  = hexpireCommand("hexpireat", "unix-time-seconds", 1000, false, "Sets the expiration time of fields of a hash to a Unix timestamp.")
	hpexpireAt = hexpireCommand("hpexpireat", "unix-time-milliseconds", 1, false, "Sets the expiration time of fields of a hash to a Unix milliseconds timestamp.")
)

func hexpireCommand(name, unit string, ms int64, fromNow bool, summary string) Command {
	kind := "integer"
	if !fromNow {
		kind = "unix-time"
	}
	condition := commands.ExpireConditionArgument
	condition.Since = ""
	parse := func(c *Call) (o commands.ExpireOptions, fields [][]byte, err error) {
		since := int64(0)
		if fromNow {
			since = c.Now
		}
		if o.Deadline, err = fieldDeadline(c.Args[2], ms, since, name); err != nil {
			return o, nil, err
		}
		rest := c.Args[3:]
		if o.SetCondition(rest[0]) {
			rest = rest[1:]
		}
		fields, err = parseFields(rest, errExpireCount)
		return o, fields, err
	}
	return Command{
		Name: name, Syntax: strings.ToUpper(name) + " key " + unit + " [NX | XX | GT | LT] FIELDS numfields field [field ...]",
		Summary: summary, Since: "7.4.0", Group: "hash", Complexity: "O(N) where N is the number of specified fields",
		Arguments: []Argument{commands.KeyArgument, {Name: unit, Type: kind}, condition, countedFieldsArgument},
		Arity:     -6, Flags: Write | DenyOOM | Fast, Categories: CatWrite | CatHash | CatFast,
		Keys:  commands.OneKey(1, "RW", "update"),
		Level: 2, Class: Log,
		Run: func(c *Call) error {
			k, h, err := toChange(c, c.Args[1], (*keyspace.Key).Hash)
			if err != nil {
				return err // takes precedence over argument errors, as in Redis
			}
			o, fields, err := parse(c)
			if err != nil {
				return err
			}
			expireFields(c, k, h, &o, fields)
			return nil
		},
		Quiet: func(c *Call) bool {
			h, known := quietAs(c, c.Args[1], (*keyspace.Key).Hash)
			_, fields, err := parse(c)
			return known && (err != nil || !hasAnyField(c, h, fields))
		},
	}
}

var errExpireCount = errors.New("ERR Parameter `numFields` should be greater than 0")

// expireFields sets the expiration time of each field that meets the condition in o, and appends a reply code per field.
func expireFields(c *Call, k *keyspace.Key, h *collections.Hash, o *commands.ExpireOptions, fields [][]byte) {
	changes := fieldChanges{c: c, key: k, hash: h}
	c.Out = wire.AppendArray(c.Out, len(fields))
	for _, name := range fields {
		answer := int64(fieldKept)
		if old, found := h.Deadline(name, c.Now); !found {
			answer = fieldMissing
		} else if o.Allowed(old) {
			answer = changes.expire(name, o.Deadline)
		}
		c.Out = wire.AppendInt(c.Out, answer)
	}
	changes.notify("hexpire")
}

// The HTTL family returns the expiration times of fields: -1 for a field without one, -2 for a missing field. Seconds are rounded up.
// https://redis.io/docs/latest/commands/httl/
var (
	httl = httlCommand("httl", "Returns the TTL in seconds of a hash field.",
		func(deadline, now int64) int64 { return (deadline - now + 999) / 1000 })
	hpttl = httlCommand("hpttl", "Returns the TTL in milliseconds of a hash field.",
		func(deadline, now int64) int64 { return deadline - now })
	hexpireTime = httlCommand("hexpiretime", "Returns the expiration time of a hash field as a Unix timestamp, in seconds.",
		func(deadline, _ int64) int64 { return (deadline + 999) / 1000 })
	hpexpireTime = httlCommand("hpexpiretime", "Returns the expiration time of a hash field as a Unix timestamp, in msec.",
		func(deadline, _ int64) int64 { return deadline })
)

func httlCommand(name, summary string, show func(deadline, now int64) int64) Command {
	return Command{
		Name: name, Syntax: strings.ToUpper(name) + " key FIELDS numfields field [field ...]",
		Summary: summary, Since: "7.4.0", Group: "hash", Complexity: "O(N) where N is the number of specified fields",
		Arguments: []Argument{commands.KeyArgument, countedFieldsArgument},
		Arity:     -5, Flags: ReadOnly | Fast, Categories: CatRead | CatHash | CatFast,
		Keys:  commands.OneKey(1, "RO", "access"),
		Class: Read,
		Run: func(c *Call) error {
			h, err := readAs(c, c.Args[1], (*keyspace.Key).Hash)
			if err != nil {
				return err
			}
			fields, err := parseFields(c.Args[2:], errFieldCount)
			if err != nil {
				return err
			}
			c.Out = wire.AppendArray(c.Out, len(fields))
			for _, name := range fields {
				answer := int64(fieldForever)
				if deadline, found := h.Deadline(name, c.Now); !found {
					answer = fieldMissing
				} else if deadline != 0 {
					answer = show(deadline, c.Now)
				}
				c.Out = wire.AppendInt(c.Out, answer)
			}
			return nil
		},
	}
}

// HPERSIST key FIELDS numfields field [field ...]: removes the TTLs of fields.
// https://redis.io/docs/latest/commands/hpersist/
var hpersist = Command{
	Name: "hpersist", Syntax: "HPERSIST key FIELDS numfields field [field ...]",
	Summary: "Removes the expiration time of fields of a hash.",
	Since:   "7.4.0", Group: "hash", Complexity: "O(N) where N is the number of specified fields",
	Arguments: []Argument{commands.KeyArgument, countedFieldsArgument},
	Arity:     -5, Flags: Write | Fast, Categories: CatWrite | CatHash | CatFast,
	Keys:  commands.OneKey(1, "RW", "update"),
	Level: 2, Class: Log,
	Run: func(c *Call) error {
		k, h, err := toChange(c, c.Args[1], (*keyspace.Key).Hash)
		if err != nil {
			return err
		}
		fields, err := parseFields(c.Args[2:], errFieldCount)
		if err != nil {
			return err
		}
		changes := fieldChanges{c: c, key: k, hash: h}
		c.Out = wire.AppendArray(c.Out, len(fields))
		for _, name := range fields {
			answer := int64(fieldForever)
			if deadline, found := h.Deadline(name, c.Now); !found {
				answer = fieldMissing
			} else if deadline != 0 {
				answer = changes.expire(name, 0)
			}
			c.Out = wire.AppendInt(c.Out, answer)
		}
		changes.notify("hpersist")
		return nil
	},
	Quiet: func(c *Call) bool {
		h, known := quietAs(c, c.Args[1], (*keyspace.Key).Hash)
		fields, _ := parseFields(c.Args[2:], errFieldCount)
		return known && !anyExpires(c, h, fields)
	},
}
