package servertest

import (
	"runtime"
	"testing"
	"testing/synctest"
)

// InVirtualTime runs a cluster in a bubble, on one thread as the race detector requires (see
// suite.Serialize). The test must not be parallel.
func InVirtualTime(t *testing.T, test func(*testing.T)) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, test)
}
