//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package commands

import (
	"crypto/sha1"
	"errors"
	"strings"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/lua"
	"github.com/millrace-io/millrace/resp/wire"
)

// scriptNotes is the prefix of the COMMAND INFO notes on the keys of scripts.
const scriptNotes = "We cannot tell how the keys will be used so we assume the worst, "

// EVAL script numkeys [key ...] [arg ...]: runs a Lua script. The command is appended to the log verbatim, and the script runs on
// every replica.
// https://redis.io/docs/latest/commands/eval/
var (
	eval      = scriptCommand("eval", "script", "2.6.0", "Executes a server-side Lua script.", 0)
	evalSHA   = scriptCommand("evalsha", "sha1", "2.6.0", "Executes a server-side Lua script by SHA1 digest.", 0)
	evalRO    = scriptCommand("eval_ro", "script", "7.0.0", "Executes a read-only server-side Lua script.", ReadOnly)
	evalSHARO = scriptCommand("evalsha_ro", "sha1", "7.0.0", "Executes a read-only server-side Lua script by SHA1 digest.", ReadOnly)
)

func scriptCommand(name, what, since, summary string, flags Flags) Command {
	spec := KeySpec{Flags: []string{"RW", "access", "update"}, Begin: 2, Counted: true, Step: 1}
	if flags == ReadOnly {
		spec.Flags = []string{"RO", "access"}
	}
	check := checkScript
	if what == "sha1" {
		check = checkHashed
	} else {
		spec.Notes = scriptNotes + map[Flags]string{0: "RW and UPDATE", ReadOnly: "RO and ACCESS"}[flags]
	}
	command := Command{
		Name: name, Syntax: titleOf(name) + " " + what + " numkeys [key [key ...]] [arg [arg ...]]",
		Summary: summary, Since: since, Group: "scripting", Complexity: "Depends on the script that is executed.",
		Differences: "See [how scripts run](#how-scripts-run).",
		Arguments: []Argument{
			{Name: what, Type: "string"}, {Name: "numkeys", Type: "integer"}, {Name: "key", Type: "key", KeySpec: 1, Optional: true, Multiple: true},
			{Name: "arg", Type: "string", Optional: true, Multiple: true},
		},
		Arity: -3, Flags: flags | NoScript | Stale | SkipMonitor | NoMandatoryKeys, Categories: CatSlow | CatScripting,
		Keys: []KeySpec{spec}, FindKeys: scriptKeys,
		Level: 2, Class: Log, Check: check, Run: runScript, Quiet: quietEval, Scripts: true,
	}
	if flags != ReadOnly {
		command.Wakes = wakesForKeys
	}
	return command
}

// scriptKeys returns the indexes of a script's keys.
func scriptKeys(args [][]byte) []int {
	n, ok := ParseInt(args[2])
	if !ok || n < 0 || n > int64(len(args)-3) {
		return nil
	}
	keys := make([]int, n)
	for i := range keys {
		keys[i] = 3 + i
	}
	return keys
}

// wakesForKeys implements Command.Wakes for scripts, which may add an element to any of their keys.
func wakesForKeys(args [][]byte) Wake {
	if checkScript(args) != nil {
		return Wake{} // invalid arguments, possible only in a transaction
	}
	n, _ := ParseInt(args[2])
	return Wake{Keys: args[3 : 3+n], Elements: 1}
}

// checkHashed is checkScript for EVALSHA, which names the script by its hash.
func checkHashed(args [][]byte) error {
	if len(args[1]) != 2*sha1.Size {
		return errNoScript
	}
	return checkScript(args)
}

func checkScript(args [][]byte) error {
	n, ok := ParseInt(args[2])
	switch {
	case !ok:
		return ErrNotInteger
	case n > int64(len(args)-3):
		return ErrTooManyKeys
	case n < 0:
		return errNegativeKeys
	}
	return nil
}

// In scripts, COMMAND lists only the data commands that the log's feature level allows, and only properties that a script could also
// observe by calling them. Anything else may differ between replicas that run different versions.

// observableFlags are the command flags that scripts can observe.
const observableFlags = Write | ReadOnly | DenyOOM

// lists reports whether COMMAND lists the command or any of its subcommands.
func (r *scriptRun) lists(c *Command) bool {
	for _, sub := range c.Sub {
		if r.lists(sub) {
			return true
		}
	}
	return c.Run != nil && c.Flags&NoScript == 0 && c.Level <= r.call.Level
}

// listed returns the commands that COMMAND lists.
func (r *scriptRun) listed() (list []*Command) {
	for _, c := range r.call.scripts.table.list {
		if r.lists(c) {
			list = append(list, c)
		}
	}
	return list
}

func (r *scriptRun) commandInfo(args [][]byte, out []byte) ([]byte, error) {
	if len(args) <= 2 {
		all := r.listed()
		out = wire.AppendArray(out, len(all))
		for _, c := range all {
			out = c.appendBasicInfo(out, r.proto)
		}
		return out, nil
	}
	out = wire.AppendArray(out, len(args)-2)
	for _, name := range args[2:] {
		if c := r.call.scripts.table.LookupFull(name); c != nil && r.lists(c) {
			out = c.appendBasicInfo(out, r.proto)
		} else {
			out = wire.AppendNull(out, r.proto)
		}
	}
	return out, nil
}

// appendBasicInfo appends the first six fields of COMMAND INFO, which all versions of Redis have.
func (c *Command) appendBasicInfo(out []byte, p wire.Proto) []byte {
	first, last, step := c.keyRange()
	out = wire.AppendBulkString(wire.AppendArray(out, 6), c.FullName())
	out = wire.AppendInt(out, int64(c.Arity))
	out = appendSimpleSet(out, p, "", namesOf(c.Flags&observableFlags, flagNames))
	return wire.AppendInt(wire.AppendInt(wire.AppendInt(out, int64(first)), int64(last)), int64(step))
}

func (r *scriptRun) commandCount(_ [][]byte, out []byte) ([]byte, error) {
	return wire.AppendInt(out, int64(len(r.listed()))), nil
}

func (r *scriptRun) commandList(args [][]byte, out []byte) ([]byte, error) {
	passes, err := parseCommandList(args)
	if err != nil {
		return out, err
	}
	var names []string
	for _, c := range r.listed() {
		for _, c := range append([]*Command{c}, c.Sub...) {
			if r.lists(c) && passes(c) {
				names = append(names, c.FullName())
			}
		}
	}
	out = wire.AppendArray(out, len(names))
	for _, name := range names {
		out = wire.AppendBulkString(out, name)
	}
	return out, nil
}

func (r *scriptRun) commandKeys(args [][]byte, out []byte) ([]byte, error) {
	called := args[2:]
	if c := r.call.scripts.table.Named(called); c == nil || !r.lists(c) {
		return out, errGetKeysCommand
	}
	keys, err := r.call.scripts.table.getKeys(called, &Keys{byKeyword: r.call.BelowLevel(feature.ExactScriptKeys)})
	if err != nil {
		return out, err
	}
	out = wire.AppendArray(out, len(keys))
	for _, k := range keys {
		if !EqualFold(args[1], "getkeys") {
			out = appendSimpleSet(wire.AppendBulk(wire.AppendArray(out, 2), called[k.Index]), r.proto, "", k.flags(called))
			continue
		}
		out = wire.AppendBulk(out, called[k.Index])
	}
	return out, nil
}

var (
	errNotBusy    = errors.New("NOTBUSY No scripts in execution right now.")
	errUnkillable = errors.New("UNKILLABLE The script runs on every replica and cannot be killed. It stops when it finishes or reaches the step limit.")
	errKilled     = &lua.LimitError{Message: "Script killed by user with SCRIPT KILL..."}
)

// killScripts implements SCRIPT KILL and FUNCTION KILL.
func killScripts(c *ServeCall) error {
	switch ended, logged := c.Node.EndScripts(); {
	case ended:
		c.Out = wire.AppendSimple(c.Out, "OK")
		return nil
	case logged:
		return errUnkillable
	}
	return errNotBusy
}

// EndScripts kills the read-only scripts that run on snapshot views, and ended reports whether there were any. logged reports whether
// a script is being applied from the log. Such a script keeps running. EndScripts may be called at any time.
func (m *Machine) EndScripts() (ended, logged bool) {
	m.scripts.ended.Add(1)
	return m.scripts.viewing.Load() > 0, m.scripts.logged.Load() > 0
}

// killable registers a read-only script that starts to run on a snapshot view. It returns a function for lua.Limits.Watch, which fails
// once the script has been killed.
func (s *scripts) killable() func() error {
	s.viewing.Add(1)
	before := s.ended.Load()
	return func() error {
		if s.ended.Load() != before {
			return errKilled
		}
		return nil
	}
}

// FCALL function numkeys [key ...] [arg ...]: calls a library function. The command is appended to the log verbatim, like EVAL.
// https://redis.io/docs/latest/commands/fcall/
var (
	fcall   = functionCall("fcall", "Invokes a function.", 0)
	fcallRO = functionCall("fcall_ro", "Invokes a read-only function.", ReadOnly)
)

func functionCall(name, summary string, flags Flags) Command {
	c := scriptCommand(name, "function", "7.0.0", summary, flags)
	c.Complexity = "Depends on the function that is executed."
	c.Differences = "Library variables do not persist between calls: each call starts from the library as loaded. " + c.Differences
	c.Check, c.Run, c.Quiet = nil, runFunction, quietFCall
	return c
}

// quietFCall reports whether an FCALL can bypass the log, because its function is read-only or the call fails.
func quietFCall(c *Call) bool {
	f, err := findFunction(c)
	return err != nil || f.noWrites || c.Command.Flags&ReadOnly != 0
}

func runFunction(c *Call) error {
	f, err := findFunction(c)
	if err != nil {
		return err
	}
	return runCompiled(c, f)
}

func findFunction(c *Call) (*compiled, error) {
	f := librariesOf(c).functions[strings.ToLower(string(c.Args[1]))]
	if f == nil {
		return nil, errors.New("ERR Function not found")
	}
	err := checkScript(c.Args)
	if err == ErrNotInteger {
		err = errors.New("ERR Bad number of keys provided")
	}
	return &f.compiled, err
}

// The names of the globals that hold a script's keys and arguments.
var keysName, argumentsName = lua.Constant("KEYS"), lua.Constant("ARGV")

// start runs a script, or loads a library and calls one of its functions.
func (r *scriptRun) start(run *lua.Run, keys, args lua.Value) ([]lua.Value, error) {
	if !r.script.library {
		run.SetGlobal(keysName, keys)
		run.SetGlobal(argumentsName, args)
		return run.Do(r.script.chunk)
	}
	r.loading = new(registration)
	if _, err := run.Do(r.script.chunk); err != nil {
		return nil, err
	}
	callback := r.loading.callback(r.script.hash)
	r.loading = nil
	return run.Call(callback, keys, args)
}
