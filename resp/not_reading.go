package resp

import "time"

// Some clients write a long pipeline before reading the first reply. Throttling such a client would deadlock: it would wait for the
// server to read, and the server for the client. So a client that keeps sending and has read nothing for a tick may run ahead until it
// reads again: its commands run, and their replies are buffered in memory.

const (
	// maxUnread limits the buffered replies, in bytes, of a client that keeps sending without reading and has no hard output limit.
	maxUnread = maxOutput / 2
	// maxNotReading is how long a client whose buffered replies are at their limit may keep sending without reading before it is
	// disconnected.
	maxNotReading = time.Minute
)

// notReading is the state of a throttled client that keeps sending. The session's lock protects it.
type notReading struct {
	since    time.Time // when the client stopped reading; zero if not yet known
	ahead    bool      // the client's unsent replies may exceed Options.MaxUnsent
	timedOut bool      // the connection was closed after maxNotReading
}

// throttleAtLocked returns the number of unsent bytes at which the session is throttled.
func (s *Session) throttleAtLocked() int {
	limit, hard := s.server.options.MaxUnsent, int(s.replies.limit().Hard)
	if hard > 0 {
		limit = min(limit, max(hard/4, 1)) // the next reply needs space
	}
	switch {
	case s.info.user == nil:
		return min(limit, maxUnauthenticatedUnsent)
	case !s.replies.notReading.ahead || s.server.node.OutOfMemory(int64(s.replies.unsent())): // other clients need the memory
		return limit
	case hard > 0:
		return max(limit, hard+1) // exceeding the hard limit closes the connection
	}
	return max(limit, maxUnread)
}

// mayBufferLocked reports whether parts of a long reply may be buffered in memory.
func (s *Session) mayBufferLocked() bool {
	return s.replies.notReading.ahead && s.replies.unsent() < s.throttleAtLocked()
}

// checkNotReading raises the throttling threshold of a client that keeps sending without reading, and eventually disconnects it. It is
// called every tick, from any goroutine, while such a client is throttled. The session's goroutine must call turn afterwards.
func (s *Session) checkNotReading(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.replies.runAhead(now) {
		s.replies.enforceReading(now, s.throttleAtLocked())
	}
}
