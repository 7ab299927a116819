package commands

import "crypto/sha1"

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
