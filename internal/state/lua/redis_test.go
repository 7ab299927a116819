package lua_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/state/lua"
	"github.com/millrace-io/millrace/internal/testing/redistest"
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
	redis := startRedis(t)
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
		theirs, ours := comparable(redis.do(t, "EVAL", helpers+line, "0")), comparable(value(helpers+line))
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

// client is a connection to a real Redis.
type client struct {
	net.Conn
	replies *bufio.Reader
}

// do sends a command whose reply is a string or an error.
func (c *client) do(t *testing.T, args ...string) string {
	t.Helper()
	request := fmt.Appendf(nil, "*%d\r\n", len(args))
	for _, arg := range args {
		request = fmt.Appendf(request, "$%d\r\n%s\r\n", len(arg), arg)
	}
	if _, err := c.Write(request); err != nil {
		t.Fatal(err)
	}
	head, err := c.replies.ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	head = strings.TrimSuffix(head, "\r\n")
	length, err := strconv.Atoi(head[1:])
	if head[0] != '$' || err != nil {
		return head
	}
	text := make([]byte, length+2)
	if _, err := io.ReadFull(c.replies, text); err != nil {
		t.Fatal(err)
	}
	return string(text[:length])
}

// startRedis runs a real Redis for the test.
func startRedis(t *testing.T) *client {
	t.Helper()
	conn := redistest.Dial(t)
	redis := &client{conn, bufio.NewReader(conn)}
	if !strings.Contains(redis.do(t, "INFO", "server"), "redis_version:7.0.") {
		t.Skip("redis-server is not 7.0, for which the differences are noted")
	}
	return redis
}
