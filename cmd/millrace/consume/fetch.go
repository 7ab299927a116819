package consume

import (
	"cmp"
	"context"
	"math"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/errcode"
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
	madeWay := false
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
		madeWay = suspect && !madeWay && len(w.heldJobs()) > 0
		if madeWay {
			slots.Release(weight)
			if err := w.makeWay(ctx, &entries[0], slots); err != nil {
				return err
			}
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

// makeWay waits for the running jobs. It releases the suspect first, because a crash would use up its last attempt.
func (w *worker) makeWay(ctx context.Context, suspect *client.Entry, slots *semaphore.Weighted) error {
	if err := w.protocol().giveBack(ctx, suspect, nil); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, isolateWithin)
	defer cancel()
	if all := int64(w.Concurrency); slots.Acquire(ctx, all) == nil {
		slots.Release(all)
	}
	return nil
}
