package resp

import (
	"time"

	"golang.org/x/sys/unix"

	"github.com/millrace-io/millrace/replication"
)

// conn is a connection served by a loop. All methods except notify run on the loop's goroutine.
type conn struct {
	loop      *loop
	session   *Session
	fd        int
	socket    socket // uses fd
	mask      uint32 // events that epoll reports
	scheduled bool   // in loop.scheduled
	throttled bool   // in loop.throttled
	lost      bool   // the client is gone: read to EOF, then close
	closed    bool

	buf  []byte // output being sent; buf[sent:] remains
	sent int

	refused   bool // the connection was rejected, and so was never registered as a client
	lingering bool // shut down for writing
	lingered  int
	shut      time.Time // when the connection was shut down for writing
}

const readEvents = unix.EPOLLIN | unix.EPOLLRDHUP

// notify implements owner.
func (c *conn) notify(*Session) { c.loop.notify(c) }

// submit implements owner.
func (c *conn) submit(reqs []*replication.Request) { c.loop.gather(reqs) }

// adopt starts serving an accepted connection.
func (l *loop) adopt(c *conn) {
	l.conns[c.fd] = c
	c.mask = readEvents
	c.session.now = l.now
	err := unix.EpollCtl(l.epfd, unix.EPOLL_CTL_ADD, c.fd, &unix.EpollEvent{Events: c.mask, Fd: int32(c.fd)})
	if err != nil {
		l.server.log.Error("cannot register client connection with epoll", "code", "client-epoll-failed", "client", c.session.remote, "err", err)
		c.close()
		return
	}
	l.schedule(c)
}

func (c *conn) handle(events uint32) {
	s := c.session
	switch {
	case c.closed || c.lost:
	case c.lingering:
		c.linger()
	case events&(unix.EPOLLERR|unix.EPOLLHUP) != 0:
		c.markLost()
	default:
		hungUp := events&unix.EPOLLRDHUP != 0
		if hungUp {
			s.hungUp = true
			s.cancelWait()
		}
		if events&unix.EPOLLIN != 0 {
			c.read()
		}
		// The event is level-triggered, and would be reported forever. At the end of the input, read has changed the mask already.
		if hungUp && !c.closed {
			c.setMask(c.mask &^ unix.EPOLLRDHUP)
		}
	}
}

// read reads from the socket and runs the commands received. If the session is throttled, read stops watching the socket for input
// instead. That is not done when throttling begins, because most sessions resume before more input arrives.
func (c *conn) read() {
	s := c.session
	if s.end != open || s.stopped && !s.mayResume() {
		c.setMask(c.mask &^ unix.EPOLLIN)
		c.loop.throttle(c)
		return
	}
	if s.stopped {
		return // conn.service must run the buffered requests before more are read
	}
	n, err := c.socket.read(s.parser.space())
	switch {
	case err == unix.EINTR || err == unix.EAGAIN && !c.lost:
		return
	case n <= 0: // errors, like EOF, are reported after the last byte
		s.ended, s.hungUp = true, true
		c.setMask(c.mask &^ readEvents)
	default:
		c.received(n)
	}
	s.run()
	if s.base.commands == 0 {
		s.collect() // the next connection reuses the slots while they are in the CPU cache
	}
}

// received passes n bytes from the socket to the parser.
func (c *conn) received(n int) {
	c.session.parser.wrote(n)
	c.session.received += n
	c.loop.received += n
	c.loop.stats.NetIn.Add(uint64(n))
	c.loop.stats.Reads.Add(1)
}

// readMore implements owner. It leaves the end of the input to read, for which the socket reports it again.
func (c *conn) readMore() bool {
	n, _ := c.socket.read(c.session.parser.space())
	if n > 0 {
		c.received(n)
	}
	return n > 0
}

// service does the session's pending work, sends its output, and closes the connection when it is finished.
func (c *conn) service() {
	s := c.session
	again := s.turn()
	if c.closed {
		s.parser.close()
		return
	}
	if s.end == aborting {
		c.abort()
		return
	}
	if !c.lingering && !c.loop.long.postpones(c) {
		c.write(maxWritten)
	}
	if c.closed {
		return
	}
	if again || s.mayResume() {
		c.loop.schedule(c)
	}
	switch {
	case c.lingering:
	case s.end == closing && s.finished():
		c.shutDown()
	case c.loop.drained && s.finished():
		s.cancelWait()
		c.shutDown()
	case (c.lost || c.socket.more()) && !s.ended && !s.stopped && s.end == open:
		c.read()
		c.loop.schedule(c)
	case c.mask&unix.EPOLLIN == 0 && !s.ended && !s.stopped && s.end == open:
		c.setMask(c.mask | unix.EPOLLIN)
	}
}

// maxWritten is how many bytes are written to one connection before the loop serves others. Otherwise a client that reads a long reply
// as fast as it is built would monopolize the loop.
const maxWritten = 64 << 10

// write sends output until the socket is full or at least limit bytes are sent.
func (c *conn) write(limit int) {
	s := c.session
	for written := 0; ; {
		if c.sent == len(c.buf) && !c.takeOutput() {
			c.flush()
			return
		}
		rest := c.buf[c.sent:]
		n, err := c.socket.write(rest[:s.replies.writeSize(len(rest))])
		switch {
		case err == unix.EINTR:
			continue
		case err == unix.EAGAIN:
			c.setMask(c.mask | unix.EPOLLOUT)
			return
		case err != nil:
			c.markLost()
			return
		}
		c.sent += n
		written += n
		c.loop.stats.NetOut.Add(uint64(n))
		c.loop.stats.Writes.Add(1)
		s.mu.Lock()
		s.sentLocked(n)
		s.mu.Unlock()
		if written >= limit {
			c.loop.schedule(c)
			return
		}
	}
}

// flush sends bytes that the TLS layer has buffered.
func (c *conn) flush() {
	if c.socket.flush() == unix.EAGAIN {
		c.setMask(c.mask | unix.EPOLLOUT)
		return
	}
	c.setMask(c.mask &^ unix.EPOLLOUT)
}

// takeOutput moves the ready replies to c.buf by swapping buffers with the session. It reports whether there are any.
func (c *conn) takeOutput() bool {
	s := c.session
	s.mu.Lock()
	defer s.mu.Unlock()
	c.buf, c.sent = s.replies.next(c.buf), 0
	return len(c.buf) > 0
}

func (c *conn) setMask(mask uint32) {
	if mask == c.mask || c.lost {
		return
	}
	err := unix.EpollCtl(c.loop.epfd, unix.EPOLL_CTL_MOD, c.fd, &unix.EpollEvent{Events: mask, Fd: int32(c.fd)})
	if err != nil {
		c.loop.server.log.Error("cannot register client connection with epoll", "code", "client-epoll-failed", "client", c.session.remote, "err", err)
		c.close()
		return
	}
	c.mask = mask
}

// sweep closes the connection if a timeout has expired, and frees its buffers if it is idle.
func (c *conn) sweep() {
	s, limits := c.session, c.loop.server.limits.Load()
	switch {
	case c.lingering:
		if c.loop.now.Sub(c.shut) > c.loop.server.lingerTime() {
			c.close()
		}
		return
	case limits.Timeout > 0 && !s.inProcess && s.wait == nil && s.postponed == nil && !s.pubsub.listens() && c.loop.now.Sub(s.now) > limits.Timeout && s.finished():
		c.close()
		return
	}
	s.mu.Lock()
	if c.loop.now.Sub(s.now) > idleAfter && s.replies.freeBuffer() {
		c.buf, c.sent = nil, 0
	}
	overdue := s.replies.enforceSoftLimit(c.loop.now)
	s.mu.Unlock()
	if overdue {
		s.abort()
	}
	if s.full || s.stopped {
		c.loop.schedule(c)
	}
}

// idleAfter is the idle time after which a connection frees its cached buffers.
const idleAfter = 2 * time.Second
