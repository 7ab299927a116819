//go:build !linux && !darwin

package replication

import "time"

var began = time.Now()

// elapsed reads a monotonic clock.
func elapsed() time.Duration { return time.Since(began) }

// suspended returns 0, because this platform does not report how long the machine has been suspended.
func suspended() time.Duration { return 0 }
