package mesh

import (
	"cmp"
	"net"
	"slices"
	"sync"
	"time"
)

// maxInbound bounds the connections that one process may have open to this node, per purpose and group. A further connection closes
// the oldest, which is most likely dead, since a peer needs fewer.
var maxInbound = map[purpose]int{forMessages: 1, forCalls: 4, forSnapshots: 4, forExpress: 1, forBulk: 1}

// registry tracks every open connection so that the mesh can close it: at shutdown, when its peer has gone silent or restarted, or
// when a newer connection replaces it.
type registry struct {
	mu    sync.Mutex // guards the fields below, and the fields of each trackedConn
	ended bool
	last  uint64
	open  map[*trackedConn]struct{}
	boots map[uint64]uint64 // latest boot number seen for each node; 0 until the node has a data directory
}

// trackedConn is an open connection in the registry.
type trackedConn struct {
	conn    net.Conn
	order   uint64   // the order in which the connections' peers identified themselves
	peer    Identity // this and the next fields are zero until the peer has identified itself
	purpose purpose
	group   uint32
	inbound bool
	since   time.Time
	once    sync.Once
	done    chan struct{} // closed by release, when the connection is no longer served
}

// register adds a connection. After the mesh has ended, it closes the connection and returns nil.
func (r *registry) register(conn net.Conn) *trackedConn {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ended {
		_ = conn.Close()
		return nil
	}
	if r.open == nil {
		r.open = map[*trackedConn]struct{}{}
	}
	h := &trackedConn{conn: conn, done: make(chan struct{})}
	r.open[h] = struct{}{}
	return h
}

// release closes the connection and unregisters it. It may be called more than once.
func (r *registry) release(h *trackedConn) {
	h.once.Do(func() {
		r.mu.Lock()
		delete(r.open, h)
		r.mu.Unlock()
		_ = h.conn.Close()
		close(h.done)
	})
}

// claim records the peer and the purpose of a connection.
func (r *registry) claim(h *trackedConn, peer Identity, for_ purpose, group uint32, inbound bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.last++
	h.order = r.last
	h.peer, h.purpose, h.group, h.inbound, h.since = peer, for_, group, inbound, time.Now()
}

// establish closes the connections that h replaces; claim must have recorded h's peer. Those are all connections of an earlier boot of
// the peer, and the oldest ones beyond maxInbound. Connections of a later boot stay open, because that boot may just have been
// admitted. establish returns the closed connections, and whether h is the first connection of a restarted peer.
func (r *registry) establish(h *trackedConn) (replaced []*trackedConn, restarted bool) {
	r.mu.Lock()
	var same []*trackedConn
	for other := range r.open {
		switch {
		case other == h || other.peer.Node != h.peer.Node || other.purpose == 0:
		case other.peer.Boot < h.peer.Boot:
			replaced = append(replaced, other)
		case sameProcess(other.peer, h.peer) && h.inbound && other.inbound && other.order < h.order && other.purpose == h.purpose && other.group == h.group:
			same = append(same, other)
		}
	}
	if bound := maxInbound[h.purpose]; h.inbound && len(same) >= bound {
		slices.SortFunc(same, func(a, b *trackedConn) int { return cmp.Compare(a.order, b.order) })
		replaced = append(replaced, same[:len(same)-bound+1]...)
	}
	if r.boots == nil {
		r.boots = map[uint64]uint64{}
	}
	boot := r.boots[h.peer.Node]
	r.boots[h.peer.Node] = max(boot, h.peer.Boot)
	r.mu.Unlock()
	for _, old := range replaced {
		_ = old.conn.Close()
	}
	return replaced, boot > 0 && boot < h.peer.Boot
}

// linked reports whether there is a link to or from a process.
func (r *registry) linked(process Identity) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for h := range r.open {
		if h.purpose == forMessages && sameProcess(h.peer, process) {
			return true
		}
	}
	return false
}

// closeSilent closes the connections of a peer that has been silent for silenceTimeout. Connections newer than that stay open: they
// show that the peer is back.
func (r *registry) closeSilent(node uint64) {
	before := time.Now().Add(-silenceTimeout)
	r.closeAll(func(h *trackedConn) bool { return h.purpose != 0 && h.peer.Node == node && !h.since.After(before) })
}

// end closes all connections, including any that are registered later.
func (r *registry) end() {
	r.mu.Lock()
	r.ended = true
	r.mu.Unlock()
	r.closeAll(func(*trackedConn) bool { return true })
}

func (r *registry) closeAll(which func(*trackedConn) bool) {
	r.mu.Lock()
	var conns []net.Conn
	for h := range r.open {
		if which(h) {
			conns = append(conns, h.conn)
		}
	}
	r.mu.Unlock()
	for _, c := range conns {
		_ = c.Close()
	}
}
