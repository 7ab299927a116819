package resp

import (
	"context"
	"errors"
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// accept assigns a listener's connections to the loops, round-robin.
func (f *epollFrontend) accept(ctx context.Context, ln net.Listener) {
	var backoff acceptBackoff
	for ctx.Err() == nil {
		err := f.acceptOne(ln)
		if err == nil {
			backoff = 0
			continue
		}
		if errors.Is(err, net.ErrClosed) {
			return
		}
		f.server.log.Warn("cannot accept client connection", "code", "node-accept-failed", "err", err)
		backoff.wait(ctx.Done())
	}
}

func (f *epollFrontend) acceptOne(ln net.Listener) error {
	if raw, ok := ln.(*rawListener); ok {
		nc, fd, err := raw.accept(&f.server.limits)
		if err == nil {
			f.register(nc, fd)
		}
		return err
	}
	nc, err := ln.Accept()
	if err != nil {
		return err
	}
	return f.takeOver(nc)
}

// takeOver moves a connection from Go's poller to a loop by duplicating the descriptor and closing the original. The original must be
// closed first: while it is open, epoll keeps reporting a closed duplicate, under a number that may by then belong to another
// connection.
func (f *epollFrontend) takeOver(nc net.Conn) error {
	below := belowTLS(nc)
	defer below.Close()
	raw, err := below.(syscall.Conn).SyscallConn()
	if err != nil {
		return err
	}
	fd := -1
	var dupErr error
	err = raw.Control(func(original uintptr) {
		fd, dupErr = unix.FcntlInt(original, unix.F_DUPFD_CLOEXEC, 0)
	})
	if err = errors.Join(err, dupErr); err != nil {
		return err
	}
	f.server.setKeepAlive(below)
	_ = below.Close() // the duplicate keeps the connection open
	f.register(nc, fd)
	return nil
}

// register checks whether the connection nc, whose descriptor is fd, is allowed, and assigns it to an event loop.
func (f *epollFrontend) register(nc net.Conn, fd int) {
	l := f.loops[int(f.next.Add(1))%len(f.loops)]
	c := &conn{loop: l, fd: fd, socket: newSocket(nc, fd)}
	s := f.server.newSession(c, &l.pool, l.stats, nc)
	s.fd = fd
	c.session = s
	if refusal := f.server.admit(s, nc.RemoteAddr()); refusal != "" {
		if f.server.crowded() {
			_, _ = c.socket.write([]byte(refusal)) // fits in the send buffer of a new socket
			_ = c.socket.end()
			_ = unix.Close(fd)
			return
		}
		c.refused = true
		s.replies.refuse(refusal)
		s.end = closing
	}
	f.server.open.Add(1)
	l.assign(c)
}
