package mesh

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"
)

// accept accepts connections until the listener is closed.
func (m *Mesh) accept(ctx context.Context) error {
	for {
		conn, err := m.options.Listener.Accept()
		switch {
		case ctx.Err() != nil:
			if err == nil {
				_ = conn.Close()
			}
			return nil
		case errors.Is(err, net.ErrClosed):
			return fmt.Errorf("accept connections from other nodes: %w", err)
		case err != nil:
			// Most likely the process is out of file descriptors, which is transient.
			if m.logLimit.allow("accept: " + err.Error()) {
				m.logger.Error("cannot accept connections from other nodes", "code", "node-accept-failed", "err", err)
			}
			pause(ctx, 100*time.Millisecond)
			continue
		}
		m.startHandshake(ctx, conn)
	}
}

func pause(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
	case <-t.C:
	}
}

func (m *Mesh) startHandshake(ctx context.Context, raw net.Conn) {
	select {
	case m.handshakes <- struct{}{}:
	default:
		// Close the connection at once. If the mesh waited instead, 128 silent connections would lock out all nodes. A rejected node
		// redials, and gets in once a handshake slot is free.
		_ = raw.Close()
		if m.logLimit.allow("greeting") {
			m.logger.Warn("too many concurrent handshakes on the cluster port", "code", "cluster-too-many-handshakes")
		}
		return
	}
	ok := m.run(func() {
		c, hello, err := m.handshakeInbound(raw)
		<-m.handshakes
		if err == nil {
			m.serve(ctx, c, hello)
		}
	})
	if !ok {
		_ = raw.Close()
	}
}

// handshakeInbound runs the handshake of the accepting side.
func (m *Mesh) handshakeInbound(raw net.Conn) (*connection, hello, error) {
	if tcp, ok := raw.(*net.TCPConn); ok {
		_ = tcp.SetKeepAliveConfig(keepAlive)
	}
	h := m.conns.register(raw)
	if h == nil {
		return nil, hello{}, ErrEnded
	}
	conn, theirs, err := m.authenticateInbound(h)
	if err != nil {
		m.logRefusal(err, theirs.Node, raw.RemoteAddr().String())
		m.conns.release(h)
		return nil, theirs, err
	}
	return &connection{trackedConn: h, conn: conn, peer: theirs.Identity}, theirs, nil
}

func (m *Mesh) authenticateInbound(h *trackedConn) (net.Conn, hello, error) {
	if err := h.conn.SetDeadline(time.Now().Add(handshakeTime)); err != nil {
		return nil, hello{}, err
	}
	conn, err := m.secureAccepted(h.conn)
	if err != nil {
		return nil, hello{}, err
	}
	theirs, err := m.party().accept(conn, func(theirs hello) error {
		// Register the connection under the peer's identity before admitting the peer. Disconnect closes a node's connections after
		// Admit starts to reject the node, so a connection that is registered later could escape both.
		m.conns.claim(h, theirs.Identity, theirs.purpose, theirs.group, true)
		return m.admitPeer(theirs, h.conn)
	})
	if err != nil {
		return nil, theirs, err
	}
	return conn, theirs, h.conn.SetDeadline(time.Time{})
}

// admitPeer decides whether an authenticated peer is admitted.
func (m *Mesh) admitPeer(h hello, conn net.Conn) error {
	self := m.options.Self().Node
	// Check for a duplicate process of the node first, so that Admit never sees one.
	if err := m.admitProcess(h.Identity, "", conn); err != nil {
		return err
	}
	if err := m.options.Admit(h.Identity); err != nil {
		return refuse("node %016x rejected node %016x: %v", self, h.Node, err)
	}
	switch h.purpose {
	case forMessages, forCalls, forExpress, forBulk:
		return nil
	case forSnapshots:
		if m.openTransport(h.group) == nil {
			return &RefusedError{NotNow: true, Reason: fmt.Sprintf("raft group %d is not open on node %016x", h.group, self)}
		}
		return nil
	}
	return refuse("node %016x requested a connection to node %016x with unknown %v", h.Node, self, h.purpose)
}

// serve dispatches the connection by its purpose, and closes it at the end. Raft closes its own connections.
func (m *Mesh) serve(ctx context.Context, c *connection, h hello) {
	replaced := m.established(c.trackedConn)
	switch h.purpose {
	case forMessages:
		m.receive(c, replaced)
	case forCalls:
		m.serveCalls(ctx, c)
	case forExpress, forBulk:
		m.serveLane(c)
	case forSnapshots:
		m.handToRaft(c, h)
		return
	}
	m.conns.release(c.trackedConn)
}
