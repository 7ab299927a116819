package bridge

import (
	"sync"
	"sync/atomic"
	"time"
)

// state holds the health and the metrics of a route.
type state struct {
	received, published, filtered, retried, dead atomic.Int64
	tries, nanoseconds                           atomic.Int64           // totals over all attempts
	window                                       atomic.Pointer[window] // nil unless the route is subscribed

	mu      sync.Mutex
	last    failures
	targets map[string]error // why each target topic waits for a retry
}

// failures are the errors of a route's latest calls.
type failures struct {
	source, target, ack, deadLetter error
	deadLetters                     int // how many the source has not stored
}

// subscribed records the result of the last subscribe or receive.
func (s *state) subscribed(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last.source = err
}

// publishFailed records why a target topic waits for a retry, or with nil that it does not.
func (s *state) publishFailed(topic string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil {
		delete(s.targets, topic)
		return
	}
	if s.targets == nil {
		s.targets = map[string]error{}
	}
	s.targets[topic] = err
}

// acknowledged records the result of an acknowledgment, and returns the previous one.
func (s *state) acknowledged(err error) (previous error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	previous, s.last.ack = s.last.ack, err
	return previous
}

// buried records how many dead letters wait for a retry, and why. It returns the previous error.
func (s *state) buried(waiting int, err error) (previous error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	previous = s.last.deadLetter
	s.last.deadLetters, s.last.deadLetter = waiting, err
	return previous
}

// failures returns the current errors, with that of one target topic.
func (s *state) failures() failures {
	s.mu.Lock()
	defer s.mu.Unlock()
	f := s.last
	for _, f.target = range s.targets {
		break
	}
	return f
}

// held returns the messages that the route holds.
func (s *state) held() []*transfer {
	if w := s.window.Load(); w != nil {
		return w.all()
	}
	return nil
}

// lag returns the age of the oldest message that the route holds.
func (s *state) lag(now time.Time) (oldest time.Duration) {
	for _, t := range s.held() {
		if !t.Time.IsZero() {
			oldest = max(oldest, now.Sub(t.Time))
		}
	}
	return oldest
}
