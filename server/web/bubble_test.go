package web_test

import (
	"context"
	"log/slog"
	"net"
	"sync"
	"testing"

	"github.com/millrace-io/millrace/server/web"
	"github.com/millrace-io/millrace/server/web/console"
)

// addrConn is an in-process connection with a fake remote address.
type addrConn struct {
	net.Conn
	addr net.Addr
}

func (c addrConn) RemoteAddr() net.Addr { return c.addr }

// pipeListener is a listener for in-process connections, which synctest requires.
type pipeListener struct {
	conns  chan net.Conn
	closed chan struct{}
	close  func()
}

func (l *pipeListener) Addr() net.Addr { return &net.TCPAddr{} }
func (l *pipeListener) Close() error   { l.close(); return nil }
func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// serveInProcess runs a server for node until the test ends. It returns a function that connects to the server from a given host.
func serveInProcess(t *testing.T, node web.Node) func(host string) net.Conn {
	t.Helper()
	ln := &pipeListener{conns: make(chan net.Conn), closed: make(chan struct{})}
	ln.close = sync.OnceFunc(func() { close(ln.closed) })
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- web.New(node, console.New, slog.New(slog.DiscardHandler)).Run(ctx, ln, nil) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	port := 0
	return func(host string) net.Conn {
		there, here := net.Pipe()
		t.Cleanup(func() { here.Close() })
		port++
		ln.conns <- addrConn{there, &net.TCPAddr{IP: net.ParseIP(host), Port: port}}
		return here
	}
}
