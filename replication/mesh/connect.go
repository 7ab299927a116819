package mesh

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

// dialTime is short, because a peer that comes back should be reached within seconds. TCP retransmits with exponential backoff,
// whereas a new attempt starts at once.
const dialTime = 2 * time.Second

// keepAlive detects dead peers on connections that have no pings.
var keepAlive = net.KeepAliveConfig{Enable: true, Idle: 5 * time.Second, Interval: 2 * time.Second, Count: 4}

func dialTCP(ctx context.Context, addr string) (net.Conn, error) {
	d := net.Dialer{KeepAliveConfig: keepAlive}
	return d.DialContext(ctx, "tcp", addr)
}

// connection is a connection that has completed its handshake.
type connection struct {
	*trackedConn
	conn net.Conn // the tracked connection, or TLS on top of it
	peer Identity
}

// connect dials a node.
func (m *Mesh) connect(ctx context.Context, node uint64, p purpose, group uint32) (*connection, error) {
	addr, ok := m.options.Resolve(node)
	if !ok {
		return nil, fmt.Errorf("node %016x: %w", node, ErrUnknownNode)
	}
	return m.connectAddr(ctx, addr, node, p, group)
}

// connectAddr dials an address and checks that the given node responds there. If node is 0, any node is accepted.
func (m *Mesh) connectAddr(ctx context.Context, addr string, node uint64, p purpose, group uint32) (*connection, error) {
	if err := m.usable(); err != nil {
		return nil, err
	}
	var c *connection
	err := m.inCommonVersion(func(version uint16) (err error) {
		c, err = m.connectIn(ctx, version, addr, node, p, group)
		return err
	})
	return c, err
}

// connectIn is like connectAddr, with a fixed protocol version.
func (m *Mesh) connectIn(ctx context.Context, version uint16, addr string, node uint64, p purpose, group uint32) (*connection, error) {
	h, err := m.dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { _ = h.conn.Close() })
	c, err := m.handshakeOutbound(h, version, addr, node, p, group)
	if !stop() && err == nil {
		err = context.Cause(ctx)
	}
	if err != nil {
		m.conns.release(h)
		return nil, fmt.Errorf("connect to %s: %w", addr, err)
	}
	return c, nil
}

// dial opens a connection and registers it.
func (m *Mesh) dial(ctx context.Context, addr string) (*trackedConn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTime)
	defer cancel()
	raw, err := m.options.Dial(ctx, addr)
	if err != nil {
		return nil, fmt.Errorf("dial %s: %w", addr, err)
	}
	h := m.conns.register(raw)
	if h == nil {
		return nil, ErrEnded
	}
	return h, nil
}

// handshakeOutbound runs the handshake on a dialled connection, and registers the connection for the peer.
func (m *Mesh) handshakeOutbound(h *trackedConn, version uint16, addr string, node uint64, p purpose, group uint32) (*connection, error) {
	conn, peer, err := m.authenticateOutbound(h, version, addr, node, p, group)
	if err == nil {
		// Register the connection under the peer's identity before admitting the peer, so that Disconnect can close it.
		m.conns.claim(h, peer, p, group, false)
		err = m.admitProcess(peer, addr, nil)
	}
	if err != nil {
		m.logRefusal(err, peer.Node, addr)
		return nil, err
	}
	m.established(h)
	return &connection{trackedConn: h, conn: conn, peer: peer}, nil
}

// authenticateOutbound runs the TLS and mesh handshakes of the dialling side.
func (m *Mesh) authenticateOutbound(h *trackedConn, version uint16, addr string, node uint64, p purpose, group uint32) (net.Conn, Identity, error) {
	if err := h.conn.SetDeadline(time.Now().Add(handshakeTime)); err != nil {
		return nil, Identity{}, err
	}
	conn, err := m.secureDialled(h.conn, addr)
	if err != nil {
		return nil, Identity{}, err
	}
	peer, err := m.party().dial(conn, version, node, p, group)
	var refused *RefusedError
	if errors.As(err, &refused) && refused.Proven && refused.Copied && m.options.Copied != nil {
		m.options.Copied(refused)
	}
	if err != nil {
		return nil, peer, err
	}
	return conn, peer, h.conn.SetDeadline(time.Time{})
}

func (m *Mesh) established(h *trackedConn) (replaced []*trackedConn) {
	replaced, restarted := m.conns.establish(h)
	if restarted {
		m.logger.Info("peer node restarted", "node", fmt.Sprintf("%016x", h.peer.Node), "addr", h.peer.Addr)
	}
	return replaced
}

// tlsConn closes without sending TLS close_notify, which could block on a peer that has stopped reading.
type tlsConn struct {
	*tls.Conn
	raw net.Conn
}

func (c tlsConn) Close() error { return c.raw.Close() }

func (m *Mesh) secureDialled(raw net.Conn, addr string) (net.Conn, error) {
	if m.options.TLS == nil {
		return raw, nil
	}
	conf := m.tlsConfig()
	if conf.ServerName == "" {
		host, _, err := net.SplitHostPort(addr)
		if err != nil {
			host = addr
		}
		conf.ServerName = host
	}
	conn := tls.Client(raw, conf)
	return tlsConn{conn, raw}, tlsFailed(conn.Handshake())
}

func (m *Mesh) secureAccepted(raw net.Conn) (net.Conn, error) {
	if m.options.TLS == nil {
		return raw, nil
	}
	conn := tls.Server(raw, m.tlsConfig())
	return tlsConn{conn, raw}, tlsFailed(conn.Handshake())
}

// tlsFailed converts a TLS handshake error to a *RefusedError, unless the connection was lost.
func tlsFailed(err error) error {
	var network net.Error
	var op *net.OpError // TLS protocol errors have an Op other than "read" or "write"
	switch {
	case err == nil:
		return nil
	case errors.Is(err, io.EOF):
		return fmt.Errorf("TLS between nodes: the peer closed the connection during the handshake, and may not have TLS enabled: %w", err)
	case errors.As(err, &network) && network.Timeout(), errors.Is(err, net.ErrClosed), errors.As(err, &op) && (op.Op == "read" || op.Op == "write"):
		return fmt.Errorf("TLS between nodes: %w", err)
	}
	return &RefusedError{TLS: true, Reason: "TLS between nodes: " + err.Error()}
}

func (m *Mesh) tlsConfig() *tls.Config {
	conf := m.options.TLS.Clone()
	conf.ClientAuth = tls.RequireAndVerifyClientCert
	conf.MinVersion = max(conf.MinVersion, tls.VersionTLS12)
	if conf.ClientCAs == nil {
		conf.ClientCAs = conf.RootCAs
	}
	if conf.RootCAs == nil {
		conf.RootCAs = conf.ClientCAs
	}
	return conf
}
