package commands_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/resp/wire"
)

// eventScripts are command sequences on empty databases, whose events are compared with those of a real Redis. They omit a quirk of
// Redis 7.0, in which XREADGROUP, XCLAIM and XAUTOCLAIM create no consumer if they find nothing. testdata/notify.txt covers those
// cases.
var eventScripts = map[string][]string{
	"set": {"SET k v", "SET k v", "SET k v NX", "SET m v XX", "SET k v EX 100", "SET k v KEEPTTL", "SET m v PX 100000", "SET k v GET", "SET q v GET",
		"SET k v EXAT 4000000000", "SETNX k v", "SETNX n v", "SETEX k 10 v", "PSETEX p 10000 v", "GETSET k v", "GETSET new v", "MSET a 1 b 2 a 3",
		"MSETNX a 1 c 2", "MSETNX x 1 y 2", "SET k v EX x", "SET k"},
	"strings": {"APPEND a x", "APPEND a y", "APPEND a ''", "SETRANGE r 2 ab", "SETRANGE r 0 ''", "SETRANGE none 0 ''", "INCR i", "INCR i", "DECR i", "INCRBY i 5",
		"DECRBY j 5", "INCRBYFLOAT i 1.5", "INCRBYFLOAT f 1", "INCR a", "INCRBY i x"},
	"get": {"SET k v", "GET k", "GET none", "GETDEL k", "GETDEL k", "MGET a k b", "SET k v", "GETEX k", "GETEX k EX 100", "GETEX k PERSIST", "GETEX k PERSIST",
		"GETEX none EX 5", "GETEX k PXAT 4000000000000", "GETEX k EXAT 1", "STRLEN none", "GETRANGE none 0 1", "SUBSTR none 0 1"},
	"del": {"MSET a 1 b 2 c 3", "DEL a none b a", "UNLINK c none", "DEL none"},
	"looks": {"EXISTS none also", "TOUCH none", "TYPE none", "TTL none", "PTTL none", "EXPIRETIME none", "PEXPIRETIME none", "DUMP none", "OBJECT ENCODING none",
		"MEMORY USAGE none", "SCAN 0", "KEYS *", "RANDOMKEY", "DBSIZE", "WATCH none", "UNWATCH"},
	"expire": {"EXPIRE none 5", "SET k v", "EXPIRE k 100", "PEXPIRE k 200000 GT", "EXPIRE k 100 GT", "EXPIREAT k 4000000000", "PEXPIREAT k 4000000000000 NX",
		"PERSIST k", "PERSIST k", "PERSIST none", "EXPIRE k -1", "SET k v", "EXPIREAT k 1", "SET k v", "PEXPIRE k 0", "SET k v", "EXPIRE k 5 NX", "EXPIRE k 5 NX"},
	"rename": {"RENAME none x", "SET a 1", "RENAME a b", "SET a 1 EX 100", "RENAME a b", "RENAME b b", "RENAMENX b c", "SET d 1", "RENAMENX c d", "RENAMENX none d",
		"XADD s 1-1 f v", "RENAME s c", "RENAME d c"},
	"copy": {"COPY none x", "SET a 1", "COPY a b", "COPY a b", "COPY a b REPLACE", "COPY a a DB 1", "COPY a b DB 1", "COPY a b DB 1 REPLACE", "XADD s 1-1 f v", "COPY s t",
		"EXPIRE a 100", "COPY a c"},
	"move":    {"MOVE none 1", "SET a 1", "MOVE a 1", "SET a 2", "MOVE a 1", "SELECT 1", "EXPIRE a 100", "MOVE a 2", "DEL a", "SELECT 2", "DEL a"},
	"flush":   {"SET a 1", "XADD s 1-1 f v", "SWAPDB 0 1", "SET a 1", "FLUSHDB", "SELECT 1", "DEL a", "FLUSHALL", "SET a 1"},
	"restore": {"RESTORE a 0 %dump", "RESTORE a 0 %dump", "RESTORE a 0 %dump REPLACE", "RESTORE b 1000 %dump", "RESTORE a 1 %dump REPLACE ABSTTL", "RESTORE none 1 %dump ABSTTL"},
	"wrong types": {"XADD s 1-1 f v", "GET s", "APPEND s v", "INCR s", "SET s v", "XADD s 2-1 f v", "XLEN s", "XADD t 1-1 f v", "GETSET t v", "MSET t v", "SET u v GET",
		"XADD v 1-1 f v", "SET v x GET", "SETEX v 100 x", "SETRANGE v 0 y"},
	"sets": {"SADD s a b", "SADD s a", "SADD s a c", "SREM s x", "SREM s a x", "SREM s b c", "SREM s a", "SADD s a b", "SMOVE s t a", "SMOVE s t a", "SMOVE s s b",
		"SADD t b", "SMOVE s t b", "SMOVE none t b", "SCARD none", "SMEMBERS none", "SISMEMBER none a", "SMISMEMBER none a", "SADD str a", "SET str x", "SADD str a"},
	"hashes": {"HSET h a 1 b 2", "HSET h a 1", "HMSET h a 2", "HSETNX h a 3", "HSETNX h c 3", "HSETNX i c 3", "HINCRBY h a 1", "HINCRBYFLOAT j a 1", "HINCRBY h a x",
		"HDEL none a", "HDEL h none", "HDEL h a a", "HDEL h b c", "HGET none a", "HMGET none a", "HGETALL none", "HKEYS none", "HVALS none", "HLEN none",
		"HEXISTS none a", "HSTRLEN none a", "HSCAN none 0", "HRANDFIELD none", "HRANDFIELD none 1", "HGET i none", "SET i x", "HSET i a 1", "HGET i a"},
	"sets, random": {"SADD s a", "SPOP s", "SPOP s", "SPOP s 2", "SADD s a b", "SPOP s 0", "SPOP s 5", "SRANDMEMBER s", "SRANDMEMBER s 2", "SSCAN s 0", "SADD s a", "SRANDMEMBER s"},
	"sets, combined": {"SADD s a b", "SADD t b c", "SINTER s t none", "SUNION none s also", "SDIFF none s", "SINTERCARD 2 s none", "SINTERSTORE u s t", "SUNIONSTORE u s t none",
		"SDIFFSTORE u s t", "SDIFFSTORE u s s", "SDIFFSTORE u s s", "SINTERSTORE s none t", "SET str x", "SINTERSTORE v t str", "SUNIONSTORE str t", "SUNIONSTORE none none"},
	"sorted sets": {"ZADD z 1 a 2 b", "ZADD z 1 a", "ZADD z XX 1 c", "ZADD z 3 a", "ZADD none XX 1 a", "ZADD z INCR 1 a", "ZINCRBY z 0 a", "ZINCRBY z 1 c",
		"ZREM z none", "ZREM z a none", "ZREM z b c", "ZREM z b", "ZADD z 1 a 2 b 3 c 4 d 5 e", "ZPOPMIN z", "ZPOPMAX z 2", "ZPOPMIN z 0", "ZPOPMIN z 9", "ZPOPMAX z",
		"ZADD z 1 a 2 b 3 c", "ZREMRANGEBYSCORE z 5 6", "ZREMRANGEBYSCORE z 1 1", "ZREMRANGEBYRANK z 0 0", "ZREMRANGEBYLEX z - +", "ZREMRANGEBYLEX z - +",
		"ZSCORE z a", "ZMSCORE z a", "ZCARD z", "ZCOUNT z 1 2", "ZRANGE z 0 -1", "ZRANK z a", "ZADD str 1 a", "SET str x", "ZADD str 1 a"},
	"stored sorted sets": {"ZADD z 1 a 2 b", "ZRANGESTORE to z 0 0", "ZRANGESTORE to z 0 1", "ZRANGESTORE to z 5 6", "ZRANGESTORE to z 5 6", "ZRANGESTORE to none 0 1",
		"ZUNIONSTORE to 2 z none", "ZINTERSTORE to 2 z none", "ZINTERSTORE to 2 z none", "ZDIFFSTORE to 2 z none", "ZDIFFSTORE z 2 z z", "ZUNION 2 z none",
		"SET to x", "ZADD z 1 a", "ZUNIONSTORE to 1 z", "ZINTERCARD 2 z none"},
	"sorted": {"RPUSH l 1 2 3", "SORT l BY w_* GET v_*", "SET w_1 x", "SORT l BY w_*", "SORT_RO l BY w_* GET #", "SORT none", "SORT l STORE m", "SORT l STORE l", "SORT none STORE m"},
	"xadd": {"XADD s NOMKSTREAM 1-1 f v", "XADD s 1-1 f v", "XADD s 1-1 f v", "XADD s 2-1 f v", "XADD s MAXLEN 1 3-1 f v", "XADD s MAXLEN 10 4-1 f v",
		"XADD s MINID 4-1 5-1 f v", "XADD s MINID 4-1 6-1 f v", "XADD s MAXLEN 0 7-1 f v", "XADD new MAXLEN 0 7-1 f v", "XADD s MAXLEN ~ 0 8-1 f v"},
	"xtrim": {"XTRIM none MAXLEN 1", "XADD s 1-1 f v", "XADD s 2-1 f v", "XTRIM s MAXLEN 5", "XTRIM s MAXLEN 1", "XTRIM s MINID 9", "XTRIM s MINID 9", "XTRIM s MAXLEN ~ 0"},
	"xdel":  {"XDEL none 1-1", "XADD s 1-1 f v", "XADD s 2-1 f v", "XDEL s 9-9", "XDEL s 1-1 2-1 1-1", "XDEL s 1-1", "DEL s"},
	"xsetid": {"XSETID none 1-1", "XADD s 1-1 f v", "XSETID s 1-1", "XSETID s 5-1", "XSETID s 1-0", "XSETID s 6-1 ENTRIESADDED 10 MAXDELETEDID 2-1",
		"XDEL s 1-1", "XSETID s 6-1"},
	"xgroup": {"XGROUP CREATE s g 0", "XGROUP CREATE s g 0 MKSTREAM", "XGROUP CREATE s g 0", "XGROUP CREATE s h $", "XGROUP SETID s g 0", "XGROUP SETID s g 0",
		"XGROUP SETID s none 0", "XGROUP CREATECONSUMER s g c", "XGROUP CREATECONSUMER s g c", "XGROUP DELCONSUMER s g c", "XGROUP DELCONSUMER s g c",
		"XGROUP DESTROY s none", "XGROUP DESTROY s g", "XGROUP DESTROY s g", "XGROUP DESTROY none g", "XGROUP SETID none g 0", "XGROUP CREATECONSUMER none g c"},
	"reading": {"XREAD STREAMS none 0", "XREAD STREAMS none also 0 0", "XREADGROUP GROUP g c STREAMS none >", "XGROUP CREATE s g 0 MKSTREAM", "XREAD STREAMS s 0",
		"XREADGROUP GROUP g e STREAMS s 0", "XREADGROUP GROUP g e STREAMS s >", "XADD s 1-1 f v", "XREADGROUP GROUP g c STREAMS s >", "XREADGROUP GROUP g c STREAMS s >",
		"XREADGROUP GROUP g f NOACK STREAMS s 0", "XREADGROUP GROUP none e STREAMS s >", "XGROUP CREATE t g 0 MKSTREAM", "XGROUP CREATECONSUMER t g c",
		"XREADGROUP GROUP g c STREAMS s t > >", "XREAD STREAMS s 9", "XREAD STREAMS none s $ $",
		"XACK s g 1-1", "XACK s g 1-1", "XACK none g 1-1", "XACK s none 1-1"},
	"claiming": {"XGROUP CREATE s g 0 MKSTREAM", "XADD s 1-1 f v", "XADD s 2-1 f v", "XREADGROUP GROUP g c STREAMS s >", "XCLAIM s g d 0 1-1", "XCLAIM s g d 0 1-1 JUSTID",
		"XCLAIM none g d 0 1-1", "XAUTOCLAIM s g e 0 0", "XAUTOCLAIM s g e 0 0", "XAUTOCLAIM none g e 0 0", "XPENDING s g", "XPENDING none g", "XINFO STREAM none",
		"XINFO GROUPS none", "XINFO CONSUMERS none g", "XLEN none", "XRANGE none - +", "XREVRANGE none + -"},
}

// eventCore runs commands in this process, as a partition does, and returns their events.
type eventCore struct {
	table *commands.Table
	m     *commands.Machine
	db    int
	index uint64
	now   int64
}

// eventClasses are all classes that have events.
const eventClasses = "g$lshztxnm"

func newEventCore(classes string) *eventCore {
	table := commandstest.Table()
	m := commands.NewMachine(table, 16, slog.New(slog.DiscardHandler))
	m.AtLevel(table.Level())
	m.SetInterest(commands.EventMask, commands.Events(func(letter byte) bool { return letter == 'E' || strings.IndexByte(classes, letter) >= 0 }))
	return &eventCore{table: table, m: m, now: time.Now().UnixMilli()}
}

func (e *eventCore) run(t *testing.T, args [][]byte) []string {
	t.Helper()
	var emitted any
	cmd, err := e.table.Find(args)
	if err != nil || cmd.Class == commands.Own || cmd.Class == commands.Barrier {
		return nil
	}
	r := commands.Request{Command: cmd, Args: args, DBIndex: e.db, Proto: wire.RESP2, InExec: true, EffectsOut: &emitted}
	if cmd.Class == commands.Read || e.m.Quiet(r, e.now) {
		if _, _, err := e.m.Read(r, e.now, false, nil); err != commands.ErrExpired {
			return eventNames(emitted)
		}
	}
	e.index++
	e.m.Begin(e.index, e.now)
	e.m.Apply(r, 0, nil)
	return eventNames(emitted)
}

func eventNames(emitted any) (names []string) {
	effects, _ := emitted.([]commands.Effect)
	for _, e := range effects {
		names = append(names, fmt.Sprintf("%d %s %s", e.DB, e.Event, e.Key))
	}
	return names
}

// eventRedis is a real Redis, with a listener for all events.
type eventRedis struct{ commands, listener *realRedis }

const eventMark = "__keyevent@0__:mark"

func startEventRedis(t *testing.T) eventRedis {
	r := &realRedis{t, redistest.Dial(t)}
	l := r.another()
	l.do("PSUBSCRIBE", "__keyevent@*")
	e := eventRedis{r, l}
	e.enableEvents(t, eventClasses)
	return e
}

// enableEvents enables the events of the given classes.
func (e eventRedis) enableEvents(t *testing.T, classes string) {
	t.Helper()
	if v := e.commands.do("CONFIG", "SET", "notify-keyspace-events", "E"+classes); v != "OK" {
		t.Fatal(v)
	}
}

// run returns the events of a command, which arrive before its reply.
func (e eventRedis) run(t *testing.T, args ...string) (names []string) {
	t.Helper()
	e.commands.doNow(args...)
	e.commands.do("PUBLISH", eventMark, "")
	for {
		m := parseReply(t, e.listener.conn.R).([]any)
		channel := m[2].(string)
		if channel == eventMark {
			return names
		}
		db, event, _ := strings.Cut(strings.TrimPrefix(channel, "__keyevent@"), "__:")
		names = append(names, fmt.Sprintf("%s %s %s", db, event, m[3]))
	}
}

func TestEventsAgainstRedis(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	redis := startEventRedis(t)
	for _, classes := range append(strings.Split(eventClasses, ""), eventClasses, "") {
		t.Run("classes="+classes, func(t *testing.T) {
			redis.enableEvents(t, classes)
			playEventScripts(t, redis, classes)
		})
	}
}

func playEventScripts(t *testing.T, redis eventRedis, classes string) {
	for name, script := range eventScripts {
		t.Run(name, func(t *testing.T) {
			core := newEventCore(classes)
			redis.run(t, "SELECT", "0")
			redis.run(t, "FLUSHALL")
			redis.run(t, "SET", "dumped", "v")
			dump := redis.commands.do("DUMP", "dumped").(string)
			redis.run(t, "DEL", "dumped")
			for _, line := range script {
				args, err := commandstest.SplitArgs(line)
				if err != nil {
					t.Fatal(err)
				}
				compareEvents(t, core, redis, args, dump)
			}
		})
	}
}

// compareEvents runs a command on both servers. Each server has its own DUMP format.
func compareEvents(t *testing.T, core *eventCore, redis eventRedis, args [][]byte, dump string) {
	t.Helper()
	words := make([]string, len(args))
	for i, a := range args {
		words[i] = strings.ReplaceAll(string(a), "%dump", dump)
		args[i] = bytes.ReplaceAll(a, []byte("%dump"), core.dump())
	}
	theirs, ours := redis.run(t, words...), core.run(t, args)
	if words[0] == "SELECT" {
		if db, err := strconv.Atoi(words[1]); err == nil && db >= 0 && db < 16 {
			core.db = db
		}
	}
	if !slices.Equal(ours, theirs) {
		t.Errorf("%q\n got %q\nwant %q", args, ours, theirs)
	}
}

// dump returns the DUMP payload of the string v.
func (e *eventCore) dump() []byte {
	s := keyspace.New(1)
	s.Begin(1, 0)
	return s.DB(0).PutString([]byte("k"), []byte("v")).AppendDump(nil)
}

func TestRandomEventsAgainstRedis(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; one goroutine")
	grammar := keyGrammar
	grammar.Shapes = slices.DeleteFunc(slices.Clone(grammar.Shapes), func(shape string) bool {
		return strings.Contains(shape, "EXAT %n") // expires at once in Millrace, and some time later in Redis
	})
	compareEventsRandomly(t, &grammar)
}

func TestRandomEventsOfSortedSetsAgainstRedis(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further comparison with Redis; see TestRandomKeysAgainstRedis")
	compareEventsRandomly(t, &commandstest.SortedSets)
}

func TestRandomEventsOfHashesAgainstRedis(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further comparison with Redis; see TestRandomKeysAgainstRedis")
	compareEventsRandomly(t, &commandstest.Hashes)
}

func TestRandomEventsOfListsAgainstRedis(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further comparison with Redis; see TestRandomKeysAgainstRedis")
	compareEventsRandomly(t, &commandstest.Lists)
}

func TestRandomEventsOfSetsAgainstRedis(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further comparison with Redis; see TestRandomKeysAgainstRedis")
	compareEventsRandomly(t, &commandstest.Sets)
}

func TestRandomEventsOfBitsAgainstRedis(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further comparison with Redis; see TestRandomKeysAgainstRedis")
	compareEventsRandomly(t, &commandstest.Bits)
}

// compareEventsRandomly checks that random commands cause the same events on both servers. It reports a difference with all commands
// since the databases were last empty.
func compareEventsRandomly(t *testing.T, grammar *commandstest.Grammar) {
	redis := startEventRedis(t)
	seed := newSeed(t)
	r := rand.New(rand.NewPCG(seed, 4))
	var core *eventCore
	var history []string
	for i := range *randomCommands / 8 {
		if i%100 == 0 {
			redis.run(t, "SELECT", "0")
			redis.run(t, "FLUSHALL")
			core, history = newEventCore(eventClasses), nil
		}
		args := grammar.Draw(r)
		history = append(history, fmt.Sprintf("%q", args))
		compareEvents(t, core, redis, args, "")
		if t.Failed() {
			t.Fatal(strings.Join(history, "\n"))
		}
	}
}

// If a command finds an expired key, the expired event comes first. For Redis the test waits until the key has expired, while for
// Millrace it sets the clock.
func TestExpiredEventAgainstRedis(t *testing.T) {
	redis := startEventRedis(t)
	for _, command := range []string{"GET k", "SET k w", "APPEND k w", "DEL k", "RENAME k l", "XADD k 1-1 f v", "XLEN k", "EXPIRE k 5", "GETDEL k", "SETNX k v"} {
		core := newEventCore(eventClasses)
		core.run(t, words("SET k v PX 1"))
		core.now += 2
		ours := core.run(t, words(command))
		theirs := redis.expired(t, strings.Fields(command))
		if !slices.Equal(ours, theirs) {
			t.Errorf("%s of an expired key\n got %q\nwant %q", command, ours, theirs)
		}
	}
}

// A key that is set with an expiration time in the past may exist briefly in Redis, but the events are the same.
func TestPassedDeadlineEventsAgainstRedis(t *testing.T) {
	redis := startEventRedis(t)
	core := newEventCore(eventClasses)
	for _, line := range []string{"SET k v EXAT 1", "SET k v", "SET k w PXAT 1"} {
		ours := append(core.run(t, words(line)), core.run(t, words("EXISTS k"))...)
		theirs := append(redis.run(t, strings.Fields(line)...), redis.run(t, "EXISTS", "k")...)
		if !slices.Equal(ours, theirs) {
			t.Errorf("%s, and a look at it\n got %q\nwant %q", line, ours, theirs)
		}
	}
}

func words(line string) (args [][]byte) {
	for _, w := range strings.Fields(line) {
		args = append(args, []byte(w))
	}
	return args
}

// expired sets k so that it expires, and runs the first command that finds it expired.
func (e eventRedis) expired(t *testing.T, words []string) []string {
	t.Helper()
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); {
		e.run(t, "FLUSHALL")
		e.run(t, "SET", "k", "v", "PX", "2")
		before := e.commands.do("TIME")
		for clock(before)+4 > clock(e.commands.do("TIME")) {
		}
		if events := e.run(t, words...); len(events) > 0 && events[0] == "0 expired k" {
			return events
		}
		// Redis actively expired the key before the command arrived.
	}
	t.Fatal("never met an expired key")
	return nil
}

// clock returns a reply of TIME in milliseconds.
func clock(v any) int64 {
	s, _ := strconv.ParseInt(v.([]any)[0].(string), 10, 64)
	us, _ := strconv.ParseInt(v.([]any)[1].(string), 10, 64)
	return s*1000 + us/1000
}
