package commands_test

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/resp/wire"
)

// A scan over many keys or long names does not hold the partition lock. It runs to completion on a view.
func TestLongWalksGoToAView(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	for _, row := range []struct {
		name      string
		keys, pad int
		args      []string
		deferred  bool
	}{
		{"few keys", 100, 0, []string{"KEYS", "*"}, false},
		{"many keys", 10_001, 0, []string{"KEYS", "*"}, true},
		{"many keys, none of which matches", 10_001, 0, []string{"KEYS", "x"}, true},
		{"long names", 20, 100 << 10, []string{"KEYS", "*"}, true},
		{"long names that don't match", 20, 100 << 10, []string{"KEYS", "x"}, false},
		{"scan of many keys", 10_001, 0, []string{"SCAN", "0", "COUNT", "10000"}, false},
		{"scan of long names", 20, 100 << 10, []string{"SCAN", "0", "COUNT", "20"}, true},
	} {
		t.Run(row.name, func(t *testing.T) {
			table := commandstest.Table()
			m := commands.NewMachine(table, 1, slog.New(slog.DiscardHandler))
			m.Begin(1, 1000)
			pad := strings.Repeat("n", row.pad)
			for i := range row.keys {
				args := [][]byte{[]byte("XADD"), fmt.Append(nil, "k", i, pad), []byte("1-0"), []byte("f"), []byte("v")}
				m.Apply(commands.Request{Command: table.Lookup(args[0]), Args: args, Proto: wire.RESP2}, uint32(i), nil)
			}
			r := commands.Request{Command: table.Lookup([]byte(row.args[0])), Proto: wire.RESP2}
			for _, a := range row.args {
				r.Args = append(r.Args, []byte(a))
			}
			before := []byte("+OK\r\n") // the reply of the preceding command
			out, _, err := m.Read(r, 1000, false, before)
			if deferred := errors.Is(err, commands.ErrLong); deferred != row.deferred {
				t.Fatalf("put off: %v, %v", deferred, err)
			}
			if row.deferred && string(out) != string(before) {
				t.Errorf("left %d bytes behind", len(out)-len(before))
			}
			whole := parseReply(t, bufio.NewReader(bytes.NewReader(m.View().Read(r, 1000, nil)))).([]any)
			if row.args[0] == "SCAN" {
				whole = whole[1].([]any)
			}
			want := min(row.keys, 10_000) // SCAN stops there, KEYS does not
			if row.args[0] == "KEYS" {
				want = row.keys
				if row.args[1] == "x" {
					want = 0
				}
			}
			if len(whole) != want {
				t.Errorf("%d names on a view, want %d", len(whole), want)
			}
		})
	}
}

// If the range shows that a read will be long, it moves to a view immediately. Building a partial reply only to discard it would stall
// an event loop.
func TestLongRangesArePutOffAtOnce(t *testing.T) {
	a := newApplier()
	for i := range 20_000 {
		a.do("XADD", "k", fmt.Sprint(i+1), "field", strings.Repeat("x", 100))
	}
	for i := range 100 { // each group's lag requires scanning many chunks
		a.do("XGROUP", "CREATE", "k", fmt.Sprint("g", i), "10000", "ENTRIESREAD", "10000")
	}
	for _, row := range []struct {
		args     []string
		deferred bool
	}{
		{[]string{"XRANGE", "k", "-", "+"}, true},
		{[]string{"XREVRANGE", "k", "+", "-"}, true},
		{[]string{"XRANGE", "k", "-", "+", "COUNT", "15000"}, true},
		{[]string{"XREAD", "STREAMS", "k", "0"}, true},
		{[]string{"XINFO", "GROUPS", "k"}, true},
		{[]string{"XINFO", "STREAM", "k", "FULL", "COUNT", "1"}, true},
		{[]string{"XINFO", "STREAM", "k"}, false},
		{[]string{"XRANGE", "k", "-", "+", "COUNT", "1000"}, false},
		{[]string{"XREAD", "MAXSIZE", "100000", "STREAMS", "k", "0"}, false},
	} {
		out, _, err := a.machine.Read(a.request(row.args...), a.now, false, nil)
		if deferred := errors.Is(err, commands.ErrLong); deferred != row.deferred {
			t.Errorf("%v: put off: %v", row.args, deferred)
		}
		if row.deferred && cap(out) > 10_000 {
			t.Errorf("%v: %d bytes were built in vain", row.args, cap(out))
		}
	}
}

// Hash reads with many fields or long values move to a view, and complete there.
func TestLongHashesGoToAView(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	a := newApplier()
	many := []string{"HSET", "many"}
	for i := range 100_001 {
		many = append(many, fmt.Sprint(i), "v")
	}
	a.do(many...)
	a.do("HSET", "long", "f", strings.Repeat("x", 2<<20), "g", "v")
	a.checkLongReads(t, []longRead{
		{"HGETALL many", 200_002}, {"HKEYS many", 100_001}, {"HVALS many", 100_001}, {"HRANDFIELD many 100001", 100_001}, {"HRANDFIELD many -100001 WITHVALUES", 200_002},
		{"HGETALL long", 4}, {"HVALS long", 2}, {"HMGET long g f", 2}, {"HSCAN long 0", 2}, {"HRANDFIELD long 2 WITHVALUES", 4},
		{"HLEN many", 0}, {"HGET many 7", 0}, {"HSCAN many 0 COUNT 20000", 0}, {"HRANDFIELD many 10", 0}, {"HKEYS long", 0}, {"HSTRLEN long f", 0},
	})
	if got := a.do("HRANDFIELD", "many", "-2000000"); !strings.HasPrefix(got, "-ERR value is out of range") {
		t.Errorf("applied, HRANDFIELD has %.40q", got)
	}
}

// The same applies to sets, including sets that a command only scans.
func TestLongSetsGoToAView(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	a := newApplier()
	many := []string{"SADD", "many"}
	for i := range 100_001 {
		many = append(many, fmt.Sprint(i))
	}
	a.do(many...)
	a.do("SADD", "few", "7", "x")
	a.checkLongReads(t, []longRead{
		{"SMEMBERS many", 100_001}, {"SRANDMEMBER many 100001", 100_001}, {"SUNION few many", 100_002}, {"SDIFF many few", 100_000}, {"SINTER many many", 100_001},
		{"SCARD many", 0}, {"SISMEMBER many 7", 0}, {"SSCAN many 0 COUNT 20000", 0}, {"SRANDMEMBER many 10", 0}, {"SINTER many few", 0}, {"SDIFF few many", 0},
		{"SINTERCARD 2 many few", 0},
	})
}

// The same applies to bit operations on a long string, and to LCS of two moderately long strings.
func TestLongStringScansGoToAView(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	a := newApplier()
	a.do("SETBIT", "long", fmt.Sprint(20<<23), "1")
	a.do("SETRANGE", "text", "2000", "x")
	const script = "return redis.call('lcs', 'text', 'text', 'len')"
	a.do("EVAL_RO", script, "0")
	for _, row := range []struct {
		args []string
		want string // the reply on a view; empty if the read is not deferred
	}{
		{[]string{"BITCOUNT", "long"}, ":1\r\n"}, {[]string{"BITPOS", "long", "1"}, fmt.Sprintf(":%d\r\n", 20<<23)}, {[]string{"LCS", "text", "text", "LEN"}, ":2001\r\n"},
		{[]string{"EVAL_RO", script, "0"}, ":2001\r\n"},
		{[]string{"BITCOUNT", "long", "0", "1000000"}, ""}, {[]string{"GETBIT", "long", "7"}, ""}, {[]string{"LCS", "text", "none"}, ""},
	} {
		r := a.request(row.args...)
		_, _, err := a.machine.Read(r, a.now, false, nil)
		if deferred := errors.Is(err, commands.ErrLong); deferred != (row.want != "") {
			t.Errorf("%v: put off: %v", row.args, deferred)
		}
		if row.want == "" {
			continue
		}
		if got := a.machine.View().Read(r, a.now, nil); string(got) != row.want {
			t.Errorf("%v: %q on a view", row.args, got)
		}
	}
}

func TestLongSortedSetsGoToAView(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	a := newApplier()
	many := []string{"ZADD", "many"}
	for i := range 100_001 {
		many = append(many, fmt.Sprint(i%7), fmt.Sprint(i))
	}
	a.do(many...)
	a.do("ZADD", "few", "1", "7", "1", "x")
	a.do("ZADD", "long", "1", strings.Repeat("x", 2<<20), "2", "y")
	a.checkLongReads(t, []longRead{
		{"ZRANGE many 0 -1", 100_001}, {"ZRANGE many -inf +inf BYSCORE WITHSCORES", 200_002}, {"ZREVRANGE many 0 100000", 100_001}, {"ZRANDMEMBER many 100001 WITHSCORES", 200_002},
		{"ZUNION 2 few many", 100_002}, {"ZDIFF 2 many few", 100_000}, {"ZRANGE long 0 -1 WITHSCORES", 4}, {"ZSCAN long 0", 2},
		{"ZCARD many", 0}, {"ZCOUNT many 1 5", 0}, {"ZRANGE many 5000 5010", 0}, {"ZRANGE many 3 5 BYSCORE LIMIT 100 10", 0}, {"ZRANK many 77", 0},
		{"ZINTER 2 many few", 0}, {"ZDIFF 2 few many", 0}, {"ZINTERCARD 2 many few", 0}, {"ZSCAN many 0 COUNT 20000", 0}, {"ZRANDMEMBER many 10", 0},
	})
}

// longRead is a read and the number of elements in its reply, or 0 if it is never deferred.
type longRead struct {
	command string
	n       int
}

// checkLongReads checks that reads are deferred while they hold the partition lock, and complete on a view.
func (a *applier) checkLongReads(t *testing.T, reads []longRead) {
	t.Helper()
	for _, row := range reads {
		r := a.request(strings.Fields(row.command)...)
		_, _, err := a.machine.Read(r, a.now, false, nil)
		if deferred := errors.Is(err, commands.ErrLong); deferred != (row.n > 0) {
			t.Errorf("%s: put off: %v", row.command, deferred)
		}
		if row.n == 0 {
			continue
		}
		var reply []byte
		end := a.machine.View().Read(r, a.now, func(part []byte) bool {
			reply = append(reply, part...)
			return true
		})
		list, _ := parseReply(t, bufio.NewReader(bytes.NewReader(append(reply, end...)))).([]any)
		if len(list) != row.n {
			t.Errorf("%s: %d elements on a view, want %d", row.command, len(list), row.n)
		}
	}
}
