package waittest

import (
	"flag"
	"runtime"
	"strconv"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/suite"
)

// Patience is how long a test waits for a condition that must become true. Only a broken program
// takes that long, even on a busy machine. It ends before the time-out of go test, which would
// not say what was missing.
const Patience = 5 * time.Minute

// Until waits until ok returns true. It leaves the processor to the program in between.
func Until(t testing.TB, what string, ok func() bool) {
	t.Helper()
	deadline := time.After(Patience)
	for pause := time.Millisecond; !ok(); pause = min(2*pause, 20*time.Millisecond) {
		select {
		case <-deadline:
			t.Fatalf("waited in vain until %s", what)
		case <-time.After(pause):
		}
	}
}

// SideBySide lets more tests run at once than there are processors, unless the command line sets
// the number: they mostly wait. It is for TestMain.
func SideBySide() {
	flag.Parse()
	asked := false
	flag.Visit(func(f *flag.Flag) { asked = asked || f.Name == "test.parallel" })
	if asked {
		return
	}
	perCPU := 4
	if suite.Race { // tests then need the CPUs, and clients that are starved of them run into their timeouts
		perCPU = 2
	}
	_ = flag.Set("test.parallel", strconv.Itoa(perCPU*runtime.GOMAXPROCS(0))) // a number is never refused
}
