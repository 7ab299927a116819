package collector

import (
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/server/observe/overview"
)

// writesLog tracks since when writes have been unavailable, and logs when that begins and ends. It does not log brief outages, such as
// an election.
type writesLog struct {
	logged overview.Writes // the last logged state; the zero value means that clients can write
	other  int             // the number of consecutive checks that found a different state
	begun  atomic.Value    // the time.Time that since returns
}

// checksBeforeLogging is how many consecutive checks, one per second, must agree before a change is logged.
const checksBeforeLogging = 3

// since returns when writes became unavailable, or zero if they are available.
func (l *writesLog) since() time.Time {
	at, _ := l.begun.Load().(time.Time)
	return at
}

func (l *writesLog) check(h *Health, now time.Time) {
	w := h.WritesAfter(0) // ignore unanswered PINGs: the service manager deals with a node that hangs
	if w.State == overview.WritesStart || w.State == overview.WritesStop {
		return // starting and stopping are logged elsewhere
	}
	if w.State == overview.WritesStandby { // not an outage: a standby never accepts writes
		l.logged, l.other = overview.Writes{}, 0
		l.begun.Store(time.Time{})
		return
	}
	if w.Refused() && l.since().IsZero() {
		l.begun.Store(now)
	}
	if w.Refused() == l.logged.Refused() && (!w.Refused() || w.State == l.logged.State) {
		l.other = 0
		if !w.Refused() {
			l.begun.Store(time.Time{}) // the outage was brief
		}
		return
	}
	l.other++
	if l.other < checksBeforeLogging {
		return
	}
	if w.Refused() {
		h.o.Logger.Warn("writes are unavailable on this node", "code", "node-writes-unavailable", "why", w.Why, "do", w.Do)
		h.o.Recorder.Note("cannot accept writes: "+w.Why, true)
	} else {
		h.o.Logger.Info("node is accepting writes again", "after", now.Sub(l.since()).Round(time.Second).String())
		h.o.Recorder.Note("is accepting writes again", false)
		l.begun.Store(time.Time{})
	}
	l.logged, l.other = w, 0
}
