package node

import (
	"errors"
	"flag"
	"os"
	"runtime/debug"
	"testing"

	"github.com/redis/go-redis/v9/logging"

	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// The flags that Main defines.
var (
	Seed   = new(uint64)
	Cycles = new(int)
	Heavy  = new(bool)
)

// HelperEnv is set when a test runs this binary as a node or as clients. It holds their arguments.
const HelperEnv = "INTEGRATION_HELPER"

// Main is the TestMain of a feature's package.
func Main(m *testing.M) {
	flag.Uint64Var(Seed, "seed", 100_000, "seed of the random tests")
	flag.IntVar(Cycles, "cycles", 3, "how often the kill -9 tests kill")
	flag.BoolVar(Heavy, "heavy", false, "run the tests that take minutes or gigabytes")
	useLoops := LoopsFlag(0)
	if os.Getenv(HelperEnv) != "" {
		os.Exit(m.Run())
	}
	flag.Parse()
	useLoops(*Seed)
	logging.Disable() // go-redis logs every dial that fails while a server is down
	// Credentials for the buckets that tests start. t.Setenv would keep these tests from running in parallel.
	if err := errors.Join(os.Setenv("AWS_ACCESS_KEY_ID", "key"), os.Setenv("AWS_SECRET_ACCESS_KEY", "open-sesame")); err != nil {
		panic(err)
	}
	waittest.RaiseParallelism()
	debug.SetGCPercent(400) // the heap is small, and CPU time is scarce
	os.Exit(Tests{M: m}.Run())
}

// StartSeed returns and logs the seed of a randomized test. The default is a fixed seed that is known to pass, so that a failure
// points to the change under test. To search for bugs, pass a new seed, for example -seed $(date +%s).
func StartSeed(t *testing.T) uint64 {
	t.Logf("-seed %d", *Seed)
	return *Seed
}
