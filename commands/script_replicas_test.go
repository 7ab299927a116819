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
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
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
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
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

// A script from an older log produces the same result as it originally did.
func TestScriptsOfOldLogs(t *testing.T) {
	for _, row := range []struct {
		name       string
		call       []string
		was, since string // at level 2 and 3
	}{
		{"what is no number, as bits", []string{"EVAL", "return {struct.unpack('>I4', struct.pack('>d', tonumber('nan')))}", "0"}, ":2146959360", ":4294443008"},
		{"os.clock", []string{"EVAL", "for i = 1, 1000 do end return os.clock() > 2e-5", "0"}, "$-1", ":1"},
		{"two wrong arguments", []string{"EVAL", "return {pcall(math.fmod, {}, {})}", "0"}, "argument #1", "argument #2"},
		{"quotes in the first line", []string{"EVAL", "#!lua flags='no-writes'\nreturn 1", "0"}, "-ERR Quotes", ":1"},
		{"quotes in the first line of a library", []string{"FUNCTION", "LOAD", "#!lua name='lib'\nredis.register_function('f', function() end)"}, "-ERR Quotes", "lib"},
		{"MEMORY USAGE", []string{"EVAL", "redis.call('set', 'k', 'v') return redis.pcall('memory', 'usage', 'k')", "0"}, "-ERR This Redis command is not allowed from script", ":"},
		{"a number outside its limits", []string{"EVAL", "return redis.pcall('xq.set', 's', 'maxlen', '-1')", "0"}, "out of range\r\n", "not '-1'"},
		{"no number of IDs", []string{"EVAL", "return redis.pcall('xq.touch', 's', 'g', 'c', 'ids', '0', '1-0')", "0"}, "integer\r\n", "not '0'"},
		{"no mode of XQ.NACK", []string{"EVAL", "return redis.pcall('xq.nack', 's', 'g', 'c', 'never', 'ids', '1', '1-0')", "0"}, "FATAL\r\n", "not 'never'"},
		{"COMMAND", []string{"EVAL", "return redis.pcall('command', 'info', 'nix')", "0"}, "-ERR This Redis command is not allowed from script", "*1"},
	} {
		for level, want := range map[uint32]string{2: row.was, 3: row.since} {
			if got := applierAt(level).do(row.call...); !strings.Contains(got, want) {
				t.Errorf("%s, level %d: %q, want %q", row.name, level, got, want)
			}
		}
	}
}

// A copied group can write dead letters to a key that the user may not write. An older log may contain such copies, because scripts
// were allowed to make them at that level.
func TestScriptsOfOldLogsCopyGroupsWithDeadLetters(t *testing.T) {
	users := commands.NewUsers(commandstest.Table())
	users.Put("ann", "on nopass ~{x}copy %R~{x}jobs +@all")
	for level, want := range map[uint32]string{2: ":1\r\n", 3: "-ERR ACL failure in script: No permissions to access a key"} {
		a := applierAt(level)
		for _, command := range []string{"XADD {x}jobs 1-0 f v", "XGROUP CREATE {x}jobs g 0", "XQ.SET {x}jobs GROUP g ACKWAIT 1000 DEADLETTER 1 {x}letters"} {
			a.do(strings.Fields(command)...)
		}
		r := a.request("EVAL", "return redis.call('copy', '{x}jobs', '{x}copy')", "0")
		r.Note = commands.ScriptNote(users.Named("ann"), false)
		if reply := string(a.apply(r)); !strings.HasPrefix(reply, want) {
			t.Errorf("level %d: %q", level, reply)
		}
	}
}

// Below level 4, a script could reveal the entries of a stream that its user may only write to.
func TestScriptsOfLevel3ReadWithoutReadPermission(t *testing.T) {
	users := commands.NewUsers(commandstest.Table())
	users.Put("ann", "on nopass %W~{x}jobs ~{x}dead +@all")
	for call, was := range map[string]string{
		"'xq.set', '{x}jobs', 'group', 'g', 'ackwait', 1000, 'deadletter', 1, '{x}dead'": "+OK",
		"'xclaim', '{x}jobs', 'g', 'c', 0, '1-0', 'force'":                               "secret",
	} {
		for level, want := range map[uint32]string{3: was, 4: "-ERR ACL failure in script: No permissions to access a key"} {
			a := applierAt(level)
			a.do(strings.Fields("XADD {x}jobs 1-0 f secret")...)
			a.do(strings.Fields("XGROUP CREATE {x}jobs g 0")...)
			r := a.request("EVAL", "return redis.call("+call+")", "0")
			r.Note = commands.ScriptNote(users.Named("ann"), false)
			if reply := string(a.apply(r)); !strings.Contains(reply, want) {
				t.Errorf("%s, level %d: %q", call, level, reply)
			}
		}
	}
}

// Level 4 corrects these results. A script of level 3 may have stored the old ones.
func TestScriptsOfLevel3(t *testing.T) {
	for _, row := range []struct{ name, script, was, since string }{
		{"GROUPIDLE below ACKWAIT", "return redis.pcall('xq.set', 's', 'group', 'g', 'ackwait', 90000, 'groupidle', 80000)", "range: GROUPIDLE is longer than ACKWAIT, not '80000'", "must be greater"},
		{"SCAN with an unknown type", "return redis.pcall('scan', 0, 'type', 'foo')", "-ERR unknown type name 'foo'", "*0"},
		{"a repeated BY", "return redis.pcall('geosearch', 'g', 'fromlonlat', 0, 0, 'byradius', 1, 'm', 'byradius', 2, 'm')", "-ERR syntax", "*0"},
		{"a repeated BY that stores", "return redis.pcall('geosearchstore', 'd', 'g', 'fromlonlat', 0, 0, 'byradius', 1, 'm', 'byradius', 2, 'm')", "-ERR syntax", ":0"},
		{"the keys of a repeated STORE", "return #redis.call('command', 'getkeys', 'georadius', 'g', 0, 0, 1, 'm', 'store', 'a', 'store', 'b')", ":2", ":3"},
		{"dead letters in another slot", "return redis.pcall('xq.set', 's', 'group', 'g', 'ackwait', 1000, 'deadletter', 5, 's-dlq')", "same slot\r\n", "'{s}-dlq'"},
		{"a page of XQ.SCHEDULED", "for i = 1, 3 do redis.call('xq.schedule', 's', i, 'at', 9e12, '*', 'f', 'v') end " +
			"return #redis.call('xq.scheduled', 's', '-', '+', 'count', 2)", ":2", ":3"},
	} {
		for level, want := range map[uint32]string{3: row.was, 4: row.since} {
			if got := applierAt(level).do("EVAL", row.script, "0"); !strings.Contains(got, want) {
				t.Errorf("%s, level %d: %q, want %q", row.name, level, got, want)
			}
		}
	}
}

func TestScriptCannotStoreInAForbiddenKey(t *testing.T) {
	users := commands.NewUsers(commandstest.Table())
	users.Put("ann", "on nopass ~shop:* +@all")
	a := newApplier()
	r := a.request("EVAL", "return redis.call('georadius', 'shop:g', 0, 0, 1, 'm', 'store', 'shop:d', 'store', 'bank:ledger')", "0")
	r.Note = commands.ScriptNote(users.Named("ann"), false)
	if reply := string(a.apply(r)); !strings.HasPrefix(reply, "-ERR ACL failure in script") {
		t.Errorf("got %q", reply)
	}
}
