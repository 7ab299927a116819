package loadgen

import (
	"runtime"
	"time"
)

// OpenLoop calls send n times at a fixed rate, passing each call's scheduled time. A stalled server delays the following calls.
// Latency measured from the scheduled time includes that delay, which avoids coordinated omission. flush is called whenever no further
// call is due.
func OpenLoop(n int, rate float64, send func(i int, due time.Time) error, flush func() error) error {
	// In an idle process, Go's timers have a granularity of one millisecond. A thread that calls nanosleep directly wakes within tens
	// of microseconds.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	started := time.Now()
	gap := time.Duration(float64(time.Second) / rate)
	for i := 0; i < n; {
		due := started.Add(time.Duration(i) * gap)
		if wait := time.Until(due); wait > 0 {
			if err := flush(); err != nil {
				return err
			}
			nap(min(wait, 100*time.Millisecond)) // flush can end the loop
			continue
		}
		if err := send(i, due); err != nil {
			return err
		}
		i++
	}
	return flush()
}
