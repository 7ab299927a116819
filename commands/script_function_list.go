//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package commands

import (
	"errors"
	"strings"

	"github.com/millrace-io/millrace/glob"
	"github.com/millrace-io/millrace/resp/wire"
)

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
