package messaging

import (
	"context"
	"fmt"
	"maps"
	"runtime/debug"
	"slices"
	"time"
)

// flight is an in-flight message: one that this consumer has received and not yet acknowledged or released.
type flight struct {
	*Delivery
	lane      *lane // the queue of messages with the same key; nil if the message has no key
	running   bool  // its handler is running
	finished  bool  // its handler has succeeded, or it will become a dead letter
	succeeded bool  // counted in session.succeeded
	lost      bool  // this consumer no longer holds the message
	failures  int   // consecutive failures, including those that do not count as attempts
	at        time.Time
	cancel    context.CancelCauseFunc
	cause     error // why the message becomes a dead letter
}

// laneID identifies a lane, the queue of messages with the same topic and key.
type laneID struct{ topic, key string }

// lane is the ordered queue of messages with the same topic and key. Only the first message is processed at any time.
type lane struct {
	id      laneID
	flights []*flight
}

func runningOf(flights []*flight) (out []*flight) {
	for _, f := range flights {
		if f.running || f.finished {
			out = append(out, f)
		}
	}
	return out
}

// enqueue adds received messages to the queues of their keys. A message without a key, or the first of its key, becomes ready to run.
func (s *session) enqueue(ds []*Delivery, now time.Time) {
	for _, d := range ds {
		if f := s.held[d.Receipt]; f != nil { // redelivered to another member, and then back to this one
			s.renewals.add(f, now)
			continue
		}
		f := &flight{Delivery: d}
		if s.stopping {
			s.outcomes.releases = append(s.outcomes.releases, f)
			continue
		}
		if to := d.Headers[headerRedrive]; s.skips(d) || to != "" && to != s.Group { // the latter was redriven to another group
			s.outcomes.acks = append(s.outcomes.acks, f)
			continue
		}
		s.held[d.Receipt] = f
		s.renewals.add(f, now)
		if d.Key == "" {
			s.ready = append(s.ready, f)
			continue
		}
		id := laneID{d.Topic, d.Key}
		l := s.lanes[id]
		if l == nil {
			l = &lane{id: id}
			s.lanes[id] = l
		}
		f.lane, l.flights = l, append(l.flights, f)
		if len(l.flights) == 1 {
			s.ready = append(s.ready, f)
		}
	}
}

// start runs the handler of a message. It dead-letters the message instead if it was delivered too often without a result, which
// suggests that it crashes its handlers.
func (s *session) start(f *flight) {
	if s.Retry.Attempts > 0 && f.Attempt > s.Retry.Attempts {
		f.Attempt-- // this delivery is not an attempt
		s.bury(f, ErrDeliveries)
		return
	}
	ctx, cancel := context.WithCancelCause(s.base)
	f.running, f.cancel = true, cancel
	s.running++
	m := f.Message
	if m.Headers[headerRedrive] != "" { // strip the header: a handler may republish the message, and other groups would then skip it
		m.Headers = maps.Clone(m.Headers)
		delete(m.Headers, headerRedrive)
	}
	go func() {
		defer cancel(nil)
		s.results <- result{f, s.handle(ctx, m)}
	}()
}

// handle calls the handler, and returns a panic as an error with the stack.
func (s *session) handle(ctx context.Context, m Message) (err error) {
	defer func() {
		if v := recover(); v != nil {
			err = fmt.Errorf("panic: %v\n%s", v, debug.Stack())
		}
	}()
	return s.Handler(ctx, m)
}

// finish acknowledges, retries or dead-letters a message whose handler has returned.
func (s *session) finish(f *flight, err error) {
	s.running--
	f.running = false
	if err == nil {
		f.finished = true
		if !f.lost {
			f.succeeded = true
			s.succeeded++
		}
		s.outcomes.acks = append(s.outcomes.acks, f)
		s.leaveLane(f)
		return
	}
	switch class := s.Classify(err); {
	case f.lost:
		s.drop(f)
		s.leaveLane(f)
	case class == Hopeless, class == Failed && s.Retry.Attempts > 0 && f.Attempt >= s.Retry.Attempts:
		s.bury(f, withClass(err, class))
	default:
		if class == Failed {
			f.Attempt++
		}
		f.failures++
		s.Logger.Debug("handler failed", "topic", f.Topic, "id", f.ID, "attempt", f.Attempt, "err", err)
		if s.stopping {
			s.drop(f)
			s.leaveLane(f)
			s.outcomes.releases = append(s.outcomes.releases, f)
			return
		}
		s.retries.add(f, time.Now().Add(s.Retry.backoff(f.failures)))
	}
}

// bury queues a message to become a dead letter. The next message with the same key runs only after that has succeeded. The class of
// cause indicates to the broker whether another attempt might have helped.
func (s *session) bury(f *flight, cause error) {
	s.Logger.Warn("moving message to the dead-letter queue", "topic", f.Topic, "id", f.ID, "attempt", f.Attempt, "err", cause)
	f.finished, f.cause = true, cause
	s.abandonBatch(f)
	s.outcomes.burials = append(s.outcomes.burials, f)
}

// drop forgets a message that this member no longer holds.
func (s *session) drop(f *flight) {
	if s.held[f.Receipt] == f { // otherwise the message was redelivered, and the entry belongs to the new delivery
		delete(s.held, f.Receipt)
	}
	if f.succeeded {
		f.succeeded = false
		s.succeeded--
	}
	f.lost = true
}

// leaveLane removes a message from the queue of its key. If the message was the first, the next one becomes ready to run.
func (s *session) leaveLane(f *flight) {
	l := f.lane
	if l == nil {
		return
	}
	at := slices.Index(l.flights, f)
	if at < 0 {
		return
	}
	l.flights = slices.Delete(l.flights, at, at+1)
	switch {
	case len(l.flights) == 0:
		delete(s.lanes, l.id)
	case at == 0 && !s.stopping:
		s.ready = append(s.ready, l.flights[0])
	}
}
