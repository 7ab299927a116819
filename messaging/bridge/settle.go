package bridge

import (
	"context"
	"slices"
	"time"

	"github.com/millrace-io/millrace/messaging"
)

// settleEvery is how often a session checks its leases, and retries the outcomes that the source has not stored.
const settleEvery = time.Second

// outcomes are the finished messages that the source does not know about yet.
type outcomes struct{ acks, deadLetters []*transfer }

// settle reports outcomes to the source and renews leases, until sent is closed and a last attempt is made.
func (s *session) settle(sent <-chan struct{}) {
	defer s.state.acknowledged(nil)
	defer s.state.buried(0, nil)
	tick := time.NewTicker(settleEvery)
	defer tick.Stop()
	var o outcomes
	for last := false; !last; {
		retries := true
		select {
		case <-s.window.finished:
			retries = false
		case <-tick.C:
			s.renew()
		case <-sent:
			last = true
		}
		rejected := len(o.deadLetters) > 0
		for _, t := range s.window.takeDone() {
			if t.cause == nil {
				o.acks = append(o.acks, t)
				continue
			}
			s.logger.Warn("moving message to the dead-letter queue", "code", "bridge-dead-letter", "topic", t.Topic, "id", t.ID, "err", t.cause)
			o.deadLetters = append(o.deadLetters, t)
		}
		o.acks = s.acknowledge(o.acks)
		if retries || !rejected {
			o.deadLetters = s.bury(o.deadLetters)
		}
	}
}

// call makes one call to the source, even during a shutdown.
func call(f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), callWithin)
	defer cancel()
	return f(ctx)
}

// acknowledge returns the messages that remain unacknowledged.
func (s *session) acknowledge(ts []*transfer) []*transfer {
	if len(ts) == 0 {
		return nil
	}
	err := call(func(ctx context.Context) error { return s.source.Ack(ctx, deliveriesOf(ts)...) })
	if s.state.acknowledged(err) == nil && err != nil {
		s.logger.Warn("route failed; retrying", "code", "bridge-route-failed", "operation", "acknowledge", "err", err)
	}
	if err != nil {
		return ts
	}
	s.window.remove(ts...)
	return nil
}

// bury returns the messages that have not become dead letters. It stops at a timeout, which the others would repeat.
func (s *session) bury(ts []*transfer) (rest []*transfer) {
	var failure error
	began := time.Now()
	rest = slices.DeleteFunc(ts, func(t *transfer) bool {
		if failure != nil && time.Since(began) >= callWithin {
			return false
		}
		err := call(func(ctx context.Context) error { return s.source.Bury(ctx, t.Delivery, messaging.Permanent(t.cause)) })
		if err != nil {
			failure = err
			return false
		}
		s.state.dead.Add(1)
		s.window.remove(t)
		return true
	})
	if s.state.buried(len(rest), failure) == nil && failure != nil {
		s.logger.Warn("route failed; retrying", "code", "bridge-route-failed", "operation", "add a dead letter", "err", failure)
	}
	return rest
}

// renew extends the leases that are a quarter over. After a failure, the next tick tries again.
func (s *session) renew() {
	began, actual := time.Now(), lease
	if group, is := s.source.(messaging.GroupSource); is { // an operator may have changed it
		actual = group.Settings().Lease
	}
	ds := s.window.renewedBefore(began.Add(-actual / 4))
	if len(ds) == 0 {
		return
	}
	var lost []*messaging.Delivery
	err := call(func(ctx context.Context) (err error) {
		lost, err = s.source.Renew(ctx, ds...)
		return err
	})
	if err != nil {
		return
	}
	if n := s.window.renewed(ds, lost, began); n > 0 {
		s.logger.Info("messages were cancelled, or their leases expired", "messages", n)
	}
	if cancelled := slices.DeleteFunc(lost, func(d *messaging.Delivery) bool { return !d.Cancelled }); len(cancelled) > 0 {
		_ = call(func(ctx context.Context) error { return s.source.Ack(ctx, cancelled...) }) // or their leases end them
	}
}

// release returns the unfinished messages to the source, in order.
func (s *session) release() error {
	held := s.window.all()
	if len(held) == 0 {
		return nil
	}
	return call(func(ctx context.Context) error { return s.source.Release(ctx, deliveriesOf(held)...) })
}
