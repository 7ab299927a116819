package replication

import (
	"slices"

	"github.com/millrace-io/millrace/internal/state/blocking"
)

// serveReady lets the waiters of keys look again. The apply goroutine calls it behind an entry, and so does the
// goroutine of looks.
func (w *waits) serveReady(keys []blocking.Key) {
	if w.none() {
		return
	}
	w.looking.Lock()
	defer w.looking.Unlock()
	for _, k := range keys {
		w.serveShared(k)
		w.serveGroups(k)
		w.servePops(k)
	}
}

// servePops lets as many waiters pop as a key has elements. They have nothing to look for besides: a BLPOP waits on whatever
// becomes of its keys.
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
	var all []*waiter
	var expired []*Request
	w.mu.Lock()
	w.registry.EachShared(k, func(bw *blocking.Waiter) { all = append(all, bw.Owner.(*waiter)) })
	w.mu.Unlock()
	for _, wt := range all {
		if w.lookAgain(wt) != mustLog {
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

// serveGroups lets the first waiter of each group look again, and the first that takes released entries. If its
// request has to be logged, the request is proposed. If the waiter is answered without a change, as its group
// is gone, the next one looks.
func (w *waits) serveGroups(k blocking.Key) {
	w.serveFirst(k, (*blocking.Registry).EachFirst)
	w.serveFirst(k, (*blocking.Registry).EachFirstTaker)
}

func (w *waits) serveFirst(k blocking.Key, each func(*blocking.Registry, blocking.Key, func(*blocking.Waiter))) {
	var log []*Request
	for left := true; left; {
		left = false
		var first []*waiter
		w.mu.Lock()
		each(w.registry, k, func(bw *blocking.Waiter) {
			first = append(first, bw.Owner.(*waiter))
		})
		// If another waiter of the class looks at the moment, the class goes on after that.
		first = slices.DeleteFunc(first, func(wt *waiter) bool { return !w.registry.Ask(&wt.Waiter) })
		w.mu.Unlock()
		for _, wt := range first {
			switch w.lookAgain(wt) {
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

// sight says what a waiter has found when it looked at the state again.
type sight uint8

const (
	nothing sight = iota
	answered
	mustLog
)

// lookAgain runs a waiter's request as a read, and answers the waiter if the read has a result. The caller holds looking.
func (w *waits) lookAgain(wt *waiter) sight {
	w.mu.Lock()
	gone := wt.request == nil || wt.Reserved()
	w.mu.Unlock()
	if gone {
		return nothing
	}
	buf := buffers.get()
	reply, wait, outcome := w.look(wt, *buf)
	defer func() { buffers.put(buf, reply) }()
	switch {
	case outcome == ReadExpired:
		return mustLog
	case wait != nil:
		return nothing
	case outcome == ReadLong:
		long := w.host.lookLong(&wt.again)
		if long == nil {
			return nothing
		}
		reply = long
	}
	if no := wt.refused(); no != nil {
		reply = append(reply[:0], no...)
	}
	w.mu.Lock()
	if wt.request == nil || wt.Reserved() {
		// The wait has ended, or the proposer has just reserved the waiter for the next entry, which brings its outcome.
		w.mu.Unlock()
		return nothing
	}
	r := w.remove(wt)
	w.mu.Unlock()
	r.To.Fill(Ran, reply)
	return answered
}

// look runs a waiter's request as a read. If the request would change something it returns ReadExpired: the
// request has to be logged.
func (w *waits) look(wt *waiter, out []byte) ([]byte, *blocking.Wait, ReadOutcome) {
	w.host.RLock()
	defer w.host.RUnlock()
	reply, wait, outcome := w.host.lookLocked(&wt.again, out)
	if outcome == ReadDone && wait != nil {
		w.looked(wt, wait)
	}
	return reply, wait, outcome
}
