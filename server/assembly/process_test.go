package assembly

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/testing/inprocess"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/backup/store/bucket"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/server/web"
	"github.com/millrace-io/millrace/server/web/webtest"
	"github.com/millrace-io/millrace/storage/vfs"
)

var (
	seedFlag  = flag.Uint64("seed", 0, "the only seed of the random tests; 0: see -seeds")
	seedsFlag = flag.Int("seeds", 0, "how many new seeds each crash test tries; 0: one that is always the same")
)

func TestMain(m *testing.M) {
	waittest.RaiseParallelism()
	suite.Tune()
	suite.DropSettings()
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

var discard = slog.New(slog.DiscardHandler)

const patience = waittest.Patience

// newDisk is an empty disk with the directory that holds the data directory.
func newDisk() *vfs.Mem { return vfs.NewMem() }

func fsync(mode config.Fsync) func(*config.Config) {
	return func(c *config.Config) { c.Fsync = mode }
}

// complete adds HTTP and buckets to an environment, as package server does, but no console.
func complete(o Outside) Outside {
	o.Buckets = bucket.Open
	o.Web = &Web{
		New:          func(n WebNode, logger *slog.Logger) WebServer { return web.New(n, webtest.NoConsole, logger) },
		ServeWaiting: web.ServeWaiting,
	}
	return o
}

func openOn(ctx context.Context, o Outside, c *config.Config, logger *slog.Logger) (*Node, error) {
	return Open(ctx, complete(o), c, logger)
}

func openFS(fs vfs.FS, c *config.Config, logger *slog.Logger) (*Node, error) {
	return openOn(context.Background(), Outside{FS: fs}, c, logger)
}

// process is one life of a node: from openFS to Close.
type process struct {
	*Node
	*inprocess.Process
	addr string // set, like Node, before Ready is closed
}

// launch opens a node and runs it, without waiting.
func launch(t testing.TB, fs vfs.FS, c *config.Config) *process {
	return launchHeard(t, fs, c, new(servertest.Log))
}

// launchHeard is launch for a test that reads the node's log.
func launchHeard(t testing.TB, fs vfs.FS, c *config.Config, log *servertest.Log) *process {
	return launchWith(t, Outside{FS: fs}, c, log)
}

func launchWith(t testing.TB, o Outside, c *config.Config, log *servertest.Log) *process {
	log.PrintOnFailure(t)
	return run(t, func() (*Node, error) {
		return openOn(context.Background(), o, c, slog.New(slog.NewTextHandler(log, nil)))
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
	return launch(t, fs, servertest.Config(change...)).awaitReady(t)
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

func dial(t testing.TB, p *process) *servertest.Client {
	t.Helper()
	return servertest.Dial(t, p.addr)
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
