package failover

import (
	"context"
	"errors"
	"net"
	"sync"
	"syscall"
)

var errReplaced = errors.New("the node was replaced")

// conn is a connection that ends with the lifetime of its node.
type conn struct {
	net.Conn
	node    *node
	release func() // may be called more than once
}

func newConn(socket net.Conn, n *node, release func()) *conn {
	stop := context.AfterFunc(n.lifetime, func() {
		_ = socket.Close() // the commands in progress report it
	})
	return &conn{Conn: socket, node: n, release: sync.OnceFunc(func() {
		stop()
		release()
	})}
}

func (c *conn) Close() error {
	defer c.release()
	if err := c.Conn.Close(); c.node.lifetime.Err() == nil {
		return err
	}
	return nil // the socket was already closed
}

// SyscallConn is called by the pool of go-redis before it reuses a connection. After an error the
// pool dials another.
func (c *conn) SyscallConn() (syscall.RawConn, error) {
	if c.node.replaced.Load() {
		return nil, errReplaced
	}
	return RawConn(c.Conn)
}

// RawConn returns the socket of a connection for the health check of go-redis. For a TLS connection,
// whose socket the check must not inspect, it returns one that always passes.
func RawConn(c net.Conn) (syscall.RawConn, error) {
	if socket, is := c.(syscall.Conn); is {
		return socket.SyscallConn()
	}
	return opaqueSocket{}, nil
}

type opaqueSocket struct{}

func (opaqueSocket) Control(func(uintptr)) error    { return nil }
func (opaqueSocket) Read(func(uintptr) bool) error  { return nil }
func (opaqueSocket) Write(func(uintptr) bool) error { return nil }
