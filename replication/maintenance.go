package replication

import (
	"context"
	"sync"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
)

// maintenance submits the state machine's internal request whenever time-driven work is due. On a leader, the request may expire keys.
// On any replica, it may log data that only this replica has, such as consumers' last-seen times. Only one such request is in flight
// at a time.
type maintenance struct {
	state *state
	term  *term
	queue *queue

	mu      sync.Mutex // guards next, pending and refused
	next    int64      // when to call the state machine, in Unix ms, or 0 for never
	pending bool
	refused bool         // the last request could not be logged, and has a timer for its retry
	poke    syncx.Signal // signaled when next or pending changes
}

// changed records when maintenance is next due.
func (m *maintenance) changed(next int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if next != m.next {
		m.next = next
		m.wake()
	}
}

// reschedule asks the state machine when maintenance is next due, and records the time. The caller holds the state's lock for reading.
// term.leads must be read under m.mu, so that a replica that becomes leader concurrently records its time after this one.
func (m *maintenance) reschedule() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if next := m.state.nextMaintenance(m.term.leads.Load()); next != m.next {
		m.next = next
		m.wake()
	}
}

// afterRefusal is the retry delay after a maintenance request could not be logged.
const afterRefusal = time.Second

// Fill implements Replier for the maintenance request. If it was applied, more work may be due. If it could not be logged, it is
// retried later.
func (m *maintenance) Fill(o Outcome, _ []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.pending = false
	if o != Ran {
		m.refused = true
		time.AfterFunc(afterRefusal, m.retry)
	} else {
		m.wake()
	}
}

func (m *maintenance) wake() { m.poke.Notify() }

func (m *maintenance) retry() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.refused = false
	m.wake()
}

// wakeIfDue starts the maintenance that is due, whatever its timer shows.
func (m *maintenance) wakeIfDue(now int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.pending && !m.refused && m.next != 0 && m.next <= now {
		m.wake()
	}
}

// due returns the time until maintenance is due. It returns false if there is nothing to do until the next signal.
func (m *maintenance) due(now int64) (time.Duration, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.pending || m.next == 0 {
		return 0, false
	}
	return untilNext(m.next, now), true
}

// run submits maintenance requests until ctx is canceled.
func (m *maintenance) run(ctx context.Context) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.poke:
		case <-timer.C:
		}
		wait, ok := m.due(m.state.clock.Now())
		switch {
		case !ok:
			timer.Stop()
		case wait > 0:
			timer.Reset(wait)
		default:
			m.propose(timer)
		}
	}
}

func (m *maintenance) propose(timer *time.Timer) {
	m.state.mu.RLock()
	now := m.state.clock.Now()
	leads := m.term.leads.Load() // if this replica becomes leader after this line, run is woken again
	var r *Request
	if m.state.maintainer != nil {
		r = m.state.maintainer.Maintenance(now, leads)
	}
	next := m.state.nextMaintenance(leads)
	m.state.mu.RUnlock()
	if r == nil {
		m.changed(next)
		if next != 0 {
			timer.Reset(max(untilNext(next, now), time.Millisecond))
		}
		return
	}
	_ = m.state.preload(r) // see Preloading
	m.mu.Lock()
	m.pending = true
	m.mu.Unlock()
	r.To = m
	m.queue.addInternal(r)
}
