package consume

import (
	"cmp"
	"context"
	"math"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/streams"
)

const (
	// isolateWithin limits how long a suspect waits for other jobs, which may run for hours.
	isolateWithin = 30 * time.Second
	// askAgainAfter is the pause after the server has rejected XQ.JOB.
	askAgainAfter = 5 * time.Minute
)

// fetch reads jobs whenever a slot is idle. start occupies the slot until it calls done.
func (w *worker) fetch(ctx context.Context, start func(entries []client.Entry, done func())) error {
	slots := semaphore.NewWeighted(int64(w.Concurrency))
	if err := w.giveBackUnheld(ctx, &Failure{Text: errorRestarted}); err != nil && !errcode.Is(err, errcode.NoPerm) {
		return err
	}
	madeWay, released := false, releases{}
	for left := cmp.Or(w.Count, math.MaxInt); left > 0; {
		weight := int64(1)
		if w.rules.Load().sequential {
			weight = int64(w.Concurrency)
		}
		if err := slots.Acquire(ctx, weight); err != nil {
			return err
		}
		reconnects := w.reads.Reconnects()
		entries, err := w.protocol().read(ctx, min(w.Batch, left))
		switch {
		case err != nil:
			return err
		case reconnects != w.reads.Reconnects(): // jobs in a lost reply come before these
			entries, err = w.recoverLostReply(ctx, entries)
		case len(entries) == 0 && w.isIdle():
			return nil
		}
		if err != nil {
			return err
		}
		suspect := w.isSuspect(ctx, entries)
		crowded := suspect && !madeWay && len(w.heldJobs()) > 0
		// A crash would use up the last attempt of a suspect that waits here.
		madeWay = crowded && released.add(entries[0].ID)
		drain := func() { awaitFree(ctx, slots, int64(w.Concurrency)-weight) }
		if madeWay || crowded && !w.holdDuring(entries, drain) {
			if err := w.protocol().giveBack(ctx, &entries[0], nil); err != nil {
				return err
			}
			drain()
			slots.Release(weight)
			continue
		}
		left -= len(entries)
		handled, done := context.WithCancel(ctx)
		start(entries, func() {
			slots.Release(weight)
			done()
		})
		if suspect {
			<-handled.Done()
		}
	}
	return nil
}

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
