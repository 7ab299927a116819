package resp

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"syscall"
)

// Listener describes an address that clients connect to, and its protocol.
type Listener struct {
	// Network is "tcp" or "unix"; "" means tcp.
	Network string
	// Addr is host:port, where port 0 picks a free port, or the path of a Unix socket.
	Addr string
	// Perm is the file mode of a Unix socket. Users with write permission may connect. If Perm is 0, the process's umask determines
	// the mode.
	Perm fs.FileMode
	// TLS, if set, enables TLS. It returns the configuration for the next connection.
	TLS func() *tls.Config
}

// Listen listens on l's address and returns the bound address. Connections are served once Run is called. The file of a Unix socket is
// removed when the server stops.
func (srv *Server) Listen(l Listener) (net.Addr, error) {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	if srv.stopping.Load() {
		return nil, ErrClosed
	}
	if srv.running {
		return nil, errors.New("listen: server is already running")
	}
	listen := srv.listenTCP
	if l.Network == "unix" {
		listen = listenUnix
	}
	ln, err := listen(l)
	if err != nil {
		return nil, fmt.Errorf("listen on %s: %w", l.Addr, err)
	}
	if l.TLS != nil {
		ln = newTLSListener(ln, l.TLS, srv.handshakeLimit, &srv.handshakes, srv.log)
	}
	srv.listeners = append(srv.listeners, ln)
	return ln.Addr(), nil
}

func (srv *Server) listenTCP(l Listener) (net.Listener, error) {
	return ListenTCP(srv.options.Listen, l.Addr)
}

// ListenTCP listens for clients on addr using listen, or using the system's network stack if listen is nil.
func ListenTCP(listen func(addr string) (net.Listener, error), addr string) (net.Listener, error) {
	if listen == nil {
		listen = listenSystem
	}
	ln, err := listen(addr)
	if errors.Is(err, syscall.EADDRINUSE) {
		return nil, fmt.Errorf("%w: stop the process that is using the address, or choose another with --addr", syscall.EADDRINUSE)
	}
	return ln, err
}

// listenSystem disables keep-alive, which is enabled later because the limits may change. It also
// disables Multipath TCP, whose listeners do not pass all socket options on in older kernels.
func listenSystem(addr string) (net.Listener, error) {
	config := net.ListenConfig{KeepAlive: -1}
	config.SetMultipathTCP(false)
	return config.Listen(context.Background(), "tcp", addr)
}

func closeAll(listeners []net.Listener) {
	for _, ln := range listeners {
		_ = ln.Close() // closing twice is harmless
	}
}

// keepAliveProbes is how many unanswered probes end a connection.
const keepAliveProbes = 3

// setKeepAlive configures TCP keep-alive probes. Errors are ignored.
func (srv *Server) setKeepAlive(nc net.Conn) {
	if t, ok := nc.(*net.TCPConn); ok {
		every := srv.limits.Load().TCPKeepalive
		_ = t.SetKeepAliveConfig(net.KeepAliveConfig{Enable: every > 0, Idle: every, Interval: every / keepAliveProbes, Count: keepAliveProbes})
	}
}
