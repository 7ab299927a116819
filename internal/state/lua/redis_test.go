package lua_test

import (
	"os"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/state/lua"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/resptest"
)

// helpers are what the lines of testdata/libraries.txt use: S joins values, P calls a function and joins what it returns or its
// error, H shows bytes.
const helpers = `
local function S(...) local t = {} for i = 1, select("#", ...) do t[i] = tostring((select(i, ...))) end return table.concat(t, "|") end
local function H(s) return (s:gsub(".", function(c) return string.format("%02x", c:byte()) end)) end
local function P(f, ...) return S(pcall(f, ...)) end
return `

// The libraries return the same results as in Redis. A line that starts with # explains why the next line differs.
func TestLibrariesAreThoseOfRedis(t *testing.T) {
	redis := redistest.Dial(t)
	text, err := os.ReadFile("testdata/libraries.txt")
	if err != nil {
		t.Fatal(err)
	}
	reason := ""
	for _, line := range strings.Split(strings.TrimSpace(string(text)), "\n") {
		if strings.HasPrefix(line, "#") {
			reason = line
			continue
		}
		theirs, ours := comparable(evalInRedis(t, redis, helpers+line)), comparable(value(helpers+line))
		if same := ours == theirs; same != (reason == "") {
			t.Errorf("%s\n  %s\n   here %q\n  redis %q", reason, line, ours, theirs)
		}
		reason = ""
	}
}

// value runs a script and returns its first value, or its error.
func value(source string) string {
	chunk, err := lua.Compile(source, "user_script")
	if err != nil {
		return err.Error()
	}
	values, err := lua.NewRun(libraries(), lua.Limits{Steps: 1e8, Memory: 256 << 20}).Do(chunk)
	if err != nil {
		return err.Error()
	}
	return values[0].String()
}

// evalInRedis returns the string that a script returns, or any other reply with its type byte.
func evalInRedis(t *testing.T, c *resptest.Conn, script string) string {
	t.Helper()
	must.OK(t, c.Send([]string{"EVAL", script, "0"}))
	f, err := resptest.Read(c.R)
	must.OK(t, err)
	if f.Kind != '$' || f.Null {
		return string(f.Kind) + f.Text
	}
	return f.Text
}
