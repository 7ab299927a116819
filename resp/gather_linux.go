package resp

import (
	"time"

	"github.com/millrace-io/millrace/replication"
)

// Limits on the requests and bytes that a loop batches before submitting them. They let the first part of a deep pipeline be synced
// while the loop parses the rest.
const (
	maxGathered      = 1024
	maxGatheredBytes = 256 << 10
)

// gather adds a session's requests to the loop's batch, so that the requests of many sessions share one log entry and one fsync. If
// they were submitted individually, the first few would start an fsync that the others have to wait for.
func (l *loop) gather(reqs []*replication.Request) {
	l.reqs = append(l.reqs, reqs...)
	l.lockstep.gathered += replication.Count(reqs)
	if l.lockstep.gathered >= maxGathered || l.received >= maxGatheredBytes {
		l.submitGathered()
		l.received, l.alone = 0, false
		l.lockstep.submitted(false, 0)
	}
}

// endRound ends an iteration of the event loop: it submits the batched requests and, if possible, runs them on this goroutine. It does
// not hold pauses.gate while running them, so CLIENT PAUSE need not wait for the disk. It returns false if running them took so long
// that another goroutine has taken over the loop.
func (l *loop) endRound() (owned bool) {
	if !l.queueGathered() {
		return true
	}
	helped, began := false, time.Now()
	if !l.duty.Step(func() { helped = l.server.router.Help() }) {
		return false
	}
	l.alone = helped
	l.lockstep.submitted(helped, time.Since(began))
	return true
}

// queueGathered submits the batched requests and reports whether it submitted any. It submits nothing while a log entry is being
// written: the requests would have to wait anyway, and the clients that are answered when that entry is synced may add to the batch.
// The requests wait for at most one flush, because other loops may keep the log busy indefinitely.
func (l *loop) queueGathered() bool {
	l.server.pause.enter()
	defer l.server.pause.exit()
	if len(l.reqs) == 0 {
		l.due.Store(false) // a flush may have arrived just after the previous requests were submitted
		l.received = 0
		return false
	}
	l.holding.Store(true) // set before calling Busy, so that the flush at the end of the log write wakes this loop
	if !l.due.Load() && l.server.router.Busy() {
		l.alone = false // another goroutine is about to wake the loop
		return false
	}
	l.submitBy(l.server.router.Queue)
	l.received = 0
	return true
}

// submitGathered submits the batched requests immediately. The caller must hold pauses.gate, which protects l.reqs; Session.run holds
// it.
func (l *loop) submitGathered() { l.submitBy(l.server.router.Submit) }

func (l *loop) submitBy(submit func([]*replication.Request)) {
	l.holding.Store(false)
	l.due.Store(false)
	if len(l.reqs) == 0 {
		return
	}
	submit(l.reqs)
	clear(l.reqs)
	l.reqs = l.reqs[:0]
}
