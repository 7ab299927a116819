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

// forgetBurials is called when a consumer has ended. The next one receives its messages again, possibly with other receipts.
func (s *state) forgetBurials() {
	s.mu.Lock()
	defer s.mu.Unlock()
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

// failure returns why the route receives nothing, how many messages wait for another try, and why one of them does.
func (s *state) failure() (source error, waiting int, target error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, target = range s.waiting {
		break
	}
	return s.source, len(s.waiting), target
}
