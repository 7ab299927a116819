package replication

import "sync"

// Turn is a token that is shared by one client's blocked requests in several partitions, because only one of them may be served. A
// waiter that is about to be served acquires the turn. A waiter that finds the turn taken is parked: it leaves its queues, so other
// clients are served instead, but it keeps its sequence number. Once the holder's outcome is known, the parked waiter is either ended
// by the turn's creator, or is polled again at its original position.
//
// Lock order: a partition's waits.mu is acquired before the turn's lock, never after it.
type Turn struct {
	mu     sync.Mutex // guards the fields below
	holder *waiter    // nil if the turn is free
	parked []func()   // called when the token is released; each returns one suspended waiter to its queues
	wanted func()     // called when a waiter requests a token that another node holds
}

// TurnElsewhere returns a Turn for a client that only another node may serve. A request with this Turn is never served once it has
// blocked. When it could be, wanted is called in a new goroutine, and must end the wait.
func TurnElsewhere(wanted func()) *Turn { return &Turn{holder: new(waiter), wanted: wanted} }

// Revoke ensures that no further waiter is served. It calls done, from any goroutine, once no waiter has the turn. It never calls done
// if the present holder is served or fails.
func (t *Turn) Revoke(done func()) {
	if t.acquire(new(waiter), func() { t.Revoke(done) }) {
		done()
	}
}

// acquire gives a waiter the exclusive right to serve its client. It returns false if another waiter has that right; parked is then
// called when that waiter releases it.
func (t *Turn) acquire(wt *waiter, parked func()) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.holder == nil {
		t.holder = wt
	}
	if t.holder == wt {
		return true
	}
	t.parked = append(t.parked, parked)
	if t.wanted != nil {
		go t.wanted()
	}
	return false
}

// release gives up wt's exclusive right to serve its client, if wt has it. It is called when wt was not served.
func (t *Turn) release(wt *waiter) {
	if t == nil {
		return
	}
	t.mu.Lock()
	if t.holder != wt {
		t.mu.Unlock()
		return
	}
	parked := t.parked
	t.holder, t.parked = nil, nil
	t.mu.Unlock()
	for _, again := range parked {
		again()
	}
}

// takeTurn acquires the client's Turn, the exclusive right to serve it, for a waiter that is about to be retried. If a waiter in
// another partition has the Turn, takeTurn suspends this waiter and returns false. The caller holds mu.
func (w *waits) takeTurn(wt *waiter) bool {
	if wt.again.Turn == nil || wt.again.Turn.acquire(wt, func() { w.unpark(wt) }) {
		return true
	}
	const atOnce = 1
	wt.parked = true
	w.registry.Reserve(&wt.Waiter)
	w.registry.SetNextPoll(&wt.Waiter, atOnce) // polls the next waiter with the same condition
	w.rearm()
	return false
}

// unpark returns a suspended waiter to its original position in the wait queues. The waiter is polled on the polling goroutine,
// because the caller may hold another partition's lock.
func (w *waits) unpark(wt *waiter) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if wt.request == nil || !wt.parked {
		return
	}
	wt.parked = false
	w.registry.Release(&wt.Waiter)
	w.schedulePoll(wt.Keys)
}

// serveScheduled polls the waiters of the keys that were passed to schedulePoll.
func (w *waits) serveScheduled() {
	w.mu.Lock()
	keys := w.scheduled
	w.scheduled = nil
	w.mu.Unlock()
	if len(keys) > 0 {
		w.serveReady(keys)
		w.host.flush()
	}
}
