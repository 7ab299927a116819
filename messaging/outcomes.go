package messaging

import (
	"context"
	"slices"
	"time"
)

// outcomeQueue holds the outcomes of messages that have not been sent to the broker yet.
type outcomeQueue struct {
	acks, postponements, burials, releases []*flight

	postponedLast bool // acknowledgments and postponements take turns
	failures      int
	notBefore     time.Time // backoff after a failure
}

func (q *outcomeQueue) empty() bool {
	return len(q.acks)+len(q.postponements)+len(q.burials)+len(q.releases) == 0
}

// op is one broker call for some messages, and its result.
type op struct {
	kind    opKind
	flights []*flight
	reports map[*flight]Report // for opReport and opRelease
	lost    []*Delivery        // from opRenew
	kept    []*Delivery        // from opPostpone
	err     error
}

type opKind uint8

const (
	opAck opKind = iota
	opRenew
	opBury
	opRelease
	opReport
	opPostpone
)

// opNames are used in log messages.
var opNames = [...]string{
	opAck: "acknowledgments", opRenew: "lease renewals", opBury: "a dead letter",
	opRelease: "the release of messages", opPostpone: "the postponement of retries",
}

// first returns when the next outcome can be sent.
func (q *outcomeQueue) first(now time.Time) (at time.Time, is bool) {
	if q.empty() {
		return at, false
	}
	if q.notBefore.After(now) {
		return q.notBefore, true
	}
	return now, true
}

// nextOp returns the next broker call to make. Lease renewals come first, as they can't wait.
func (s *session) nextOp(now time.Time) (op, bool) {
	s.renewals.compact(len(s.held))
	if renew := s.renewals.due(now, s.renewedLease()); len(renew) > 0 {
		return op{kind: opRenew, flights: renew}, true
	}
	if !s.reports.notBefore.After(now) && s.reports.waiting() {
		return op{kind: opReport, reports: s.reports.take()}, true
	}
	o, is := s.outcomes.next()
	if o.kind == opRelease { // afterwards, the broker would ignore them
		o.reports = s.reports.take()
	}
	return o, is
}

// maxResultBytes limits the results in one call, which delays the renewals on a slow link.
const maxResultBytes = 256 << 10

// maxPostponements likewise limits one call, whose errors have up to maxCause bytes each.
const maxPostponements = 256

// next returns the call for the next outcomes.
func (q *outcomeQueue) next() (op, bool) {
	q.postponements = slices.DeleteFunc(q.postponements, func(f *flight) bool { return f.lost })
	if q.empty() || q.notBefore.After(time.Now()) {
		return op{}, false
	}
	othersWait := len(q.acks)+len(q.burials)+len(q.releases) > 0
	q.postponedLast = len(q.postponements) > 0 && !(q.postponedLast && othersWait)
	var o op
	switch {
	case q.postponedLast:
		n := min(len(q.postponements), maxPostponements)
		o = op{kind: opPostpone, flights: q.postponements[:n]}
		q.postponements = slices.Clone(q.postponements[n:])
	case len(q.acks) > 0:
		n := 0
		for size := 0; n < len(q.acks) && size < maxResultBytes; n++ {
			size += len(q.acks[n].Result)
		}
		o = op{kind: opAck, flights: q.acks[:n]}
		q.acks = append([]*flight(nil), q.acks[n:]...)
	case len(q.burials) > 0:
		o = op{kind: opBury, flights: []*flight{q.burials[0]}}
		q.burials[0] = nil
		q.burials = q.burials[1:]
	default:
		o = op{kind: opRelease, flights: q.releases}
		q.releases = nil
	}
	return o, true
}

// runOps makes the broker calls that the session queues in s.ops, until that channel is closed.
func (s *session) runOps(ctx context.Context) {
	ctx = context.WithoutCancel(ctx) // processed messages are acknowledged even after the drain timeout
	for o := range s.ops {
		ds := make([]*Delivery, len(o.flights))
		for i, f := range o.flights {
			ds[i] = f.Delivery
		}
		within, cancel := context.WithTimeout(ctx, s.Lease)
		switch o.kind {
		case opAck:
			o.err = s.source.Ack(within, ds...)
		case opRenew:
			o.lost, o.err = s.source.Renew(within, ds...)
		case opBury:
			o.err = s.source.Bury(within, ds[0], o.flights[0].cause)
		case opPostpone:
			o.kept, o.err = s.postpone(within, o.flights)
		case opReport:
			o.err = s.report(within, o.reports)
		case opRelease:
			_ = s.report(within, o.reports) // the release matters more
			o.err = s.source.Release(within, ds...)
		}
		cancel()
		s.opsDone <- o
	}
}

// finishOp handles the result of a broker call. A failed call is retried.
func (s *session) finishOp(o op, now time.Time) {
	if o.kind == opReport {
		s.reported(o, now)
		return
	}
	refused := Classify(o.err) == Hopeless
	if o.err == nil || refused {
		s.lost.ended(s.Logger, acknowledging)
	} else {
		s.lost.began(s.Logger, acknowledging, o.err)
	}
	if o.err == nil {
		s.outcomes.failures, s.outcomes.notBefore = 0, time.Time{}
	} else {
		s.outcomes.failures++
		s.outcomes.notBefore = now.Add(reconnectDelay(s.outcomes.failures))
	}
	if refused && s.outcomes.failures == 1 {
		s.Logger.Warn("broker rejected "+opNames[o.kind]+"; retrying", "messages", len(o.flights), "err", o.err)
	}
	switch {
	case o.kind == opRenew:
		s.renewed(o, now)
	case o.err != nil && o.kind == opAck:
		s.outcomes.acks = append(o.flights, s.outcomes.acks...)
	case o.err != nil && o.kind == opBury:
		s.outcomes.burials = append(s.outcomes.burials, o.flights...)
	case o.err != nil && o.kind == opPostpone:
		s.outcomes.postponements = append(o.flights, s.outcomes.postponements...)
	case o.err != nil:
		s.outcomes.releases = append(s.outcomes.releases, o.flights...)
	case o.kind == opAck:
		for _, f := range o.flights {
			s.drop(f)
		}
	case o.kind == opPostpone:
		s.postponed(o)
	case o.kind == opBury:
		s.drop(o.flights[0])
		s.leaveLane(o.flights[0])
	}
}

// renewed handles the result of a renewal.
func (s *session) renewed(o op, now time.Time) {
	if o.err != nil {
		s.renewals.retry(o.flights, now, reconnectDelay(s.outcomes.failures), s.renewedLease())
		return
	}
	for _, d := range o.lost {
		f := s.held[d.Receipt]
		if f == nil || f.Delivery != d || f.finished {
			continue
		}
		s.lose(f, d.Cancelled)
	}
	for _, f := range o.flights {
		if !f.lost {
			s.renewals.add(f, now)
		}
	}
}

// lose gives up a message whose lease could not be renewed.
func (s *session) lose(f *flight, cancelled bool) {
	cause := ErrCancelled
	if !cancelled {
		cause = ErrLeaseLost
		s.Logger.Warn("lease expired; message was redelivered to another consumer", f.logArgs()...)
	}
	f.cancelled = cancelled
	s.drop(f)
	if f.running {
		s.abandoned = stuckHandlers{s.abandoned.count + 1, time.Now()}
		f.cancel(cause) // the handler's result is then used only if it is a success
		return
	}
	s.leaveLane(f)
	s.ackIfCancelled(f)
}
