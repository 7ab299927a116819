package resp

import (
	"sync/atomic"
	"time"
)

// outputBlock is the size of an output block, unless a single reply is longer.
const outputBlock = 256 << 10

// unreadStep is the precision with which a client's output counts as used memory.
const unreadStep = 16 << 10

// output buffers the bytes to send to a client. It uses blocks, because a contiguous backlog would be copied repeatedly as it grows.
// The session's lock protects it.
type output struct {
	size   int           // total bytes in all blocks
	last   []byte        // the block being appended to
	full   [][]byte      // the earlier blocks, in order
	spare  []byte        // a sent block for reuse, while there is a backlog
	unread *atomic.Int64 // size, rounded down to unreadStep and summed over all clients
}

func (o *output) resize(size int) {
	if change := size/unreadStep - o.size/unreadStep; change != 0 {
		o.unread.Add(int64(change) * unreadStep)
	}
	o.size = size
}

func (o *output) add(b []byte) {
	if n := len(o.last) + len(b); n > outputBlock && n > cap(o.last) && len(o.last) > 0 {
		o.full = append(o.full, o.last)
		if size := max(outputBlock, len(b)); cap(o.spare) < size {
			o.spare = make([]byte, 0, size)
		}
		o.last, o.spare = o.spare[:0], nil
	}
	o.last = append(o.last, b...)
	o.resize(o.size + len(b))
}

// next removes and returns the next block to send, which is empty if there is none. If the output needs a new buffer, it uses spare.
func (o *output) next(spare []byte) []byte {
	next := o.last
	switch {
	case len(o.full) > 0:
		next = o.full[0]
		o.full[0] = nil
		o.full = o.full[1:]
		o.spare = spare
	case len(next) == 0 && cap(next) >= cap(spare): // the next reply gets the larger buffer
		next, o.spare = spare[:0], nil
	default:
		o.last, o.spare = spare[:0], nil
	}
	o.resize(o.size - len(next))
	return next
}

// drop discards everything.
func (o *output) drop() {
	o.resize(0)
	o.last, o.full, o.spare = nil, nil, nil
}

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

// maxOutput is the hard output limit for clients that have none configured. Throttling alone is not enough, because it cannot stop a
// thousand large reads that are already in flight.
const maxOutput = 1 << 30
