package ports

import (
	"errors"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"syscall"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
)

// The ports are below the ephemeral range, which the system uses for outgoing connections and for listeners on port 0. They are
// divided into blocks. A node listens for HTTP on its port plus 2000, so only the lower half of every 4000 ports is allocated.
const (
	firstPort  = 12_000
	httpOffset = 2_000
	blockPorts = 100
	blocks     = 100
	inHalf     = httpOffset / blockPorts
)

// block is the block of ports from which this process allocates.
var block struct {
	sync.Mutex
	held []net.Listener // listeners on the first port of this and earlier blocks, which lock out other processes
	next int            // the port to try next
	end  int            // the port after the block
}

// Addr returns a local address that stays free even while nothing listens on it: each address is allocated only once, across all
// processes.
func Addr() (string, error) {
	block.Lock()
	defer block.Unlock()
	for range blocks * blockPorts {
		if block.next == block.end {
			if err := reserveBlock(); err != nil {
				return "", err
			}
		}
		port := block.next
		block.next++
		if isFree(port) {
			return local(port), nil
		}
	}
	return "", errors.New("no free port")
}

// Reserve is like Addr, but fails the test if there is no free port.
func Reserve(t testing.TB) string {
	t.Helper()
	addr, err := Addr()
	must.OK(t, err)
	return addr
}

// isFree reports whether a server can listen on port. It binds without listening: a copy of the socket can outlive Close, as in a
// forked child, and on Linux only a copy that listens keeps the server from binding.
func isFree(port int) bool {
	syscall.ForkLock.RLock() // the socket is not close-on-exec
	defer syscall.ForkLock.RUnlock()
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		return false
	}
	defer syscall.Close(fd)
	if err := syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1); err != nil {
		return false
	}
	return syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}, Port: port}) == nil
}

// reserveBlock reserves a block that no process holds.
func reserveBlock() error {
	for range 10 * blocks {
		i := rand.IntN(blocks)
		first := firstPort + i/inHalf*2*httpOffset + i%inHalf*blockPorts
		if l, err := net.Listen("tcp", local(first)); err == nil {
			block.held = append(block.held, l)
			block.next, block.end = first+1, first+blockPorts
			return nil
		}
	}
	return errors.New("no free block of ports")
}

func local(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }
