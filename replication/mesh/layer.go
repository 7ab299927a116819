package mesh

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// layer is the raft.StreamLayer of one group's snapshots. It dials nodes by ID, and accepts the connections that the mesh passes to it.
type layer struct {
	mesh  *Mesh
	group uint32

	accepted chan net.Conn // never closed
	closed   chan struct{} // closed by Close

	mu   sync.Mutex // guards open, which is nil after Close
	open map[*raftConn]struct{}
}

func newLayer(m *Mesh, group uint32) *layer {
	return &layer{
		mesh: m, group: group,
		accepted: make(chan net.Conn),
		closed:   make(chan struct{}),
		open:     map[*raftConn]struct{}{},
	}
}

// nodeAddr is a node's Raft address: its ID in hex.
type nodeAddr uint64

func (nodeAddr) Network() string  { return "mesh" }
func (a nodeAddr) String() string { return strconv.FormatUint(uint64(a), 16) }

// nodeOf parses a Raft server ID or address, which are identical, into a node ID.
func nodeOf(name string) (uint64, error) {
	node, err := strconv.ParseUint(name, 16, 64)
	if err != nil {
		return 0, fmt.Errorf("invalid node ID in Raft server address: %w", err)
	}
	return node, nil
}

// Addr implements net.Listener.
func (l *layer) Addr() net.Addr { return nodeAddr(l.mesh.options.Self().Node) }

// Accept implements net.Listener.
func (l *layer) Accept() (net.Conn, error) {
	select {
	case c := <-l.accepted:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Dial implements raft.StreamLayer.
func (l *layer) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	node, err := nodeOf(string(address))
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	c, err := l.mesh.connect(ctx, node, forSnapshots, l.group)
	if err != nil {
		return nil, err
	}
	conn := newRaftConn(l, c)
	if !l.track(conn) {
		return nil, net.ErrClosed
	}
	return newCompressing(conn), nil
}

// handToRaft passes an accepted connection to the transport of its group, which then owns it.
func (m *Mesh) handToRaft(c *connection, h hello) {
	t := m.openTransport(h.group)
	if t == nil {
		m.conns.release(c.trackedConn)
		return
	}
	conn := newRaftConn(t.layer, c)
	handed := newDecompressing(conn)
	if !t.layer.track(conn) {
		return
	}
	select {
	case t.layer.accepted <- handed:
	case <-t.layer.closed:
		_ = conn.Close()
	}
}

// track records a connection so that Close can close it. If the layer is already closed, track closes the connection and returns
// false.
func (l *layer) track(c *raftConn) bool {
	l.mu.Lock()
	if l.open != nil {
		l.open[c] = struct{}{}
		l.mu.Unlock()
		return true
	}
	l.mu.Unlock()
	_ = c.Close()
	return false
}

func (l *layer) untrack(c *raftConn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.open, c)
}

// Close implements net.Listener: it closes the layer's connections as well.
func (l *layer) Close() error {
	l.mu.Lock()
	open := l.open
	if l.open != nil {
		close(l.closed)
		l.open = nil
	}
	l.mu.Unlock()
	// The map no longer changes: track and untrack find l.open nil.
	for c := range open {
		_ = c.Close()
	}
	return nil
}
