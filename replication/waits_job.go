package replication

import (
	"bytes"

	"github.com/millrace-io/millrace/internal/state/blocking"
)

// A waiter with a blocking.JobWait is never reserved. Its disk reads run on views, in goroutines of their own.

// serveJobs polls the waiters for the jobs that have changed. The caller holds polling.
func (w *waits) serveJobs(s blocking.Signal) {
	var all []*waiter
	w.mu.Lock()
	w.registry.EachOfJobs(s, func(bw *blocking.Waiter) {
		if wt := bw.Owner.(*waiter); wt.idleIn != w.pass {
			wt.idleIn = w.pass
			all = append(all, wt)
		}
	})
	w.mu.Unlock()
	for _, wt := range all {
		w.poll(wt)
	}
}

// reroute passes a waiter whose slot has moved back to the router.
func (w *waits) reroute(wt *waiter) {
	if r := w.take(wt); r != nil {
		w.host.returned(wt.forReroute(r))
	}
}

// verifyLater starts verify if the latest poll needs it. The caller holds mu.
func (w *waits) verifyLater(wt *waiter, want *blocking.Wait) {
	if want.Job != nil && want.Job.Unverified && !wt.unverified {
		wt.unverified = true
		go w.verify(wt)
	}
}

// verify answers a waiter unless it also blocks on a view. The waiter stays registered meanwhile, so it misses no change.
func (w *waits) verify(wt *waiter) {
	w.long <- struct{}{}
	defer func() { <-w.long }()
	r := w.beginVerify(wt)
	if r == nil {
		return
	}
	if reply := w.host.pollLong(r); len(reply) > 0 && w.answer(wt, reply) == answered {
		w.host.flush()
	}
}

// beginVerify returns the waiter's read, or nil if the wait has ended. The read shares no memory with the
// client's request, which is reused as soon as the wait ends.
func (w *waits) beginVerify(wt *waiter) *Request {
	w.polling.Lock()
	defer w.polling.Unlock()
	w.mu.Lock()
	defer w.mu.Unlock()
	wt.unverified = false
	if wt.request == nil {
		return nil
	}
	of := &wt.again
	r := &Request{
		Op: of.Op, DB: of.DB, SlotsVersion: of.SlotsVersion, Proto: of.Proto, Kind: Read, Woken: true,
		Note: bytes.Clone(of.Note), To: discarded{},
	}
	for _, arg := range of.Args {
		r.Args = append(r.Args, bytes.Clone(arg))
	}
	return r
}

func (w *waits) copyOfRetry(wt *waiter) *Request {
	w.polling.Lock()
	defer w.polling.Unlock()
	return new(wt.again)
}

// finishJob answers the request of a removed waiter with the job's current state.
func (w *waits) finishJob(wt *waiter, r *Request) {
	reply := wt.refused()
	if reply == nil {
		reply = w.readFinal(wt)
	}
	if len(reply) == 0 {
		r.Args = wt.Job.Final
		w.host.returned(r)
	} else {
		r.To.Fill(Ran, reply)
	}
	if wt.done != nil {
		wt.done(true)
	}
	w.host.flush()
}

// readFinal returns no reply if the request must be rerouted.
func (w *waits) readFinal(wt *waiter) []byte {
	final := w.copyOfRetry(wt)
	final.Args = wt.Job.Final
	w.host.RLock()
	reply, _, outcome := w.host.pollLocked(final, nil)
	w.host.RUnlock()
	if outcome != ReadLong {
		return reply
	}
	w.long <- struct{}{}
	defer func() { <-w.long }()
	return w.host.pollLong(final)
}
