package replication

import (
	"context"
	"time"

	"github.com/millrace-io/millrace/internal/state/blocking"
)

// maxPollDelay bounds how long the poll timer sleeps. When the wall clock is set forward, the partition's clock catches up gradually,
// and entries become idle earlier than the timer expects. They are detected at most this late.
const maxPollDelay = time.Second

// runPolls polls blocked requests at their scheduled times, such as when a pending entry becomes idle enough to claim. A single timer
// on the partition's clock serves all of them.
func (w *waits) runPolls(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-w.poke:
		case <-timer.C:
		}
		if nap := w.pollDue(); nap > 0 {
			timer.Reset(nap)
		}
	}
}

// pollDue polls one waiter of each class (the waiters with the same condition) that is due. It returns how long to sleep, or 0 to
// sleep until woken. Each poll either sets a later time for its class, or unschedules the class until the outcome of a log entry is
// known, so the loop terminates.
func (w *waits) pollDue() time.Duration {
	if !w.host.mayPoll() {
		return maxPollDelay // CheckMaintenance wakes the poll timer earlier
	}
	w.serveScheduled()
	for {
		now := w.host.now()
		w.mu.Lock()
		bw := w.registry.Due(now)
		if bw == nil {
			w.nextPoll = w.registry.NextPoll()
			next := w.nextPoll
			w.mu.Unlock()
			if next == 0 {
				return 0
			}
			return min(max(untilNext(next, now), time.Millisecond), maxPollDelay)
		}
		w.mu.Unlock()
		w.pollOnce(bw.Owner.(*waiter))
	}
}

func (w *waits) pollOnce(wt *waiter) {
	w.polling.Lock()
	defer w.polling.Unlock()
	switch w.poll(wt) {
	case mustLog:
		if reserved, _ := w.reserve(wt); reserved {
			w.host.logWoken([]*Request{&wt.again})
		}
	case answered:
		w.host.flush()
	}
}

// polled records when to next poll the waiters with the same condition as wt. want describes what wt waits for now. The caller holds
// the state's lock, so no entry was applied since the poll.
func (w *waits) polled(wt *waiter, want *blocking.Wait) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if wt.request != nil && !wt.Reserved() {
		// A waiter whose retry is in flight by now is skipped: applying the retry sets its next poll time.
		w.revise(wt, want)
		w.registry.SetNextPoll(&wt.Waiter, want.PollAt)
		w.rearm()
	}
}

// pollNow wakes the poll timer.
func (w *waits) pollNow() { w.poke.Notify() }

// rearm wakes the poll timer if a poll is due before the timer would fire. The caller holds mu.
func (w *waits) rearm() {
	next := w.registry.NextPoll()
	if next == 0 || w.nextPoll != 0 && w.nextPoll <= next {
		return
	}
	w.nextPoll = next
	w.pollNow()
}
