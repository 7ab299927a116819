//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package control

import (
	"errors"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/resp/wire"
)

var errDebugReload = errors.New("ERR DEBUG RELOAD only supports the MERGE, NOFLUSH and NOSAVE options.")

// DEBUG: tools for test suites and for authors of clients.
// https://redis.io/docs/latest/commands/debug/
var debugging = Command{
	Name: "debug", Syntax: "DEBUG",
	Summary: "A container for debugging commands.",
	Since:   "1.0.0", Group: "server", Complexity: "Depends on subcommand.",
	// RELOAD and LOADAOF rebuild the state from the latest snapshot and the log after it. RELOAD takes a snapshot first, unless NOSAVE
	// is given. Subcommands that tune Redis internals that Millrace lacks are accepted as no-ops.
	Differences: "Requires `enable-debug-command`. SLEEP blocks key commands, not connections. DIGEST differs from the Redis digest. Subcommands " +
		"that crash the server are not supported.",
	Arity: -2, Flags: Admin | NoScript | Loading | Stale, Categories: CatAdmin | CatSlow | CatDangerous,
	Class: Barrier, Traits: NeedsDebug,
	Serve: func(c *ServeCall) error {
		for i := range debugCommands() {
			if d := &debugCommands()[i]; commands.EqualFold(c.Args[1], d.name) && len(c.Args) >= d.minArgs && (d.maxArgs == 0 || len(c.Args) <= d.maxArgs) {
				return d.serve(c)
			}
		}
		return commands.WrongSubcommandShape("DEBUG", c.Args[1])
	},
}

// debugCommand is a DEBUG subcommand. The subcommands are not in the table, because Redis treats DEBUG as a single command.
type debugCommand struct {
	name             string
	minArgs, maxArgs int // including the command name; a maxArgs of 0 means no limit
	serve            func(c *ServeCall) error
}

func debugCommands() []debugCommand {
	return []debugCommand{
		{"change-repl-id", 2, 2, debugNothing},
		{"dict-resizing", 3, 3, debugNothing},
		{"digest", 2, 2, debugDigest},
		{"digest-value", 2, 0, debugDigestValue},
		{"error", 3, 3, debugError},
		{"help", 2, 2, debugHelp},
		{"htstats", 3, 4, debugTables},
		{"jemalloc", 3, 0, debugNothing},
		{"listpack-entries", 3, 3, debugNothing},
		{"loadaof", 2, 2, debugLoadAOF},
		{"log", 3, 3, debugLog},
		{"object", 3, 4, debugObject},
		{"pack", 2, 3, debugPack},
		{"pause-cron", 3, 3, debugNothing},
		{"protocol", 3, 3, debugProtocol},
		{"quicklist-packed-threshold", 3, 3, debugNothing},
		{"reload", 2, 0, debugReload},
		{"replybuffer", 3, 0, debugNothing},
		{"set-active-expire", 3, 3, debugActiveExpire},
		{"set-disable-deny-scripts", 3, 3, debugNothing},
		{"sleep", 3, 3, debugSleep},
	}
}

// debugNothing is the no-op for subcommands that tune Redis internals that Millrace lacks.
func debugNothing(c *ServeCall) error {
	c.Out = wire.AppendSimple(c.Out, "OK")
	return nil
}

func debugHelp(c *ServeCall) error {
	c.Out = commands.AppendHelp(c.Out, "DEBUG", []string{
		"DIGEST", "    Return a hash of all databases, 40 zeros when they are empty.",
		"DIGEST-VALUE <key> [<key> ...]", "    Return a hash of each key's value.",
		"ERROR <string>", "    Return an error reply with <string> as its text.",
		"HTSTATS <dbid>", "    Return the number of keys, and of keys with a TTL, in a database.",
		"LOADAOF", "    Rebuild the state from the latest snapshot and the log.",
		"LOG <message>", "    Write <message> to the server's log.",
		"OBJECT <key>", "    Show low level info about <key> and its value.",
		"PACK [ALL]", "    Move stream entries to tiered storage; each stream's last macro node only with ALL.",
		"PROTOCOL <type>", "    Reply with a value of the type, one of: string, integer, double, null, array,",
		"    set, map, attrib, push, verbatim, true, false, bignum.",
		"RELOAD [NOSAVE] [NOFLUSH] [MERGE]", "    Take a snapshot, then rebuild the state as LOADAOF does.",
		"SET-ACTIVE-EXPIRE <0|1>", "    Disable or enable the background removal of expired keys.",
		"SLEEP <seconds>", "    Block key commands for <seconds>. Decimals are allowed.",
	})
	return nil
}

// debugError replies with an error of the client's choice.
func debugError(c *ServeCall) error {
	c.Out = wire.AppendError(c.Out, string(c.Args[2]))
	return nil
}

func debugLog(c *ServeCall) error {
	c.Node.DebugLog(string(c.Args[2]))
	c.Out = wire.AppendSimple(c.Out, "OK")
	return nil
}

// debugActiveExpire treats a non-numeric argument as 0, like C's atoi.
func debugActiveExpire(c *ServeCall) error {
	n, _ := strconv.Atoi(string(c.Args[2]))
	c.Node.SetActiveExpire(n != 0)
	c.Out = wire.AppendSimple(c.Out, "OK")
	return nil
}

// debugSleep treats a non-numeric argument as 0, like C's strtod.
func debugSleep(c *ServeCall) error {
	seconds, err := strconv.ParseFloat(string(c.Args[2]), 64)
	if err != nil || !(seconds > 0) {
		seconds = 0
	}
	d := time.Duration(min(seconds*float64(time.Second), math.MaxInt64/2))
	c.Asleep = d // counted by SLOWLOG and LATENCY, which people test with DEBUG SLEEP
	return inBackground(c, func(n commands.Node) error { n.Stall(d); return nil })
}

func debugReload(c *ServeCall) error {
	save := true
	for _, a := range c.Args[2:] {
		switch {
		case commands.EqualFold(a, "nosave"):
			save = false
		case commands.EqualFold(a, "noflush"), commands.EqualFold(a, "merge"): // all options give the same result
		default:
			return errDebugReload
		}
	}
	return inBackground(c, func(n commands.Node) error { return n.Reload(save) })
}

func debugLoadAOF(c *ServeCall) error {
	return inBackground(c, func(n commands.Node) error { return n.Reload(false) })
}

// inBackground runs a long task in its own goroutine, and replies OK when it succeeds.
func inBackground(c *ServeCall, do func(commands.Node) error) error {
	node, fill := c.Node, c.Later()
	go func() {
		if err := do(node); err != nil {
			fill(wire.AppendError(nil, "ERR "+strings.ReplaceAll(err.Error(), "\n", " ")))
			return
		}
		fill(wire.AppendSimple(nil, "OK"))
	}()
	return nil
}

// debugProtocol replies with a sample of a type.
func debugProtocol(c *ServeCall) error {
	p, name := c.Session.Proto(), c.Args[2]
	switch {
	case commands.EqualFold(name, "string"):
		c.Out = wire.AppendBulkString(c.Out, "Hello World")
	case commands.EqualFold(name, "integer"):
		c.Out = wire.AppendInt(c.Out, 12345)
	case commands.EqualFold(name, "double"):
		c.Out = wire.AppendDouble(c.Out, p, 3.141)
	case commands.EqualFold(name, "null"):
		c.Out = wire.AppendNull(c.Out, p)
	case commands.EqualFold(name, "verbatim"):
		c.Out = wire.AppendVerbatim(c.Out, p, "This is a verbatim\nstring")
	case commands.EqualFold(name, "true"), commands.EqualFold(name, "false"):
		c.Out = wire.AppendBool(c.Out, p, commands.EqualFold(name, "true"))
	case commands.EqualFold(name, "bignum"):
		c.Out = wire.AppendBigNumber(c.Out, p, "1234567999999999999999999999999999999")
	default:
		return debugProtocolNested(c, p, name)
	}
	return nil
}

// debugProtocolNested is debugProtocol for types that contain others. Attributes and pushes
// are not replies themselves: a reply follows an attribute.
func debugProtocolNested(c *ServeCall, p wire.Proto, name []byte) error {
	switch {
	case commands.EqualFold(name, "array"):
		c.Out = appendCount(wire.AppendArray(c.Out, 3), 3)
	case commands.EqualFold(name, "set"):
		c.Out = appendCount(wire.AppendSet(c.Out, p, 3), 3)
	case commands.EqualFold(name, "map"):
		c.Out = wire.AppendMap(c.Out, p, 3)
		for i := range int64(3) {
			c.Out = wire.AppendBool(wire.AppendInt(c.Out, i), p, i == 1)
		}
	case commands.EqualFold(name, "attrib"):
		if p == wire.RESP3 {
			c.Out = wire.AppendBulkString(wire.AppendAttribute(c.Out, 1), "key-popularity")
			c.Out = wire.AppendInt(wire.AppendBulkString(wire.AppendArray(c.Out, 2), "key:123"), 90)
		}
		c.Out = wire.AppendBulkString(c.Out, "Some real reply following the attribute")
	case commands.EqualFold(name, "push"):
		if p != wire.RESP3 {
			return errors.New("ERR RESP2 is not supported by this command")
		}
		c.Out = wire.AppendInt(wire.AppendBulkString(wire.AppendPush(c.Out, p, 2), "server-cpu-usage"), 42)
	default:
		return errors.New("ERR Wrong protocol type name. Please use one of the following: string|integer|double|bignum|null|array|set|map|attrib|push|verbatim|true|false")
	}
	return nil
}

func appendCount(out []byte, n int) []byte {
	for i := range n {
		out = wire.AppendInt(out, int64(i))
	}
	return out
}
