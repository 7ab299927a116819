package bridge

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/messaging"
)

// state holds the health and the metrics of a route.
type state struct {
	received, published, filtered, retried, dead atomic.Int64
	tries, nanoseconds                           atomic.Int64 // totals over all attempts

	mu             sync.Mutex
	source         error             // why the route is not receiving
	ack            error             // why the last acknowledgement failed
	held           map[any]time.Time // publish time of each unfinished message, keyed by Delivery.Receipt
	waiting        map[messageID]error
	deadLetterErrs map[any]error // why the source rejected a dead letter, keyed by Delivery.Receipt
}

// messageID identifies a message of the source.
type messageID struct{ topic, id, origin string }

func idOf(m *messaging.Message) messageID { return messageID{m.Topic, m.ID, m.Origin} }

// subscribed records the result of the last subscribe or receive.
func (s *state) subscribed(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.source = err
}

func (s *state) recordReceived(ds []*messaging.Delivery) {
	s.received.Add(int64(len(ds)))
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.held == nil {
		s.held, s.waiting = map[any]time.Time{}, map[messageID]error{}
		s.deadLetterErrs = map[any]error{}
	}
	for _, d := range ds {
		s.held[d.Receipt] = d.Time
	}
}

// finished forgets messages that the route no longer holds.
func (s *state) finished(ds []*messaging.Delivery) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range ds {
		delete(s.held, d.Receipt)
		delete(s.waiting, idOf(&d.Message))
		delete(s.deadLetterErrs, d.Receipt)
	}
}

// recordRetry records that the target did not accept a message, which now waits for a retry.
func (s *state) recordRetry(m *messaging.Message, err error) {
	s.retried.Add(1)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting[idOf(m)] = err
}

// recordDeadLetterError records that the source rejected a dead letter. The message stays in the source, and the consumer retries.
func (s *state) recordDeadLetterError(d *messaging.Delivery, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.deadLetterErrs[d.Receipt] = err
}

// acknowledged records the result of an acknowledgement. The consumer retries a failed acknowledgement together with the next one.
func (s *state) acknowledged(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ack = err
}

// ackFailure returns the error of the last acknowledgement, or nil if it succeeded.
func (s *state) ackFailure() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ack
}

// consumerEnded clears the recorded acknowledgement and dead-letter errors. The route's next consumer receives the affected messages
// again, possibly with other receipts.
func (s *state) consumerEnded() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ack = nil
	clear(s.deadLetterErrs)
}

// deadLetterFailure returns how many dead letters the source has rejected, and the error for one of them.
func (s *state) deadLetterFailure() (refused int, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, err = range s.deadLetterErrs {
		break
	}
	return len(s.deadLetterErrs), err
}

func (s *state) recordAttempt(began time.Time) {
	s.tries.Add(1)
	s.nanoseconds.Add(int64(time.Since(began)))
}

// lag returns the age of the oldest message that the route holds.
func (s *state) lag(now time.Time) (oldest time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range s.held {
		if !t.IsZero() {
			oldest = max(oldest, now.Sub(t))
		}
	}
	return oldest
}

// failure returns why the route is not receiving, how many messages it holds, and the error of one message that waits for a retry.
func (s *state) failure() (source error, held int, target error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, target = range s.waiting {
		break
	}
	return s.source, len(s.held), target
}
