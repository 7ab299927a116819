package messaging

import (
	"slices"
	"sync/atomic"
	"time"
)

// A crash uses up an attempt of every message that the process holds. So a suspect, a message whose
// last attempt may follow a crash, runs alone: its session closes the gate, all sessions release
// their waiting messages and finish the running ones, and then the suspect starts.

const (
	// isolationWait bounds the wait of a suspect for other handlers, and of other sessions for the
	// suspect. A handler may run for hours, or depend on another consumer in the process.
	isolationWait = 30 * time.Second
	pollInterval  = 20 * time.Millisecond
	// maxCleared bounds isolation.cleared, which is emptied when it is full.
	maxCleared = 1 << 14
)

// gate is shared by the sessions that have a JobSource. It is global because a crash is. Sessions
// poll it: a channel could not be shared between the synctest bubbles of a program's tests.
var gate struct {
	owned  atomic.Bool // a session is isolating suspects
	closed atomic.Bool // the other sessions must pause
	// The number of sessions that run handlers, and that may hold messages. A session counts itself as
	// busy before it reads closed, and the owner sets closed before it reads busy.
	handling, busy atomic.Int64
}

// isolation is a session's part in that protocol.
type isolation struct {
	handling, busy bool // counted in the gate
	polling        bool

	wanted  bool // a suspect was released because no slot was free
	owner   bool
	since   time.Time // when it became the owner
	opens   time.Time // when the other sessions may resume
	limit   int       // of the owner's next read
	suspect *flight
	started bool // the suspect's handler was called

	nextRead time.Time    // prevents a busy loop while another session runs a suspect
	cleared  map[any]bool // the receipts of suspects that have failed without a crash
}

// count adds a session to a total of the gate, or removes it.
func count(total *atomic.Int64, counted *bool, is bool) {
	switch {
	case is && !*counted:
		total.Add(1)
	case !is && *counted:
		total.Add(-1)
	}
	*counted = is
}

func (i *isolation) suspects(d *Delivery) bool { return d.Suspect && !i.cleared[d.Receipt] }

func (s *session) acquireGate(now time.Time) bool {
	i := &s.isolation
	if !i.owner && gate.owned.CompareAndSwap(false, true) {
		i.owner, i.since, i.opens, i.limit = true, now, now.Add(2*isolationWait), s.Prefetch
	}
	return i.owner
}

func (s *session) releaseGate() {
	if i := &s.isolation; i.owner {
		i.owner, i.suspect, i.started = false, nil, false
		gate.closed.Store(false)
		gate.owned.Store(false)
	}
}

func (s *session) leaveGate() {
	s.releaseGate()
	count(&gate.handling, &s.isolation.handling, false)
	count(&gate.busy, &s.isolation.busy, false)
}

// admit enqueues the messages of a read. If there are suspects, it keeps at most one of them.
func (s *session) admit(ds []*Delivery, now time.Time) {
	s.forgetRedelivered(ds)
	i := &s.isolation
	isNew := func(d *Delivery) bool { return s.held[d.Receipt] == nil }
	at := slices.IndexFunc(ds, func(d *Delivery) bool { return i.suspects(d) && isNew(d) })
	switch {
	case at < 0 || s.jobs == nil || s.stopping:
		s.releaseGate()
		s.enqueue(ds, now)
	case !s.hasFreeSlot():
		i.wanted = true
		s.enqueue(ds, now) // isolate releases them
	case s.acquireGate(now):
		s.enqueue(ds, now)
		i.suspect = s.held[ds[at].Receipt]
		if f := i.suspect; f != nil && f.lane != nil { // it must not overtake others of its key
			i.suspect = f.lane.flights[0]
			i.started = i.suspect.running || i.suspect.finished
		}
	default:
		i.nextRead = now.Add(time.Second)
		s.enqueue(s.releaseSuspects(ds), now)
	}
}

// releaseSuspects releases the suspects and the later messages of their keys, and returns the rest.
func (s *session) releaseSuspects(ds []*Delivery) (rest []*Delivery) {
	blocked := map[laneID]bool{}
	for _, d := range ds {
		id := laneOf(d)
		if s.held[d.Receipt] != nil || !s.isolation.suspects(d) && !blocked[id] {
			rest = append(rest, d)
			continue
		}
		blocked[id] = id.key != ""
		s.outcomes.releases = append(s.outcomes.releases, &flight{Delivery: d})
	}
	return rest
}

// isolate releases the messages that must not start now, and returns how many the session may read.
func (s *session) isolate(now time.Time) (limit int) {
	i := &s.isolation
	if s.jobs == nil {
		return s.Prefetch
	}
	count(&gate.busy, &i.busy, true)
	s.updateOwnership(now)
	paused := i.owner || i.wanted || gate.closed.Load()
	i.polling = paused || now.Before(i.nextRead)
	if paused {
		s.releaseWaiting(i.suspect)
		count(&gate.busy, &i.busy, !s.idle())
	}
	count(&gate.handling, &i.handling, s.running+len(s.ready) > 0)
	switch {
	case i.owner:
		return s.advanceSuspect(now)
	case i.polling:
		return 0
	}
	return s.Prefetch
}

// updateOwnership acquires the gate once a slot is free, and releases it if it has no further use.
func (s *session) updateOwnership(now time.Time) {
	i := &s.isolation
	if i.wanted && s.hasFreeSlot() {
		i.wanted = false
		s.acquireGate(now)
	}
	if !i.owner {
		return
	}
	gate.closed.Store(now.Before(i.opens))
	switch f := i.suspect; {
	case f != nil && f.running:
	case i.started && !f.finished: // it awaits an ordinary retry
		if i.cleared == nil || len(i.cleared) >= maxCleared {
			i.cleared = map[any]bool{}
		}
		i.cleared[f.Receipt] = true
		s.releaseGate()
	case s.stopping:
		s.releaseGate()
	case !now.Before(i.opens):
		s.releaseWaiting(nil)
		s.releaseGate()
	case f != nil && f.lost: // its outcome is stored
		i.suspect, i.started, i.limit = nil, false, 1
	}
}

// advanceSuspect is the owner's part of isolate.
func (s *session) advanceSuspect(now time.Time) (limit int) {
	i := &s.isolation
	overdue := now.Sub(i.since) >= isolationWait
	draining := gate.handling.Load() > 0 && !overdue
	flushed := !s.opRunning && len(s.outcomes.releases) == 0
	rated := s.settings().Rated // a released suspect would not come back in time
	switch {
	case i.started:
	case draining && !rated:
		i.suspect = nil
		s.releaseWaiting(nil)
	case draining || !flushed || !s.hasFreeSlot():
	case i.suspect == nil:
		return i.limit
	case gate.busy.Load() == 0 || overdue:
		i.started, i.opens = true, now.Add(isolationWait)
		s.start(i.suspect)
	}
	return 0
}
