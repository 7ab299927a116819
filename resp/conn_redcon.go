package resp

import (
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/millrace-io/millrace/replication"
)

// maxAhead limits the read-ahead buffer, in bytes.
const maxAhead = 256 << 10

// redconConn is the connection handed to the redcon library. Reading from it yields a dummy command whenever the session has work, and
// EOF when the session is finished. Read, turn and their callees run on redcon's goroutine, which owns the session.
type redconConn struct {
	net.Conn
	frontend    *redconFrontend
	session     *Session
	pool        pool
	work        chan struct{} // holds a token while there is work; never closed
	unreadDummy string        // the part of the dummy command that redcon has not read yet

	refused   bool
	lingering bool
	lingered  int
	shut      time.Time // when the connection was shut down for writing
	eof       bool      // the next Read should return EOF

	// sending is set while a goroutine writes the session's output to the client. sent is signalled when that goroutine exits. The
	// session's lock protects both.
	sending bool
	sent    sync.Cond

	mu     sync.Mutex
	space  sync.Cond // signalled when ahead has free space, or on close
	waits  bool      // readAhead is waiting on space
	ahead  []byte    // read, but not yet consumed by the session
	ended  bool      // no more input will arrive
	failed bool      // the connection is broken
	closed bool
}

func newRedconConn(f *redconFrontend, nc net.Conn) *redconConn {
	c := &redconConn{
		Conn: nc, frontend: f, work: make(chan struct{}, 1),
		pool: pool{maxChunks: 2, maxSlots: 256},
	}
	c.space.L = &c.mu
	c.session = f.server.newSession(c, &c.pool, f.stats, nc)
	c.sent.L = &c.session.mu
	return c
}

// notify implements owner.
func (c *redconConn) notify(*Session) { c.signal() }

// submit implements owner.
func (c *redconConn) submit(reqs []*replication.Request) { c.frontend.server.router.Submit(reqs) }

func (c *redconConn) signal() {
	select {
	case c.work <- struct{}{}:
	default: // a wakeup is already pending
	}
}

// readAhead reads into a bounded buffer, so that a disconnect is detected while a command blocks.
func (c *redconConn) readAhead() {
	defer c.frontend.wg.Done()
	b := make([]byte, chunkSize)
	for {
		n, err := c.Conn.Read(b)
		c.mu.Lock()
		for len(c.ahead) > 0 && len(c.ahead)+n > maxAhead && !c.closed {
			c.waits = true
			c.space.Wait()
		}
		c.waits = false
		c.ahead = append(c.ahead, b[:n]...)
		if err != nil {
			c.ended = true
			c.failed = c.failed || !errors.Is(err, io.EOF)
		}
		stop := c.ended || c.closed
		c.mu.Unlock()
		c.signal()
		if stop {
			return
		}
	}
}

// Read blocks until the session has work, then returns the dummy command.
func (c *redconConn) Read(p []byte) (int, error) {
	if c.unreadDummy == "" {
		if c.eof {
			c.awaitFills()
			return 0, io.EOF
		}
		select {
		case <-c.work:
		case <-c.frontend.done:
			c.eof = true
		}
		c.unreadDummy = dummyCommand
	}
	n := copy(p, c.unreadDummy)
	c.unreadDummy = c.unreadDummy[n:]
	return n, nil
}

// Write discards redcon's own output. There is none, because the session sends the replies itself, in order.
func (c *redconConn) Write(p []byte) (int, error) { return len(p), nil }

// turn runs the buffered input, sends the output, and closes the connection when it is finished.
func (c *redconConn) turn() {
	s := c.session
	s.now = time.Now()
	s.stats.Rounds.Add(1)
	for more := true; more && !c.eof; {
		if c.lingering {
			c.linger()
			return
		}
		c.feed()
		more = s.turn()
		if s.end == aborting {
			c.abort()
			return
		}
		c.write()
		more = more || s.mayResume() || c.mayFeed()
	}
	switch {
	case c.eof:
	case s.end == closing && s.finished():
		c.shutDown()
	case s.server.stopping.Load() && s.finished():
		s.cancelWait()
		c.shutDown()
	}
}

// mayFeed reports whether the session can accept more of the buffered input.
func (c *redconConn) mayFeed() bool {
	s := c.session
	c.mu.Lock()
	defer c.mu.Unlock()
	return !s.stopped && s.end == open && !s.ended && (len(c.ahead) > 0 || c.ended)
}

// feed copies buffered input to the session's parser, unless the session is throttled. The session runs the input in its next turn.
func (c *redconConn) feed() {
	s := c.session
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.failed && !s.closed {
		c.markLost()
	}
	if c.ended && !s.hungUp {
		s.hungUp = true
		s.cancelWait()
	}
	if s.stopped || s.end != open || s.ended || len(c.ahead) == 0 && !c.ended {
		return
	}
	s.stopped = true
	if len(c.ahead) == 0 {
		s.ended = true
		return
	}
	n := copy(s.parser.space(), c.ahead)
	c.ahead = c.ahead[:copy(c.ahead, c.ahead[n:])]
	c.space.Signal()
	s.parser.wrote(n)
	s.received += n
	s.stats.NetIn.Add(uint64(n))
	s.stats.Reads.Add(1)
}

// checkNotReading raises the throttling threshold for a client that keeps sending without reading replies, which could otherwise
// deadlock. It runs on the frontend's goroutine.
func (c *redconConn) checkNotReading() {
	c.mu.Lock()
	waits := c.waits
	c.mu.Unlock()
	if waits {
		c.session.checkNotReading(time.Now())
		c.signal()
	}
}

// sweep aborts the connection if it has been idle, or above its soft output limit, for too long. It runs on the frontend's goroutine.
func (c *redconConn) sweep() {
	s, limits, now := c.session, c.session.server.limits.Load(), time.Now()
	s.mu.Lock()
	if s.soft.expired(int64(s.unsentLocked()), s.outputLimitLocked(), now) {
		s.overflowLocked()
	}
	idle := limits.Timeout > 0 && !s.inProcess && !s.info.blocked && !s.listens() && now.Sub(s.info.lastUsed) > limits.Timeout &&
		s.queue.head == nil && s.unsentLocked() == 0
	s.aborted = s.aborted || idle
	s.mu.Unlock()
	c.signal()
}
