//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package commands

import (
	"errors"
	"slices"
	"strings"

	"github.com/millrace-io/millrace/glob"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/rdb"
	"github.com/millrace-io/millrace/resp/wire"
)

// FUNCTION manages the function libraries that FCALL uses. They are part of the replicated state, so they exist on all replicas and
// survive restarts.
// https://redis.io/docs/latest/develop/programmability/functions-intro/
var function = Command{
	Name: "function", Syntax: "FUNCTION",
	Summary: "A container for function commands.",
	Since:   "7.0.0", Group: "scripting", Complexity: "Depends on subcommand.",
	Arity: -2, Categories: CatSlow,

	Sub: []*Command{&functionDelete, &functionDump, &functionFlush, &functionKill, &functionList, &functionLoad, &functionRestore, &functionStats,
		HelpCommand("function", "scripting", "7.0.0", CatScripting,
			"LOAD [REPLACE] <FUNCTION CODE>", "    Create a new library with the given library name and code.",
			"DELETE <LIBRARY NAME>", "    Delete the given library.",
			"LIST [LIBRARYNAME PATTERN] [WITHCODE]", "    Return general information on all the libraries.",
			"STATS", "    Return information about the current function running, and the number of libraries and functions.",
			"KILL", "    Kill the current running function.",
			"FLUSH [ASYNC|SYNC]", "    Delete all the libraries.",
			"DUMP", "    Return a serialized payload representing the current libraries, for FUNCTION RESTORE.",
			"RESTORE <PAYLOAD> [FLUSH|APPEND|REPLACE]", "    Restore the libraries represented by the given payload.")},
}

var errNoLibrary = errors.New("ERR Library not found")

var functionDelete = Command{
	Name: "delete", Syntax: "FUNCTION DELETE library-name",
	Summary: "Deletes a library and its functions.",
	Since:   "7.0.0", Group: "scripting", Complexity: "O(1)",
	Arguments: []Argument{{Name: "library-name", Type: "string"}},
	Arity:     3, Flags: Write | NoScript, Categories: CatWrite | scriptCategories,
	Tips:  []string{"request_policy:all_shards", "response_policy:all_succeeded"},
	Level: 2, Class: Log, Spread: &Spread{merge: spreadOK.merge, partly: errDeletedPartly, alreadyDone: errNoLibrary}, Repeated: repeatedDelete,
	Quiet: func(c *Call) bool { return !librarySources(c).Has(string(c.Args[2])) },
	Run: func(c *Call) error {
		name := string(c.Args[2])
		if !librarySources(c).Has(name) {
			return errNoLibrary
		}
		c.State.SetLibraries(librarySources(c).With(map[string]string{name: ""}))
		c.Out = wire.AppendSimple(c.Out, "OK")
		return nil
	},
}

var functionFlush = Command{
	Name: "flush", Syntax: "FUNCTION FLUSH [ASYNC | SYNC]",
	Summary: "Deletes all libraries and functions.",
	Since:   "7.0.0", Group: "scripting", Complexity: "O(N) where N is the number of functions deleted",
	Arguments: []Argument{{Name: "async", Type: "oneof", Optional: true, Args: []Argument{
		{Name: "async", Type: "pure-token", Token: "ASYNC"}, {Name: "sync", Type: "pure-token", Token: "SYNC"},
	}}},
	Arity: -2, Flags: Write | NoScript, Categories: CatWrite | scriptCategories,
	Tips:  []string{"request_policy:all_shards", "response_policy:all_succeeded"},
	Level: 2, Class: Log, Spread: &Spread{merge: spreadOK.merge, partly: errDeletedPartly},
	Check: checkFunctionFlush,
	Run: func(c *Call) error {
		if err := checkFunctionFlush(c.Args); err != nil {
			return err
		}
		c.State.SetLibraries(new(keyspace.Libraries))
		c.Out = wire.AppendSimple(c.Out, "OK")
		return nil
	},
}

func checkFunctionFlush(args [][]byte) error {
	switch n := len(args); {
	case n > 3:
		return WrongSubcommandShape("FUNCTION", args[1])
	case n == 3 && !isFlushMode(args[2]):
		return errors.New("ERR FUNCTION FLUSH only supports SYNC|ASYNC option")
	}
	return nil
}

var functionKill = Command{
	Name: "kill", Syntax: "FUNCTION KILL",
	Summary: "Terminates a function during execution.",
	Since:   "7.0.0", Group: "scripting", Complexity: "O(1)",
	Arity: 2, Flags: NoScript | AllowBusy, Categories: scriptCategories,
	Tips:  []string{"request_policy:all_shards", "response_policy:one_succeeded"},
	Class: Own,
	Serve: killScripts,
}

var functionStats = Command{
	Name: "stats", Syntax: "FUNCTION STATS",
	Summary: "Returns information about a function during execution.",
	Since:   "7.0.0", Group: "scripting", Complexity: "O(1)",
	Differences: "Waits for a running function to finish, so it never reports one.",
	Arity:       2, Flags: NoScript | AllowBusy, Categories: scriptCategories,
	Tips:  []string{"nondeterministic_output", "request_policy:all_shards", "response_policy:special"},
	Class: Read, Spread: spreadAny,
	Run: func(c *Call) error {
		l := librariesOf(c)
		c.Out = wire.AppendMap(c.Out, c.Proto, 2)
		c.Out = wire.AppendNull(wire.AppendBulkString(c.Out, "running_script"), c.Proto)
		c.Out = wire.AppendMap(wire.AppendBulkString(c.Out, "engines"), c.Proto, 1)
		c.Out = wire.AppendMap(wire.AppendBulkString(c.Out, "LUA"), c.Proto, 2)
		c.Out = wire.AppendInt(wire.AppendBulkString(c.Out, "libraries_count"), int64(len(l.all)))
		c.Out = wire.AppendInt(wire.AppendBulkString(c.Out, "functions_count"), int64(len(l.functions)))
		return nil
	},
}

// FUNCTION DUMP: serializes all libraries for FUNCTION RESTORE in Millrace or Redis.
// https://redis.io/docs/latest/commands/function-dump/
var functionDump = Command{
	Name: "dump", Syntax: "FUNCTION DUMP",
	Summary: "Dumps all libraries into a serialized binary payload.",
	Since:   "7.0.0", Group: "scripting", Complexity: "O(N) where N is the number of functions",
	Arity: 2, Flags: NoScript, Categories: scriptCategories,
	Class: Read, Spread: spreadAny,
	Run: func(c *Call) error {
		var payload []byte
		librarySources(c).Each(func(_, source string) { payload = rdb.AppendLibrary(payload, source) })
		c.Out = wire.AppendBulk(c.Out, rdb.Seal(payload))
		return nil
	},
}

// FUNCTION LIST [LIBRARYNAME pattern] [WITHCODE]: the libraries and their functions.
// https://redis.io/docs/latest/commands/function-list/
var functionList = Parsed(Command{
	Name: "list", Syntax: "FUNCTION LIST [LIBRARYNAME library-name-pattern] [WITHCODE]",
	Summary: "Returns information about all libraries.",
	Since:   "7.0.0", Group: "scripting", Complexity: "O(N) where N is the number of functions",
	// With several partitions, it lists only the libraries that exist in all of them.
	Arguments: []Argument{
		{Name: "library-name-pattern", Type: "string", Token: "LIBRARYNAME", Optional: true}, {Name: "withcode", Type: "pure-token", Token: "WITHCODE", Optional: true},
	},
	Arity: -2, Flags: NoScript, Categories: scriptCategories,
	Tips:  []string{"nondeterministic_output_order"},
	Class: Read, Spread: spreadSame,
}, parseFunctionList, runFunctionList, nil)

// functionListOptions holds the options of FUNCTION LIST.
type functionListOptions struct {
	pattern  *string // nil matches all libraries
	withCode bool
}

func parseFunctionList(args [][]byte) (o functionListOptions, err error) {
	for i := 2; i < len(args); i++ {
		switch {
		case !o.withCode && EqualFold(args[i], "withcode"):
			o.withCode = true
		case o.pattern == nil && EqualFold(args[i], "libraryname"):
			i++
			if i == len(args) {
				return o, errors.New("ERR library name argument was not given")
			}
			pattern := strings.ToLower(string(args[i]))
			o.pattern = &pattern
		default:
			return o, errors.New("ERR Unknown argument " + Quoted(args[i]))
		}
	}
	return o, nil
}

func runFunctionList(c *Call, o functionListOptions) error {
	var shown []*library
	for _, l := range librariesOf(c).all {
		if o.pattern == nil || glob.Match(*o.pattern, strings.ToLower(l.name)) {
			shown = append(shown, l)
		}
	}
	c.Out = wire.AppendArray(c.Out, len(shown))
	for _, l := range shown {
		appendLibrary(c, l, o.withCode)
	}
	return nil
}

func appendLibrary(c *Call, l *library, withCode bool) {
	c.Out = wire.AppendMap(c.Out, c.Proto, 3+Yes(withCode))
	c.Out = wire.AppendBulkString(wire.AppendBulkString(c.Out, "library_name"), l.name)
	c.Out = wire.AppendBulkString(wire.AppendBulkString(c.Out, "engine"), "LUA")
	c.Out = wire.AppendArray(wire.AppendBulkString(c.Out, "functions"), len(l.functions))
	for _, f := range l.functions {
		c.Out = wire.AppendMap(c.Out, c.Proto, 3)
		c.Out = wire.AppendBulkString(wire.AppendBulkString(c.Out, "name"), f.hash)
		c.Out = wire.AppendBulkString(c.Out, "description")
		if f.description == nil {
			c.Out = wire.AppendNull(c.Out, c.Proto)
		} else {
			c.Out = wire.AppendBulkString(c.Out, *f.description)
		}
		flags := f.names()
		c.Out = wire.AppendSet(wire.AppendBulkString(c.Out, "flags"), c.Proto, len(flags))
		for _, flag := range flags {
			c.Out = wire.AppendSimple(c.Out, flag)
		}
	}
	if withCode {
		c.Out = wire.AppendBulkString(wire.AppendBulkString(c.Out, "library_code"), l.source)
	}
}

// FUNCTION LOAD [REPLACE] source: adds a library of functions.
// https://redis.io/docs/latest/commands/function-load/
var functionLoad = Command{
	Name: "load", Syntax: "FUNCTION LOAD [REPLACE] function-code",
	Summary: "Creates a library.",
	Since:   "7.0.0", Group: "scripting", Complexity: "O(1) (considering compilation time is redundant)",
	Arguments: []Argument{
		{Name: "replace", Type: "pure-token", Token: "REPLACE", Optional: true}, {Name: "function-code", Type: "string"},
	},
	Arity: -3, Flags: Write | DenyOOM | NoScript, Categories: CatWrite | scriptCategories,
	Tips:  []string{"request_policy:all_shards", "response_policy:all_succeeded"},
	Level: 2, Class: Log, Spread: spreadLoad, Repeated: repeatedLoad,
	Quiet: func(c *Call) bool {
		_, err := newLibrary(c)
		return err != nil
	},
	Run: func(c *Call) error {
		l, err := newLibrary(c)
		if err != nil {
			return err
		}
		c.State.SetLibraries(librarySources(c).With(map[string]string{l.name: l.source}))
		c.Out = wire.AppendBulkString(c.Out, l.name)
		return nil
	},
}

// newLibrary returns the library in the arguments of FUNCTION LOAD, or an error if it conflicts with another one.
func newLibrary(c *Call) (*library, error) {
	last, replace := len(c.Args)-1, false
	for _, option := range c.Args[2:last] {
		if !EqualFold(option, "replace") {
			return nil, errors.New("ERR Unknown option given: " + Quoted(option))
		}
		replace = true
	}
	source := string(c.Args[last])
	name, _, err := splitLibrary(source)
	if err != nil {
		return nil, err
	}
	if !replace && librarySources(c).Has(name) {
		return nil, errors.New("ERR Library '" + name + "' already exists")
	}
	l, err := putLibrary(c, source)
	if err != nil {
		return nil, err
	}
	return l, librariesOf(c).checkConflicts(l)
}

// checkConflicts returns an error if a function of the added libraries has the same name as a function of another library.
func (li *libraries) checkConflicts(added ...*library) error {
	taken := map[string]bool{}
	for key, f := range li.functions {
		taken[key] = !slices.ContainsFunc(added, func(l *library) bool { return l.name == f.from })
	}
	for _, l := range added {
		for _, f := range l.functions {
			key := strings.ToLower(f.hash)
			if taken[key] {
				return errors.New("ERR Function " + f.hash + " already exists")
			}
			taken[key] = true
		}
	}
	return nil
}

// FUNCTION RESTORE payload [FLUSH | APPEND | REPLACE]: restores the libraries of a FUNCTION DUMP payload, which may also come from
// Redis.
// https://redis.io/docs/latest/commands/function-restore/
var functionRestore = Command{
	Name: "restore", Syntax: "FUNCTION RESTORE serialized-value [FLUSH | APPEND | REPLACE]",
	Summary: "Restores all libraries from a payload.",
	Since:   "7.0.0", Group: "scripting", Complexity: "O(N) where N is the number of functions on the payload",
	Arguments: []Argument{{Name: "serialized-value", Type: "string"}, {Name: "policy", Type: "oneof", Optional: true, Args: []Argument{
		{Name: "flush", Type: "pure-token", Token: "FLUSH"}, {Name: "append", Type: "pure-token", Token: "APPEND"}, {Name: "replace", Type: "pure-token", Token: "REPLACE"},
	}}},
	Arity: -3, Flags: Write | DenyOOM | NoScript, Categories: CatWrite | scriptCategories,
	Tips:  []string{"request_policy:all_shards", "response_policy:all_succeeded"},
	Level: 2, Class: Log, Spread: spreadLoad, Repeated: repeatedRestore,
	Forms: []Form{{Name: "FUNCTION RESTORE of a Redis 8.10 payload", Level: feature.RDB810, Is: func(args [][]byte) bool {
		return len(args) > 2 && rdb.NeedsVersion15(args[2])
	}}},
	Quiet: func(c *Call) bool {
		_, err := restoredLibraries(c)
		return err != nil
	},
	Run: func(c *Call) error {
		l, err := restoredLibraries(c)
		if err != nil {
			return err
		}
		c.State.SetLibraries(l)
		c.Out = wire.AppendSimple(c.Out, "OK")
		return nil
	},
}

// restoredLibraries returns the libraries that the state has after a FUNCTION RESTORE.
func restoredLibraries(c *Call) (*keyspace.Libraries, error) {
	policy := "append"
	switch {
	case len(c.Args) > 4:
		return nil, WrongSubcommandShape("FUNCTION", c.Args[1])
	case len(c.Args) == 4:
		policy = strings.ToLower(string(c.Args[3]))
	}
	if policy != "append" && policy != "replace" && policy != "flush" {
		return nil, errors.New("ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.")
	}
	added, err := dumpedLibraries(c, c.Args[2])
	if err != nil {
		return nil, err
	}
	before, beside := librarySources(c), librariesOf(c)
	if policy == "flush" {
		before, beside = new(keyspace.Libraries), new(libraries)
	}
	sources := map[string]string{}
	for _, l := range added {
		if policy != "replace" && before.Has(l.name) {
			return nil, errors.New("ERR Library " + l.name + " already exists")
		}
		if sources[l.name] != "" {
			return nil, errors.New("ERR Library '" + l.name + "' already exists")
		}
		sources[l.name] = l.source
	}
	return before.With(sources), beside.checkConflicts(added...)
}

// dumpedLibraries returns the libraries of a FUNCTION DUMP.
func dumpedLibraries(c *Call, payload []byte) (all []*library, err error) {
	parse := rdb.ParseLibrariesVersion15
	if c.BelowLevel(feature.RDB810) {
		parse = rdb.ParseLibraries
	}
	sources, err := parse(payload)
	switch err {
	case nil:
	case rdb.ErrChecksum:
		return nil, errDumpChecksum
	case rdb.ErrOldLibrary:
		return nil, errors.New("ERR Pre-GA function format not supported")
	case rdb.ErrNoLibrary:
		return nil, errors.New("ERR given type is not a function")
	default:
		return nil, errors.New("ERR Failed loading library payload")
	}
	for _, source := range sources {
		l, err := putLibrary(c, source)
		if err != nil {
			return nil, err
		}
		all = append(all, l)
	}
	return all, nil
}
