package messaging

import (
	"context"
	"fmt"
	"maps"
	"runtime/debug"
	"slices"
	"time"
)

// flight is a message in flight: this member holds it.
type flight struct {
	*Delivery
	lane      *lane // nil: it has no key, and waits for no other message
	runs      bool  // its handler is running
	over      bool  // its handler has succeeded, or it will become a dead letter
	succeeded bool  // counted in session.succeeded
	lost      bool  // this member does not hold it any more
	failures  int   // in a row, including those that do not count as attempts
	at        time.Time
	cancel    context.CancelCauseFunc
	cause     error // of a dead letter
}

// laneID identifies a lane: the messages of a topic with the same key.
type laneID struct{ topic, key string }

// lane holds messages in their order. Only the first one runs.
type lane struct {
	id      laneID
	flights []*flight
}

func runningOf(flights []*flight) (out []*flight) {
	for _, f := range flights {
		if f.runs || f.over {
			out = append(out, f)
		}
	}
	return out
}

// take puts received messages into their lanes.
func (s *session) take(ds []*Delivery, now time.Time) {
	for _, d := range ds {
		if f := s.held[d.Receipt]; f != nil { // another member had received it, and it has come back to this one
			s.renewals.add(f, now)
			continue
		}
		f := &flight{Delivery: d}
		if s.stopping {
			s.unsettled.releases = append(s.unsettled.releases, f)
			continue
		}
		if to := d.Headers[headerRedrive]; to != "" && to != s.Group { // a dead letter that goes back to another group
			s.unsettled.acks = append(s.unsettled.acks, f)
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

// start runs the handler of a message. It buries the message if it was delivered too often without a result: then its handlers
// seem to crash their programs.
func (s *session) start(f *flight) {
	if s.Retry.Attempts > 0 && f.Attempt > s.Retry.Attempts {
		f.Attempt-- // this delivery is not an attempt
		s.bury(f, ErrDeliveries)
		return
	}
	ctx, cancel := context.WithCancelCause(s.base)
	f.runs, f.cancel = true, cancel
	s.running++
	m := f.Message
	if m.Headers[headerRedrive] != "" { // a handler may publish the message to a topic that other groups read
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

// finish acknowledges, retries or buries a message whose handler has returned.
func (s *session) finish(f *flight, err error) {
	s.running--
	f.runs = false
	if err == nil {
		f.over = true
		if !f.lost {
			f.succeeded = true
			s.succeeded++
		}
		s.unsettled.acks = append(s.unsettled.acks, f)
		s.leave(f)
		return
	}
	switch class := s.Classify(err); {
	case f.lost:
		s.drop(f)
		s.leave(f)
	case class == Hopeless, class == Failed && s.Retry.Attempts > 0 && f.Attempt >= s.Retry.Attempts:
		s.bury(f, mark(err, class))
	default:
		if class == Failed {
			f.Attempt++
		}
		f.failures++
		s.Logger.Debug("a handler has failed", "topic", f.Topic, "id", f.ID, "attempt", f.Attempt, "err", err)
		if s.stopping {
			s.drop(f)
			s.leave(f)
			s.unsettled.releases = append(s.unsettled.releases, f)
			return
		}
		s.retries.add(f, time.Now().Add(s.Retry.pause(f.failures)))
	}
}

// bury turns a message into a dead letter. The next message of its lane runs only after that. The class of cause tells the
// provider whether another attempt might have helped.
func (s *session) bury(f *flight, cause error) {
	s.Logger.Warn("a message becomes a dead letter", "topic", f.Topic, "id", f.ID, "attempt", f.Attempt, "err", cause)
	f.over, f.cause = true, cause
	s.unsettled.burials = append(s.unsettled.burials, f)
}

// drop forgets a message that this member does not hold any more.
func (s *session) drop(f *flight) {
	if s.held[f.Receipt] == f { // otherwise it has come back, as another flight
		delete(s.held, f.Receipt)
	}
	if f.succeeded {
		f.succeeded = false
		s.succeeded--
	}
	f.lost = true
}

// leave takes a message out of its lane. If it was the first one, the next may run.
func (s *session) leave(f *flight) {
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
