package millrace

import (
	"bytes"
	"errors"
	"net"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/millrace-io/millrace/messaging/internal/failover"
)

// links wraps the connections of a client, which has no method to replace them.
type links struct {
	retired atomic.Pointer[time.Time] // connections from before this time are not reused
}

// retire makes the client replace its connections, and so resolve the address again. Commands in
// progress are not interrupted. It acts at most once a second.
func (l *links) retire() {
	if last := l.retired.Load(); last == nil || time.Since(*last) >= time.Second {
		l.retired.Store(new(time.Now()))
	}
}

// wrap returns c itself if l is nil.
func (l *links) wrap(c net.Conn) net.Conn {
	if l == nil {
		return c
	}
	return &link{Conn: c, links: l, epoch: l.retired.Load()}
}

// link is a connection that can be retired. For XREAD and XREADGROUP its timeout measures silence,
// whereas go-redis sets one deadline for a whole reply.
type link struct {
	net.Conn
	links *links
	epoch *time.Time // links.retired at the dial

	readsEntries atomic.Bool
	timeout      atomic.Int64 // the distance of the last read deadline; not positive for none
}

func (c *link) Write(p []byte) (int, error) {
	const header = 20 // includes the command's name
	if bytes.HasPrefix(p, []byte("*")) {
		c.readsEntries.Store(bytes.Contains(p[:min(len(p), header)], []byte("\nxread")))
	}
	return c.Conn.Write(p)
}

func (c *link) SetReadDeadline(t time.Time) error {
	c.timeout.Store(int64(time.Until(t)))
	return c.Conn.SetReadDeadline(t)
}

func (c *link) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if timeout := time.Duration(c.timeout.Load()); n > 0 && timeout > 0 && c.readsEntries.Load() {
		_ = c.Conn.SetReadDeadline(time.Now().Add(timeout)) // the next read reports a closed connection
	}
	return n, err
}

var errRetired = errors.New("the connection is retired")

// SyscallConn is called by the pool before it reuses a connection. After an error it dials another.
func (c *link) SyscallConn() (syscall.RawConn, error) {
	if c.epoch != c.links.retired.Load() {
		return nil, errRetired
	}
	return failover.RawConn(c.Conn)
}
