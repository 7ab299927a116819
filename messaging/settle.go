package messaging

import (
	"context"
	"time"
)

// unsettled has the outcomes that the broker does not know yet.
type unsettled struct {
	acks, burials, releases []*flight
	failures                int
	notBefore               time.Time // after a failure
}

func (t *unsettled) empty() bool { return len(t.acks)+len(t.burials)+len(t.releases) == 0 }

// op is one call to the broker about some messages, and its outcome.
type op struct {
	kind    opKind
	flights []*flight
	lost    []*Delivery
	err     error
}

type opKind uint8

const (
	opAck opKind = iota
	opRenew
	opBury
	opRelease
)

// opNames are for the log.
var opNames = [...]string{opAck: "acknowledgements", opRenew: "lease renewals", opBury: "a dead letter", opRelease: "to release messages"}

// first returns when the next outcome can be sent.
func (t *unsettled) first(now time.Time) (at time.Time, is bool) {
	if t.empty() {
		return at, false
	}
	if t.notBefore.After(now) {
		return t.notBefore, true
	}
	return now, true
}

// next returns the next op. Renewals come first, as they can't wait.
func (t *unsettled) next(renew []*flight) (op, bool) {
	if len(renew) > 0 {
		return op{kind: opRenew, flights: renew}, true
	}
	if t.empty() || t.notBefore.After(time.Now()) {
		return op{}, false
	}
	var o op
	switch {
	case len(t.acks) > 0:
		o = op{kind: opAck, flights: t.acks}
		t.acks = nil
	case len(t.burials) > 0:
		o = op{kind: opBury, flights: t.burials[:1]}
		t.burials = t.burials[1:]
	default:
		o = op{kind: opRelease, flights: t.releases}
		t.releases = nil
	}
	return o, true
}

// tell sends the ops of the session to the broker, until ops is closed.
func (s *session) tell(ctx context.Context) {
	ctx = context.WithoutCancel(ctx) // processed messages are acknowledged even after the time for handlers is over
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
		case opRelease:
			o.err = s.source.Release(within, ds...)
		}
		cancel()
		s.opsDone <- o
	}
}

// settled handles the outcome of an op. A failed op is repeated.
func (s *session) settled(o op, now time.Time) {
	refused := Classify(o.err) == Hopeless
	if o.err == nil || refused {
		s.lost.ended(s.Logger, settling)
	} else {
		s.lost.began(s.Logger, settling, o.err)
	}
	if o.err == nil {
		s.unsettled.failures, s.unsettled.notBefore = 0, time.Time{}
	} else {
		s.unsettled.failures++
		s.unsettled.notBefore = now.Add(reconnect(s.unsettled.failures))
	}
	if refused && s.unsettled.failures == 1 {
		s.Logger.Warn("the broker refuses "+opNames[o.kind]+", trying again", "messages", len(o.flights), "err", o.err)
	}
	switch {
	case o.kind == opRenew:
		s.renewed(o, now)
	case o.err != nil && o.kind == opAck:
		s.unsettled.acks = append(o.flights, s.unsettled.acks...)
	case o.err != nil && o.kind == opBury:
		s.unsettled.burials = append(s.unsettled.burials, o.flights...)
	case o.err != nil:
		s.unsettled.releases = append(s.unsettled.releases, o.flights...)
	case o.kind == opAck:
		for _, f := range o.flights {
			s.drop(f)
		}
	case o.kind == opBury:
		s.drop(o.flights[0])
		s.leave(o.flights[0])
	}
}

// renewed handles the outcome of a renewal.
func (s *session) renewed(o op, now time.Time) {
	if o.err != nil {
		s.renewals.again(o.flights, now, reconnect(s.unsettled.failures), s.Lease)
		return
	}
	for _, d := range o.lost {
		f := s.held[d.Receipt]
		if f == nil || f.over {
			continue
		}
		s.Logger.Warn("another member has received a message of this one, which was silent for too long", "topic", f.Topic, "id", f.ID)
		s.drop(f)
		if f.runs {
			f.cancel(ErrLeaseLost) // its result now counts only if it succeeds
		} else {
			s.leave(f)
		}
	}
	for _, f := range o.flights {
		if !f.lost {
			s.renewals.add(f, now)
		}
	}
}
