package commands_test

import (
	"bytes"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// A script is replayed on every start, so one that runs forever or exhausts memory would take the node down permanently.
func TestScriptsAreLimited(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	const doubled = "local t = {} for i = 1, 40 do t = {t, t} end "
	for _, test := range []struct{ name, script string }{
		{"a table many times in a reply", doubled + "return t"},
		{"a long text many times in a reply", "local s, t = string.rep('x', 2^26), {} for i = 1, 7000 do t[i] = s end return t"},
		{"a long text many times in a command", "local s, t = string.rep('x', 2^26), {} for i = 1, 7000 do t[i] = s end return redis.call('exists', unpack(t))"},
	} {
		t.Run(test.name, func(t *testing.T) {
			reply := newApplier().do("EVAL", test.script, "0")
			if !strings.HasPrefix(reply, "-ERR not enough memory") && !strings.HasPrefix(reply, "-ERR the script has taken as many steps") {
				t.Errorf("%.100q", reply)
			}
		})
	}
}

// A script is charged steps for the data that a command scans, even if the reply is short.
func TestScriptsPayForWhatCommandsScan(t *testing.T) {
	suite.Heavy(t, suite.Trials, "scans millions of elements; TestScriptsAreLimited checks the same limit")
	a := newApplier()
	const fill = "for i = 1, 20000 do redis.call('set', i, '') redis.call('rpush', 'list', i) redis.call('sadd', 'set', i) end redis.call('setrange', 'long', 5e6, 'x') redis.call('setrange', 'scale', 200, 'x') " +
		"redis.call('zadd', 'scores', 1, 'a', 2, 'b') for i = 1, 2e5 do redis.call('zadd', 'scores', i, i) end " +
		"redis.call('xgroup', 'create', 'stream', 'group', 0, 'mkstream') for i = 1, 20000 do redis.call('xadd', 'stream', i, 'f', 'v') end " +
		"redis.call('xreadgroup', 'group', 'group', 'one', 'count', 20000, 'streams', 'stream', '>')"
	if reply := a.do("EVAL", fill, "0"); reply != "$-1\r\n" {
		t.Fatal(reply)
	}
	for _, call := range []string{
		"'keys', 'nothing'", "'scan', 0, 'match', 'nothing', 'count', 10000", "'setrange', 'long', 6e6, 'y'", "'bitcount', 'long'", "'bitpos', 'long', 1",
		"'bitop', 'not', 'other', 'long'", "'lcs', 'scale', 'scale', 'len'", "'zrangestore', 'other', 'scores', 0, -1",
		"'zscan', 'scores', 0, 'match', 'nothing', 'count', 10000", "'sort', 'scores', 'alpha', 'limit', 0, 0", "'zdiff', 2, 'scores', 'scores'", "'zintercard', 2, 'scores', 'scores'", "'zdiffstore', 'other', 2, 'scores', 'scores'",
		"'lpos', 'list', 'nothing'", "'lrem', 'list', 0, 'nothing'", "'linsert', 'list', 'before', 'nothing', 'x'",
		"'sdiff', 'set', 'set'", "'sintercard', 2, 'set', 'set'", "'sdiffstore', 'other', 'set', 'set'",
		"'xpending', 'stream', 'group', 'idle', 1e9, '-', '+', 1", "'xautoclaim', 'stream', 'group', 'two', 1e9, 0, 'count', 1e6",
	} {
		r := a.request("EVAL", "local before = os.clock() redis.call("+call+") return (os.clock() - before) * 1e8", "0")
		if steps, _ := strconv.Atoi(strings.Trim(string(a.apply(r)), ":\r\n")); steps < 15000 {
			t.Errorf("%s takes %d steps", call, steps)
		}
	}
}

// Each replica builds the function tables independently. A script that iterates over them must see the same order everywhere, which
// the golden file records.
func TestScriptsSeeOneOrderOfFunctions(t *testing.T) {
	path := filepath.Join("testdata", "script_functions.golden")
	const script = `local seen = {}
		for _, name in ipairs({'redis', 'server', 'cjson', 'string', 'math', '_G'}) do
			for k in pairs(_G[name]) do seen[#seen + 1] = name .. '.' .. k .. '\n' end
		end
		return table.concat(seen)`
	_, got, _ := strings.Cut(newApplier().do("EVAL", script, "0"), "\r\n") // after the length
	got = strings.TrimSuffix(got, "\r\n")
	// The transcript tests define this flag.
	if update := flag.Lookup("update"); update != nil && update.Value.String() == "true" {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if got != string(want) {
		t.Errorf("another order than in %s:\n%s", path, got)
	}
}

// A client may repeatedly try to load libraries whose functions already exist.
func TestRefusedLibrariesTakeNoMemory(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	const size, maxCached = 64 << 10, 24 // source size, and how many libraries may be cached (each holds its source and a copy for its functions)
	a := newApplier()
	load := func(i int) string {
		return a.do("FUNCTION", "LOAD", fmt.Sprintf("#!lua name=lib%d\nredis.register_function('f', function() end) --%s", i, strings.Repeat("x", size)))
	}
	if reply := load(0); reply[0] == '-' {
		t.Fatal(reply)
	}
	before := heapBytes()
	for i := range 200 {
		if reply := load(i + 1); !strings.HasPrefix(reply, "-ERR Function f already exists") {
			t.Fatal(reply)
		}
		if i%10 > 0 {
			continue
		}
		if now := heapBytes(); now > before+2*size*maxCached {
			t.Fatalf("%d refused libraries take %d bytes", i+1, now-before)
		}
	}
}

// redis.log writes each line to the server log once, and a script cannot fill the disk with log lines.
func TestScriptsWriteToTheLog(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	a := newApplier()
	var out bytes.Buffer
	a.machine = commands.NewMachine(a.table, 16, slog.New(slog.NewTextHandler(&out, nil)))
	a.machine.AtLevel(a.table.Level())
	written := func(script string, discarded bool) string {
		out.Reset()
		r := a.request("EVAL", script, "0")
		r.DiscardReply = discarded
		a.apply(r)
		return out.String()
	}

	const hostile = `redis.log(redis.LOG_WARNING, 'stock\nlevel=ERROR', 7, {}, 'left')`
	if got := written(hostile, false); !strings.Contains(got, `level=WARN msg="message from script" code=script-log text="stock\nlevel=ERROR 7 left" script=`) || strings.Count(got, "\n") != 1 {
		t.Errorf("a line: %s", got)
	}
	if got := written(hostile, true); got != "" {
		t.Errorf("on a node that was not asked: %s", got)
	}
	if got := written("redis.log(redis.LOG_DEBUG, 'x')", false); got != "" {
		t.Errorf("below the level of the node: %s", got)
	}
	if got := written("for i = 1, 1000 do redis.log(redis.LOG_DEBUG, 'x') end redis.log(redis.LOG_WARNING, 'seen')", false); !strings.Contains(got, "seen") {
		t.Errorf("after many lines below the level of the node: %q", got)
	}
	if got := written("redis.log(redis.LOG_NOTICE, 'before') error('x')", false); !strings.Contains(got, "before") {
		t.Errorf("of a script that fails: %s", got)
	}
	if got := written("for i = 1, 100000 do redis.log(redis.LOG_NOTICE, string.rep('x', 5000)) end", false); strings.Count(got, "\n") != 100 || len(got) > 120_000 {
		t.Errorf("%d lines, %d bytes", strings.Count(got, "\n"), len(got))
	}
}

func TestPartitionsOfANodeCompileEachSourceOnce(t *testing.T) {
	const statements = 5000
	body := strings.Repeat("redis.call('get', 'k')\n", statements)
	for _, load := range [][]string{
		{"SCRIPT", "LOAD", body},
		{"FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() " + body + " end)"},
	} {
		a := newApplier()
		allocations := testing.AllocsPerRun(3, func() { // after a first run that does not count
			a.machine = commands.NewMachine(a.table, 16, slog.New(slog.DiscardHandler))
			a.machine.AtLevel(a.level)
			if reply := a.do(load...); commands.IsError([]byte(reply)) {
				t.Fatal(reply)
			}
		})
		if allocations > statements {
			t.Errorf("%s: a further partition makes %v allocations", load[0], allocations)
		}
	}
}
