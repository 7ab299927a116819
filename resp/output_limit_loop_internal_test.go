//go:build linux

package resp

import (
	"bytes"
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// loopConnOf returns a connection of srv's loop, and the descriptor of its client's end.
func loopConnOf(t *testing.T, srv *Server) (c *conn, client int) {
	t.Helper()
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, fd := range fds {
		t.Cleanup(func() { _ = unix.Close(fd) })
	}
	l := srv.frontends[0].(*epollFrontend).loops[0]
	l.now = time.Now()
	c = &conn{loop: l, fd: fds[0], socket: plainSocket(fds[0])}
	c.session = srv.newSession(c, &l.pool, l.stats, &inProcessConn{from: &net.UnixAddr{}, to: &net.UnixAddr{}})
	l.adopt(c)
	return c, fds[1]
}

// The loop stops a client's soft-limit clock when it writes, not at the next sweep. Each write is smaller than the limit, so the loop
// cannot miss the client catching up.
func TestLoopReportsSentBytesToTheSoftLimit(t *testing.T) {
	const soft, bytesOut = 64 << 10, 1 << 20
	srv := serverWith(t, ListenerEpoll, OutputLimit{Soft: soft, SoftFor: time.Second})
	c, client := loopConnOf(t, srv)
	s := c.session
	s.append(bytes.Repeat([]byte{'x'}, bytesOut))
	c.loop.now = c.loop.now.Add(time.Minute)
	c.sweep()
	if s.replies.soft.since.IsZero() {
		t.Fatal("the sweep does not see that the client is past its limit")
	}
	for read, b := 0, make([]byte, 32<<10); read < bytesOut; {
		c.write(maxWritten)
		if above := s.replies.unsent() > soft; above == s.replies.soft.since.IsZero() {
			t.Fatalf("%d bytes unsent, past the limit since %v", s.replies.unsent(), s.replies.soft.since)
		}
		if sent, writes := c.loop.stats.NetOut.Load(), c.loop.stats.Writes.Load(); sent > soft*writes {
			t.Fatalf("%d bytes in %d writes: the last one alone may have been past the limit", sent, writes)
		}
		n, err := unix.Read(client, b)
		if err != nil {
			t.Fatal(err)
		}
		read += n
	}
}
