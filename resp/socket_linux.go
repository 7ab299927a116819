package resp

import (
	"crypto/tls"
	"net"
	"unsafe"

	"golang.org/x/sys/unix"
)

// socket is the connection of a loop's client, plain or with TLS. Its methods never wait: they
// return unix.EAGAIN instead.
type socket interface {
	// read is read(2).
	read(p []byte) (int, error)
	// more reports whether read may return bytes although epoll reports none.
	more() bool
	// write is write(2). After unix.EAGAIN it must be called with the same bytes again.
	write(p []byte) (int, error)
	// flush sends bytes that are left without a further write, such as the message of end.
	flush() error
	// end tells the client that nothing more comes. The connection must still be shut down.
	end() error
}

// newSocket returns the socket of nc, which continues in fd.
func newSocket(nc net.Conn, fd int) socket {
	if t, ok := nc.(*tls.Conn); ok {
		return newTLSSocket(t, fd)
	}
	return plainSocket(fd)
}

// plainSocket is a file descriptor.
type plainSocket int

func (s plainSocket) read(p []byte) (int, error)  { return s.call(unix.SYS_READ, p) }
func (s plainSocket) more() bool                  { return false }
func (s plainSocket) write(p []byte) (int, error) { return s.call(unix.SYS_WRITE, p) }
func (s plainSocket) flush() error                { return nil }
func (s plainSocket) end() error                  { return nil }

// call reads or writes without telling Go's scheduler, as the socket never waits. The scheduler would take a call of
// 20 us for a blocked one, and wake another thread in vain.
func (s plainSocket) call(which uintptr, p []byte) (int, error) {
	n, _, errno := unix.RawSyscall(which, uintptr(s), uintptr(unsafe.Pointer(unsafe.SliceData(p))), uintptr(len(p)))
	if errno != 0 {
		return -1, errno
	}
	return int(n), nil
}
