package resp

import (
	"errors"
	"net"
	"os"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// rawListener accepts TCP connections as bare descriptors, which inherit their socket options from
// the listener. With net.Listener.Accept, a connection needs ten more system calls: to set the options,
// and to enter and leave Go's poller.
type rawListener struct {
	*net.TCPListener
	file   *os.File // a duplicate, because Go lets no caller poll a net.Listener itself
	raw    syscall.RawConn
	closed atomic.Bool

	// The fields below belong to the accepting goroutine.
	keepAlive time.Duration // what the listener is set to; negative before the first connection
	inherited bool          // the backlog has no connection from before that
}

// withRawAccept returns a rawListener for a TCP listener. It returns other listeners unchanged.
func withRawAccept(ln net.Listener) net.Listener {
	tcp, ok := ln.(*net.TCPListener)
	if !ok {
		return ln
	}
	file, err := tcp.File()
	if err != nil {
		return ln // Accept works too
	}
	raw, _ := file.SyscallConn() // fails only for a nil file
	return &rawListener{TCPListener: tcp, file: file, raw: raw, keepAlive: -1}
}

// Close closes both descriptors, and interrupts accept.
func (l *rawListener) Close() error {
	l.closed.Store(true)
	return errors.Join(l.file.Close(), l.TCPListener.Close())
}

// accept blocks until a client connects. The returned net.Conn has only the addresses.
func (l *rawListener) accept(limits *atomic.Pointer[Limits]) (nc net.Conn, fd int, err error) {
	var peer unix.Sockaddr
	closed := l.raw.Read(func(listener uintptr) bool {
		for err = unix.EINTR; err == unix.EINTR || err == unix.ECONNABORTED; {
			fd, peer, err = unix.Accept4(int(listener), unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC)
		}
		if every := limits.Load().TCPKeepalive; every != l.keepAlive {
			setSocketOptions(int(listener), every)
			l.keepAlive, l.inherited = every, false
		} else if err == unix.EAGAIN {
			l.inherited = true
		}
		return err != unix.EAGAIN
	})
	switch {
	case closed != nil && l.closed.Load():
		return nil, -1, net.ErrClosed
	case closed != nil || err != nil:
		return nil, -1, os.NewSyscallError("accept4", errors.Join(closed, err))
	case !l.inherited:
		setSocketOptions(fd, l.keepAlive)
	}
	return addresses{local: l.localAddr(fd), remote: tcpAddrOf(peer)}, fd, nil
}

func (l *rawListener) localAddr(fd int) net.Addr {
	if bound := l.Addr().(*net.TCPAddr); !bound.IP.IsUnspecified() {
		return bound
	}
	local, err := unix.Getsockname(fd)
	if err != nil {
		return l.Addr()
	}
	return tcpAddrOf(local)
}

// setSocketOptions sets what Go and Server.setKeepAlive set for other connections. Errors are ignored.
func setSocketOptions(fd int, keepAlive time.Duration) {
	seconds := func(d time.Duration) int { return int((d + time.Second - 1) / time.Second) }
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1)
	if keepAlive <= 0 {
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_KEEPALIVE, 0)
		return
	}
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_KEEPIDLE, seconds(keepAlive))
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_KEEPINTVL, seconds(keepAlive/keepAliveProbes))
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_KEEPCNT, keepAliveProbes)
	_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_KEEPALIVE, 1)
}

func tcpAddrOf(address unix.Sockaddr) net.Addr {
	switch a := address.(type) {
	case *unix.SockaddrInet4:
		return &net.TCPAddr{IP: a.Addr[:], Port: a.Port}
	case *unix.SockaddrInet6:
		return &net.TCPAddr{IP: a.Addr[:], Port: a.Port, Zone: zoneOf(int(a.ZoneId))}
	}
	return &net.TCPAddr{}
}

// zoneOf returns the name of the interface of a link-local address.
func zoneOf(index int) string {
	if index == 0 {
		return ""
	}
	if iface, err := net.InterfaceByIndex(index); err == nil {
		return iface.Name
	}
	return strconv.Itoa(index)
}

// addresses stands for a connection that only its descriptor can read and write.
type addresses struct {
	net.Conn
	local, remote net.Addr
}

func (a addresses) LocalAddr() net.Addr  { return a.local }
func (a addresses) RemoteAddr() net.Addr { return a.remote }
