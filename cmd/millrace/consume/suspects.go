package consume

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/streams"
)

const (
	// isolateWithin limits how long a suspect waits for other jobs, which may run for hours.
	isolateWithin = 30 * time.Second
	// askAgainAfter is the pause after the server has rejected XQ.JOB.
	askAgainAfter = 5 * time.Minute
)

// isSuspect reports whether a read has returned a last attempt that may follow a crash. One goroutine calls it.
func (w *worker) isSuspect(ctx context.Context, entries []client.Entry) bool {
	limit := w.rules.Load().maxAttempts
	if w.Concurrency == 1 || limit < 2 || len(entries) == 0 || entries[0].Attempt < limit {
		return false
	}
	if w.failed.precedes(&entries[0]) {
		return false
	}
	if time.Now().Before(w.askAgainAt) {
		return true
	}
	j, err := w.reads.XQ(ctx).Job(w.Stream, w.Group, entries[0].ID.String())
	if err != nil {
		w.askAgainAt = time.Now().Add(askAgainAfter)
	}
	return !j.FailureReported()
}

// ownFailures has the latest attempt of each job that this worker has failed, and that therefore did not crash.
type ownFailures struct {
	mu       sync.Mutex
	attempts map[streams.ID]int
}

func (f *ownFailures) add(e *client.Entry) {
	const remembered = 10_000
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.attempts == nil || len(f.attempts) >= remembered {
		f.attempts = map[streams.ID]int{}
	}
	f.attempts[e.ID] = e.Attempt
}

// precedes reports whether this worker has failed the attempt before e, and then forgets that.
func (f *ownFailures) precedes(e *client.Entry) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	failed := f.attempts[e.ID]
	delete(f.attempts, e.ID)
	return failed == e.Attempt-1
}

// holdDuring keeps jobs by heartbeats while wait runs, and reports whether the worker still owns them.
func (w *worker) holdDuring(entries []client.Entry, wait func()) bool {
	var lost atomic.Bool
	defer w.forget(w.hold(entries, func(error) { lost.Store(true) }))
	wait()
	return !lost.Load()
}

// awaitFree waits until n slots are free, or for isolateWithin.
func awaitFree(ctx context.Context, slots *semaphore.Weighted, n int64) {
	ctx, cancel := context.WithTimeout(ctx, isolateWithin)
	defer cancel()
	if slots.Acquire(ctx, n) == nil {
		slots.Release(n)
	}
}

// releases counts how often suspects were released. In a fair queue or a topic they lose their turn that way, and could starve.
type releases map[streams.ID]int

// add reports whether a suspect may be released once more.
func (r releases) add(id streams.ID) bool {
	const perJob, remembered = 3, 1000
	if len(r) >= remembered {
		clear(r)
	}
	r[id]++
	return r[id] <= perJob
}
