package resp

import "time"

// OutputLimit disconnects a client whose unsent replies exceed Hard bytes, or exceed Soft bytes for SoftFor. 0 means no limit, in
// which case maxOutput bounds a single long reply. A client that is reading is throttled at Options.MaxUnsent before it reaches a
// limit.
type OutputLimit struct {
	Hard, Soft int64
	SoftFor    time.Duration
}

// softClock tracks how long a client has continuously been above its soft output limit. The periodic timeout check starts the clock
// and any write can stop it, so a client that catches up between checks stays connected even if every check finds it above the limit.
type softClock struct{ since time.Time } // zero while the client is within the limit

// expired reports whether a client with the given unsent bytes has been above the limit for too long.
func (c *softClock) expired(unsent int64, l OutputLimit, now time.Time) bool {
	if l.Soft == 0 || unsent <= l.Soft {
		c.since = time.Time{}
		return false
	}
	if c.since.IsZero() {
		c.since = now
	}
	return now.Sub(c.since) >= l.SoftFor
}

// sent stops the clock if a write has brought the unsent bytes within the limit.
func (c *softClock) sent(unsent int64, l OutputLimit) {
	if unsent <= l.Soft {
		c.since = time.Time{}
	}
}

// writeSize caps the size of a single write at the soft limit, because the soft-limit timer is reset only after a write. During one
// huge write, a fast client could read the whole backlog and accumulate a new one, and so appear to have stayed above the limit.
func (l *OutputLimit) writeSize(bytes int) int {
	if l.Soft == 0 {
		return bytes
	}
	return int(min(int64(bytes), max(l.Soft, minWriteSize)))
}

// minWriteSize is the smallest size to which writeSize caps a write.
const minWriteSize = 4 << 10

// writeSize returns how many of the bytes may be sent in one write. The session's goroutine may call it without the lock, because no
// other goroutine writes the fields that it reads.
func (q *replyQueue) writeSize(bytes int) int {
	l := q.limit()
	return l.writeSize(bytes)
}

// sentLocked records that n bytes were written to the connection.
func (s *Session) sentLocked(n int) {
	if !s.replies.closed {
		s.info.netOut += uint64(n)
		s.replies.sent(n)
	}
}

// maxOutput is the hard output limit for clients that have none configured. Throttling alone is not enough, because it cannot stop a
// thousand large reads that are already in flight.
const maxOutput = 1 << 30
