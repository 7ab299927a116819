package datatypes

import (
	"errors"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/resp/wire"
)

// HIMPORT bulk-creates hashes that have the same fields. A connection declares the fields once, as a fieldset, and then sends only
// values.
// https://redis.io/docs/latest/commands/himport/
var himport = Command{
	Name: "himport", Syntax: "HIMPORT <subcommand>",
	Summary: "A container for commands that create hashes from a prepared list of fields (a fieldset).",
	Since:   "8.10.0", Group: "hash", Complexity: "Depends on subcommand.",
	Differences: "Not available in scripts. Its hashes use as much memory as others.",
	Arity:       -2, Categories: CatSlow, Level: 3,
	Sub: []*Command{&himportDiscard, &himportDiscardAll, &himportPrepare, &himportSet},
}

var (
	errNoFieldset = errors.New("ERR no such fieldset")
	errValueCount = errors.New("ERR value count does not match fieldset field count")
)

var fieldsetArgument = Argument{Name: "fieldset-name", Type: "string"}

var (
	himportPrepare = fieldsetCommand(Command{
		Name: "prepare", Syntax: "HIMPORT PREPARE fieldset-name field [field ...]", Arity: -4, Flags: DenyOOM,
		Summary: "Defines a named list of fields for this connection.", Complexity: "O(N) for N fields.",
		Arguments: []Argument{fieldsetArgument, fieldsArgument},
	})
	himportDiscard = fieldsetCommand(Command{
		Name: "discard", Syntax: "HIMPORT DISCARD fieldset-name", Arity: 3,
		Summary: "Discards a fieldset of this connection.", Complexity: "O(1)",
		Arguments: []Argument{fieldsetArgument},
	})
	himportDiscardAll = fieldsetCommand(Command{
		Name: "discardall", Syntax: "HIMPORT DISCARDALL", Arity: 2,
		Summary: "Discards all fieldsets of this connection.", Complexity: "O(1)",
	})
)

// fieldsetCommand fills in the common fields of a subcommand that modifies the connection's fieldsets.
func fieldsetCommand(f Command) Command {
	f.Since, f.Group, f.Tips = "8.10.0", "hash", []string{"request_policy:all_shards"}
	f.Flags, f.Categories = f.Flags|NoScript, CatHash|CatSlow
	f.Level, f.Class, f.Traits = 3, commands.Own, commands.UsesFieldsets
	f.Serve = func(c *commands.ServeCall) error {
		dropped, err := c.Session.Fieldsets().Change(c.Command, c.Args)
		switch {
		case err != nil:
			return err
		case c.Command.Name == "prepare":
			c.Out = wire.AppendSimple(c.Out, "OK")
		default:
			c.Out = wire.AppendInt(c.Out, int64(dropped))
		}
		return nil
	}
	return f
}

// HIMPORT SET creates a hash from prepared field names and the given values. The partition has no access to connection state, so the
// field names are passed in Request.Note, which is written to the log.
var himportSet = Command{
	Name: "set", Syntax: "HIMPORT SET key fieldset-name value [value ...]",
	Summary: "Creates a hash from a fieldset and the given values, replacing any existing hash.",
	Since:   "8.10.0", Group: "hash", Complexity: "O(N) for N fields.",
	Arguments: []Argument{commands.KeyArgument, fieldsetArgument, {Name: "value", Type: "string", Multiple: true}},
	Arity:     -5, Flags: Write | DenyOOM | NoScript, Categories: CatWrite | CatHash | CatSlow,
	Keys:  commands.OneKey(2, "OW", "update"),
	Level: 3, Class: Log, Traits: commands.UsesFieldsets,
	Run: func(c *Call) error {
		name, fields, values := c.Args[2], commands.FieldsOfNote(c.Note), c.Args[4:]
		_, _, err := toChange(c, name, (*keyspace.Key).Hash)
		switch {
		case err != nil:
			return err
		case fields == nil:
			return errNoFieldset
		case len(fields) != len(values):
			return errValueCount
		}
		h := commands.EditAs(c, nil, name, keyspace.HashKind, (*keyspace.Key).Hash)
		for i, field := range fields {
			h.Set(field, values[i], c.Now)
		}
		c.Notify(commands.EventHash, "hset", name)
		c.Out = wire.AppendSimple(c.Out, "OK")
		return nil
	},
}
