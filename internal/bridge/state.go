package bridge

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/messaging"
)

// state is how a route is, and what it has done.
type state struct {
	received, published, filtered, retried, dead atomic.Int64
	tries, nanoseconds                           atomic.Int64 // of all tries together

	mu       sync.Mutex
	source   error             // why the route receives nothing
	ack      error             // why the last acknowledgement failed
	held     map[any]time.Time // by receipt: when a message was published that the route has not finished
	waiting  map[messageID]error
	unburied map[any]error // by receipt: why the source has refused the dead letter of a message
}

// messageID identifies a message of the source.
type messageID struct{ topic, id, origin string }

func idOf(m *messaging.Message) messageID { return messageID{m.Topic, m.ID, m.Origin} }

// subscribed notes whether the route receives messages.
func (s *state) subscribed(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.source = err
}

func (s *state) holds(ds []*messaging.Delivery) {
	s.received.Add(int64(len(ds)))
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.held == nil {
		s.held, s.waiting = map[any]time.Time{}, map[messageID]error{}
		s.unburied = map[any]error{}
	}
	for _, d := range ds {
		s.held[d.Receipt] = d.Time
	}
}

// finished forgets messages that the route does not hold any more.
func (s *state) finished(ds []*messaging.Delivery) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range ds {
		delete(s.held, d.Receipt)
		delete(s.waiting, idOf(&d.Message))
		delete(s.unburied, d.Receipt)
	}
}

// waits notes that the target did not take a message, which waits for another try.
func (s *state) waits(m *messaging.Message, err error) {
	s.retried.Add(1)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting[idOf(m)] = err
}

// notBuried notes that the source has refused a dead letter. The message stays there, and the consumer tries again.
func (s *state) notBuried(d *messaging.Delivery, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unburied[d.Receipt] = err
}

// acknowledged records the outcome of an acknowledgement. The consumer repeats a failed one as part of the next.
func (s *state) acknowledged(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ack = err
}

// ackFailure returns why the last acknowledgement failed, nil if it succeeded.
func (s *state) ackFailure() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ack
}

// consumerEnded forgets what the source has refused. The next consumer receives those messages again, possibly with other receipts.
func (s *state) consumerEnded() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ack = nil
	clear(s.unburied)
}

// burialFailure returns how many dead letters the source has refused, and why it has refused one of them.
func (s *state) burialFailure() (refused int, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, err = range s.unburied {
		break
	}
	return len(s.unburied), err
}

func (s *state) took(began time.Time) {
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

// failure returns why the route receives nothing, how many messages it holds, and why one of them waits for another try.
func (s *state) failure() (source error, held int, target error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, target = range s.waiting {
		break
	}
	return s.source, len(s.held), target
}
