package messaging

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"
)

// RetrySource is a JobSource whose system can hold a message until its retry. A Consumer uses it for
// the deliveries that are Postponable.
type RetrySource interface {
	JobSource
	// Postpone returns failed messages to the group, for redelivery with their current Attempt. It
	// ignores those that the member no longer holds. kept are the messages that it cannot postpone, for
	// example for lack of a permission. After an error, the call can be repeated.
	Postpone(ctx context.Context, ps ...Postponement) (kept []*Delivery, err error)
}

// Postponement is a message that awaits its next attempt.
type Postponement struct {
	Delivery *Delivery
	Received int           // the Attempt with which it was delivered
	Delay    time.Duration // at most 30 days
	Err      error         // of the failed attempt
}

// The range of backoffs that a retry waits in the system. A shorter one is not worth a redelivery.
const (
	minDelay = time.Second
	maxDelay = 30 * 24 * time.Hour
)

// retry arranges the next attempt of a message, in the system if possible, and otherwise in the session.
func (s *session) retry(f *flight, class Class, err error) {
	now := time.Now()
	failed := f.Attempt
	if s.OnRetry != nil {
		s.OnRetry(f.Message, err)
	}
	if class == Failed {
		f.Attempt++
	}
	f.failures++
	f.cause = err
	text := "attempt failed; retrying"
	if class != Failed {
		text = "retrying without using an attempt"
	}
	s.Logger.Log(s.base, s.RetryLevel.Level(), text, f.logArgs("attempt", failed, "err", err)...)

	policy := f.policy.Retry
	delay, requested := requestedDelay(err)
	nominal := delay
	f.at = now.Add(delay)
	if !requested {
		f.at = now.Add(policy.backoff(f.failures))
		n := max(f.failures, failed) // earlier deliveries have failed too
		nominal, delay = policy.nominal(n), policy.backoff(n)
	}
	// An outage would fail the other messages too, so it must keep the consumer from fetching them.
	isOutage := class == Blameless && !requested
	// An operator may have paused the group or limited its rate.
	isBrief := nominal < minDelay && !requested && !s.operated
	if isOutage || isBrief || nominal > maxDelay || !s.canPostpone(f) {
		s.retryHere(f)
		return
	}
	s.retryInSystem(f, now.Add(delay))
}

func (s *session) retryInSystem(f *flight, due time.Time) {
	f.postponedTo = due
	s.settle(f)
	s.outcomes.postponements = append(s.outcomes.postponements, f)
}

// returnForeign returns a message that another member must process. If the system cannot delay the
// message, it waits in the session, and the second call releases it.
func (s *session) returnForeign(f *flight) {
	if hasWaited := f.cause != nil; hasWaited {
		s.forgetPostponed(f)
		s.outcomes.releases = append(s.outcomes.releases, f)
		return
	}

	s.Logger.Warn("returning a message without using an attempt", f.logArgs("err", f.Foreign)...)
	f.cause = f.Foreign
	f.at = time.Now().Add(foreignDelay(0)) // brief, because it occupies one of Prefetch
	if s.canPostpone(f) {
		s.retryInSystem(f, time.Now().Add(foreignDelay(time.Since(f.Time))))
	} else {
		s.retryHere(f)
	}
}

// foreignDelay grows with a message's age, so that a backlog which no member accepts does not keep
// them busy. It is random, because messages that come due together exceed the free slots of the
// right member, and are all returned again.
func foreignDelay(age time.Duration) time.Duration {
	longest := max(age/4, 2*time.Second)
	return min(longest-rand.N(longest/10*9), 5*time.Minute)
}

func (s *session) canPostpone(f *flight) bool {
	// Outside a batch, a second message of the key shows that the group does not keep their order.
	wouldReorder := f.lane != nil && len(f.lane.flights) > 1 && !f.lane.id.batch
	return s.postponer != nil && f.Postponable && !f.policy.Retry.InProcess && !wouldReorder
}

// retryHere keeps a message in the session until f.at, or releases it if the session is stopping.
func (s *session) retryHere(f *flight) {
	if s.jobs != nil {
		s.reports.fail(f, f.cause)
	}
	if s.stopping {
		s.drop(f)
		s.leaveLane(f)
		s.outcomes.releases = append(s.outcomes.releases, f)
		return
	}
	s.retries.add(f, f.at)
}

// postpone makes the broker call of an opPostpone.
func (s *session) postpone(ctx context.Context, fs []*flight) (kept []*Delivery, err error) {
	ps := make([]Postponement, len(fs))
	for i, f := range fs {
		ps[i] = Postponement{Delivery: f.Delivery, Received: f.received, Delay: max(time.Until(f.postponedTo), 0), Err: f.cause}
	}
	return s.postponer.Postpone(ctx, ps...)
}

// postponed handles the result of a successful opPostpone.
func (s *session) postponed(o op) {
	for _, f := range o.flights {
		switch {
		case f.lost:
		case slices.Contains(o.kept, f.Delivery):
			f.postponedTo = time.Time{}
			s.unsettle(f)
			s.retryHere(f)
		default:
			s.forgetPostponed(f)
		}
	}
}

// forgetRedelivered drops the messages that have come back before their postponement was confirmed, so
// that the new deliveries run.
func (s *session) forgetRedelivered(ds []*Delivery) {
	for _, d := range ds {
		if f := s.held[d.Receipt]; f != nil && !f.postponedTo.IsZero() {
			s.forgetPostponed(f)
		}
	}
}

// forgetPostponed drops a message that the system will deliver again.
func (s *session) forgetPostponed(f *flight) {
	s.abandonBatch(f)
	s.drop(f)
	s.leaveLane(f)
}
