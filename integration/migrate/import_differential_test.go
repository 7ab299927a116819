package migrate

import (
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

var importCommands = flag.Int("import-commands", 3000, "how many random commands TestImportDifferential sends")

// Random commands of all types go to a Redis under Sentinel, whose links break and whose master changes. Each way to import it, into
// one partition and into three, must give a node that equals the Redis in full.
func TestImportDifferential(t *testing.T) {
	suite.Heavy(t, suite.Gate, "it starts six nodes; TestMoveARunningRedis and TestImportAnAOF cover the same paths")
	t.Parallel()
	importDifferential(t, suite.Tool(t, "redis-server"))
}

func TestImportDifferentialWithEachRedis(t *testing.T) {
	eachRedis(t, func(t *testing.T, program, _ string) { importDifferential(t, program) })
}

func importDifferential(t *testing.T, program string) {
	r := rand.New(rand.NewPCG(node.StartSeed(t), 0))
	setup := startSentinel(t, program, "--appendonly", "yes", "--appendfsync", "no")
	source := node.PlainClient(t, setup.master)
	g := newWriteGenerator(t, source, r)
	g.sendEach(source)
	g.seedLarge(source)

	partitions := []string{"1", "3"}
	var imports []*liveImport
	for _, n := range partitions {
		imports = append(imports, startImport(t, node.NewServer(t, t.TempDir(), "--partitions", n, "--fsync", "no"), "--from", "redis://"+setup.sentinel, "--leave-out"))
	}
	waitForAll := func(text string) {
		for _, i := range imports {
			i.said.waitFor(text)
		}
	}
	g.sendRandom(source, *importCommands/4)
	waitForAll("has caught up")
	source = node.PlainClient(t, setup.failOver())
	g.sendRandom(source, *importCommands/4)
	waitForAll("Restarting")
	waittest.Until(t, "both imports follow the new master", func() bool {
		return strings.Count(source.Info(t.Context(), "replication").Val(), "port=0,state=online") == len(imports)
	})
	g.sendEach(source)
	g.seedLarge(source)
	g.sendRandom(source, *importCommands/4)
	for _, kind := range []string{"replica", "normal"} {
		node.MustDo(t, source, "CLIENT", "KILL", "TYPE", kind)
	}
	source = node.PlainClient(t, setup.master)
	for _, i := range imports {
		i.orderSwitch()
	}
	g.sendRandom(source, *importCommands/4) // from some point on the Redis rejects them
	var results []string
	for _, i := range imports {
		results = append(results, i.succeeds())
	}
	for _, template := range g.templates {
		if !g.succeeded[template[0]] && *importCommands >= 20_000 {
			t.Errorf("%s has never succeeded", template[0])
		}
	}

	node.MustDo(t, source, "CLIENT", "UNPAUSE") // Redis 6.2 expires nothing during the pause
	lastWrite := time.Now()
	waittest.Until(t, "brief deadlines have passed", func() bool { return time.Since(lastWrite) > 2*briefly })
	for n, i := range imports {
		t.Run("live/partitions="+partitions[n], func(t *testing.T) {
			t.Log(regexp.MustCompile(`.*copied again.*`).FindString(results[n]))
			hasForeign := sameDatabases(t, setup.master, i.node.Addr, false)
			if strings.Contains(results[n], "Migration complete") == hasForeign {
				t.Errorf("keys were left out: %v, but the import says:\n%s", hasForeign, results[n])
			}
		})
	}
	importFiles(t, program, source, partitions)
}

// importFiles imports the dump.rdb and the AOF of a Redis. An AOF must give what that Redis loads from it.
func importFiles(t *testing.T, program string, source goredis.Client, partitions []string) {
	waittest.Until(t, "the Redis saves", func() bool {
		err := source.Save(t.Context()).Err()
		if err != nil && err.Error() != "ERR Background save already in progress" { // for a replica that has reconnected
			t.Fatal(err)
		}
		return err == nil
	})
	dir, copied := source.ConfigGet(t.Context(), "dir").Val()["dir"], t.TempDir()
	waittest.Until(t, "the AOF is complete", func() bool {
		return len(regexp.MustCompile(`aof_(rewrite_in_progress|rewrite_scheduled|buffer_length):0`).FindAllString(source.Info(t.Context(), "persistence").Val(), -1)) == 3
	})
	if err := os.CopyFS(copied, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	reloaded := redistest.Serve(t, program, "--appendonly", "yes", "--dir", copied)
	for _, way := range []struct{ name, from, equals string }{{"rdb", filepath.Join(dir, "dump.rdb"), goredis.Full(source).Options().Addr}, {"aof", dir, reloaded}} {
		for _, n := range partitions {
			t.Run(way.name+"/partitions="+n, func(t *testing.T) {
				p := node.NewServer(t, t.TempDir(), "--partitions", n, "--fsync", "no")
				out, err := node.RunProgram(t, "import", "--from", way.from, "--addr", p.Addr, "--leave-out")
				_, left, _ := strings.Cut(out, "Not imported:")
				// Redis 7.0 can create a key without logging it. A RENAME of that key then also fails when Redis loads the AOF.
				expected := len(regexp.MustCompile(` AR\w* commands`).FindAllString(left, -1)) + strings.Count(left, "(ERR no such key)")
				if err != nil || strings.Count(left, " commands") != expected {
					t.Fatalf("%v: %s", err, out)
				}
				sameDatabases(t, way.equals, p.Addr, way.name == "aof")
			})
		}
	}
}

// sameDatabases compares all keys and functions of a Redis and a node, and reports whether the Redis has keys of a type that Millrace
// lacks. With recomputed it allows the two differences that the manual names for an AOF.
func sameDatabases(t *testing.T, source, target string, recomputed bool) (hasForeign bool) {
	t.Helper()
	for _, database := range []int{0, 1, 2, 15} {
		old, node := databaseClient(t, source, database), databaseClient(t, target, database)
		but := []string{"foreign:"}
		if recomputed {
			but = append(but, "distances:")
			sameDistances(t, old, node)
			ackDeletedEntries(t, old)
			ackDeletedEntries(t, node)
		}
		sameKeys(t, old, node, but...)
		hasForeign = hasForeign || len(old.Keys(t.Context(), "foreign:*").Val()) > 0
	}
	if want, err := node.PlainClient(t, source).FunctionList(t.Context(), redis.FunctionListQuery{WithCode: true}).Result(); err == nil {
		got := node.PlainClient(t, target).FunctionList(t.Context(), redis.FunctionListQuery{WithCode: true}).Val()
		code := func(all []redis.Library) (sources []string) {
			for _, library := range all {
				sources = append(sources, library.Code)
			}
			return slices.Sorted(slices.Values(sources))
		}
		if !slices.Equal(code(got), code(want)) {
			t.Errorf("the Redis has the libraries %q, the node %q", code(want), code(got))
		}
	}
	return hasForeign
}

func databaseClient(t *testing.T, addr string, database int) goredis.Client {
	c := redis.NewClient(&redis.Options{Addr: addr, DB: database, Protocol: 2, MaxRetries: -1, ReadTimeout: waittest.Patience})
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func sameDistances(t *testing.T, old, node goredis.Client) {
	for _, key := range slices.Concat(old.Keys(t.Context(), "distances:*").Val(), node.Keys(t.Context(), "distances:*").Val()) {
		rounded := func(c goredis.Client) map[any]string {
			scores := map[any]string{}
			for _, z := range c.ZRangeWithScores(t.Context(), key, 0, -1).Val() {
				scores[z.Member] = fmt.Sprintf("%.4f", z.Score)
			}
			return scores
		}
		if want, got := fmt.Sprint(rounded(old)), fmt.Sprint(rounded(node)); got != want {
			t.Errorf("%s: the Redis has %s, the node %s", key, want, got)
		}
	}
}

// ackDeletedEntries clears the pending entries that are no longer in their stream.
func ackDeletedEntries(t *testing.T, c goredis.Client) {
	ctx := t.Context()
	for _, key := range c.Keys(ctx, "*").Val() {
		for _, group := range c.XInfoGroups(ctx, key).Val() {
			for _, p := range c.XPendingExt(ctx, &redis.XPendingExtArgs{Stream: key, Group: group.Name, Start: "-", End: "+", Count: 1 << 30}).Val() {
				if len(c.XRange(ctx, key, p.ID, p.ID).Val()) == 0 {
					node.MustDo(t, c, "XACK", key, group.Name, p.ID)
				}
			}
		}
	}
}

// liveImport is a running import from a Redis.
type liveImport struct {
	t     *testing.T
	node  *node.Server
	cmd   *exec.Cmd
	enter io.Writer
	said  *talk
}

func startImport(t *testing.T, p *node.Server, args ...string) *liveImport {
	t.Helper()
	i := &liveImport{t: t, node: p, cmd: exec.CommandContext(t.Context(), node.Program(t), append([]string{"import", "--addr", p.Addr}, args...)...)}
	i.enter, i.said = startTalking(t, i.cmd)
	return i
}

// orderSwitch presses Enter. The import may have failed already.
func (i *liveImport) orderSwitch() { _, _ = io.WriteString(i.enter, "\n") }

// succeeds waits for the end, and returns all output.
func (i *liveImport) succeeds() string {
	i.t.Helper()
	if err := i.said.end(); err != nil {
		i.t.Fatalf("%v: %s", err, i.said)
	}
	return i.said.String()
}

// fails waits for the end, which must be an error with all the texts.
func (i *liveImport) fails(texts ...string) {
	i.t.Helper()
	err := i.said.end()
	for _, text := range texts {
		if err == nil || !strings.Contains(i.said.String(), text) || strings.Contains(i.said.String(), "Migration complete") {
			i.t.Fatalf("want an error with %q, got %v: %s", text, err, i.said)
		}
	}
}
