package web

import (
	"bufio"
	"context"
	"crypto/tls"
	"net"
	"sync"
	"time"

	"github.com/millrace-io/millrace/server/web/loopback"
)

// demux accepts connections and routes gRPC connections to one listener and all others to a second. With TLS, a gRPC client offers
// only h2 in ALPN; without TLS, it starts with the HTTP/2 preface.
type demux struct {
	from       net.Listener
	tls        func() *tls.Config // returns the configuration for the next connection; nil without TLS
	http, grpc *subListener
}

// subListener is a listener that receives its connections from the demux.
type subListener struct {
	addr   net.Addr
	conns  chan net.Conn // never closed
	closed chan struct{}
	once   sync.Once
}

func newDemux(from net.Listener, t func() *tls.Config) *demux {
	one := func() *subListener {
		return &subListener{addr: from.Addr(), conns: make(chan net.Conn), closed: make(chan struct{})}
	}
	return &demux{from: from, tls: t, http: one(), grpc: one()}
}

// run accepts connections until the listener is closed.
func (d *demux) run(ctx context.Context) error {
	var detecting sync.WaitGroup
	defer detecting.Wait()
	defer d.http.Close()
	defer d.grpc.Close()
	for {
		c, err := d.from.Accept()
		if err != nil {
			return err
		}
		detecting.Go(func() {
			_ = c.SetDeadline(time.Now().Add(headerTimeout)) // disconnects silent clients
			stop := context.AfterFunc(ctx, func() { _ = c.Close() })
			conn, to, err := d.detect(ctx, c)
			if !stop() || err != nil || c.SetDeadline(time.Time{}) != nil {
				_ = c.Close()
				return
			}
			to.deliver(conn)
		})
	}
}

// detect determines a connection's protocol and returns the listener for it.
func (d *demux) detect(ctx context.Context, c net.Conn) (net.Conn, *subListener, error) {
	if d.tls != nil {
		t := tls.Server(c, webTLSConfig(d.tls()))
		if err := t.HandshakeContext(ctx); err != nil {
			return nil, nil, err
		}
		if state := t.ConnectionState(); state.NegotiatedProtocol == grpcProtocol {
			return &certifiedConn{t, loopback.WithCertificate(c.RemoteAddr(), &state)}, d.grpc, nil
		}
		return t, d.http, nil // unwrapped, so that net/http recognizes the TLS connection
	}
	const preface = "PRI "
	in := bufio.NewReaderSize(c, len(preface)*4)
	begin, err := in.Peek(len(preface))
	if err != nil {
		return nil, nil, err
	}
	to := d.http
	if string(begin) == preface {
		to = d.grpc
	}
	begin, _ = in.Peek(in.Buffered())
	return &peekedConn{Conn: c, peeked: begin}, to, nil
}

// peekedConn is a connection whose first bytes have already been read.
type peekedConn struct {
	net.Conn
	peeked []byte
}

func (c *peekedConn) Read(to []byte) (int, error) {
	if len(c.peeked) == 0 {
		return c.Conn.Read(to)
	}
	n := copy(to, c.peeked)
	c.peeked = c.peeked[n:]
	return n, nil
}

// CloseWrite implements the optional half-close that net/http uses.
func (c *peekedConn) CloseWrite() error { return closeWrite(c.Conn) }

// deliver hands a connection to Accept.
func (l *subListener) deliver(c net.Conn) {
	select {
	case l.conns <- c:
	case <-l.closed:
		_ = c.Close()
	}
}

func (l *subListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *subListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (l *subListener) Addr() net.Addr { return l.addr }
