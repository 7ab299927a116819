package mesh

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"
)

const (
	minBackoff = 50 * time.Millisecond
	maxBackoff = time.Second
	// goodLink is how long a link must last to reset the backoff.
	goodLink = time.Second
)

var errUnexpected = errors.New("unexpected frame")

// link sends messages to one peer, over connections that it dials.
type link struct {
	mesh *Mesh
	peer uint64
	// up is the current connection, or nil.
	up atomic.Pointer[frames]
	// dialled has capacity 1. It signals that the peer has just dialled this node, and so is reachable.
	dialled chan struct{}
	stop    context.CancelFunc // nil until started; guarded by mesh.mu
	// done is closed when the link has ended. after is the done channel of the previous link to the peer, or nil. This link waits for
	// the previous one, so that their up and down notifications never overlap.
	after, done chan struct{}
}

// SetPeers sets the nodes to which links are maintained. Existing links to nodes that remain peers are kept.
func (m *Mesh) SetPeers(nodes []uint64) {
	self := m.options.Self().Node
	m.mu.Lock()
	defer m.mu.Unlock()
	before := *m.links.Load()
	links := make(map[uint64]*link, len(nodes))
	for _, node := range nodes {
		if node == self || links[node] != nil {
			continue
		}
		l := before[node]
		if l == nil {
			l = &link{mesh: m, peer: node, dialled: make(chan struct{}, 1), after: m.closingLinks[node], done: make(chan struct{})}
			m.startLocked(l)
		}
		links[node] = l
	}
	m.links.Store(&links)
	for node, l := range before {
		if links[node] == nil && l.stop != nil {
			l.stop()
			m.closingLinks[node] = l.done
		}
	}
}

// startLocked starts the link if Run has begun. Otherwise Run starts it.
func (m *Mesh) startLocked(l *link) {
	if m.ctx == nil || m.ended || l.stop != nil {
		return
	}
	ctx, cancel := context.WithCancel(m.ctx)
	l.stop = cancel
	m.running.Go(func() { l.run(ctx) })
}

// Send queues a copy of a message for a peer, and never blocks. It returns false, and drops the message, if there is no link or the
// queue is full. A queued message can still be lost with the link; Watch reports that.
func (m *Mesh) Send(to uint64, kind Kind, body ...[]byte) bool {
	l := (*m.links.Load())[to]
	if l == nil {
		return false
	}
	s := l.up.Load()
	return s != nil && s.send([]byte{byte(kind)}, body...)
}

// Linked reports whether messages can be sent to the node now.
func (m *Mesh) Linked(node uint64) bool {
	l := (*m.links.Load())[node]
	return l != nil && l.up.Load() != nil
}

// LinkState reports which of the two links between this node and a peer are up.
type LinkState struct{ Out, In bool }

// Links returns the state of the links to and from each peer.
func (m *Mesh) Links() map[uint64]LinkState {
	all := map[uint64]LinkState{}
	for node, l := range *m.links.Load() {
		_, in := m.inbound.Load(node)
		all[node] = LinkState{Out: l.up.Load() != nil, In: in}
	}
	return all
}

func (l *link) run(ctx context.Context) {
	defer l.ended()
	if l.after != nil {
		<-l.after
	}
	backoff := minBackoff
	for ctx.Err() == nil {
		began := time.Now()
		c, err := l.mesh.connect(ctx, l.peer, forMessages, 0)
		if err == nil {
			began = time.Now()
			err = l.serve(ctx, c)
		}
		if ctx.Err() != nil {
			return
		}
		l.report(err, c != nil)
		if c != nil && time.Since(began) >= goodLink {
			backoff = minBackoff
		}
		l.wait(ctx, backoff)
		backoff = min(2*backoff, maxBackoff)
	}
}

func (l *link) ended() {
	l.stop()
	l.mesh.mu.Lock()
	defer l.mesh.mu.Unlock()
	if l.mesh.closingLinks[l.peer] == l.done {
		delete(l.mesh.closingLinks, l.peer)
	}
	close(l.done)
}

// serve runs the link until it breaks.
func (l *link) serve(ctx context.Context, c *connection) error {
	defer l.mesh.conns.release(c.trackedConn)
	stop := context.AfterFunc(ctx, func() { _ = c.conn.Close() })
	defer stop()
	s := newFrames(c.conn, l.mesh.options.QueueBytes)
	l.up.Store(s)
	l.mesh.logger.Info("connected to node", "node", fmt.Sprintf("%016x", l.peer), "addr", c.peer.Addr)
	l.mesh.notifyWatchers(l.peer, true)
	err := s.serve(func([]byte) error { return errUnexpected })
	l.up.Store(nil)
	l.mesh.notifyWatchers(l.peer, false)
	if errors.Is(err, errSilent) {
		// Raft's connections to the peer are dead too, but would detect that much later.
		l.mesh.conns.closeSilent(l.peer)
	}
	return err
}

func (l *link) report(err error, was bool) {
	node := fmt.Sprintf("%016x", l.peer)
	if was {
		l.mesh.logger.Warn("lost connection to node", "code", "node-unreachable", "node", node, "err", err)
		return
	}
	var refused *RefusedError
	if !errors.As(err, &refused) && l.mesh.logLimit.allow("reach "+node) {
		l.mesh.logger.Warn("cannot reach node", "code", "node-unreachable", "node", node, "err", err)
	}
}

// wait sleeps before the next attempt. The delay has jitter, so that two nodes that lost each other do not redial in lockstep.
func (l *link) wait(ctx context.Context, backoff time.Duration) {
	t := time.NewTimer(backoff/2 + rand.N(backoff/2+1))
	defer t.Stop()
	select {
	case <-ctx.Done():
	case <-l.dialled:
	case <-t.C:
	}
}

func (m *Mesh) notifyWatchers(peer uint64, up bool) {
	for _, fn := range m.watchers {
		fn(peer, up)
	}
}

// receive handles the messages on a peer's link to this node. It first waits until the connections that this one replaces have
// delivered their last messages.
func (m *Mesh) receive(c *connection, replaced []*trackedConn) {
	for _, old := range replaced {
		if old.inbound && old.purpose == forMessages {
			<-old.done
		}
	}
	m.inbound.Store(c.peer.Node, c)
	defer m.inbound.CompareAndDelete(c.peer.Node, c)
	if l := (*m.links.Load())[c.peer.Node]; l != nil {
		select {
		case l.dialled <- struct{}{}:
		default:
		}
	}
	err := newFrames(c.conn, pingQueue).serve(func(frame []byte) error {
		if fn := m.messages[frame[0]]; fn != nil {
			fn(c.peer, frame[1:])
		} else if m.logLimit.allow(fmt.Sprintf("kind %d", frame[0])) {
			m.logger.Warn("dropped a message of unknown kind",
				"code", "cluster-unknown-message", "node", fmt.Sprintf("%016x", c.peer.Node), "kind", frame[0])
		}
		return nil
	})
	m.logger.Debug("connection from node closed", "node", fmt.Sprintf("%016x", c.peer.Node), "err", err)
	if errors.Is(err, errSilent) {
		m.conns.closeSilent(c.peer.Node)
	}
}

// pingQueue is the queue size for a side that sends only pings.
const pingQueue = 1
