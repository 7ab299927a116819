//go:build linux

package main

import (
	"encoding/binary"
	"fmt"
	"net"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// dialler returns the node whose process has the other end of a connection, or 0.
func (c *faultCluster) dialler(conn net.Conn) uint64 {
	socket, err := peerSocket(conn)
	if err != nil {
		return 0
	}
	for _, n := range c.nodes {
		descriptors, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", n.pid.Load())) // the pattern is valid
		for _, path := range descriptors {
			if target, err := os.Readlink(path); err == nil && target == socket {
				return n.id
			}
		}
	}
	return 0
}

// socketQuery is a netlink message with a struct inet_diag_req_v2.
type socketQuery struct {
	Header           unix.NlMsghdr
	Family, Protocol uint8
	_                [6]byte
	Ports            [2][2]byte // source and destination
	Addrs            [2][16]byte
	_                uint32
	Cookie           int64 // -1 for any
}

// peerSocket returns the name in /proc of the other end of a local connection. It uses sock_diag(7),
// because reading /proc/net/tcp is slow enough to make dials time out.
func peerSocket(conn net.Conn) (string, error) {
	q := socketQuery{Family: unix.AF_INET, Protocol: unix.IPPROTO_TCP, Cookie: -1}
	q.Header = unix.NlMsghdr{Len: uint32(binary.Size(q)), Type: unix.SOCK_DIAG_BY_FAMILY, Flags: unix.NLM_F_REQUEST}
	for i, end := range []net.Addr{conn.RemoteAddr(), conn.LocalAddr()} {
		addr := end.(*net.TCPAddr)
		binary.BigEndian.PutUint16(q.Ports[i][:], uint16(addr.Port))
		copy(q.Addrs[i][:], addr.IP.To4())
	}
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return "", err
	}
	kernel := os.NewFile(uintptr(fd), "sock_diag")
	defer kernel.Close()
	if err := binary.Write(kernel, binary.NativeEndian, q); err != nil {
		return "", err
	}
	var reply struct { // with a struct inet_diag_msg
		Header unix.NlMsghdr
		_      [68]byte
		Inode  uint32
	}
	if err := binary.Read(kernel, binary.NativeEndian, &reply); err != nil {
		return "", err
	}
	if reply.Header.Type != unix.SOCK_DIAG_BY_FAMILY {
		return "", net.ErrClosed
	}
	return fmt.Sprintf("socket:[%d]", reply.Inode), nil
}
