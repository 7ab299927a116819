package datatypes

import (
	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/collections"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// HGETEX key [EX|PX|EXAT|PXAT n|PERSIST] FIELDS numfields field ...: returns the values of fields and optionally changes their TTLs.
// https://redis.io/docs/latest/commands/hgetex/
var hgetEx = Command{
	Name: "hgetex", Syntax: "HGETEX key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST] " +
		"FIELDS numfields field [field ...]",
	Summary: "Returns the values of fields of a hash, and optionally sets their expiration time.",
	Since:   "8.0.0", Group: "hash", Complexity: "O(N) where N is the number of specified fields",
	Arguments: []Argument{commands.KeyArgument, expirationArgument(Argument{Name: "persist", Type: "pure-token", Token: "PERSIST"}), countedFieldsArgument},
	Arity:     -5, Flags: Write | Fast, Categories: CatWrite | CatHash | CatFast,
	Keys: []KeySpec{{
		Notes: "RW and UPDATE because it changes the TTL",
		Flags: []string{"RW", "access", "update"}, Begin: 1, Step: 1,
	}},
	Level: 2, Class: Log,
	Run: func(c *Call) error {
		k, h, err := toChange(c, c.Args[1], (*keyspace.Key).Hash)
		if err != nil {
			return err
		}
		o, err := parseFieldOptions(c.Args[2:], c.Now, false)
		if err != nil {
			return err
		}
		event := "hexpire"
		if o.persist {
			event = "hpersist"
		}
		changes := fieldChanges{c: c, key: k, hash: h}
		c.Out = wire.AppendArray(c.Out, len(o.fields))
		for _, name := range o.fields {
			value, found := h.Get(name, c.Now)
			commands.AppendText(c, found, value)
			if deadline, _ := h.Deadline(name, c.Now); found && (o.expires || o.persist && deadline != 0) {
				changes.expire(name, o.deadline)
			}
		}
		changes.notify(event)
		return nil
	},
	Quiet: func(c *Call) bool {
		h, known := quietAs(c, c.Args[1], (*keyspace.Key).Hash)
		o, err := parseFieldOptions(c.Args[2:], c.Now, false)
		return known && (err != nil || !(o.expires && hasAnyField(c, h, o.fields) || o.persist && anyExpires(c, h, o.fields)))
	},
}

// HSETEX key [FNX|FXX] [EX|PX|EXAT|PXAT n|KEEPTTL] FIELDS numfields field value ...: sets fields with a TTL. FNX requires that none of
// the fields exist, and FXX that all of them exist.
// https://redis.io/docs/latest/commands/hsetex/
var hsetEx = commands.ParsedAt(Command{
	Name: "hsetex", Syntax: "HSETEX key [FNX | FXX] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL] " +
		"FIELDS numfields field value [field value ...]",
	Summary: "Sets the values of fields of a hash, and optionally their expiration time.",
	Since:   "8.0.0", Group: "hash", Complexity: "O(N) where N is the number of fields being set.",
	Arguments: []Argument{
		commands.KeyArgument,
		{Name: "condition", Type: "oneof", Optional: true, Args: []Argument{
			{Name: "fnx", Type: "pure-token", Token: "FNX"}, {Name: "fxx", Type: "pure-token", Token: "FXX"},
		}},
		expirationArgument(Argument{Name: "keepttl", Type: "pure-token", Token: "KEEPTTL"}),
		{Name: "fields", Type: "block", Token: "FIELDS", Args: []Argument{{Name: "numfields", Type: "integer"}, pairsArgument}},
	},
	Arity: -6, Flags: Write | DenyOOM | Fast, Categories: CatWrite | CatHash | CatFast,
	Keys:  commands.OneKey(1, "RW", "update"),
	Level: 2, Class: Log,
}, parseHSetEx, runHSetEx, func(c *Call, o fieldOptions) bool {
	h, known := quietAs(c, c.Args[1], (*keyspace.Key).Hash)
	return known && !o.allowed(c, h)
})

func parseHSetEx(args [][]byte, now int64) (fieldOptions, error) {
	return parseFieldOptions(args[2:], now, true)
}

func runHSetEx(c *Call, o fieldOptions) error {
	k, h, err := toChange(c, c.Args[1], (*keyspace.Key).Hash)
	if err != nil {
		return err
	}
	if !o.allowed(c, h) {
		c.Out = wire.AppendInt(c.Out, 0)
		return nil
	}
	o.set(c, commands.EditAs(c, k, c.Args[1], keyspace.HashKind, (*keyspace.Key).Hash))
	c.Out = wire.AppendInt(c.Out, 1)
	return nil
}

// allowed reports whether the FNX or FXX condition holds.
func (o *fieldOptions) allowed(c *Call, h *collections.Hash) bool {
	for i := 0; (o.fnx || o.fxx) && i < len(o.fields); i += 2 {
		if h.Has(o.fields[i], c.Now) != o.fxx {
			return false
		}
	}
	return true
}

// set sets the fields, or deletes them if the expiration time has passed.
func (o *fieldOptions) set(c *Call, h *collections.Hash) {
	passed := o.expires && o.deadline <= c.Now
	for pair := o.fields; len(pair) > 0; pair = pair[2:] {
		deadline := o.deadline
		if o.keepTTL {
			deadline, _ = h.Deadline(pair[0], c.Now)
		}
		if passed {
			h.Delete(pair[0], c.Now)
		} else {
			h.SetUntil(pair[0], pair[1], deadline)
		}
	}
	c.Notify(commands.EventHash, "hset", c.Args[1])
	switch {
	case passed:
		c.Notify(commands.EventHash, "hdel", c.Args[1])
		dropIfEmpty(c, c.Args[1], h.Len(0))
	case o.expires:
		c.Notify(commands.EventHash, "hexpire", c.Args[1])
	}
}

// HGETDEL key FIELDS numfields field [field ...]: returns the values of fields and removes them.
// https://redis.io/docs/latest/commands/hgetdel/
var hgetDel = Command{
	Name: "hgetdel", Syntax: "HGETDEL key FIELDS numfields field [field ...]",
	Summary: "Returns the values of fields of a hash, and deletes them.",
	Since:   "8.0.0", Group: "hash", Complexity: "O(N) where N is the number of specified fields",
	Arguments: []Argument{commands.KeyArgument, countedFieldsArgument},
	Arity:     -5, Flags: Write | Fast, Categories: CatWrite | CatHash | CatFast,
	Keys:  commands.OneKey(1, "RW", "access", "delete"),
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
			value, found := h.Get(name, c.Now)
			commands.AppendText(c, found, value)
			changes.delete(name)
		}
		changes.notify("hdel")
		return nil
	},
	Quiet: func(c *Call) bool {
		h, known := quietAs(c, c.Args[1], (*keyspace.Key).Hash)
		fields, _ := parseFields(c.Args[2:], errFieldCount)
		return known && !hasAnyField(c, h, fields)
	},
}
