package commands_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/resp/wire"
)

// applier runs commands on its own machine, each in a separate log entry.
type applier struct {
	machine        *commands.Machine
	table          *commands.Table
	level          uint32
	index          uint64
	now            int64
	out            []byte
	discardReplies bool                 // replies are discarded
	packer         *commandstest.Packer // stores the packs; nil if there are none
	stirs          bool                 // pack at random after each command
}

func newApplier() *applier { return applierAt(feature.Newest) }

// applierAt returns an applier whose log has that level.
func applierAt(level uint32) *applier {
	table := commandstest.Table()
	machine := commands.NewMachine(table, 16, slog.New(slog.DiscardHandler))
	machine.AtLevel(level)
	return &applier{table: table, level: level, now: commandstest.CoreTime, machine: machine}
}

func (a *applier) request(args ...string) commands.Request {
	r := commands.Request{Proto: wire.RESP2}
	for _, s := range args {
		r.Args = append(r.Args, []byte(s))
	}
	var err error
	if r.Command, err = a.table.Find(r.Args); err != nil {
		panic(err)
	}
	return r
}

// apply runs one command. The reply is valid until the next one.
func (a *applier) apply(r commands.Request) []byte {
	a.index++
	a.machine.Begin(a.index, a.now)
	r.DiscardReply = r.DiscardReply || a.discardReplies
	a.out, _ = a.machine.Apply(r, 0, a.out[:0])
	a.machine.Ready()
	if a.stirs {
		a.packer.Stir(a.machine)
	}
	return a.out
}

func (a *applier) do(args ...string) string { return string(a.apply(a.request(args...))) }

// Measures the state machine's share of an XADD: parse, look up, append, reply. A new stream is started every million entries, to
// limit memory usage.
func BenchmarkXAdd(b *testing.B) {
	for _, fields := range []int{1, 5} {
		b.Run(fmt.Sprintf("fields=%d/value=100B", fields), func(b *testing.B) {
			a := newApplier()
			args := []string{"XADD", "k", "*"}
			for i := range fields {
				args = append(args, fmt.Sprintf("field%d", i), string(bytes.Repeat([]byte("x"), 100)))
			}
			r := a.request(args...)
			b.SetBytes(int64(100 * fields))
			b.ReportAllocs()
			n := 0
			for b.Loop() {
				n++
				if n%1_000_000 == 0 {
					a.do("XTRIM", "k", "MAXLEN", "0")
				}
				a.apply(r)
			}
		})
	}
}

// Measures the life cycle of an entry in a group: add, deliver, acknowledge. A work queue may cost 5% more.
func BenchmarkGroupCycle(b *testing.B) {
	for i := range 4 {
		count, queue := []int{1, 100}[i/2], i%2 == 1
		b.Run(fmt.Sprintf("count=%d/queue=%v", count, queue), func(b *testing.B) {
			a := newApplier()
			a.do("XGROUP", "CREATE", "k", "g", "0", "MKSTREAM")
			if queue {
				a.do("XQ.SET", "k", "GROUP", "g", "ACKWAIT", "600000", "DEADLETTER", "5", "{k}.dead")
			}
			read := a.request("XREADGROUP", "GROUP", "g", "c", "COUNT", fmt.Sprint(count), "STREAMS", "k", ">")
			ack := a.request("XACK", "k", "g", "0")
			for range count - 1 {
				ack.Args = append(ack.Args, make([]byte, 0, 32))
			}
			add := a.request("XADD", "k", "MAXLEN", "~", "1000", "", "f", "v")
			b.ReportAllocs()
			id := uint64(0)
			for b.Loop() {
				for i := range count {
					id++
					add.Args[5] = strconv.AppendUint(add.Args[5][:0], id, 10)
					ack.Args[3+i] = strconv.AppendUint(ack.Args[3+i][:0], id, 10)
					a.apply(add)
				}
				a.apply(read)
				a.apply(ack)
			}
		})
	}
}

// Measures deliveries whose reply is discarded, as on other replicas and during replay. With MAXSIZE, the reply size must still be
// computed.
func BenchmarkDeliver(b *testing.B) {
	for _, replying := range []bool{true, false} {
		for _, size := range []string{"", "1000000"} {
			b.Run(fmt.Sprintf("heard=%v/maxsize=%s", replying, size), func(b *testing.B) {
				a := newApplier()
				for range 100 {
					a.do("XADD", "s", "*", "field", strings.Repeat("v", 100))
				}
				a.do("XGROUP", "CREATE", "s", "g", "0")
				read := []string{"XREADGROUP", "GROUP", "g", "c", "NOACK", "COUNT", "100", "STREAMS", "s", ">"}
				if size != "" {
					read = slices.Insert(read, 7, "MAXSIZE", size)
				}
				r, back := a.request(read...), a.request("XGROUP", "SETID", "s", "g", "0")
				r.DiscardReply = !replying
				b.ReportAllocs()
				for b.Loop() {
					a.apply(r)
					a.apply(back)
				}
			})
		}
	}
}

// XRANGE of 100 entries at random positions in a stream of 100,000.
func BenchmarkXRange(b *testing.B) {
	a := newApplier()
	for i := range 100_000 {
		a.do("XADD", "k", fmt.Sprint(i+1), "field", string(bytes.Repeat([]byte("x"), 100)))
	}
	var requests []commands.Request
	for i := range 100 {
		requests = append(requests, a.request("XRANGE", "k", fmt.Sprint(1+i*997), "+", "COUNT", "100"))
	}
	b.ReportAllocs()
	out, n := []byte(nil), 0
	for b.Loop() {
		n++
		out, _, _ = a.machine.Read(requests[n%len(requests)], a.now, false, out[:0])
	}
}

// A PEL of 100,000 entries. Only ten, at its end, are idle.
func BenchmarkFewIdle(b *testing.B) {
	const pending = 100_000
	a := newApplier()
	a.do("XGROUP", "CREATE", "k", "g", "0", "MKSTREAM")
	for i := range pending {
		a.do("XADD", "k", fmt.Sprint(i+1), "f", "v")
	}
	a.do("XREADGROUP", "GROUP", "g", "c", "STREAMS", "k", ">")
	for i := range 10 {
		a.do("XCLAIM", "k", "g", "c", "0", fmt.Sprint(pending-i), "IDLE", "100000", "JUSTID")
	}
	for _, args := range [][]string{
		{"XPENDING", "k", "g", "IDLE", "60000", "-", "+", "100"},
		{"XAUTOCLAIM", "k", "g", "c", "200000", "0", "COUNT", "100", "JUSTID"},
	} {
		b.Run(args[0], func(b *testing.B) {
			r := a.request(args...)
			b.ReportAllocs()
			out := []byte(nil)
			for b.Loop() {
				if r.Command.Class == commands.Log && !a.machine.Quiet(r, a.now) {
					b.Fatal("there was something to claim")
				}
				out, _, _ = a.machine.Read(r, a.now, false, out[:0])
			}
		})
	}
}

// Measures the state machine's share of a SET that overwrites a value, and of an INCR.
func BenchmarkString(b *testing.B) {
	for name, args := range map[string][]string{"SET/value=100B": {"SET", "k", string(make([]byte, 100))}, "INCR": {"INCR", "n"}} {
		b.Run(name, func(b *testing.B) {
			a := newApplier()
			r := a.request(args...)
			b.ReportAllocs()
			for b.Loop() {
				a.apply(r)
			}
		})
	}
}

// Acquires and releases a lock as client libraries do: SET NX PX, then a script that deletes the key if it still holds the client's
// token.
func BenchmarkLock(b *testing.B) {
	const release = `if redis.call("get", %[1]s[1]) == %[2]s[1] then return redis.call("del", %[1]s[1]) else return 0 end`
	a := newApplier()
	a.do("SET", "other lock", "token", "NX", "PX", "600000")
	hash := strings.Fields(a.do("SCRIPT", "LOAD", fmt.Sprintf(release, "KEYS", "ARGV")))[1]
	a.do("FUNCTION", "LOAD", "#!lua name=locks\nredis.register_function('unlock', function(keys, args) "+fmt.Sprintf(release, "keys", "args")+" end)")
	lock := a.request("SET", "lock", "token", "NX", "PX", "600000")
	for _, by := range [][]string{{"EVALSHA", hash}, {"FCALL", "unlock"}} {
		unlock := a.request(by[0], by[1], "1", "lock", "token")
		b.Run("by="+by[0], func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				a.apply(lock)
				if reply := a.apply(unlock); string(reply) != ":1\r\n" {
					b.Fatalf("unlock: %q", reply)
				}
			}
		})
	}
}

// Measures a rate limiter, and a script in the manner of job queues: local functions, packed options, and many commands on derived keys.
func BenchmarkScript(b *testing.B) {
	const limiter = `local calls = redis.call("INCR", KEYS[1])
		if calls == 1 then redis.call("PEXPIRE", KEYS[1], ARGV[1]) end
		return {calls, redis.call("PTTL", KEYS[1])}`
	const job = `local rcall = redis.call
		local function setting(name) return tonumber(rcall("HGET", KEYS[1], name)) or 10000 end
		local function store(key, opts) rcall("HMSET", key, "name", opts.name, "opts", cjson.encode(opts), "timestamp", ARGV[3]) end
		local function lock(key, opts) rcall("SET", key .. ":lock", opts.token, "PX", opts.duration) end
		local function unlock(key, opts) if rcall("GET", key .. ":lock") == opts.token then rcall("DEL", key .. ":lock") end end
		local function finish(key, id, opts)
			unlock(key, opts)
			rcall("LREM", KEYS[3], -1, id)
			rcall("ZADD", KEYS[4], tonumber(ARGV[3]) + setting("delay"), id)
		end
		local opts = cmsgpack.unpack(ARGV[2])
		local id = setting("id") .. ""
		local key = ARGV[1] .. id
		store(key, opts)
		rcall("LPUSH", KEYS[2], id)
		lock(key, opts)
		finish(key, rcall("RPOPLPUSH", KEYS[2], KEYS[3]), opts)
		return {rcall("HGETALL", key), id}`
	const options = "\x83\xa4name\xa4mail\xa5token\xb00123456789abcdef\xa8duration\xcd\x75\x30"
	for _, c := range []struct {
		name, source string
		args         []string
	}{
		{"limiter", limiter, []string{"1", "limit:000000000123", "600000"}},
		{"job", job, []string{"4", "jobs:mail:meta", "jobs:mail:wait", "jobs:mail:active", "jobs:mail:done", "jobs:mail:", options, "1700000000000"}},
	} {
		b.Run("script="+c.name, func(b *testing.B) {
			a := newApplier()
			hash := strings.Fields(a.do("SCRIPT", "LOAD", c.source))[1]
			r := a.request(append([]string{"EVALSHA", hash}, c.args...)...)
			b.ReportAllocs()
			for b.Loop() {
				if reply := a.apply(r); reply[0] != '*' {
					b.Fatalf("reply: %q", reply)
				}
			}
		})
	}
}
