package resp

import (
	"net"
	"net/netip"
)

const (
	tooManyClients = "-ERR max number of clients reached\r\n"
	protectedMode  = "-DENIED Redis is running in protected mode because protected mode is enabled and no password is set for the default user. " +
		"In this mode connections are only accepted from the loopback interface. " +
		"If you want to connect from external computers to Redis you may adopt one of the following solutions: " +
		"1) Just disable protected mode sending the command 'CONFIG SET protected-mode no' from the loopback interface by connecting to Redis " +
		"from the same host the server is running, however MAKE SURE Redis is not publicly accessible from internet if you do so. " +
		"Use CONFIG REWRITE to make this change permanent. " +
		"2) Alternatively you can just disable the protected mode by editing the Redis configuration file, and setting the protected mode option to 'no', " +
		"and then restarting the server. " +
		"3) If you started the server manually just for testing, restart it with the '--protected-mode no' option. " +
		"4) Set up an authentication password for the default user. " +
		"NOTE: You only need to do one of the above things in order for the server to start accepting connections from the outside.\r\n"
)

// maxRefused is how many rejected connections beyond MaxClients may stay open until their clients have read the error. Any more are
// closed immediately, because they use up the process's file descriptors.
const maxRefused = 8

// admit accepts a new connection, or returns the error reply that rejects it.
func (srv *Server) admit(s *Session, peer net.Addr) (refusal string) {
	srv.received.Add(1)
	l := srv.limits.Load()
	switch {
	case l.ProtectedMode && srv.node.Users().Initial() != nil && (!isLoopback(peer) || isForwarded(peer)):
		refusal = protectedMode
	case !srv.clients.add(s, l.MaxClients):
		refusal = tooManyClients
	default:
		return ""
	}
	srv.rejected.Add(1)
	return refusal
}

// crowded reports whether so many connections are open that a rejected one must be closed without waiting for its client to read the
// error.
func (srv *Server) crowded() bool {
	return srv.open.Load() >= int64(srv.limits.Load().MaxClients)+maxRefused
}

// handshakeLimit returns the maximum number of concurrent TLS handshakes. Handshakes count as clients, whose number is bounded by the
// process's file descriptors. The limit is at least 1, so that a rejected client can always read the error.
func (srv *Server) handshakeLimit() int {
	available := int64(srv.limits.Load().MaxClients) + maxRefused - srv.open.Load()
	return int(max(1, min(available, maxHandshakes)))
}

// connsClosed records that n connections were closed.
func (srv *Server) connsClosed(n int64) {
	if srv.open.Add(-n) == 0 && srv.stopping.Load() {
		srv.idled.Do(func() { close(srv.idle) })
	}
}

// isLoopback reports whether the peer is on this machine.
func isLoopback(a net.Addr) bool {
	if a.Network() == "unix" {
		return true
	}
	ap, err := netip.ParseAddrPort(a.String())
	if err != nil {
		return false
	}
	return ap.Addr().Unmap().IsLoopback()
}
