package resp

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"syscall"
)

// Dial opens an in-process connection to the server. It is for code that acts on behalf of a client of another protocol, such as an
// HTTP server for a browser. The connection is an ordinary client, except that maxclients and timeout do not apply.
//
// from and to are the addresses of the browser's connection. CLIENT LIST shows them, and protected mode checks them. from may
// implement four optional methods: CertifiedName returns the common name of the browser's certificate, ClientName returns the name
// shown in CLIENT LIST, TokenUser returns the user as which the connection is authenticated without a password, and Forwarded
// reports whether from is the address of a proxy, whose clients protected mode rejects.
//
// Dial blocks until Run is called, and returns ErrClosed once the server stops.
func (srv *Server) Dial(ctx context.Context, from, to net.Addr) (net.Conn, error) {
	served, client, err := socketPair()
	if err != nil {
		return nil, fmt.Errorf("open in-process connection: %w", err)
	}
	select {
	case srv.inProcess.dialed <- &inProcessConn{served, inProcessAddr{from}, to}:
		return client, nil
	case <-srv.inProcess.closed:
		err = ErrClosed
	case <-ctx.Done():
		err = ctx.Err()
	}
	return nil, errors.Join(err, served.Close(), client.Close())
}

// inProcessListener accepts the connections that Dial opens.
type inProcessListener struct {
	dialed chan net.Conn // never closed
	closed chan struct{} // closed by Close
	once   sync.Once
}

func newInProcessListener() *inProcessListener {
	return &inProcessListener{dialed: make(chan net.Conn), closed: make(chan struct{})}
}

func (l *inProcessListener) Accept() (net.Conn, error) {
	select {
	case nc := <-l.dialed:
		return nc, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *inProcessListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

// Addr returns an unnamed Unix socket address, like that of the connections.
func (l *inProcessListener) Addr() net.Addr { return &net.UnixAddr{Net: "unix"} }

// inProcessConn is the server's end of an in-process connection, with the addresses passed to Dial.
type inProcessConn struct {
	*net.UnixConn
	from, to net.Addr
}

func (c *inProcessConn) RemoteAddr() net.Addr { return c.from }
func (c *inProcessConn) LocalAddr() net.Addr  { return c.to }

func (c *inProcessConn) certifiedName() string {
	from, _ := c.from.(inProcessAddr)
	if named, ok := from.Addr.(interface{ CertifiedName() string }); ok {
		return named.CertifiedName()
	}
	return ""
}

func (c *inProcessConn) clientName() string {
	from, _ := c.from.(inProcessAddr)
	if named, ok := from.Addr.(interface{ ClientName() string }); ok {
		return named.ClientName()
	}
	return ""
}

func (c *inProcessConn) tokenUser() string {
	from, _ := c.from.(inProcessAddr)
	if named, ok := from.Addr.(interface{ TokenUser() string }); ok {
		return named.TokenUser()
	}
	return ""
}

// inProcessAddr is the address of an in-process client. Such a client is admitted even when MaxClients is reached, so that operators
// can investigate.
type inProcessAddr struct{ net.Addr }

func isInProcess(a net.Addr) bool {
	_, inside := a.(inProcessAddr)
	return inside
}

// socketPair returns both ends of a connection. net.Pipe would be simpler but is unbuffered, so a client that sends a long pipeline
// before reading a reply would deadlock.
func socketPair() (served *net.UnixConn, client net.Conn, err error) {
	syscall.ForkLock.RLock() // a concurrently started process must not inherit the descriptors
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err == nil {
		syscall.CloseOnExec(fds[0])
		syscall.CloseOnExec(fds[1])
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return nil, nil, os.NewSyscallError("socketpair", err)
	}
	ours, theirs := os.NewFile(uintptr(fds[0]), "served"), os.NewFile(uintptr(fds[1]), "client")
	defer ours.Close() // net.FileConn duplicates the descriptors
	defer theirs.Close()
	if client, err = net.FileConn(theirs); err != nil {
		return nil, nil, err
	}
	nc, err := net.FileConn(ours)
	if err != nil {
		return nil, nil, errors.Join(err, client.Close())
	}
	return nc.(*net.UnixConn), client, nil
}

// isForwarded reports whether a peer is a proxy that acts for another client.
func isForwarded(peer net.Addr) bool {
	from, _ := peer.(inProcessAddr)
	proxy, ok := from.Addr.(interface{ Forwarded() bool })
	return ok && proxy.Forwarded()
}
