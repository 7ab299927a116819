package sim

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// stuckAfter is how long, in real time, a run's trace may stay unchanged. The bubble's clock cannot enforce this limit, because it
// stops while a goroutine waits for a lock. A run that is only slow is limited by go test -timeout.
const stuckAfter = 5 * time.Minute

// watchdog detects a run that makes no progress.
type watchdog struct {
	trace atomic.Pointer[trace]
}

// hangs blocks until done is closed or the trace has not grown for stuckAfter, and reports the latter.
func (d *watchdog) hangs(done <-chan struct{}) bool {
	var size int64
	for grew := time.Now(); time.Since(grew) < stuckAfter; {
		select {
		case <-done:
			return false
		case <-time.After(time.Second):
		}
		if tr := d.trace.Load(); tr != nil && tr.size.Load() > size {
			size = tr.size.Load()
			grew = time.Now()
		}
	}
	return true
}

func TestWatchdogReportsOnlyARunWithoutProgress(t *testing.T) {
	for pause, want := range map[time.Duration]bool{stuckAfter / 2: false, 2 * stuckAfter: true} {
		synctest.Test(t, func(t *testing.T) {
			var d watchdog
			d.trace.Store(newTrace())
			done := make(chan struct{})
			go func() {
				defer close(done)
				for range 5 {
					d.trace.Load().note("a step")
					time.Sleep(pause)
				}
			}()
			if got := d.hangs(done); got != want {
				t.Errorf("with a step every %v, hangs returned %v", pause, got)
			}
			<-done
		})
	}
}
