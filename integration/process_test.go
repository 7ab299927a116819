package integration

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"regexp"
	"runtime/debug"
	"testing"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

var (
	seed   = flag.Uint64("seed", 100_000, "seed of the random tests")
	cycles = flag.Int("cycles", 3, "how often the kill -9 tests kill")
	heavy  = flag.Bool("heavy", false, "run the tests that take minutes or gigabytes")
)

// startSeed returns and logs the seed of a randomized test. The default is a fixed seed that is known to pass, so that a failure
// points to the change under test. To search for bugs, pass a new seed, for example -seed $(date +%s).
func startSeed(t *testing.T) uint64 {
	t.Logf("-seed %d", *seed)
	return *seed
}

// helperEnv is set when a test runs this binary as a node or as clients. It holds their arguments.
const helperEnv = "INTEGRATION_HELPER"

func TestMain(m *testing.M) {
	if os.Getenv(helperEnv) != "" {
		os.Exit(m.Run())
	}
	logging.Disable() // go-redis logs every dial that fails while a server is down
	// Credentials for the buckets that tests start. t.Setenv would keep these tests from running in parallel.
	if err := errors.Join(os.Setenv("AWS_ACCESS_KEY_ID", "key"), os.Setenv("AWS_SECRET_ACCESS_KEY", "open-sesame")); err != nil {
		panic(err)
	}
	waittest.RaiseParallelism()
	debug.SetGCPercent(400) // the heap is small, and CPU time is scarce
	os.Exit(node.Tests{M: m}.Run())
}

// process is a millrace process started by a test.
type process struct {
	*node.Process
	t *testing.T
}

// serve starts a millrace on dir and waits until it is ready.
func serve(t *testing.T, dir string, args ...string) *process {
	t.Helper()
	p, err := node.Serve(node.Program(t), dir, args...)
	return owned(t, p, err)
}

// owned returns a process that is killed at the end of the test.
func owned(t *testing.T, p *node.Process, err error) *process {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Kill)
	return &process{p, t}
}

// log returns the last log lines of the process.
func (p *process) log() string { return p.Log() }

// kill ends the process with SIGKILL.
func (p *process) kill() { p.Kill() }

// stop ends the process with SIGTERM and checks that it stopped cleanly.
func (p *process) stop() {
	p.t.Helper()
	if err := p.Stop(); err != nil {
		p.t.Fatal(err)
	}
}

// ended waits for the process to exit, and checks that it exited cleanly.
func (p *process) ended() {
	p.t.Helper()
	if err := p.Wait(); err != nil {
		p.t.Fatal(err)
	}
}

// patientClient returns a go-redis client whose timeout suits a busy machine. The default of 5 s
// would be a timed assertion.
func patientClient(o *redis.Options) *redis.Client {
	o.ReadTimeout = patience
	return redis.NewClient(o)
}

// client returns a go-redis client that never retries a command.
func (p *process) client() *redis.Client {
	c := patientClient(&redis.Options{Addr: p.Addr, MaxRetries: -1, PoolSize: 1})
	p.t.Cleanup(func() { c.Close() })
	return c
}

// blocked waits until n clients are blocked.
func (p *process) blocked(c *redis.Client, n int) {
	p.t.Helper()
	waittest.Until(p.t, fmt.Sprint(n, " clients blocked"), func() bool {
		info, err := c.InfoMap(context.Background(), "clients").Result()
		return err == nil && info["Clients"]["blocked_clients"] == fmt.Sprint(n)
	})
}

var httpAddr = regexp.MustCompile(`over HTTP","addr":"([^"]+)"`)

// console returns the address of a node's console.
func (p *process) console() string {
	found := httpAddr.FindStringSubmatch(p.log())
	if found == nil {
		p.t.Fatalf("no address for HTTP in the log:\n%s", p.log())
	}
	return "http://" + found[1]
}
