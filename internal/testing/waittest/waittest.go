package waittest

import (
	"errors"
	"flag"
	"runtime"
	"strconv"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/suite"
)

// Patience is how long a test waits for a condition that must become true. Only a broken program takes that long, even on a busy
// machine. It is shorter than the timeout of go test, which would not report the condition.
const Patience = 5 * time.Minute

// Until polls until ok returns true. It sleeps between polls, to leave the CPU to the program under test.
func Until(t testing.TB, what string, ok func() bool) {
	t.Helper()
	unmet := errors.New("waited in vain until " + what)
	NoError(t, func() error {
		if ok() {
			return nil
		}
		return unmet
	})
}

// NoError polls until check succeeds. After Patience it fails the test with the last error.
func NoError(t testing.TB, check func() error) {
	t.Helper()
	deadline, pause := time.Now().Add(Patience), time.Millisecond
	for err := check(); err != nil; err = check() {
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
		time.Sleep(pause)
		pause = min(2*pause, 20*time.Millisecond)
	}
}

// RaiseParallelism lets more tests run in parallel than there are CPUs, because they mostly wait. An explicit -parallel flag takes
// precedence. Call it from TestMain, unless most tests run a whole cluster in real time:
// clusters that starve each other lose their leaders.
func RaiseParallelism() {
	flag.Parse()
	asked := false
	flag.Visit(func(f *flag.Flag) { asked = asked || f.Name == "test.parallel" })
	if asked {
		return
	}
	perCPU := 4
	if suite.Race { // with -race tests are CPU-bound, and starved clients hit their timeouts
		perCPU = 2
	}
	_ = flag.Set("test.parallel", strconv.Itoa(perCPU*runtime.GOMAXPROCS(0))) // a number is always valid
}
