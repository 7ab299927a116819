package messaging

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/clip"
)

// flight is an in-flight message: one that this consumer has received and not yet acknowledged or released.
type flight struct {
	*Delivery
	policy    Policy
	received  int   // the Attempt with which it was delivered
	lane      *lane // the queue of messages with the same key; nil if the message has no key
	running   bool  // its handler is running
	finished  bool  // it is settled, or will become a dead letter
	settled   bool  // counted in session.settled
	lost      bool  // this consumer no longer holds the message
	cancelled bool  // it is lost because the job was aborted
	stuck     int   // handlers that still run, although their attempts have timed out
	failures  int   // consecutive failures, including those that do not count as attempts
	cancel    context.CancelCauseFunc
	cause     error // of the last failure

	at          time.Time // when a retry in the session is due
	postponedTo time.Time // when a retry in the system is due; zero unless the message is being postponed
}

// logArgs returns the attributes that identify a message in the log, followed by more. Its id is the
// one by which Queue and the command line find it.
func (d *Delivery) logArgs(more ...any) []any {
	const maxType = 128
	args := []any{"topic", d.Topic, "id", cmp.Or(d.JobID, d.ID)}
	if d.JobID != "" && d.ID != d.Topic+"/"+d.JobID { // the publisher has given it an ID
		args = append(args, "message_id", d.ID)
	}
	if name := d.Headers["type"]; name != "" {
		args = append(args, "type", clip.Text(name, maxType))
	}
	return append(args, more...)
}

// laneID identifies a lane, the queue of messages with the same topic and key.
type laneID struct {
	topic, key string
	batch      bool // key is a Delivery.Batch
}

// laneOf returns the lane of a message. Its key is empty if the message is unordered.
func laneOf(d *Delivery) laneID {
	return laneID{d.Topic, cmp.Or(d.Batch, d.Key), d.Batch != ""}
}

// lane is the ordered queue of messages with the same topic and key. Only the first message is processed at any time.
type lane struct {
	id      laneID
	flights []*flight
}

// enqueue adds received messages to the queues of their keys. A message without a key, or the first of its key, becomes ready to run.
func (s *session) enqueue(ds []*Delivery, now time.Time) {
	for _, d := range ds {
		if f := s.held[d.Receipt]; f != nil { // redelivered to another member, and then back to this one
			s.renewals.add(f, now)
			continue
		}
		f := &flight{Delivery: d, received: d.Attempt}
		if s.stopping {
			s.outcomes.releases = append(s.outcomes.releases, f)
			continue
		}
		if to := d.Headers[headerRedrive]; s.skips(d) || to != "" && to != s.Group { // the latter was redriven to another group
			s.outcomes.acks = append(s.outcomes.acks, f)
			continue
		}
		f.policy = s.policyOf(&d.Message)
		s.held[d.Receipt] = f
		s.renewals.add(f, now)
		id := laneOf(d)
		if id.key == "" {
			s.ready = append(s.ready, f)
			continue
		}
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
	if f.Foreign != nil {
		s.returnForeign(f)
		return
	}
	if limit := f.policy.Retry.Attempts; limit > 0 && f.Attempt > limit {
		f.Attempt-- // this delivery is not an attempt
		s.bury(f, ErrDeliveries)
		return
	}
	f.running = true
	s.running++
	s.launch(f)
}

// finish acknowledges, retries or dead-letters a message whose handler has returned.
func (s *session) finish(f *flight, err error) {
	s.running--
	f.running = false
	if f.lost {
		s.abandoned.count--
	}
	if err == nil {
		s.settle(f)
		s.outcomes.acks = append(s.outcomes.acks, f)
		s.leaveLane(f)
		return
	}
	class, err := s.examine(err)
	if class == Failed && s.base.Err() != nil { // the shutdown has interrupted the handler
		class = Blameless
	}
	limit := f.policy.Retry.Attempts
	wasLast := limit > 0 && f.Attempt >= limit
	switch {
	case f.cancelled:
		s.ackIfCancelled(f)
		s.leaveLane(f)
	case f.lost:
		s.drop(f)
		s.leaveLane(f)
	case class == Hopeless, class == Failed && wasLast:
		s.bury(f, withClass(err, class))
	default:
		s.retry(f, class, err)
	}
}

// ackIfCancelled acknowledges a cancelled message, unless a handler still runs it. The server then
// releases the jobs that clean up after it.
func (s *session) ackIfCancelled(f *flight) {
	if f.cancelled && !f.running && f.stuck == 0 {
		s.outcomes.acks = append(s.outcomes.acks, f)
	}
}

// settle marks a message that needs no further handler, so that another can be fetched in its place.
func (s *session) settle(f *flight) {
	f.finished = true
	if !f.lost {
		f.settled = true
		s.settled++
	}
}

// unsettle undoes settle for a message that is still held.
func (s *session) unsettle(f *flight) {
	f.finished, f.settled = false, false
	s.settled--
}

// bury queues a message to become a dead letter. The next message with the same key runs only after that has succeeded. The class of
// cause indicates to the broker whether another attempt might have helped.
func (s *session) bury(f *flight, cause error) {
	s.Logger.Warn("moving message to the dead-letter queue", f.logArgs("attempt", f.Attempt, "err", cause)...)
	f.finished, f.cause = true, cause
	s.abandonBatch(f)
	s.outcomes.burials = append(s.outcomes.burials, f)
}

// drop forgets a message that this member no longer holds.
func (s *session) drop(f *flight) {
	if s.held[f.Receipt] == f { // otherwise the message was redelivered, and the entry belongs to the new delivery
		delete(s.held, f.Receipt)
	}
	if f.settled {
		f.settled = false
		s.settled--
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
