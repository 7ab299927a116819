package commands

import (
	"bytes"
	"errors"
	"slices"

	"github.com/millrace-io/millrace/glob"
	"github.com/millrace-io/millrace/resp/wire"
)

// COMMAND exposes the command table to clients. Without a subcommand, it is equivalent to COMMAND INFO for all commands.
// https://redis.io/docs/latest/commands/command/
var command = Command{
	Name: "command", Syntax: "COMMAND",
	Summary: "Returns detailed information about all commands.",
	Since:   "2.8.13", Group: "server", Complexity: "O(N) where N is the total number of commands.",
	Arity: -1, Flags: Loading | Stale, Categories: CatSlow | CatConnection,
	Tips:  []string{"nondeterministic_output_order"},
	Class: Own,
	Sub: []*Command{
		&commandCount, &commandDocs, &commandGetKeys, &commandGetKeysAndFlags,
		commandHelp, &commandInfo, &commandList,
	},
	Serve: func(c *ServeCall) error { c.infoOfAll(); return nil },
}

var commandHelp = HelpCommand("command", "server", "5.0.0", CatConnection,
	"(no subcommand)", "    Return details about all commands.",
	"COUNT", "    Return the total number of commands in this server.",
	"DOCS [<command-name> ...]", "    Return documentation of the named commands, or of all.",
	"GETKEYS <full-command>", "    Return the keys of a full command.",
	"GETKEYSANDFLAGS <full-command>", "    Return the keys of a full command and how they are accessed.",
	"INFO [<command-name> ...]", "    Return details about the named commands, or about all.",
	"LIST [FILTERBY (MODULE <module>|ACLCAT <category>|PATTERN <pattern>)]", "    Return the names of all commands, or of those that pass the filter.",
)

// COMMAND COUNT: the number of commands. Subcommands are not counted.
var commandCount = Command{
	Name: "count", Syntax: "COMMAND COUNT",
	Summary: "Returns a count of commands.",
	Since:   "2.8.13", Group: "server", Complexity: "O(1)",
	Arity: 2, Flags: Loading | Stale, Categories: CatSlow | CatConnection,
	Class: Own,
	Serve: func(c *ServeCall) error {
		c.Out = wire.AppendInt(c.Out, int64(len(c.Table.Commands())))
		return nil
	},
}

// commandNamesArgument is the argument of COMMAND INFO and COMMAND DOCS.
var commandNamesArgument = Argument{Name: "command-name", Type: "string", Optional: true, Multiple: true}

// COMMAND INFO [name ...]: the metadata of each command, or null for an unknown command.
var commandInfo = Command{
	Name: "info", Syntax: "COMMAND INFO [command-name [command-name ...]]",
	Summary: "Returns information about one, multiple or all commands.",
	Since:   "2.8.13", Group: "server", Complexity: "O(N) where N is the number of commands to look up.",
	History:   [][2]string{{"7.0.0", "Allowed to be called with no argument to get info on all commands."}},
	Arguments: []Argument{commandNamesArgument},
	Arity:     -2, Flags: Loading | Stale, Categories: CatSlow | CatConnection,
	Tips:  []string{"nondeterministic_output_order"},
	Class: Own,
	Serve: func(c *ServeCall) error {
		names := c.Args[2:]
		if len(names) == 0 {
			c.infoOfAll()
			return nil
		}
		c.Out = wire.AppendArray(c.Out, len(names))
		for _, n := range names {
			if cmd := c.Table.LookupFull(n); cmd != nil {
				c.appendCommandInfo(cmd)
			} else {
				c.Out = wire.AppendNull(c.Out, c.Session.Proto())
			}
		}
		return nil
	},
}

// infoOfAll appends the metadata of every command.
func (c *ServeCall) infoOfAll() {
	all := c.Table.Commands()
	c.Out = wire.AppendArray(c.Out, len(all))
	for _, cmd := range all {
		c.appendCommandInfo(cmd)
	}
}

// appendCommandInfo appends the ten metadata fields of a command. The last field lists the subcommands in the same format.
func (c *ServeCall) appendCommandInfo(cmd *Command) {
	b, p := c.Out, c.Session.Proto()
	first, last, step := cmd.keyRange()
	b = wire.AppendArray(b, 10)
	b = wire.AppendBulkString(b, cmd.FullName())
	b = wire.AppendInt(b, int64(cmd.Arity))
	b = appendSimpleSet(b, p, "", namesOf(cmd.shownFlags(), flagNames))
	b = wire.AppendInt(b, int64(first))
	b = wire.AppendInt(b, int64(last))
	b = wire.AppendInt(b, int64(step))
	b = appendSimpleSet(b, p, "@", namesOf(cmd.Categories, categoryNames))
	b = wire.AppendSet(b, p, len(cmd.Tips))
	for _, tip := range cmd.Tips {
		b = wire.AppendBulkString(b, tip)
	}
	b = wire.AppendSet(b, p, len(cmd.Keys))
	for i := range cmd.Keys {
		b = cmd.Keys[i].appendInfo(b, p)
	}
	if len(cmd.Sub) == 0 {
		c.Out = wire.AppendSet(b, p, 0) // a set and not an array, as in Redis
		return
	}
	c.Out = wire.AppendArray(b, len(cmd.Sub))
	for _, sub := range cmd.Sub {
		c.appendCommandInfo(sub)
	}
}

func appendSimpleSet(b []byte, p wire.Proto, prefix string, texts []string) []byte {
	b = wire.AppendSet(b, p, len(texts))
	for _, t := range texts {
		b = wire.AppendSimple(b, prefix+t)
	}
	return b
}

// appendInfo appends a key specification: how to find the first key (begin_search) and the remaining keys (find_keys).
func (k *KeySpec) appendInfo(b []byte, p wire.Proto) []byte {
	if k.Notes != "" {
		b = wire.AppendMap(b, p, 4)
		b = wire.AppendBulkString(b, "notes")
		b = wire.AppendBulkString(b, k.Notes)
	} else {
		b = wire.AppendMap(b, p, 3)
	}
	b = wire.AppendBulkString(b, "flags")
	b = appendSimpleSet(b, p, "", k.Flags)
	b = wire.AppendBulkString(b, "begin_search")
	if k.Find != nil && k.Keyword == "" {
		b = appendSpecHeader(b, p, "unknown", 0)
		b = wire.AppendBulkString(b, "find_keys")
		return appendSpecHeader(b, p, "unknown", 0)
	}
	if k.Keyword == "" {
		b = appendSpecHeader(b, p, "index", 1)
		b = AppendIntPair(b, "index", k.Begin)
	} else {
		b = appendSpecHeader(b, p, "keyword", 2)
		b = wire.AppendBulkString(b, "keyword")
		b = wire.AppendBulkString(b, k.Keyword)
		b = AppendIntPair(b, "startfrom", k.Begin)
	}
	b = wire.AppendBulkString(b, "find_keys")
	if k.Counted {
		b = appendSpecHeader(b, p, "keynum", 3)
		b = AppendIntPair(b, "keynumidx", 0)
		b = AppendIntPair(b, "firstkey", 1)
		return AppendIntPair(b, "keystep", k.Step)
	}
	b = appendSpecHeader(b, p, "range", 3)
	b = AppendIntPair(b, "lastkey", k.Last)
	b = AppendIntPair(b, "keystep", k.Step)
	return AppendIntPair(b, "limit", k.Limit)
}

// appendSpecHeader opens a map of type and spec. The caller must append the pairs of spec.
func appendSpecHeader(b []byte, p wire.Proto, kind string, pairs int) []byte {
	b = wire.AppendMap(b, p, 2)
	b = wire.AppendBulkString(b, "type")
	b = wire.AppendBulkString(b, kind)
	b = wire.AppendBulkString(b, "spec")
	return wire.AppendMap(b, p, pairs)
}

func AppendIntPair(b []byte, name string, n int) []byte {
	return wire.AppendInt(wire.AppendBulkString(b, name), int64(n))
}

// COMMAND DOCS [name ...]: the documentation of commands, which redis-cli uses for hints. Unknown names are omitted.
var commandDocs = Command{
	Name: "docs", Syntax: "COMMAND DOCS [command-name [command-name ...]]",
	Summary: "Returns documentary information about one, multiple or all commands.",
	Since:   "7.0.0", Group: "server", Complexity: "O(N) where N is the number of commands to look up.",
	Arguments: []Argument{commandNamesArgument},
	Arity:     -2, Flags: Loading | Stale, Categories: CatSlow | CatConnection,
	Tips:  []string{"nondeterministic_output_order"},
	Class: Own,
	Serve: func(c *ServeCall) error {
		list := c.Table.Commands()
		if len(c.Args) > 2 {
			list = nil
			for _, n := range c.Args[2:] {
				if cmd := c.Table.LookupFull(n); cmd != nil {
					list = append(list, cmd)
				}
			}
		}
		c.Out = appendDocs(c.Out, c.Session.Proto(), list)
		return nil
	},
}

// appendDocs appends a map from names to documentation.
func appendDocs(b []byte, p wire.Proto, list []*Command) []byte {
	b = wire.AppendMap(b, p, len(list))
	for _, cmd := range list {
		b = wire.AppendBulkString(b, cmd.FullName())
		b = cmd.appendDoc(b, p)
	}
	return b
}

func (c *Command) appendDoc(b []byte, p wire.Proto) []byte {
	m := openMap(b, p)
	m.text("summary", c.Summary)
	m.text("since", c.Since)
	m.text("group", c.Group)
	m.text("complexity", c.Complexity)
	if c.DeprecatedSince != "" {
		m.b = appendSimpleSet(m.field("doc_flags"), p, "", []string{"deprecated"})
		m.text("deprecated_since", c.DeprecatedSince)
		m.text("replaced_by", c.ReplacedBy)
	}
	if len(c.History) > 0 {
		m.b = wire.AppendSet(m.field("history"), p, len(c.History))
		for _, h := range c.History {
			m.b = wire.AppendArray(m.b, 2)
			m.b = wire.AppendBulkString(m.b, h[0])
			m.b = wire.AppendBulkString(m.b, h[1])
		}
	}
	if len(c.Arguments) > 0 {
		m.b = appendArguments(m.field("arguments"), p, c.Arguments)
	}
	if len(c.Sub) > 0 {
		m.b = appendDocs(m.field("subcommands"), p, c.Sub)
	}
	return m.close()
}

func appendArguments(b []byte, p wire.Proto, list []Argument) []byte {
	b = wire.AppendArray(b, len(list))
	for i := range list {
		b = list[i].appendDoc(b, p)
	}
	return b
}

func (a *Argument) appendDoc(b []byte, p wire.Proto) []byte {
	m := openMap(b, p)
	m.text("name", a.Name)
	m.text("type", a.Type)
	if a.Type != "oneof" && a.Type != "block" {
		m.text("display_text", a.Name)
	}
	if a.KeySpec > 0 {
		m.b = wire.AppendInt(m.field("key_spec_index"), int64(a.KeySpec-1))
	}
	m.text("token", a.Token)
	m.text("since", a.Since)
	if a.Optional || a.Multiple {
		var flags []string
		if a.Optional {
			flags = append(flags, "optional")
		}
		if a.Multiple {
			flags = append(flags, "multiple")
		}
		if a.MultipleToken {
			flags = append(flags, "multiple_token")
		}
		m.b = appendSimpleSet(m.field("flags"), p, "", flags)
	}
	if len(a.Args) > 0 {
		m.b = appendArguments(m.field("arguments"), p, a.Args)
	}
	return m.close()
}

// docMap writes a map whose number of pairs is known only at its end.
type docMap struct {
	b     []byte
	proto wire.Proto
	head  header
	pairs int64
}

func openMap(b []byte, p wire.Proto) *docMap {
	m := &docMap{b: b, proto: p}
	m.head = openHeader(&m.b, 10)
	return m
}

// field appends the name of a pair. The caller must append the value to the returned bytes.
func (m *docMap) field(name string) []byte {
	m.pairs++
	return wire.AppendBulkString(m.b, name)
}

// text appends a pair, unless the value is empty.
func (m *docMap) text(name, value string) {
	if value != "" {
		m.b = wire.AppendBulkString(m.field(name), value)
	}
}

func (m *docMap) close() []byte {
	if m.proto == wire.RESP3 {
		m.head.close(&m.b, '%', m.pairs)
	} else {
		m.head.close(&m.b, '*', 2*m.pairs)
	}
	return m.b
}

// COMMAND LIST [FILTERBY MODULE|ACLCAT|PATTERN value]: the names of commands and
// of their subcommands. There are no modules; an unknown category has no commands.
var commandList = Command{
	Name: "list", Syntax: "COMMAND LIST [FILTERBY <MODULE module-name | ACLCAT category | PATTERN pattern>]",
	Summary: "Returns a list of command names.",
	Since:   "7.0.0", Group: "server", Complexity: "O(N) where N is the total number of commands.",
	Arguments: []Argument{{Name: "filterby", Type: "oneof", Token: "FILTERBY", Optional: true, Args: []Argument{
		{Name: "module-name", Type: "string", Token: "MODULE"},
		{Name: "category", Type: "string", Token: "ACLCAT"},
		{Name: "pattern", Type: "pattern", Token: "PATTERN"},
	}}},
	Arity: -2, Flags: Loading | Stale, Categories: CatSlow | CatConnection,
	Tips:  []string{"nondeterministic_output_order"},
	Class: Own,
	Serve: func(c *ServeCall) error {
		passes, err := parseCommandList(c.Args)
		if err != nil {
			return err
		}
		var names []string
		for _, cmd := range c.Table.Commands() {
			if passes(cmd) {
				names = append(names, cmd.FullName())
			}
			for _, sub := range cmd.Sub {
				if passes(sub) {
					names = append(names, sub.FullName())
				}
			}
		}
		c.Out = wire.AppendArray(c.Out, len(names))
		for _, n := range names {
			c.Out = wire.AppendBulkString(c.Out, n)
		}
		return nil
	},
}

func parseCommandList(args [][]byte) (passes func(*Command) bool, err error) {
	switch {
	case len(args) == 2:
		return func(*Command) bool { return true }, nil
	case len(args) != 5 || !EqualFold(args[2], "filterby"):
		return nil, ErrSyntax
	case EqualFold(args[3], "module"):
		return func(*Command) bool { return false }, nil
	case EqualFold(args[3], "aclcat"):
		category := CategoryNamed(args[4])
		return func(c *Command) bool { return c.Categories&category != 0 }, nil
	case EqualFold(args[3], "pattern"):
		pattern := bytes.ToLower(args[4])
		return func(c *Command) bool { return glob.Match(pattern, c.FullName()) }, nil
	}
	return nil, ErrSyntax
}

var (
	errGetKeysCommand   = errors.New("ERR Invalid command specified")
	errGetKeysNone      = errors.New("ERR The command has no key arguments")
	errGetKeysArity     = errors.New("ERR Invalid number of arguments specified for command")
	errGetKeysArguments = errors.New("ERR Invalid arguments specified for command")
)

// COMMAND GETKEYS command [arg ...]: the keys of a command, as Millrace routes it.
var commandGetKeys = Command{
	Name: "getkeys", Syntax: "COMMAND GETKEYS command [arg [arg ...]]",
	Summary: "Extracts the key names from an arbitrary command.",
	Since:   "2.8.13", Group: "server", Complexity: "O(N) where N is the number of arguments to the command.",
	Arguments: fullCommandArguments,
	Arity:     -3, Flags: Loading | Stale, Categories: CatSlow | CatConnection,
	Class: Own,
	Serve: func(c *ServeCall) error {
		found, err := c.Table.getKeys(c.Args[2:], new(Keys))
		if err != nil {
			return err
		}
		c.Out = wire.AppendArray(c.Out, len(found))
		for _, k := range found {
			c.Out = wire.AppendBulk(c.Out, c.Args[2+k.Index])
		}
		return nil
	},
}

// COMMAND GETKEYSANDFLAGS command [arg ...]: the keys of a command and their access flags.
var commandGetKeysAndFlags = Command{
	Name: "getkeysandflags", Syntax: "COMMAND GETKEYSANDFLAGS command [arg [arg ...]]",
	Summary: "Extracts the key names and access flags for an arbitrary command.",
	Since:   "7.0.0", Group: "server", Complexity: "O(N) where N is the number of arguments to the command.",
	Arguments: fullCommandArguments,
	Arity:     -3, Flags: Loading | Stale, Categories: CatSlow | CatConnection,
	Class: Own,
	Serve: func(c *ServeCall) error {
		found, err := c.Table.getKeys(c.Args[2:], new(Keys))
		if err != nil {
			return err
		}
		c.Out = wire.AppendArray(c.Out, len(found))
		for _, k := range found {
			c.Out = wire.AppendArray(c.Out, 2)
			c.Out = wire.AppendBulk(c.Out, c.Args[2+k.Index])
			c.Out = appendSimpleSet(c.Out, c.Session.Proto(), "", k.flags(c.Args[2:]))
		}
		return nil
	},
}

var fullCommandArguments = []Argument{
	{Name: "command", Type: "string"},
	{Name: "arg", Type: "string", Optional: true, Multiple: true},
}

// getKeys returns the keys of the command in args. It validates args in the same order as Redis.
func (t *Table) getKeys(args [][]byte, keys *Keys) ([]Key, error) {
	cmd := t.Lookup(args[0])
	if cmd != nil && cmd.Sub != nil && len(args) > 1 {
		cmd = cmd.subcommand(args[1])
	}
	switch {
	case cmd == nil:
		return nil, errGetKeysCommand
	case !cmd.hasKeys():
		return nil, errGetKeysNone
	case !cmd.arityFits(len(args)):
		return nil, errGetKeysArity
	}
	found := keys.Of(cmd, args)
	if len(found) == 0 && cmd.Flags&NoMandatoryKeys == 0 {
		return nil, errGetKeysArguments
	}
	return found, nil
}

// hasKeys reports whether the command has real keys, as opposed to arguments that are only routed like keys.
func (c *Command) hasKeys() bool {
	for _, k := range c.Keys {
		if !slices.Contains(k.Flags, NotKey) {
			return true
		}
	}
	return false
}
