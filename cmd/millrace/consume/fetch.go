package consume

import (
	"cmp"
	"context"
	"math"

	"golang.org/x/sync/semaphore"

	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/errcode"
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
		if err == nil {
			entries, err = w.returnForeign(ctx, entries)
		}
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
