package redisconn

import (
	"context"
	"net"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"
)

// socket is the connection as go-redis sees it. Every dial returns the same socket, which rejects
// all writes once it has failed.
type socket struct {
	net.Conn
	timeout   time.Duration
	failure   atomic.Pointer[error]
	discarded atomic.Bool // go-redis has called Close
}

// lend implements redis.Options.Dialer. It never fails, because go-redis would log that and keep
// dialing in the background.
func (s *socket) lend(context.Context, string, string) (net.Conn, error) {
	if s.discarded.Load() {
		s.fail(ErrClosed)
	}
	if s.err() != nil {
		return closedSocket{s}, nil
	}
	if raw, ok := s.Conn.(syscall.Conn); ok {
		return probedSocket{s, raw}, nil
	}
	return s, nil
}

// probedSocket lets go-redis check before each command whether the server has closed it.
type probedSocket struct {
	*socket
	syscall.Conn
}

// closedSocket is a socket that failed before go-redis wrote any part of the current command.
type closedSocket struct{ *socket }

func (closedSocket) Write([]byte) (int, error) { return 0, ErrClosed }

func (s *socket) Read(b []byte) (int, error) {
	if s.timeout > 0 {
		_ = s.SetReadDeadline(time.Now().Add(s.timeout)) // if the socket is closed, Read fails too
	}
	return s.Conn.Read(b)
}

// maxWrite is how many bytes share a deadline, so that a large value can pass a slow link.
const maxWrite = 256 << 10

func (s *socket) Write(b []byte) (written int, _ error) {
	for part := range slices.Chunk(b, maxWrite) {
		if s.timeout > 0 {
			_ = s.SetWriteDeadline(time.Now().Add(s.timeout)) // if the socket is closed, Write fails too
		}
		n, err := s.Conn.Write(part)
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

// Close leaves the decision to afterCommand, or to the next dial.
func (s *socket) Close() error {
	s.discarded.Store(true)
	return nil
}

// afterCommand ends the connection if go-redis has discarded it, and returns err. The exception is a
// READONLY reply, after which go-redis discards an intact connection in order to find a new master.
func (s *socket) afterCommand(err error) error {
	switch {
	case !s.discarded.Swap(false), redis.IsReadOnlyError(err):
	case IsFailure(err):
		s.fail(err)
	default: // unsolicited data followed the reply
		s.fail(ErrClosed)
	}
	return err
}

// fail closes the socket, and records the first cause.
func (s *socket) fail(cause error) {
	if s.failure.CompareAndSwap(nil, &cause) {
		_ = s.Conn.Close() // the cause takes precedence
	}
}

func (s *socket) err() error {
	if cause := s.failure.Load(); cause != nil {
		return *cause
	}
	return nil
}
