package replication

import (
	"context"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/state/blocking"
)

// serveReady polls the waiters of keys. It is called by the apply goroutine after each entry, and by the polling goroutine. A poll
// examines all keys of its waiter, so one that finds nothing is not repeated for the next key.
func (w *waits) serveReady(keys []blocking.Signal) {
	if w.none() {
		return
	}
	w.polling.Lock()
	defer w.polling.Unlock()
	w.pass++
	for _, k := range keys {
		if k.Jobs() != nil {
			w.serveJobs(k)
			continue
		}
		if k.IsAddressed() {
			w.serveGroups(k)
			continue
		}
		w.serveShared(k.Key)
		w.serveGroups(k)
		w.servePops(k.Key)
	}
}

// servePops retries one blocked pop, such as BLPOP, for each element at a key. These waiters need no poll first, because a BLPOP keeps
// waiting whatever happens to its keys.
func (w *waits) servePops(k blocking.Key) {
	w.mu.Lock()
	pops := w.registry.Pops(k)
	w.mu.Unlock()
	if !pops {
		return
	}
	if has := w.host.has(k); has.Elements > 0 {
		if reserved := w.reserveFor(has); len(reserved) > 0 {
			w.host.logWoken(reserved)
		}
	}
}

// serveShared serves all XREADs that wait for a key.
func (w *waits) serveShared(k blocking.Key) {
	var expired []*Request
	for _, wt := range w.sharedFor(k) {
		if wt.idleIn == w.pass || w.poll(wt) != mustLog {
			continue
		}
		if reserved, _ := w.reserve(wt); reserved {
			wt.again.log()
			expired = append(expired, &wt.again)
		}
	}
	if len(expired) > 0 {
		w.host.logWoken(expired)
	}
}

// sharedFor returns the XREADs that wait for a key.
func (w *waits) sharedFor(k blocking.Key) (all []*waiter) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.registry.EachShared(k, func(bw *blocking.Waiter) { all = append(all, bw.Owner.(*waiter)) })
	return all
}

// serveGroups polls the first waiter of each consumer group, and the first waiter that accepts entries released by XNACK. A request
// that must be logged is proposed. If a waiter is answered without a change because its group was deleted, the next waiter is polled.
func (w *waits) serveGroups(k blocking.Signal) {
	w.serveFirst(k, (*blocking.Registry).EachFirst)
	w.serveFirst(k, (*blocking.Registry).EachFirstForReleased)
}

func (w *waits) serveFirst(k blocking.Signal, each func(*blocking.Registry, blocking.Signal, func(*blocking.Waiter))) {
	var log []*Request
	for left := true; left; {
		left = false
		var first []*waiter
		w.mu.Lock()
		each(w.registry, k, func(bw *blocking.Waiter) {
			first = append(first, bw.Owner.(*waiter))
		})
		// Of the waiters with the same condition, only one is polled at a time. The others continue after that poll.
		first = slices.DeleteFunc(first, func(wt *waiter) bool { return wt.idleIn == w.pass || !w.registry.BeginPoll(&wt.Waiter) })
		w.mu.Unlock()
		for _, wt := range first {
			switch w.poll(wt) {
			case mustLog:
				reserved, parked := w.reserve(wt)
				if reserved {
					log = append(log, &wt.again)
				}
				left = left || parked
			case answered:
				left = true
			}
		}
	}
	if len(log) > 0 {
		w.host.logWoken(log)
	}
}

// pollResult is the result of polling a waiter.
type pollResult uint8

const (
	nothing pollResult = iota
	answered
	mustLog
)

// poll runs a waiter's request as a read, and answers the waiter if the read has a result. The caller holds polling.
func (w *waits) poll(wt *waiter) pollResult {
	w.mu.Lock()
	gone := wt.request == nil || wt.Reserved()
	w.mu.Unlock()
	if gone {
		return nothing
	}
	buf := buffers.get()
	reply, wait, outcome := w.read(wt, *buf)
	defer func() { buffers.put(buf, reply) }()
	switch {
	case outcome == ReadExpired && wt.Job != nil:
		w.reroute(wt)
		return answered
	case outcome == ReadExpired:
		return mustLog
	case wait != nil:
		wt.idleIn = w.pass
		w.noteBlocked(wt)
		return nothing
	case outcome == ReadLong:
		long := w.host.pollLong(&wt.again)
		if long == nil {
			return nothing
		}
		reply = long
	}
	return w.answer(wt, reply)
}

// answer ends a wait with the reply of a read.
func (w *waits) answer(wt *waiter, reply []byte) pollResult {
	if no := wt.refused(); no != nil {
		reply = no
	}
	r := w.take(wt)
	if r == nil {
		// The wait has ended, or the proposer has just put the request into the next entry, which determines its outcome.
		return nothing
	}
	r.To.Fill(Ran, reply)
	return answered
}

// read runs a waiter's request as a read. It returns ReadExpired if the request would change something and must be logged.
func (w *waits) read(wt *waiter, out []byte) ([]byte, *blocking.Wait, ReadOutcome) {
	w.host.RLock()
	defer w.host.RUnlock()
	reply, wait, outcome := w.host.pollLocked(&wt.again, out)
	if outcome == ReadDone && wait != nil {
		w.polled(wt, wait)
	}
	return reply, wait, outcome
}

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
		w.verifyLater(wt, want)
		w.registry.SetNextPoll(&wt.Waiter, want.PollAt)
		w.rearm()
	}
}

// pollAll makes all scheduled polls due, because their times are void after a clock step.
func (w *waits) pollAll() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.registry.PollAll()
	w.rearm()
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
