//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package commands

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"

	"github.com/millrace-io/millrace/internal/clip"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/lua"
	"github.com/millrace-io/millrace/resp/wire"
)

// scriptVersion is the Redis version that scripts see. It ignores the node's redis-version setting, because all replicas must compute
// the same result.
const scriptVersion = "7.4.0"

// scriptLibrary returns the functions that scripts can call.
var scriptLibrary = sync.OnceValue(newScriptLibrary)

// newScriptLibrary adds the functions in a fixed order, because scripts can observe the order by iterating over a table.
func newScriptLibrary() *lua.Library {
	l := lua.NewLibrary()
	l.Add("bit", lua.BitFunctions)
	l.Add("struct", lua.StructFunctions)
	l.Add("cmsgpack", lua.MsgpackFunctions)
	l.Add("cjson", lua.JSONFunctions)
	l.Set("cjson", "null", lua.Null)
	l.Add("os", lua.Functions{"clock": lua.Host(scriptClock)})
	functions := lua.Functions{
		"call": redisCall, "pcall": redisPcall, "error_reply": replyTable("err"), "status_reply": replyTable("ok"), "sha1hex": redisSHA1,
		"log": redisLog, "setresp": redisSetresp, "set_repl": redisSetRepl, "acl_check_cmd": redisACLCheckCmd, "register_function": registerFunction,
		"replicate_commands": func(c *lua.Call) error { return c.Return(lua.True) },
		"breakpoint":         func(c *lua.Call) error { return c.Return(lua.False) },
		"debug":              func(*lua.Call) error { return nil },
	}
	for name, f := range functions {
		functions[name] = lua.Host(f)
	}
	for _, name := range scriptTables {
		l.Add(name, functions)
		setScriptConstants(l, name)
		for i, flag := range []string{"REPL_NONE", "REPL_AOF", "REPL_REPLICA", "REPL_ALL"} {
			l.Set(name, flag, lua.Int(i))
		}
		l.Set(name, "REPL_SLAVE", lua.Int(2))
	}
	l.SetGlobal("pcall", l.NewFunction("pcall", scriptPcall))
	l.Protect(missingGlobal)
	return l
}

// scriptClock implements os.clock. It derives the time from the number of interpreter steps, because all replicas must see the same
// time. It advances at roughly real time, so that a script that busy-waits terminates.
func scriptClock(c *lua.Call) error {
	stepsOfSecond := 1e8
	if c.Host.(*scriptRun).call.BelowLevel(feature.Lua030) {
		stepsOfSecond = 1e9
	}
	return c.Return(lua.Num(float64(c.Steps()) / stepsOfSecond))
}

// scriptTables are the globals that hold the Redis API. Newer programs use "server".
var scriptTables = []string{"redis", "server"}

// setScriptConstants sets the constants that scripts can read, including while a library is loading.
func setScriptConstants(l *lua.Library, table string) {
	l.Set(table, "REDIS_VERSION", lua.Text(scriptVersion))
	l.Set(table, "REDIS_VERSION_NUM", lua.Int(0x070400))
	for i, level := range []string{"LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING"} {
		l.Set(table, level, lua.Int(i))
	}
}

func missingGlobal(c *lua.Call) error {
	return c.Errorf("Script attempted to access nonexistent global variable '%s'", c.Args[1])
}

// scriptPcall is Lua's pcall, except that it returns a command's error as a string instead of a table.
func scriptPcall(c *lua.Call) error {
	if len(c.Args) == 0 {
		return c.Errorf("bad argument #1 to 'pcall' (value expected)")
	}
	results, err := c.Call(c.Args[0], c.Args[1:]...)
	var raised *lua.Error
	switch {
	case err == nil:
		return c.Return(append([]lua.Value{lua.True}, results...)...)
	case !errors.As(err, &raised):
		return err // scripts may not catch this error
	}
	if text, ok := lua.Field(raised.Value, "err"); ok && text.Kind() == lua.String {
		return c.Return(lua.False, text)
	}
	return c.Return(lua.False, raised.Value)
}

// raise raises an error as redis.call does: as a table that holds the message.
func raise(c *lua.Call, text string) error { return c.Raise(errTable(c, text)) }

func errTable(c *lua.Call, text string) lua.Value { return c.NewMap("err", lua.Text(text)) }

// redisCall implements redis.call. An error reply aborts the script unless it is caught.
func redisCall(c *lua.Call) error {
	reply, err := callRedis(c)
	if err != nil {
		return err
	}
	if text, failed := lua.Field(reply, "err"); failed {
		return c.Raise(c.NewMap("err", text))
	}
	return c.Return(reply)
}

// redisPcall implements redis.pcall, which returns an error reply as a table.
func redisPcall(c *lua.Call) error {
	reply, err := callRedis(c)
	if err != nil {
		return err
	}
	return c.Return(reply)
}

const errNoArguments = "ERR Please specify at least one argument for this redis lib call"

func callRedis(c *lua.Call) (lua.Value, error) {
	r := c.Host.(*scriptRun)
	errMsg, err := r.readArgs(c)
	if err != nil {
		return lua.Value{}, err
	}
	if errMsg != "" {
		return errTable(c, errMsg), nil
	}
	reply, err := r.do(r.args)
	if err == nil {
		err = c.Spend(len(reply) / 16)
	}
	if err != nil {
		return lua.Value{}, err
	}
	v, _, err := valueOf(c, reply)
	return v, err
}

// readArgs converts the Lua arguments to command arguments. errMsg is non-empty if the script passed invalid arguments.
func (r *scriptRun) readArgs(c *lua.Call) (errMsg string, err error) {
	if len(c.Args) == 0 {
		return errNoArguments, nil
	}
	r.args, r.text = r.args[:0], r.text[:0]
	for _, a := range c.Args {
		start := len(r.text)
		if n, ok := a.AsNumber(); ok {
			r.text = appendNumber(r.text, n)
		} else if s, ok := a.AsText(); !ok {
			return "ERR Lua redis lib command arguments must be strings or integers", nil
		} else if start+len(s) > maxMemory {
			return "", lua.ErrMemory // the same string may be passed many times
		} else {
			r.text = append(r.text, s...)
		}
		r.args = append(r.args, r.text[start:len(r.text):len(r.text)])
	}
	return "", c.Spend(100 + len(r.text)/16)
}

// appendNumber formats a Lua number as a command argument.
func appendNumber(out []byte, f float64) []byte {
	if f != f {
		return append(out, "-nan"...) // matches how the C library prints 0/0 in Redis
	}
	return wire.AppendFloat(out, f+0) // adding 0 turns -0 into 0
}

// replyTable returns a Lua function that builds the table for an error or status reply.
func replyTable(field string) func(*lua.Call) error {
	return func(c *lua.Call) error {
		text, ok := "", false
		if len(c.Args) == 1 {
			text, ok = c.Args[0].AsText()
		}
		if !ok {
			return c.Return(errTable(c, "ERR wrong number or type of arguments"))
		}
		if field == "err" {
			text = errorText(text)
		}
		return c.Return(c.NewMap(field, lua.Text(text)))
	}
}

// errorText normalizes an error message so that it starts with a code. A single-word message gets the code ERR.
func errorText(text string) string {
	text = strings.TrimPrefix(text, "-")
	if code, rest, ok := strings.Cut(text, " "); ok {
		return code + " " + strings.Trim(rest, "\r\n")
	}
	return "ERR " + text
}

func redisSHA1(c *lua.Call) error {
	if len(c.Args) != 1 {
		return raise(c, "ERR wrong number of arguments")
	}
	text := c.Args[0].String()
	if err := c.Spend(len(text)); err != nil {
		return err
	}
	return c.Return(lua.Text(hashOf(text)))
}

func redisSetresp(c *lua.Call) error {
	if len(c.Args) != 1 {
		return raise(c, "ERR redis.setresp() requires one argument.")
	}
	n, _ := c.Args[0].AsNumber()
	if n != 2 && n != 3 {
		return raise(c, "ERR RESP version must be 2 or 3.")
	}
	c.Host.(*scriptRun).proto = wire.Proto(n)
	return nil
}

func redisSetRepl(c *lua.Call) error {
	if len(c.Args) != 1 {
		return raise(c, "ERR redis.set_repl() requires one argument.")
	}
	if n, ok := c.Args[0].AsNumber(); !ok || n < 0 || n > 3 {
		return raise(c, "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.")
	}
	return nil
}

// redisACLCheckCmd implements redis.acl_check_cmd, which reports whether the user may run a command.
func redisACLCheckCmd(c *lua.Call) error {
	r := c.Host.(*scriptRun)
	errMsg, err := r.readArgs(c)
	switch {
	case err != nil:
		return err
	case errMsg != "":
		return raise(c, errMsg)
	}
	cmd, err := r.call.scripts.table.Find(r.args)
	if err != nil || r.named(r.args) == nil {
		return raise(c, "ERR Invalid command passed to redis.acl_check_cmd()")
	}
	return c.Return(lua.Bool(r.denied(cmd, r.args, new(Keys)) == nil))
}

const (
	// maxLogged limits how many lines one script run may write to the server log, and maxLoggedBytes the length of each line.
	maxLogged      = 100
	maxLoggedBytes = 1024
)

// logLevels maps the levels of redis.log, starting at LOG_DEBUG, to slog levels.
var logLevels = [...]slog.Level{slog.LevelDebug, slog.LevelDebug, slog.LevelInfo, slog.LevelWarn}

// scriptLine is a buffered log line of a script.
type scriptLine struct {
	level slog.Level
	text  string
}

// redisLog implements redis.log(level, text, ...). Lines that are logged while a library loads are dropped, because the library is
// loaded on every call.
func redisLog(c *lua.Call) error {
	if len(c.Args) < 2 {
		return raise(c, "ERR redis.log() requires two arguments or more.")
	}
	severity, ok := c.Args[0].AsNumber()
	if !ok {
		return raise(c, "ERR First argument must be a number (log level).")
	}
	if severity < 0 || severity > 3 {
		return raise(c, "ERR Invalid log level.")
	}
	r := c.Host.(*scriptRun)
	as := logLevels[int(severity)]
	if r.loading != nil || r.call.DiscardReply || len(r.lines) == maxLogged || !r.call.scripts.logger.Enabled(context.Background(), as) {
		return nil
	}
	var words []string
	for _, a := range c.Args[1:] {
		if text, ok := textOf(a); ok {
			words = append(words, clip.Text(text, maxLoggedBytes))
		}
	}
	text := strings.Join(words, " ")
	r.lines = append(r.lines, scriptLine{as, strings.Clone(clip.Text(text, maxLoggedBytes))})
	return nil
}

// writeLines writes the lines that a finished script passed to redis.log to the server log. ended is the script's error, or nil. Only
// the node that the client is connected to buffers lines. A read that will be retried writes them after the retry.
func (r *scriptRun) writeLines(ended error) {
	if ended == ErrLong || ended == ErrExpired {
		return
	}
	for _, l := range r.lines {
		r.call.scripts.logger.Log(context.Background(), l.level, "message from script", "code", "script-log", "text", l.text, "script", r.script.hash)
	}
}
