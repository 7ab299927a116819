package resp

import (
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidwall/redcon"

	"github.com/millrace-io/millrace/replication"
)

const (
	// maxAhead limits the read-ahead buffer, in bytes.
	maxAhead = 256 << 10
	// maxRedconRequest is the size as received above which a request bypasses redcon's reader,
	// which would copy it several times and retain a buffer of its size.
	maxRedconRequest = 64 << 10
)

// redconConn is the connection handed to the redcon library. redcon's goroutine owns the session,
// and alternates between Read, which yields a request, and dispatch, which runs it.
//
// Until a request may run, Read does the session's other work, so blocked replies, pushes and
// disconnects need no input. Detaching the connection would achieve that too, but redcon's server
// never dispatches the commands of a detached connection again.
type redconConn struct {
	net.Conn
	frontend *redconFrontend
	session  *Session
	pool     pool
	work     chan struct{} // holds a token while there is work; never closed
	guard    guard
	// reading is the slot of the request that redcon is reading. It is set only during a pass.
	reading *slot
	// inPass is set during a pass, which spans redcon's calls so that a pipeline is submitted as
	// one batch. The pass holds pauses.gate; redcon neither blocks nor exits between those calls.
	inPass bool

	refused   bool
	lingering bool
	lingered  int
	shut      time.Time // when the connection was shut down for writing
	eof       bool      // the next Read should return EOF

	// sending is set while a goroutine writes the session's output to the client. sent is signalled when that goroutine exits. The
	// session's lock protects both.
	sending bool
	sent    sync.Cond
	// awaitsSend is set while the session is throttled or closing, and so must be woken when output
	// has been sent. The owner sets it before it checks the unsent bytes.
	awaitsSend atomic.Bool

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
	c.guard.next = c.nextRequest
	c.space.L = &c.mu
	c.session = f.server.newSession(c, &c.pool, f.stats, nc)
	c.sent.L = &c.session.mu
	return c
}

// notify implements owner.
func (c *redconConn) notify(*Session) {
	c.frontend.woken.Store(true)
	c.signal()
}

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

// Read blocks until a request may run, and yields it. It returns EOF when the session is finished.
func (c *redconConn) Read(p []byte) (int, error) { return c.guard.Read(p) }

// Write discards redcon's own output. There is none, because the session sends the replies itself, in order.
func (c *redconConn) Write(p []byte) (int, error) { return len(p), nil }

// nextRequest implements guard.next.
func (c *redconConn) nextRequest() [][]byte {
	s := c.session
	for c.inPass || c.awaitPass() {
		switch sl := s.nextRequest(); {
		case sl == nil:
			c.endPass()
		case sl.size-len(sl.args)*argBookkeeping > maxRedconRequest:
			s.dispatch(sl)
		default:
			c.reading = sl
			return sl.args
		}
	}
	c.awaitFills()
	return nil
}

// dispatch runs a command that redcon has read. The command owns its memory, so the slot no longer
// needs the session's read buffer.
func (c *redconConn) dispatch(cmd redcon.Command) {
	sl := c.reading
	c.reading = nil
	c.pool.release(&sl.mem)
	sl.args = sl.args[:0]
	for _, arg := range cmd.Args {
		sl.args = append(sl.args, slices.Clip(arg)) // an append must not overwrite the next argument
	}
	c.session.dispatch(sl)
}

// awaitPass serves the session until it can run input, and begins a pass. It returns false if the
// connection is closed first.
func (c *redconConn) awaitPass() bool {
	s := c.session
	for !c.turn() {
		if c.eof {
			return false
		}
		// The frontend signals every connection when it is done. Waiting for both channels would
		// make all connections contend for the lock of done.
		<-c.work
		select {
		case <-c.frontend.done:
			c.eof = true
			return false
		default:
		}
		s.now = time.Now()
		s.stats.Rounds.Add(1)
	}
	s.server.pause.enter()
	s.begin()
	c.inPass = true
	return true
}

func (c *redconConn) endPass() {
	c.inPass = false
	c.session.commit()
	c.session.server.pause.exit()
}

// turn advances the reply queue, sends the output, and closes the connection when it is finished.
// It reports whether the session can run input.
func (c *redconConn) turn() bool {
	s := c.session
	if c.lingering {
		c.linger()
		return false
	}
	c.feed()
	s.advanceQueue()
	s.flushPublished()
	if s.end == aborting {
		c.abort()
		return false
	}
	c.awaitsSend.Store(s.stopped || s.end != open || s.server.stopping.Load())
	c.write()
	if s.mayResume() {
		return true
	}
	s.parser.releaseIfIdle()
	switch {
	case s.end == closing && s.finished():
		c.shutDown()
	case s.server.stopping.Load() && s.finished():
		s.cancelWait()
		c.shutDown()
	}
	return false
}

// feed copies buffered input to the session's parser, unless the session is throttled. The session runs the input in its next pass.
func (c *redconConn) feed() {
	s := c.session
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.failed && !s.replies.closed {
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
	c.feedLocked()
}

// readMore implements owner.
func (c *redconConn) readMore() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	more := len(c.ahead) > 0
	if more {
		c.feedLocked()
	}
	return more
}

func (c *redconConn) feedLocked() {
	s := c.session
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
	s.replies.enforceSoftLimit(now)
	idle := limits.Timeout > 0 && !s.inProcess && !s.info.blocked && !s.pubsub.listens() && now.Sub(s.info.lastUsed) > limits.Timeout &&
		s.replies.drained()
	if idle {
		s.replies.abort()
	}
	s.mu.Unlock()
	c.signal()
}
