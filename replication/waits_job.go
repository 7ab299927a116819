package replication

import "github.com/millrace-io/millrace/internal/state/blocking"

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
	w.mu.Lock()
	wt.unverified = false
	ended := wt.request == nil
	w.mu.Unlock()
	if ended {
		return
	}
	if reply := w.host.pollLong(w.copyOfRetry(wt)); len(reply) > 0 && w.answer(wt, reply) == answered {
		w.host.flush()
	}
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
