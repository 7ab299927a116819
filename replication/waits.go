package replication

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/syncx"
)

// waits holds the requests that are blocked on keys of a partition. Each is a waiter, and is in one of four states:
//
//   - Queued: it is in the wait queue of each of its keys.
//   - Reserved: its request is being retried in an in-flight entry. Its timeout, CLIENT UNBLOCK and a disconnect are deferred until
//     the outcome is known.
//   - Parked: it is suspended while its client may be served by another partition (waits_turn.go).
//   - Removed.
//
// Only the waits files know about waiters. Elsewhere, a woken waiter is represented by its request, whose outcome is reported to
// waits.served, unserved or refuse.
//
// Lock order: polling, the state's lock (waitsHost.RLock), mu, the lock of a Turn.
type waits struct {
	host waitsHost
	long chan struct{} // a semaphore for the reads on views in waits_job.go

	// polling is held while waiters are polled, because a poll writes to the waiter's request.
	polling sync.Mutex
	pass    uint64 // increases with each serveReady, and is never 0; guarded by polling

	mu       sync.Mutex // guards the fields below, the fields of all waiters, and Request.waiter
	registry *blocking.Registry
	all      map[*waiter]struct{}
	// proposed holds, for each wait queue, the waiters whose retry is in flight and may get nothing. Until that outcome is known, no
	// waiter after them may be selected for data from a later request.
	proposed  map[queueKey][]*waiter
	unsure    map[blocking.Key]int // how many waiters of proposed each key has
	takers    map[blocking.Key]int // how many waiters, queued or not, would consume the data of each key
	timed     int                  // the number of waiters with a deadline
	scheduled []blocking.Signal    // keys whose waiters must be polled because one of them was suspended or rejected
	// nextPoll is when the poll timer fires; poke wakes it earlier.
	nextPoll int64
	poke     syncx.Signal

	waiting atomic.Int64 // registry.Len(), to be read without the lock
}

// waitsHost is the part of the partition that waits depends on.
type waitsHost interface {
	// now returns the time of the partition's clock, in Unix ms.
	now() int64
	// mayPoll reports whether timed polls may run.
	mayPoll() bool
	// has returns how many elements are available to pop at a key.
	has(k blocking.Key) blocking.Wake
	// RLock prevents entries from being applied until RUnlock.
	RLock()
	RUnlock()
	// pollLocked runs a request as a read. ReadExpired means that the request would change something and must be logged. The caller
	// holds the lock.
	pollLocked(r *Request, out []byte) ([]byte, *blocking.Wait, ReadOutcome)
	// pollLong returns the reply to a request for which pollLocked returned ReadLong, or nil if the request has become misrouted or blocks.
	pollLong(r *Request) []byte
	// logWoken submits the retries of blocked requests to be written to the log.
	logWoken(reqs []*Request)
	// returned is Options.Returned.
	returned(r *Request)
	// flush is called after replies were filled.
	flush()
}

// queueKey identifies a wait queue: the waiters of one kind, group and set of types for one key.
type queueKey struct {
	key   blocking.Key
	kind  blocking.Kind
	group blocking.Address
	types blocking.TypeSet
}

// queueOf returns the waiter's wait queue for k.
func queueOf(k blocking.Key, bw *blocking.Waiter) queueKey {
	return queueKey{k, bw.Kind, bw.Address(), bw.Types}
}

// waiter is a blocked request.
type waiter struct {
	blocking.Waiter
	// again is the request that runs when the waiter is woken. It has the same Replier as request.
	again Request
	// request is the request that the session submitted, or nil once the waiter is removed.
	request *Request
	timer   *time.Timer // nil if the request has no timeout
	until   time.Time   // when the timer fires
	unsure  bool        // the waiter's retry is in flight and may get nothing; it is listed in waits.proposed
	parked  bool        // the waiter is in no queue, because its request in another partition may be served
	ended   ending      // why the wait has ended, if it ended while the waiter's retry was in flight
	done    func(unblocked bool)
	idleIn  uint64 // the last waits.pass in which a poll found nothing; guarded by waits.polling

	unverified bool // waits.verify has yet to begin
}

func (w *waits) init(host waitsHost) {
	w.host, w.all, w.pass = host, make(map[*waiter]struct{}), 1
	w.long, w.unsure, w.takers = make(chan struct{}, maxLongReads), make(map[blocking.Key]int), make(map[blocking.Key]int)
	w.registry, w.proposed, w.poke = blocking.NewRegistry(), make(map[queueKey][]*waiter), syncx.NewSignal()
}

func (w *waits) none() bool { return w.waiting.Load() == 0 }

// Blocked counts the requests that wait for a key.
type Blocked struct {
	Requests, WithDeadline int
	Keys                   int // keys for which a request waits
	KeysOfGroups           int // keys where a waiting request has to notice if the key or its group is removed
}

func (w *waits) count() Blocked {
	w.mu.Lock()
	defer w.mu.Unlock()
	return Blocked{
		Requests: w.registry.Len(), WithDeadline: w.timed,
		Keys: w.registry.Keys(), KeysOfGroups: w.registry.KeysOfGroups(),
	}
}

// add registers r as a waiter. The caller holds the state's lock, so no entry can be applied between r's read and its registration.
func (w *waits) add(r *Request, want *blocking.Wait) {
	w.mu.Lock()
	if r.Abandoned() && !want.Continues {
		w.mu.Unlock()
		// The client disconnected while its request was in flight.
		r.To.Fill(Dropped, nil)
		return
	}
	defer w.mu.Unlock()
	wt := &waiter{request: r, again: *r}
	wt.Wait = *want
	wt.Owner = wt
	if want.Args != nil {
		wt.again.Args, wt.again.bytes = want.Args, 0
	}
	wt.again.waiter, wt.again.Woken, wt.again.Step = wt, true, 0
	if r.Kind == Ask || r.override == toRead {
		wt.again.log()
	}
	wt.Args = nil
	r.waiter = wt
	w.registry.Add(&wt.Waiter)
	w.all[wt] = struct{}{}
	w.countTaker(wt, 1)
	w.waiting.Add(1)
	w.verifyLater(wt, want)
	w.rearm()
	if want.Timeout > 0 {
		w.timed++
		wt.until = time.Now().Add(want.Timeout)
		if r.Until != nil {
			wt.until = *r.Until
		}
		wt.timer = time.AfterFunc(time.Until(wt.until), func() { w.endWait(wt, endTimeout, nil) })
	}
	if to, ok := r.To.(WaitingReplier); ok {
		to.Waiting(wt.again.Args, wt.until)
	}
}

// everyKey returns a signal for every key for which a request waits.
func (w *waits) everyKey() []blocking.Signal {
	w.mu.Lock()
	defer w.mu.Unlock()
	keys := w.registry.AppendKeys(nil)
	return append(blocking.Signals(keys, blocking.Scope{}), blocking.Signals(keys, blocking.ForJobs(blocking.AllJobs()))...)
}

// countTaker updates takers for a waiter that is added or removed. The caller holds mu.
func (w *waits) countTaker(wt *waiter, n int) {
	if wt.Shared || wt.Job != nil {
		return
	}
	for _, k := range wt.Keys {
		if w.takers[k] += n; w.takers[k] == 0 {
			delete(w.takers, k)
		}
	}
}

// demandFor returns how many waiters would consume the data of a key. unsure is true if a retry is in
// flight, and may get nothing. No later waiter can be reserved meanwhile.
func (w *waits) demandFor(k blocking.Key) (takers int, unsure bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	takers = w.takers[k]
	return takers, takers > 0 && w.unsure[k] > 0
}

// hasReads reports whether a read waits for a key. Such a waiter is never reserved.
func (w *waits) hasReads(k blocking.Key) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	_, reads := w.registry.Queued(k)
	return reads
}

// reserveFor selects the blocked requests that the data described by wake may serve. It marks them as in flight, and returns their
// retries.
func (w *waits) reserveFor(wake blocking.Wake) (reserved []*Request) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for parked := true; parked; {
		parked, reserved = false, reserved[:0]
		w.registry.EachNext(wake, func(bw *blocking.Waiter) {
			if !w.overtakes(queueOf(wake.Key, bw), bw) {
				reserved = append(reserved, &bw.Owner.(*waiter).again)
			}
		})
		for _, r := range reserved {
			parked = !w.takeTurn(r.waiter) || parked
		}
	}
	for _, r := range reserved {
		wt := r.waiter
		w.registry.Reserve(&wt.Waiter)
		if !wake.Certain {
			w.propose(wt)
		}
	}
	return reserved
}

// overtakes reports whether bw would be served before an earlier waiter whose retry is in flight and may still get nothing.
func (w *waits) overtakes(at queueKey, bw *blocking.Waiter) bool {
	for _, wt := range w.proposed[at] {
		if wt.Before(bw) {
			return true
		}
	}
	return false
}

// served ends the wait of a woken request, and calls fill to answer it. It returns the keys whose next waiter may also find data.
func (w *waits) served(woken *Request, fill func(Replier)) []blocking.Signal {
	wt := woken.waiter
	w.mu.Lock()
	r := w.remove(wt)
	done := wt.done
	w.mu.Unlock()
	fill(r.To)
	if done != nil {
		done(false) // CLIENT UNBLOCK came too late
	}
	return blocking.Signals(wt.Keys, wt.Neighbors())
}

// unserved handles a woken request that got nothing. Its waiter returns to its original position with its original deadline, or is
// removed if its wait has ended meanwhile. want describes what it waits for now, including the next poll time, as determined when the
// request ran in the log. unserved returns the keys whose waiters must be polled.
func (w *waits) unserved(woken *Request, want *blocking.Wait) (again []blocking.Signal) {
	wt := woken.waiter
	defer wt.again.Turn.release(wt) // runs after the lock is released
	w.mu.Lock()
	if wt.Claim {
		again = blocking.Signals(wt.Keys, wt.Neighbors()) // other waiters with the same CLAIM condition may have waited for this outcome
	}
	w.outcomeKnown(wt)
	if wt.MinElements > 1 {
		w.schedulePoll(wt.Keys) // later waiters may take the elements that were too few for this one
	}
	wt.Continues = want.Continues
	if wt.ended == notEnded && wt.request.Abandoned() && !want.Continues {
		wt.ended = endTimeout
	}
	if wt.ended == notEnded {
		w.registry.Release(&wt.Waiter)
		w.revise(wt, want)
		w.registry.SetNextPoll(&wt.Waiter, want.PollAt)
		w.rearm()
		w.mu.Unlock()
		return again
	}
	r := w.remove(wt)
	w.mu.Unlock()
	wt.finish(r)
	return again
}

// revise updates what a waiter waits for. If new settings of its group move it to another queue, the waiters that were after it are
// polled, so that they follow. The caller holds mu.
func (w *waits) revise(wt *waiter, want *blocking.Wait) {
	left := wt.Neighbors()
	if w.registry.Revise(&wt.Waiter, want) {
		w.scheduled = append(w.scheduled, blocking.Signals(wt.Keys, left)...)
		w.pollNow()
	}
}

// refuse ends the wait of a woken request with an error, because the request could not be logged. The data that it would have received
// goes to later waiters.
func (w *waits) refuse(woken *Request, o Outcome, text []byte) {
	keys := woken.waiter.Keys
	w.served(woken, func(to Replier) { to.Fill(o, text) })
	w.mu.Lock()
	defer w.mu.Unlock()
	w.schedulePoll(keys)
}

// schedulePoll makes the polling goroutine poll the waiters of keys. The caller holds mu.
func (w *waits) schedulePoll(keys []blocking.Key) {
	w.scheduled = append(w.scheduled, blocking.Signals(keys, blocking.Scope{})...)
	w.pollNow()
}

// remove dequeues wt and stops its timer. The caller holds mu, and must fill the reply of the returned request.
func (w *waits) remove(wt *waiter) *Request {
	w.outcomeKnown(wt)
	w.registry.Remove(&wt.Waiter)
	delete(w.all, wt)
	w.countTaker(wt, -1)
	w.rearm()
	w.waiting.Add(-1)
	if wt.timer != nil {
		w.timed--
		wt.timer.Stop()
	}
	r := wt.request
	r.waiter, wt.request = nil, nil
	return r
}

// take removes a waiter and returns its request, or nil if the wait has ended or a retry is in flight.
func (w *waits) take(wt *waiter) *Request {
	w.mu.Lock()
	defer w.mu.Unlock()
	if wt.request == nil || wt.Reserved() {
		return nil
	}
	return w.remove(wt)
}

// reserve marks a waiter whose request must be logged as in flight, if it is still queued. parked is true if the waiter was suspended
// instead, because another partition may serve its client; the next waiter must then be polled.
func (w *waits) reserve(wt *waiter) (reserved, parked bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if wt.request == nil || wt.Reserved() {
		return false, false
	}
	if !w.registry.ContinuePoll(&wt.Waiter) {
		// This poll was slow, and another waiter with the same condition is being polled. One logged request for all such waiters is
		// enough.
		return false, false
	}
	if !w.takeTurn(wt) {
		return false, true
	}
	w.registry.Reserve(&wt.Waiter)
	if wt.Shared {
		return true, false // an XREAD consumes nothing that later waiters need
	}
	w.propose(wt)
	return true, false
}

// propose records that a waiter's retry is in flight and may get nothing, so that later waiters do not overtake it. The caller holds
// mu.
func (w *waits) propose(wt *waiter) {
	wt.unsure = true
	for _, k := range wt.Keys {
		line := queueOf(k, &wt.Waiter)
		w.proposed[line] = append(w.proposed[line], wt)
		w.unsure[k]++
	}
}

// outcomeKnown records that a waiter's retry is no longer in flight, so that later waiters may be served again. The caller holds mu.
func (w *waits) outcomeKnown(wt *waiter) {
	if !wt.unsure {
		return
	}
	wt.unsure = false
	for _, k := range wt.Keys {
		line := queueOf(k, &wt.Waiter)
		rest := slices.DeleteFunc(w.proposed[line], func(other *waiter) bool { return other == wt })
		if len(rest) > 0 {
			w.proposed[line] = rest
		} else {
			delete(w.proposed, line)
		}
		w.unsure[k]--
		if w.unsure[k] == 0 {
			delete(w.unsure, k)
		}
	}
}
