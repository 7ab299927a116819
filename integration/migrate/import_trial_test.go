package migrate

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

var moveDuration = flag.Duration("move-duration", time.Minute, "how long the programs of TestImportUnderLoad work, half of it on each side")

// eachRedis runs a test with the system's Redis, and with each binary in OTHER_REDIS, a list of paths formatted like PATH. It fails if
// a version that the manual lists is missing.
func eachRedis(t *testing.T, test func(t *testing.T, program, version string)) {
	node.Trial(t)
	others := filepath.SplitList(os.Getenv("OTHER_REDIS"))
	if len(others) == 0 {
		suite.Missing(t, "OTHER_REDIS names no newer Redis")
	}
	missing := []string{`Redis server v=6.2.`, `Redis server v=7.0.`, `Redis server v=8.8.`, `Valkey server v=9.1.`}
	for _, program := range append(others, suite.Tool(t, "redis-server")) {
		out, err := exec.Command(program, "--version").Output()
		if err != nil {
			t.Fatal(err)
		}
		missing = slices.DeleteFunc(missing, func(name string) bool { return strings.HasPrefix(string(out), name) })
		version := regexp.MustCompile(`v=(\S+)`).FindStringSubmatch(string(out))[1]
		if strings.HasPrefix(string(out), "Valkey") {
			version = "valkey"
		}
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			test(t, program, version)
		})
	}
	if len(missing) > 0 {
		t.Errorf("OTHER_REDIS and PATH lack %q", missing)
	}
}

// Each Redis version loads the file exported for it, and gives the same replies as the node. The file that it then saves is imported
// without loss.
func TestMigrateToEachRedisAndBack(t *testing.T) {
	eachRedis(t, func(t *testing.T, program, version string) {
		p, c := mixedNode(t)
		if strings.HasPrefix(version, "8.8") {
			node.MustDo(t, c, "XNACK", "large:stream", "crew", "FAIL", "IDS", 1, "7-1")
		}
		if version != "valkey" { // the encoding of this size depends on the version
			node.MustDo(t, c, "XADD", "boundary", "1-0", "f", strings.Repeat("x", 16378), "g", "v")
		}
		node.MustDo(t, c, "XGROUP", "CREATE", "set ahead", "g", "0", "MKSTREAM", "ENTRIESREAD", 5)
		dir := t.TempDir()
		file := filepath.Join(dir, "dump.rdb")
		out, err := node.RunProgram(t, "export", "--addr", p.Addr, "--to", file, "--for", version)
		if err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		changed := []string{"set ahead"}
		if version == "valkey" { // Valkey supports field TTLs, but not in Redis' format
			changed = append(changed, "{m}hash:")
		}
		old := node.PlainClient(t, redistest.Serve(t, program, "--dir", dir))
		sameData(t, old, c, changed...)

		if old.Do(t.Context(), "ARSET", "array", 7, "text", 1, 0.5, strings.Repeat("long", 9)).Err() == nil {
			node.MustDo(t, old, "ARINSERT", "array:2", "x")
			node.MustDo(t, old, "SAVE")
			if out, err := node.RunProgram(t, "import", "--from", file, "--dry-run", "--leave-out"); err != nil || !strings.Contains(out, "2 arrays") {
				t.Errorf("%v: %s", err, out)
			}
		}
		node.MustDo(t, old, "SAVE")
		back := node.NewServer(t, t.TempDir())
		if out, err := node.RunProgram(t, "import", "--from", dir, "--addr", back.Addr, "--leave-out"); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		sameData(t, old, node.PlainClient(t, back.Addr), "array")
	})
}

// BullMQ, stream workers and mixed commands keep running while the replication link is broken at random. Halfway through, they cut
// over to the node.
func TestImportUnderLoad(t *testing.T) {
	eachRedis(t, func(t *testing.T, program, _ string) {
		programs := node.InstallPrograms(t, node.OtherPrograms)
		addr := redistest.Serve(t, program, "--repl-diskless-sync-delay", "0", "--repl-backlog-size", "256mb")
		old, load, p := node.PlainClient(t, addr), node.PlainClient(t, addr), node.NewServer(t, t.TempDir(), "--partitions", "3")
		r := rand.New(rand.NewPCG(node.StartSeed(t), 0))
		node.MustDo(t, old, "XGROUP", "CREATE", "{o}orders", "crew", "0", "MKSTREAM")
		orders, jobs := new(orderBook), &bullRun{t: t, programs: programs}
		jobs.start(addr)
		ordered, mixed := orders.work(t.Context(), t, load), mixUntilFenced(t, load, rand.New(rand.NewPCG(node.StartSeed(t), 1)))

		link := newCutter(t, addr)
		cmd := exec.CommandContext(t.Context(), node.Program(t), "import", "--from", "redis://"+link.Addr().String(), "--addr", p.Addr)
		enter, said := startTalking(t, cmd)
		said.waitFor("has caught up")
		for end := time.Now().Add(*moveDuration / 2); time.Now().Before(end); {
			<-time.After(time.Duration(r.Int64N(int64(*moveDuration / 10))))
			link.cut()
			said.waitFor("Replication link restored")
		}
		fmt.Fprintln(enter)
		if err := said.end(); err != nil {
			t.Fatalf("%v: %s", err, said)
		}
		t.Log(regexp.MustCompile(`Migration complete.*`).FindString(said.String()))
		ordered.Wait()
		jobs.kill()
		waittest.Until(t, "no script waits any more, as they do in Redis 6", func() bool {
			node.MustDo(t, old, "CLIENT", "KILL", "TYPE", "normal")
			select {
			case <-mixed:
				return true
			default:
				return false
			}
		})
		node.MustDo(t, old, "CLIENT", "UNPAUSE") // for PFCOUNT
		c := node.PlainClient(t, p.Addr)
		sameData(t, old, c)

		jobs.start(p.Addr)
		rest, stop := context.WithTimeout(t.Context(), *moveDuration/2)
		defer stop()
		orders.work(rest, t, c).Wait()
		orders.check(t, c)
		jobs.finish()
	})
}

// orderBook adds orders to a stream. Workers book each order atomically with its acknowledgement.
type orderBook struct{ added int }

// work runs until ctx is done or the server rejects writes.
func (o *orderBook) work(ctx context.Context, t *testing.T, c goredis.Client) *sync.WaitGroup {
	all := new(sync.WaitGroup)
	repeat := func(step func() error) {
		all.Go(func() {
			var err error
			for ctx.Err() == nil && err == nil {
				err = step()
			}
			if err != nil && !isFenced(err) {
				t.Error(err)
			}
		})
	}
	repeat(func() error {
		<-time.After(time.Millisecond)
		err := c.Do(context.Background(), "XADD", "{o}orders", "*", "n", o.added).Err()
		if err == nil {
			o.added++
		}
		return err
	})
	for _, worker := range []string{"w1", "w2", "w3"} {
		repeat(func() error {
			_, err := book(c, worker, ">")
			return err
		})
	}
	return all
}

// book consumes orders as one worker, and returns their count. It leaves every hundredth order pending until the worker rereads its
// history.
func book(c goredis.Client, worker, from string) (int, error) {
	ctx := context.Background()
	read, err := c.XReadGroup(ctx, &redis.XReadGroupArgs{Group: "crew", Consumer: worker, Streams: []string{"{o}orders", from}, Count: 10, Block: 100 * time.Millisecond}).Result()
	if err == redis.Nil {
		return 0, nil
	} else if err != nil {
		return 0, err
	}
	_, err = c.TxPipelined(ctx, func(tx redis.Pipeliner) error {
		for _, m := range read[0].Messages {
			if n := m.Values["n"].(string); from != ">" || !strings.HasSuffix(n, "00") {
				tx.HIncrBy(ctx, "{o}booked", n, 1)
				tx.XAck(ctx, "{o}orders", "crew", m.ID)
			}
		}
		return nil
	})
	return len(read[0].Messages), err
}

// check lets the workers finish, and verifies that the stream has every order in sequence and that each was booked once.
func (o *orderBook) check(t *testing.T, c goredis.Client) {
	for _, read := range [][2]string{{"w1", ">"}, {"w1", "0"}, {"w2", "0"}, {"w3", "0"}} {
		for n, err := 1, error(nil); n > 0; {
			if n, err = book(c, read[0], read[1]); err != nil {
				t.Fatal(err)
			}
		}
	}
	entries, booked := c.XRange(t.Context(), "{o}orders", "-", "+").Val(), c.HGetAll(t.Context(), "{o}booked").Val()
	if len(entries) != o.added || len(booked) != o.added {
		t.Fatalf("of %d orders %d are there, and %d are booked", o.added, len(entries), len(booked))
	}
	for i, m := range entries {
		if n := strconv.Itoa(i); m.Values["n"] != n || booked[n] != "1" {
			t.Fatalf("entry %d is order %v, which was booked %s times", i, m.Values["n"], booked[n])
		}
	}
	t.Logf("%d orders", o.added)
}

// bullRun is a BullMQ program that is restarted for each server.
type bullRun struct {
	t        *testing.T
	programs string
	cmd      *exec.Cmd
	in       io.Writer
	out      bytes.Buffer
}

func (b *bullRun) start(addr string) {
	host, port, _ := net.SplitHostPort(addr)
	c := node.PlainClient(b.t, addr)
	count := func() string { return c.Get(b.t.Context(), "{bull}:jobs:id").Val() }
	before := count()
	b.cmd = exec.CommandContext(b.t.Context(), "node", "bullmq-moving.mjs", strconv.Itoa(strings.Count(b.out.String(), "added")), host, port)
	b.cmd.Dir, b.cmd.Stdout = b.programs, &b.out
	b.in, _ = b.cmd.StdinPipe() // it fails only after Start
	if err := b.cmd.Start(); err != nil {
		b.t.Fatal(err)
	}
	waittest.Until(b.t, "BullMQ adds jobs", func() bool { return count() != before })
}

func (b *bullRun) kill() {
	_ = b.cmd.Process.Kill()
	_ = b.cmd.Wait()
}

// finish waits for the last job. All jobs must have run once and in order, except that the job in progress at cutover runs again.
func (b *bullRun) finish() {
	fmt.Fprintln(b.in)
	if err := b.cmd.Wait(); err != nil {
		b.t.Fatal(err)
	}
	added, last, again := strings.Count(b.out.String(), "added"), -1, 0
	done := map[int]bool{}
	for _, line := range regexp.MustCompile(`done (\d+)`).FindAllStringSubmatch(b.out.String(), -1) {
		n, _ := strconv.Atoi(line[1])
		done[n] = true
		if n <= last {
			again++
		}
		last = max(last, n)
	}
	if added == 0 || len(done) != added || again > 1 {
		b.t.Errorf("of %d jobs %d have run, %d of them again or late", added, len(done), again)
	}
	b.t.Logf("%d jobs, %d again", added, again)
}
