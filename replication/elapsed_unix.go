//go:build linux || darwin

package replication

import (
	"time"

	"golang.org/x/sys/unix"
)

// elapsed reads a clock that keeps running while the machine is suspended. Go's monotonic clock stops during suspension, but the other
// replicas may elect a new leader in that time.
func elapsed() time.Duration { return read(clockWithSleep) }

// suspended returns how long the machine has been suspended since it was booted.
func suspended() time.Duration { return elapsed() - read(clockWithoutSleep) }

func read(clock int32) time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(clock, &t); err != nil {
		panic("clock_gettime: " + err.Error()) // both clocks exist since Linux 2.6.39 and macOS 10.12
	}
	return time.Duration(t.Nano())
}
