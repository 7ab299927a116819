package commands_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/resp/wire"
)

// A script can store what it reads, so it must read the same values on a replica that started from a snapshot and on one that has
// served reads.
func TestScriptsReadTheSameOnAllReplicas(t *testing.T) {
	a := newApplier()
	for i := range 30 {
		a.do("APPEND", "text", strings.Repeat("x", 10+i))
		a.do("ZADD", "scores", fmt.Sprint(i), fmt.Sprint(i))
		a.do("RPUSH", "list", fmt.Sprint(i))
		a.do("HSET", "hash", fmt.Sprint(i), "v")
		a.do("SADD", "set", fmt.Sprint(i), "v")
		a.do("XADD", "stream", fmt.Sprint(i+1), "f", "v")
	}
	a.do("HPEXPIRE", "hash", "60000", "FIELDS", "1", "7")
	a.do("XGROUP", "CREATE", "stream", "group", "$")
	a.do("XGROUP", "CREATECONSUMER", "stream", "group", "consumer")
	var snapshot sectionList
	if err := a.machine.View().Snapshot(&snapshot); err != nil {
		t.Fatal(err)
	}
	b := commands.NewMachine(a.table, 16, slog.New(slog.DiscardHandler))
	b.AtLevel(a.table.Level())
	if err := b.Restore(&snapshot); err != nil {
		t.Fatal(err)
	}
	a.now += 5000
	if _, _, err := a.machine.Read(a.request("XREADGROUP", "GROUP", "group", "consumer", "STREAMS", "stream", ">"), a.now, false, nil); err != nil {
		t.Fatal(err)
	}
	for _, cmd := range a.table.Commands() {
		for _, called := range append([]*commands.Command{cmd}, cmd.Sub...) {
			if called.Class != commands.Read || called.Sub != nil {
				continue
			}
			for _, key := range []string{"text", "scores", "list", "hash", "set", "stream"} {
				name := strings.ReplaceAll(called.FullName(), "|", " ")
				for _, rest := range []string{"", " 7", " 0 -1", " 0 9 WITHSCORES", " 1 2 3", " group", " - +", " group - + 9", " FULL", " " + key} {
					r := a.request("EVAL", "return redis.pcall(unpack(ARGV))", "0")
					for _, word := range strings.Fields(name + " " + key + rest) {
						r.Args = append(r.Args, []byte(word))
					}
					r.Proto = wire.RESP3
					want := string(a.apply(r))
					b.Begin(a.index, a.now)
					if got, _ := b.Apply(r, 0, nil); string(got) != want {
						t.Errorf("%s %s%s: %.200q on one replica, %.200q on the other", name, key, rest, want, got)
					}
				}
			}
		}
	}
}

// Replicas that run the previous version lack the commands of the newest level.
func TestScriptsDoNotFindCommandsOfLaterLevels(t *testing.T) {
	for _, script := range []string{"return redis.call('rpush', 'k')", "return redis.call('rpush', 'k', 'v')", "return redis.acl_check_cmd('rpush', 'k', 'v')"} {
		if reply := applierAt(1).do("EVAL", script, "0"); !strings.Contains(reply, "ERR Unknown Redis command") && !strings.Contains(reply, "ERR Invalid command") {
			t.Errorf("%s: %q", script, reply)
		}
	}
}

// A long read is retried on a view, with the same result.
func TestLongScriptsReadOtherDatabases(t *testing.T) {
	a := newApplier()
	a.do("EVAL", "redis.call('select', 3) redis.call('set', 'k', 'there')", "0")
	const script = "redis.call('select', 3) for i = 1, 1e6 do end return redis.call('get', 'k')"
	a.do("SCRIPT", "LOAD", script)
	for _, r := range []commands.Request{a.request("EVAL_RO", script, "0"), a.request("EVALSHA_RO", "a"+strings.Repeat("0", 39), "0")} {
		if string(r.Args[0]) == "EVALSHA_RO" {
			r.Args[1] = []byte(strings.Trim(a.do("SCRIPT", "LOAD", script)[5:], "\r\n"))
		}
		if _, _, err := a.machine.Read(r, a.now, false, nil); err != commands.ErrLong {
			t.Fatal(err)
		}
		if reply := string(a.machine.View().Read(r, a.now, nil)); reply != "$5\r\nthere\r\n" {
			t.Errorf("%s: %q", r.Args[0], reply)
		}
	}
}

// A panic in a command is fatal to the node if the state has changed. It must not be fatal in a script that has changed nothing, or
// the node would crash on every start.
func TestPanicInScriptBeforeAnyChange(t *testing.T) {
	eval := *commandstest.Table().Lookup([]byte("eval"))
	a := newApplier()
	a.table = commands.NewTableOf([]*commands.Command{&eval, {Name: "broken", Arity: 1, Class: commands.Read, Run: func(*commands.Call) error { panic("broken") }}})
	a.machine = commands.NewMachine(a.table, 1, slog.New(slog.DiscardHandler))
	a.machine.AtLevel(2)
	defer func() {
		if recover() == nil || a.machine.Changed() {
			t.Errorf("changed: %v", a.machine.Changed())
		}
	}()
	a.do("EVAL", "return redis.call('broken')", "0")
}

// An open view, for a snapshot or a long read, makes writes more expensive on one replica. Scripts must not observe that.
func TestScriptsTakeTheSameStepsBesideAView(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	for _, call := range []string{
		"'setbit', 'text', 7, 1", "'setrange', 'text', 7, 'x'", "'append', 'text', 'x'", "'bitfield', 'text', 'set', 'u8', 0, 1", "'incrby', 'number', 1",
		"'rpush', 'list', 1", "'lset', 'list', 0, 'y'", "'hset', 'hash', 'f', 1", "'sadd', 'set', 'a'", "'zadd', 'scores', 2, 'a'", "'xadd', 'stream', '*', 'f', 'v'",
	} {
		var replies [2]string
		for i := range replies {
			a := newApplier()
			a.do("EVAL", "redis.call('setrange', 'text', 1e6, 'x') redis.call('set', 'number', 1) for i = 1, 1000 do redis.call('rpush', 'list', i) "+
				"redis.call('hset', 'hash', i, i) redis.call('sadd', 'set', i) redis.call('zadd', 'scores', i, i) redis.call('xadd', 'stream', i, 'f', 'v') end", "0")
			if i == 1 {
				a.machine.View()
			}
			replies[i] = a.do("EVAL", "redis.call("+call+") return tostring(os.clock() * 1e8)", "0")
		}
		if replies[0] != replies[1] {
			t.Errorf("%s: %q steps, beside a view %q", call, replies[0], replies[1])
		}
	}
}

// Scripts may call exactly the commands that Redis allows.
func TestScriptsMayCallWhatRedisLetsThem(t *testing.T) {
	a := newApplier()
	for _, cmd := range a.table.Commands() {
		for _, called := range append([]*commands.Command{cmd}, cmd.Sub...) {
			name := called.FullName()
			if called.Sub != nil || name == "slowlog|reset" { // it would change only one node
				continue
			}
			r := a.request("EVAL", "return redis.pcall(unpack(ARGV))", "0")
			for word := range strings.SplitSeq(name, "|") {
				r.Args = append(r.Args, []byte(word))
			}
			for len(r.Args) < 3+max(called.Arity, -called.Arity) {
				r.Args = append(r.Args, []byte("1"))
			}
			reply := string(a.apply(r))
			allowed := called.Flags&commands.NoScript == 0 || name == "wait" || name == "waitaof" // since Redis 7.2
			if strings.Contains(reply, "not allowed from script") == allowed {
				t.Errorf("%s: %q", name, reply)
			}
		}
	}
}
