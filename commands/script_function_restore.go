//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package commands

import (
	"errors"
	"strings"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/rdb"
	"github.com/millrace-io/millrace/resp/wire"
)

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
	Level: 2, Class: Log, Spread: spreadOK,
	Forms: []Form{{Name: "FUNCTION RESTORE of a Redis 8.10 payload", Level: 4, Is: func(args [][]byte) bool {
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
	if c.BelowLevel(4) {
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
