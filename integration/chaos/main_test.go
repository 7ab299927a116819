package chaos

import (
	"context"
	"flag"
	"fmt"
	"os"
	"runtime/debug"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"go.uber.org/goleak"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

const (
	// defaultNodes is the default of -nodes.
	defaultNodes = 3
	// defaultSeed produces frozen nodes, slow links, a restart of all nodes, a full disk, a power loss, and concurrent membership
	// changes.
	defaultSeed = 6
	// longRun is the minimum run duration at which faults may last up to 30 seconds.
	longRun = 5 * time.Minute
)

var (
	seed     = flag.Uint64("seed", defaultSeed, "seed of the first round, 0 for a new one; each round adds 1")
	duration = flag.Duration("chaos-duration", 0, "how long new rounds begin, in each test of rounds; 0: one round")
	longest  = flag.Duration("longest", 0, "how long a fault lasts at most, 0: 2s, or 30s in runs of 5m or more")
	nodes    = flag.Int("nodes", defaultNodes, "how many nodes the cluster has")
	parts    = flag.Int("partitions", 1, "how many partitions the cluster has")
	// strict is off by default, because a busy machine delays even a fast program.
	strict = flag.Bool("strict", false, "check how long things take; needs a machine with nothing else to do")
)

// quiet discards the go-redis log, which only reports dial errors for killed nodes.
type quiet struct{}

func (quiet) Printf(context.Context, string, ...any) {}

func TestMain(m *testing.M) {
	if _, faulty := os.LookupEnv(faultyEnv); faulty {
		os.Exit(faultyNode())
	}
	debug.SetGCPercent(400) // the heap is small, and CPU time is scarce
	setDefaults()
	redis.SetLogger(quiet{})
	code := node.Tests{M: m}.Run()
	if err := leaked(); err != nil && code == 0 {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

// setDefaults chooses values for the flags that were not set.
func setDefaults() {
	loops := 0
	if suite.Race {
		loops = 4
	}
	useLoops := node.LoopsFlag(loops)
	flag.Parse()
	if *seed == 0 {
		*seed = uint64(time.Now().UnixNano())
	}
	useLoops(*seed)
	if *longest == 0 {
		*longest = 2 * time.Second
		if *duration >= longRun {
			*longest = 30 * time.Second
		}
	}
}

// parallelUnlessStrict runs a test in parallel with others, because it mostly waits. With -strict the test runs alone, because
// latencies are checked.
func parallelUnlessStrict(t *testing.T) {
	if !*strict {
		t.Parallel()
	}
}

// leaked checks for leaked goroutines. If a go-redis pool is closed while its server is down, one goroutine lingers for the dial
// timeout plus one second, so leaked waits that long.
func leaked() error {
	for deadline := time.Now().Add(15 * time.Second); ; {
		if err := goleak.Find(); err == nil || time.Now().After(deadline) {
			return err
		}
	}
}
