package server

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/testing/inprocess"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/storage/vfs"
)

var (
	seedFlag  = flag.Uint64("seed", 0, "the only seed of the random tests; 0: see -seeds")
	seedsFlag = flag.Int("seeds", 0, "how many new seeds each crash test tries; 0: one that is always the same")
)

func TestMain(m *testing.M) {
	waittest.RaiseParallelism()
	suite.Tune()
	before := debug.SetMemoryLimit(-1)
	code := m.Run()
	if left := debug.SetMemoryLimit(-1); left != before {
		fmt.Printf("FAIL: a node that has ended left a memory limit of %d MB\n", left>>20)
		code = 1
	}
	os.Exit(code)
}

// firstSeed returns the first seed of a random test, which tries the seeds from there on.
func firstSeed(t testing.TB) uint64 {
	seed := *seedFlag
	if seed == 0 {
		seed = 1
		if *seedsFlag > 0 {
			seed = rand.Uint64() >> 1
		}
	}
	t.Logf("-seed %d", seed)
	return seed
}

// seeds runs try with each seed that the flags ask for.
func seeds(t *testing.T, try func(t *testing.T, rng *rand.Rand)) {
	n, first := cmp.Or(*seedsFlag, 1), firstSeed(t)
	if *seedFlag != 0 {
		n = 1
	}
	for i := range uint64(n) {
		t.Run(fmt.Sprint("seed=", first+i), func(t *testing.T) { try(t, rand.New(rand.NewPCG(first+i, 0))) })
	}
}

// inVirtualTime runs a cluster in a bubble, on one thread as the race detector requires (see
// suite.Serialize). The test must not be parallel.
func inVirtualTime(t *testing.T, test func(*testing.T)) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, test)
}

var discard = slog.New(slog.DiscardHandler)

const patience = waittest.Patience

const dataDir = "/data"

// newDisk is an empty disk with the directory that holds the data directory.
func newDisk() *vfs.Mem { return vfs.NewMem() }

func testConfig(change ...func(*config.Config)) *config.Config {
	c := config.Default()
	c.Dir, c.Addr, c.HTTPAddr, c.LogSegmentBytes = dataDir, "127.0.0.1:0", "", 256<<10
	for _, f := range change {
		f(c)
	}
	return c
}

func fsync(mode config.Fsync) func(*config.Config) {
	return func(c *config.Config) { c.Fsync = mode }
}

// process is one life of a node: from OpenFS to Close.
type process struct {
	*Node
	*inprocess.Process
	addr string // set, like Node, before Ready is closed
}

// launch opens a node and runs it, without waiting.
func launch(t testing.TB, fs vfs.FS, c *config.Config) *process {
	return launchHeard(t, fs, c, new(heard))
}

// launchHeard is launch for a test that reads the node's log.
func launchHeard(t testing.TB, fs vfs.FS, c *config.Config, log *heard) *process {
	return launchWith(t, Outside{FS: fs}, c, log)
}

func launchWith(t testing.TB, o Outside, c *config.Config, log *heard) *process {
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the log of a node:\n%s", log.end())
		}
	})
	return run(t, func() (*Node, error) {
		return OpenOn(context.Background(), o, c, slog.New(slog.NewTextHandler(log, nil)))
	})
}

// run is launch with another function to open the node.
func run(t testing.TB, open func() (*Node, error)) *process {
	p := new(process)
	main := inprocess.Open(func(context.Context) (_ inprocess.Node, err error) {
		p.Node, err = open()
		return p.Node, err
	})
	p.Process = inprocess.Start(t, func(ctx context.Context, ready func(string)) error {
		return main(ctx, func(addr string) {
			p.addr = addr
			ready(addr)
		})
	})
	return p
}

// start is launch, and waits until the node is ready.
func start(t testing.TB, fs vfs.FS, change ...func(*config.Config)) *process {
	t.Helper()
	return launch(t, fs, testConfig(change...)).awaitReady(t)
}

func (p *process) awaitReady(t testing.TB) *process {
	t.Helper()
	p.AwaitReady(t)
	return p
}

func (p *process) stop(t testing.TB) error { return p.Stop(t) }
func (p *process) wait(t testing.TB) error { return p.Wait(t) }

// hash returns the hash of the replicated state, and the index of the last log entry in it.
func (p *process) hash() (hash, index uint64) {
	p.partitions.All()[0].Inspect(func(replication.StateMachine, int64) { hash = p.partitions.All()[0].Machine.State().Hash() })
	return hash, p.applied()
}

// applied counts the log entries that the states hold.
func (p *process) applied() uint64 { return p.collector.Stats(stats.OfPartitions).Total().Applied }

// client is a plain connection, without pool or retries.
type client struct{ *resptest.Conn }

func dial(t testing.TB, p *process) *client {
	t.Helper()
	conn, err := net.Dial("tcp", p.addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return newClient(conn)
}

func newClient(conn net.Conn) *client { return &client{resptest.NewConn(conn)} }

// send writes commands in one piece; words are separated by blanks.
func (cl *client) send(commands ...string) error {
	var all [][]string
	for _, command := range commands {
		all = append(all, strings.Fields(command))
	}
	return cl.Send(all...)
}

// errReply is an error reply.
type errReply = resptest.Error

// receive reads a reply of RESP2: string, int64, []any, nil or errReply.
func (cl *client) receive() (any, error) {
	if err := cl.SetReadDeadline(time.Now().Add(patience)); err != nil {
		return nil, err
	}
	return cl.Receive()
}

// do runs one command. It returns an error reply as a value.
func (cl *client) do(t testing.TB, command string) any {
	t.Helper()
	if err := cl.send(command); err != nil {
		t.Fatalf("%s: %v", command, err)
	}
	v, err := cl.receive()
	if err != nil {
		t.Fatalf("%s: %v", command, err)
	}
	return v
}

// must runs a command that has to succeed at the first attempt.
func (cl *client) must(t testing.TB, command string) any {
	t.Helper()
	v := cl.do(t, command)
	if err, bad := v.(errReply); bad {
		t.Fatalf("%s: %v", command, err)
	}
	return v
}

// blocked waits until that many clients are blocked.
func (p *process) blocked(t testing.TB, want int) {
	t.Helper()
	waittest.Until(t, fmt.Sprint(want, " clients block"), func() bool { return p.partitions.Stats.Blocked().Requests == want })
}

// answers returns an error if the node does not answer one of its clients in time.
func (p *process) answers(ctx context.Context, within time.Duration) error {
	return supervised{p.Node}.Ping(ctx, within)
}
