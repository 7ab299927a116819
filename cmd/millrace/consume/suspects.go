package consume

import (
	"context"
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
	if time.Now().Before(w.askAgainAt) {
		return true
	}
	j, err := w.reads.XQ(ctx).Job(w.Stream, w.Group, entries[0].ID.String())
	if err != nil {
		w.askAgainAt = time.Now().Add(askAgainAfter)
	}
	return !j.FailureReported()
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
