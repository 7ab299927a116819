package resp

import (
	"crypto/tls"
	"net"
	"unsafe"

	"golang.org/x/sys/unix"
)

// socket is a loop's client connection, with or without TLS. Its methods never block; they return unix.EAGAIN instead.
type socket interface {
	// read is read(2).
	read(p []byte) (int, error)
	// more reports whether read may return bytes although epoll reports none.
	more() bool
	// write is write(2). After unix.EAGAIN it must be called with the same bytes again.
	write(p []byte) (int, error)
	// flush sends buffered bytes that no later write would send, such as the TLS alert from end.
	flush() error
	// end signals the end of the stream to the client. The caller must still shut down the connection.
	end() error
}

// newSocket returns the socket for nc, whose descriptor is fd.
func newSocket(nc net.Conn, fd int) socket {
	if t, ok := nc.(*tls.Conn); ok {
		return newTLSSocket(t, fd)
	}
	return plainSocket(fd)
}

// plainSocket is a file descriptor. It uses recvfrom and sendto, which skip the kernel's file layer.
type plainSocket int

func (s plainSocket) read(p []byte) (int, error)  { return s.call(unix.SYS_RECVFROM, p) }
func (s plainSocket) more() bool                  { return false }
func (s plainSocket) write(p []byte) (int, error) { return s.call(unix.SYS_SENDTO, p) }
func (s plainSocket) flush() error                { return nil }
func (s plainSocket) end() error                  { return nil }

// call reads or writes with a raw system call, which is safe because the socket never blocks. Go's scheduler would treat a normal call
// that lasts 20 us as blocked, and needlessly wake another thread.
func (s plainSocket) call(which uintptr, p []byte) (int, error) {
	n, _, errno := unix.RawSyscall6(which, uintptr(s), uintptr(unsafe.Pointer(unsafe.SliceData(p))), uintptr(len(p)), 0, 0, 0)
	if errno != 0 {
		return -1, errno
	}
	return int(n), nil
}
