package replication

import "github.com/millrace-io/millrace/internal/state/blocking"

// A blocked XREAD is normally served after a whole log entry. If a later request of that entry may
// remove its data, as DEL does after XADD, it is served before that request. This is a read of the
// local state, so it changes neither the log nor the entry's syncs.

// unservedReads tracks the keys that have changed in the running entry while reads wait for them.
type unservedReads struct {
	keys    map[blocking.Key]struct{}
	signals int            // how many of the entry's signals keys covers
	usage   blocking.Usage // a buffer
}

// serveReadsBefore serves the blocked reads whose new data a logged request may remove.
func (a *application) serveReadsBefore(r *Request) {
	u, keyed := &a.unserved, a.p.state.keyed
	signals := keyed.Signaled()
	for _, s := range signals[u.signals:] {
		if _, known := u.keys[s.Key]; known {
			continue
		}
		if a.p.waits.hasReads(s.Key) {
			if u.keys == nil {
				u.keys = map[blocking.Key]struct{}{}
			}
			u.keys[s.Key] = struct{}{}
		}
	}
	u.signals = len(signals)
	if len(u.keys) == 0 {
		return
	}
	if r.Exec == nil {
		a.serveReadsAffectedBy(r)
	}
	for _, c := range r.Exec {
		a.serveReadsAffectedBy(c)
	}
}

func (a *application) serveReadsAffectedBy(r *Request) {
	u := &a.unserved
	a.p.state.keyed.Usage(r, &u.usage)
	switch {
	case !u.usage.Changes:
	case u.usage.AllKeys || u.usage.Script:
		for k := range u.keys {
			a.serveReads(k)
		}
	default:
		for _, use := range u.usage.Keys {
			if _, waits := u.keys[use.Key()]; waits && use.Keeps < blocking.MaxUnserved {
				a.serveReads(use.Key())
			}
		}
	}
}

// serveReads is like waits.serveShared, under the state's lock.
func (a *application) serveReads(k blocking.Key) {
	delete(a.unserved.keys, k)
	w, s := &a.p.waits, &a.p.state
	for _, wt := range w.sharedFor(k) {
		read := w.readOf(wt)
		if read == nil || s.misrouted(read) {
			continue
		}
		reply, wait, outcome := s.machine.Read(read, a.time, true, nil)
		if outcome == ReadLong { // a view would come too late
			read.InExec = true
			reply, wait, outcome = s.machine.Read(read, a.time, true, nil)
		}
		if outcome != ReadDone || wait != nil {
			continue
		}
		if r := w.take(wt); r != nil {
			a.notes.hold(unlessRefused{r.To, wt}, reply)
		}
	}
}

// readOf returns a read like that of a queued waiter, or nil. Unlike copyOfRetry, it does not need
// waits.polling, because it omits what a poll writes.
func (w *waits) readOf(wt *waiter) *Request {
	w.mu.Lock()
	defer w.mu.Unlock()
	r := &wt.again
	if wt.request == nil || wt.Reserved() || r.changes() {
		return nil
	}
	return &Request{
		Op: r.Op, Args: r.Args, DB: r.DB, SlotsVersion: r.SlotsVersion, Proto: r.Proto, Kind: r.Kind, Woken: true,
		Tracks: r.Tracks, Client: r.Client, Keys: r.Keys, To: r.To, Release: r.Release,
	}
}

// unlessRefused checks a waiter's permissions when its reply is filled, as that must be outside the lock.
type unlessRefused struct {
	to Replier
	wt *waiter
}

// Fill implements Replier.
func (u unlessRefused) Fill(o Outcome, reply []byte) {
	if no := u.wt.refused(); no != nil {
		reply = no
	}
	u.to.Fill(o, reply)
}
