package migrate

import (
	"fmt"
	"math/rand/v2"
	"os/signal"
	"strings"
	"syscall"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// diverge runs a command that Redis replicates, and then one that it does not. This simulates the node executing the first command
// differently.
func diverge(t *testing.T, old goredis.Client, replicated, hidden string) {
	t.Helper()
	first, second := strings.Fields(replicated), strings.Fields(hidden)
	node.MustDo(t, old, append([]any{"EVAL", `
		local n = tonumber(ARGV[1])
		redis.call(unpack(ARGV, 2, n + 1))
		redis.set_repl(redis.REPL_NONE)
		redis.call(unpack(ARGV, n + 2))
		return 1`, 0, len(first)}, redisconn.Args(append(first, second...))...)...)
}

// Every key written after the initial copy is compared, however many there are. For a large key, only the written part is compared.
func TestImportFindsEveryDifference(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; TestMoveARunningRedis runs the same goroutines")
	t.Parallel()
	for name, rows := range map[string][][2]string{
		"all types": {
			{"SET many:4321 a", "SET many:4321 b"}, {"RPUSH list x", "LSET list 1 y"}, {"HSET hash f 1", "HSET hash g 2"}, {"SADD set 9", "SREM set 1"},
			{"ZADD zset 1 m", "ZADD zset 1.0000000000000002 m"}, {"XADD stream 3-1 f v", "XACK stream crew 1-1"}, {"SET string a", "DEL string"},
			{"PEXPIRE session 7200000", "PEXPIRE session 9200000"}, {"SET a 1 EX 7200", "PERSIST a"},
			{"RPUSH large:list x", "LSET large:list -1 y"}, {"HSET large:hash 77 a", "HSET large:hash 77 b"}, {"SADD large:set a", "SREM large:set a"},
			{"ZADD large:zset 300 a", "ZADD large:zset 301 a"}, {"SETRANGE large:string 100000 a", "SETRANGE large:string 100000 b"},
			{"XREADGROUP GROUP g0 ann COUNT 2 STREAMS large:stream >", "XCLAIM large:stream g0 bob 0 2-1"},
		},
		"other parts of large keys": {
			{"LPUSH large:list x y z", "LSET large:list 2 y"}, {"APPEND large:string a", "SETRANGE large:string 200000 b"},
			{"XDEL large:stream 7-1", "XDEL large:stream 9-1"}, {"ZPOPMIN large:zset", "ZADD large:zset -1 a"},
			{"RENAME large:a renamed", "LSET renamed 2222 y"}, {"PEXPIRE large:hash 7200000", "PERSIST large:hash"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "all types" {
				suite.Heavy(t, suite.Gate, "further kinds of differences")
			}
			addr := redistest.Start(t, quickSync...)
			old := node.PlainClient(t, addr)
			fillRedis(t, old)
			(&writeGenerator{t: t}).seedLarge(old)
			i := startImport(t, node.NewServer(t, t.TempDir()), "--from", addr)
			i.said.waitFor("has caught up")
			node.MustDo(t, old, "EVAL", "for i = 1, 5000 do redis.call('set', 'many:' .. i, i) end return 1", 0)
			for _, row := range rows {
				diverge(t, old, row[0], row[1])
			}
			i.orderSwitch()
			if out := i.succeeds(); !strings.Contains(out, "copied again") {
				t.Error(out)
			}
			node := node.PlainClient(t, i.node.Addr)
			sameData(t, old, node, "many:")
			sameKey(t, old, node, "many:4321")
		})
	}
}

// A large key that is written continuously is neither recopied nor read in full at cutover.
func TestImportReadsOnlyTheChangedPartsOfLargeKeys(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further case of import; TestImportFindsEveryDifference covers the comparison")
	t.Parallel()
	addr := redistest.Start(t, quickSync...)
	old := node.PlainClient(t, addr)
	(&writeGenerator{t: t}).seedLarge(old)
	i := startImport(t, node.NewServer(t, t.TempDir()), "--from", addr)
	i.said.waitFor("has caught up")
	node.MustDo(t, old, "CONFIG", "RESETSTAT")
	r := rand.New(rand.NewPCG(node.StartSeed(t), 0))
	for n := 0; ; n++ {
		line := node.OneOf(r, "LPUSH large:list %", "RPOP large:list", "HSET large:hash % v", "ZADD large:zset % m%", "SADD large:set %", "SETBIT large:string % 1",
			"XADD large:stream * f %", "XREADGROUP GROUP g0 c% COUNT 1 STREAMS large:stream >", "XACK large:stream g0 %-1", "XREADGROUP GROUP g0 c% STREAMS large:stream 0")
		if isFenced(old.Do(t.Context(), redisconn.Args(strings.Fields(strings.ReplaceAll(line, "%", fmt.Sprint(r.IntN(20)))))...).Err()) {
			break
		}
		if n == 500 {
			i.orderSwitch()
		}
	}
	out, calls := i.succeeds(), old.Info(t.Context(), "commandstats").Val()
	for _, whole := range []string{"dump", "hscan", "sscan", "zscan"} {
		if strings.Contains(calls, "cmdstat_"+whole+":") {
			t.Errorf("the import has used %s: %s", whole, out)
		}
	}
	sameData(t, old, node.PlainClient(t, i.node.Addr), "large:stream")
}

// A client that writes to the node too early makes the import fail, and its write is not deleted.
func TestImportNoticesWritesToTheNode(t *testing.T) {
	t.Parallel()
	for name, write := range map[string]string{"new key": "SET early 1", "changed key": "SET string early", "other database": "COPY string early DB 9"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			addr := redistest.Start(t, quickSync...)
			old := node.PlainClient(t, addr)
			fillRedis(t, old)
			i := startImport(t, node.NewServer(t, t.TempDir()), "--from", addr)
			i.said.waitFor("has caught up")
			c := i.node.Client()
			node.MustDo(t, c, redisconn.Args(strings.Fields(write))...)
			i.orderSwitch()
			i.fails("client", "nothing has changed for its clients", "keeps what was copied")
			node.MustDo(t, old, "SET", "string", "new")
			sameKey(t, old, node.PlainClient(t, i.node.Addr), "session")
		})
	}
}

// The node does not report changes to consumer groups, so the import compares them again before cutover.
func TestImportOverwritesGroupsThatAWorkerHasChanged(t *testing.T) {
	t.Parallel()
	addr := redistest.Start(t, quickSync...)
	old := node.PlainClient(t, addr)
	fillRedis(t, old)
	i := startImport(t, node.NewServer(t, t.TempDir()), "--from", addr)
	i.said.waitFor("has caught up")
	target := node.PlainClient(t, i.node.Addr)
	node.MustDo(t, target, "XREADGROUP", "GROUP", "crew", "early", "NOACK", "STREAMS", "stream", ">")
	fmt.Fprintln(i.enter, "no")
	i.said.waitFor("Replication continues")
	i.orderSwitch()
	i.succeeds()
	sameData(t, old, target)
}

// A Redis without persistence restarts. The node then has the only copy.
func TestImportKeepsItsCopyOfARedisThatRestartsEmpty(t *testing.T) {
	suite.Heavy(t, suite.Gate, "it waits for a broken link")
	t.Parallel()
	for _, sentinel := range []bool{false, true} {
		t.Run(fmt.Sprint("sentinel=", sentinel), func(t *testing.T) {
			t.Parallel()
			addr := redistest.Start(t, quickSync...)
			old := node.PlainClient(t, addr)
			fillRedis(t, old)
			from := addr
			if sentinel {
				from = monitor(t, redistest.Program(t), addr)
			}
			i := startImport(t, node.NewServer(t, t.TempDir()), "--from", from)
			i.said.waitFor("has caught up")
			old.ShutdownNoSave(t.Context())
			waittest.Until(t, "the Redis has ended", func() bool { return !redistest.Answers(addr) })
			redistest.Run(t, addr, redistest.Program(t), "--port", node.PortOf(addr), "--bind", "127.0.0.1", "--save", "", "--dir", t.TempDir())
			i.fails("the only copy", "keeps what was copied")
			if got := i.node.Client().Get(t.Context(), "string").Val(); got != "text" {
				t.Errorf("the node has %q", got)
			}
		})
	}
}

// In a cluster the import's own writes are forwarded and replicated. They must not count as those of another client.
func TestImportIntoAClusterNoticesOnlyOtherClients(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further kind of node; see TestImportNoticesWritesToTheNode")
	t.Parallel()
	addr := redistest.Start(t, quickSync...)
	old := node.PlainClient(t, addr)
	fillRedis(t, old)
	nodes := node.NewCluster(t, "--partitions", "3").Nodes
	i := startImport(t, nodes[1].Server, "--from", addr)
	i.said.waitFor("has caught up")
	node.MustDo(t, nodes[2].Client(), "SET", "string", "early")
	i.fails("another client wrote")

	node.MustDo(t, nodes[2].Client(), "FLUSHALL")
	i = startImport(t, nodes[1].Server, "--from", addr)
	i.said.waitFor("has caught up")
	for _, line := range []string{"RPUSH inbox a b", "LMOVE inbox {j}work LEFT RIGHT", "LMOVE {j}work {j}done LEFT RIGHT", "RENAME list {a}list", "RENAME hash {b}hash"} {
		node.MustDo(t, old, redisconn.Args(strings.Fields(line))...)
	}
	i.orderSwitch()
	if out := i.succeeds(); !strings.Contains(out, "CROSSSLOT") || !strings.Contains(out, "unsharded database") {
		t.Error(out)
	}
	sameData(t, old, node.PlainClient(t, nodes[0].Addr))
}

// An unsharded database needs no cross-slot emulation, and the sharded databases of the same node still get it.
func TestImportIntoUnshardedAndShardedDatabases(t *testing.T) {
	t.Parallel()
	old := node.PlainClient(t, redistest.Start(t, "--appendonly", "yes", "--appendfsync", "always"))
	node.MustDo(t, old, "EVAL", `
		redis.call('MSET', 'a', 1, 'b', 2)
		redis.call('SELECT', 1)
		redis.call('SET', 'a', 3)
		return redis.call('RENAME', 'a', 'b')`, 0)
	p := node.NewServer(t, t.TempDir(), "--partitions", "4")
	node.MustDo(t, p.Client(), "MILLRACE", "DATABASE", 0, "UNSHARDED")
	out := node.Prints(t, "unsharded database", "import", "--addr", p.Addr, "--from", old.ConfigGet(t.Context(), "dir").Val()["dir"])
	if strings.Contains(out, "MSET") || !strings.Contains(out, "RENAME") {
		t.Error(out)
	}
	sameData(t, old, node.PlainClient(t, p.Addr))
}

func TestInterruptedImportRestoresDeadlines(t *testing.T) {
	t.Parallel()
	addr := redistest.Start(t, quickSync...)
	old, p := node.PlainClient(t, addr), node.NewServer(t, t.TempDir())
	fillRedis(t, old)
	for _, interrupt := range []syscall.Signal{syscall.SIGTERM, syscall.SIGHUP} {
		if signal.Ignored(interrupt) { // the import inherits ignored signals, as under nohup
			continue
		}
		i := startImport(t, p, "--from", addr)
		i.said.waitFor("has caught up")
		if err := i.cmd.Process.Signal(interrupt); err != nil {
			t.Fatal(err)
		}
		i.fails("keeps what was copied")
		sameData(t, old, node.PlainClient(t, p.Addr))
		node.MustDo(t, p.Client(), "FLUSHALL")
	}
}

// WAIT must not count the import as a replica that has a write until the node has it.
func TestWaitCountsTheImportOnlyWhenTheNodeHasTheWrite(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further case of import; TestImportFindsEveryDifference covers the comparison")
	t.Parallel()
	addr := redistest.Start(t, quickSync...)
	i := startImport(t, node.NewServer(t, t.TempDir()), "--from", addr)
	i.said.waitFor("has caught up")
	old, target := goredis.Full(node.PlainClient(t, addr)).Conn(), i.node.Client()
	defer old.Close()
	node.MustDo(t, target, "CLIENT", "PAUSE", waittest.Patience.Milliseconds(), "WRITE")
	old.Set(t.Context(), "order", 1, 0)
	if n := old.Do(t.Context(), "WAIT", 1, 300).Val(); n != int64(0) {
		t.Errorf("%v replicas have the write while the node is paused", n)
	}
	node.MustDo(t, target, "CLIENT", "UNPAUSE")
	if n := old.Do(t.Context(), "WAIT", 1, waittest.Patience.Milliseconds()/2).Val(); n != int64(1) || target.Get(t.Context(), "order").Val() != "1" {
		t.Errorf("%v replicas have the write", n)
	}
}

// A user with only the permissions listed in the manual can import: MULTI, TIME and FUNCTION are not required.
func TestImportNeedsOnlyTheDocumentedRights(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further case of import; TestImportFindsEveryDifference covers the comparison")
	t.Parallel()
	addr := redistest.Start(t, quickSync...)
	old := node.PlainClient(t, addr)
	fillRedis(t, old)
	(&writeGenerator{t: t}).seedLarge(old)
	node.MustDo(t, old, redisconn.Args(strings.Fields("ACL SETUSER mover on >x ~* +psync +replconf +config +info +client +acl|list +ping +select +@read"))...)
	node.MustDo(t, old, "ACL", "SETUSER", "default", "-flushall")
	i := startImport(t, node.NewServer(t, t.TempDir()), "--from", "redis://mover:x@"+addr, "--switch")
	if out := i.succeeds(); strings.Contains(out, "Migration complete") || !strings.Contains(out, "default user with restrictions") {
		t.Errorf("the limits of default are not reported: %s", out)
	}
	sameData(t, old, node.PlainClient(t, i.node.Addr))
}

// In Redis 6.2 a failed HINCRBYFLOAT can leave a hash without fields, which no node can hold.
func TestImportIgnoresAnEmptyHash(t *testing.T) {
	eachRedis(t, func(t *testing.T, program, _ string) {
		addr := redistest.Serve(t, program, quickSync...)
		old := node.PlainClient(t, addr)
		node.MustDo(t, old, "SET", "k", "v")
		old.Do(t.Context(), "HINCRBYFLOAT", "empty", "f", "inf")
		if out := startImport(t, node.NewServer(t, t.TempDir()), "--from", addr, "--switch").succeeds(); !strings.Contains(out, "Migration complete: 1 keys") {
			t.Error(out)
		}
	})
}

// A key of an unsupported type appears while the import is replicating.
func TestImportOfATypeThatAppearsLater(t *testing.T) {
	eachRedis(t, func(t *testing.T, program, version string) {
		if !strings.HasPrefix(version, "8.8") {
			t.Skip("it has no such type")
		}
		addr := redistest.Serve(t, program, quickSync...)
		old := node.PlainClient(t, addr)
		fillRedis(t, old)
		strict, lenient := startImport(t, node.NewServer(t, t.TempDir()), "--from", addr), startImport(t, node.NewServer(t, t.TempDir()), "--from", addr, "--leave-out")
		strict.said.waitFor("has caught up")
		lenient.said.waitFor("has caught up")
		node.MustDo(t, old, "ARSET", "array", 0, "x")
		node.MustDo(t, old, "RENAME", "array", "hash")
		strict.fails("cannot import arrays", "the node is empty again")
		lenient.orderSwitch()
		if out := lenient.succeeds(); strings.Contains(out, "Migration complete") || !strings.Contains(out, `1 arrays, such as ["hash"]`) {
			t.Error(out)
		}
		if lenient.node.Client().Exists(t.Context(), "hash").Val() != 0 {
			t.Error("the node has kept the value that the array has replaced")
		}
	})
}
