package replication

import (
	"maps"
	"slices"

	"github.com/millrace-io/millrace/resp/wire"
)

// ending is the reason why a wait ended without its request being served.
type ending uint8

const (
	notEnded ending = iota
	endTimeout
	endUnblocked
	endError
)

const unblockedError = "UNBLOCKED client unblocked via CLIENT UNBLOCK"

// finish fills the reply of a request whose wait has ended without being served.
func (wt *waiter) finish(r *Request) {
	if wt.ended == endError {
		r.To.Fill(Ran, wire.AppendError(nil, unblockedError))
	} else {
		r.To.Fill(Ran, wire.AppendNullArray(nil, r.Proto))
	}
	if wt.done != nil {
		wt.done(true)
	}
}

// endWait ends a wait. If the waiter's retry is in flight, endWait only records the reason: the wait ends when the outcome is known,
// unless the request was served. done, if not nil, is called with whether endWait ended the wait.
func (w *waits) endWait(wt *waiter, why ending, done func(bool)) {
	w.mu.Lock()
	if wt.request == nil || wt.ended != notEnded {
		w.mu.Unlock()
		if done != nil {
			done(false)
		}
		return
	}
	wt.ended, wt.done = why, done
	if wt.Reserved() && !wt.parked {
		w.mu.Unlock()
		return
	}
	r := w.remove(wt)
	reports := wt.Job != nil && why != endError && !r.Abandoned()
	w.mu.Unlock()
	if reports {
		go w.finishJob(wt, r)
		return
	}
	wt.finish(r)
	w.host.flush()
}

// cancel implements Partition.Cancel. A read that Continues is not blocked yet, and ends only once it is.
func (w *waits) cancel(r *Request) {
	w.mu.Lock()
	r.Abandon()
	wt := r.waiter
	blocked := wt != nil && !wt.Continues
	w.mu.Unlock()
	if blocked {
		w.endWait(wt, endTimeout, nil)
	}
}

// noteBlocked is called when a poll has found no more work for a waiter.
func (w *waits) noteBlocked(wt *waiter) {
	w.mu.Lock()
	cancelled := wt.Continues && wt.request != nil && wt.request.Abandoned()
	wt.Continues = false
	w.mu.Unlock()
	if cancelled {
		w.endWait(wt, endTimeout, nil)
	}
}

// unblock implements Partition.Unblock.
func (w *waits) unblock(r *Request, withError bool, done func(bool)) {
	w.mu.Lock()
	wt := r.waiter
	w.mu.Unlock()
	if wt == nil {
		done(false)
		return
	}
	why := endUnblocked
	if withError {
		why = endError
	}
	w.endWait(wt, why, done)
}

// has implements Partition.Waits.
func (w *waits) has(r *Request) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return r.waiter != nil && r.waiter.ended == notEnded
}

// refuseChanges implements Partition.RefuseWaiters. It skips the waiters that are about to be served.
func (w *waits) refuseChanges(text []byte) {
	var refused []*Request
	w.mu.Lock()
	for wt := range w.all {
		if wt.again.changes() && (!wt.Reserved() || wt.parked) {
			refused = append(refused, w.remove(wt))
		}
	}
	w.mu.Unlock()
	for _, r := range refused {
		r.To.Fill(NotRun, text)
	}
	w.host.flush()
}

// returnAll implements Partition.ReturnWaiters.
func (w *waits) returnAll() {
	if w.none() {
		return
	}
	w.mu.Lock()
	all := slices.SortedFunc(maps.Keys(w.all), func(a, b *waiter) int {
		if a.Before(&b.Waiter) {
			return -1
		}
		return 1
	})
	var back []*Request
	for _, wt := range all {
		if !wt.Reserved() || wt.parked {
			back = append(back, wt.forReroute(w.remove(wt)))
		}
	}
	w.mu.Unlock()
	for _, r := range back {
		w.host.returned(r)
	}
}

// returnWoken passes a blocked request back to the router, because its retry was misrouted and has not run.
func (w *waits) returnWoken(woken *Request) {
	wt := woken.waiter
	defer wt.again.Turn.release(wt)
	w.mu.Lock()
	r, ended := w.remove(wt), wt.ended != notEnded
	w.schedulePoll(wt.Keys) // the data that it would have received goes to later waiters
	w.mu.Unlock()
	if ended {
		wt.finish(r)
	} else {
		w.host.returned(wt.forReroute(r))
	}
}

// forReroute updates a waiter's request so that it waits for the same entries in another partition, with the same deadline.
func (wt *waiter) forReroute(r *Request) *Request {
	r.Args = wt.again.Args
	if wt.timer != nil {
		r.Until = &wt.until
	}
	return r
}

// refused returns the error reply for a waiter whose client has lost permission for its command while blocked. The caller must not
// hold waits.mu, because the client's session calls waits to check whether it is blocked.
func (wt *waiter) refused() []byte {
	if to, ok := wt.again.To.(Guarded); ok {
		return to.Refused()
	}
	return nil
}

// allowed filters the retries of blocked requests, and returns those whose clients still have permission. It ends the other waits, and
// the data that they would have received goes to later waiters.
func (w *waits) allowed(reserved []*Request) []*Request {
	n := len(reserved)
	reserved = slices.DeleteFunc(reserved, func(r *Request) bool {
		no := r.waiter.refused()
		if no != nil {
			w.refuse(r, Ran, no)
		}
		return no != nil
	})
	if len(reserved) < n {
		w.host.flush()
	}
	return reserved
}
