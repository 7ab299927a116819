package commands_test

import (
	"strconv"
	"strings"
	"testing"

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
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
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
