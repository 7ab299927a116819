package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/millrace-io/millrace/internal/cluster/meta"
	"github.com/millrace-io/millrace/replication/mesh"
)

// Kinds of messages and calls between nodes.
const (
	kindGroup       mesh.Kind = 1 + iota // a message of a group: number (uvarint), body
	kindPublish                          // a published message, see publish.go
	kindStopping                         // the sender is stopping, and must not become a leader
	kindDrained                          // the sender is leaving, and none of its clients waits for a reply
	kindRemoved                          // the receiver was removed
	kindSubscribers                      // the sender's subscribers, see TellSubscribers
	kindGuest                            // between a host and its guest: partition (uvarint), body
)

const (
	callHello       mesh.Kind = 1 + iota // which cluster are you in?
	callJoin                             // have me join
	callProgress                         // how far are your replicas?
	callUnblock                          // CLIENT UNBLOCK of one of your clients
	callRecruit                          // join this cluster: to a node that waits for one
	callSubscribers                      // send me kindSubscribers from now on
	callOverview                         // how are you?
	callStart                            // which start of mine did you meet last?
	callClients                          // which clients are connected to you?
	callEnd                              // CLIENT KILL of one of your clients
	callHistory                          // how did your figures go?
	callRestart                          // start again
	callMove                             // how far is the move from a Redis? Or an order for it
	callShelf                            // about old entries of streams
	callArrange                          // about partitions that split, merge and move
)

// link is what this node knows about another from their own connections.
type link struct {
	up       bool
	since    time.Time // when up has changed last
	addr     string    // as the other node gave it in a handshake; empty: there was no handshake yet
	stopping bool      // the node has sent kindStopping
	drained  bool      // the node has sent kindDrained
	leaving  time.Time // when this node first noticed that the other is leaving
	program  Program   // empty: the other node was not asked since the link came up
}

// handle registers the functions that handle messages and calls.
func (c *Cluster) handle() {
	c.mesh.Watch(c.linked)
	c.mesh.Handle(kindGroup, c.receive)
	c.mesh.Handle(kindGuest, func(from mesh.Identity, body []byte) {
		c.received.Add(1)
		if partition, n := binary.Uvarint(body); n > 0 && c.o.Guest != nil {
			c.o.Guest(from.Node, uint32(partition), body[n:])
		}
	})
	c.mesh.Handle(kindPublish, c.published)
	c.mesh.Handle(kindStopping, func(from mesh.Identity, _ []byte) { c.note(from.Node, func(l *link) { l.stopping = true }) })
	c.mesh.Handle(kindDrained, func(from mesh.Identity, _ []byte) { c.note(from.Node, func(l *link) { l.drained = true }) })
	c.mesh.Handle(kindRemoved, func(mesh.Identity, []byte) { c.o.Fatal(c.removedError()) })
	c.mesh.Handle(kindSubscribers, func(from mesh.Identity, body []byte) {
		if c.o.Subscribers != nil {
			c.o.Subscribers(from.Node, body)
		}
	})
	c.mesh.HandleCall(callSubscribers, func(_ context.Context, from mesh.Identity, _ []byte) ([]byte, error) {
		if c.o.SubscribersWanted != nil {
			c.o.SubscribersWanted(from.Node)
		}
		return nil, nil
	})
	c.mesh.HandleCall(callOverview, func(context.Context, mesh.Identity, []byte) ([]byte, error) {
		if c.o.Overview == nil {
			return nil, errors.New("this node has no overview")
		}
		return c.o.Overview()
	})
	c.mesh.HandleCall(callClients, func(context.Context, mesh.Identity, []byte) ([]byte, error) { return c.o.Clients() })
	c.mesh.HandleCall(callEnd, c.answerEnd)
	c.mesh.HandleCall(callHistory, func(_ context.Context, _ mesh.Identity, question []byte) ([]byte, error) {
		if c.o.History == nil {
			return nil, errors.New("this node has no history")
		}
		return c.o.History(question)
	})
	c.mesh.HandleCall(callRestart, func(context.Context, mesh.Identity, []byte) ([]byte, error) { return nil, c.o.Restart() })
	c.mesh.HandleCall(callMove, func(_ context.Context, _ mesh.Identity, question []byte) ([]byte, error) { return c.o.Move(question) })
	c.mesh.HandleCall(callShelf, func(ctx context.Context, from mesh.Identity, question []byte) ([]byte, error) {
		if from.Cluster != c.o.Cluster {
			return nil, errors.New("old entries go to nodes of this cluster only")
		}
		return c.o.Shelf(ctx, from.Node, question)
	})
	c.mesh.HandleCall(callArrange, func(ctx context.Context, from mesh.Identity, question []byte) ([]byte, error) {
		if from.Cluster != c.o.Cluster || c.o.Arrange == nil {
			return nil, errors.New("the node is of another cluster")
		}
		return c.o.Arrange(ctx, question)
	})
	c.mesh.HandleCall(callHello, c.answerHello)
	c.mesh.HandleCall(callJoin, c.answerJoin)
	c.mesh.HandleCall(callProgress, c.answerProgress)
	c.mesh.HandleCall(callUnblock, c.answerUnblock)
	c.mesh.HandleCall(callRecruit, c.answerRecruit)
	c.mesh.HandleCall(callStart, c.answerStart)
}

func (c *Cluster) linkLocked(node uint64) *link {
	l := c.links[node]
	if l == nil {
		l = &link{}
		c.links[node] = l
	}
	return l
}

// note changes what is known about a node.
func (c *Cluster) note(node uint64, change func(*link)) {
	c.mu.Lock()
	change(c.linkLocked(node))
	c.mu.Unlock()
	c.wake()
}

// look returns what is known about a node. This node itself is always up.
func (c *Cluster) look(node uint64) link {
	if node == c.o.Node {
		return link{up: true, stopping: c.stopping.Load(), drained: c.drained.Load()}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if l := c.links[node]; l != nil {
		return *l
	}
	return link{}
}

// Linked reports whether the link to a node is up, and since when it has been up or down. This node
// itself is always up.
func (c *Cluster) Linked(node uint64) (up bool, since time.Time) {
	l := c.look(node)
	return l.up, l.since
}

// linked is called by the mesh when a link comes up or goes down.
func (c *Cluster) linked(peer uint64, up bool) {
	c.note(peer, func(l *link) {
		l.up, l.since, l.stopping, l.drained, l.program = up, time.Now(), false, false, Program{}
	})
	if up && c.stopping.Load() {
		c.mesh.Send(peer, kindStopping)
	}
	if up && c.drained.Load() {
		c.mesh.Send(peer, kindDrained)
	}
	c.grouping.Lock()
	for _, g := range c.groups() {
		g.Linked(peer, up)
	}
	c.grouping.Unlock()
	if up {
		c.greetLater(peer)
	}
	if c.o.Linked != nil {
		c.o.Linked(peer, up)
	}
}

func (c *Cluster) broadcast(kind mesh.Kind) {
	for _, n := range c.State().Nodes() {
		if n.ID != c.o.Node {
			c.mesh.Send(n.ID, kind)
		}
	}
}

// resolve returns the address of a node. The address that the node gave itself is newer than the
// address in the meta group: a node with a new address can change the latter only once it can be
// reached.
func (c *Cluster) resolve(node uint64) (string, bool) {
	if l := c.look(node); l.addr != "" {
		return l.addr, true
	}
	if n, ok := c.State().Node(node); ok {
		return n.Addr, true
	}
	if c.peers != nil {
		return c.peers.Addr(node)
	}
	return "", false
}

// admit returns why a node is refused although it knows the secret; nil: it is admitted.
func (c *Cluster) admit(peer mesh.Identity) error {
	if c.State().Removed(peer.Node) {
		return fmt.Errorf("node %s %s %s: %w", meta.FormatID(peer.Node), removedMark, c.o.Cluster, ErrRemoved)
	}
	c.heard(peer)
	return nil
}

// copied ends this process: a peer has proved that another process runs with the same id.
func (c *Cluster) copied(reason *mesh.RefusedError) {
	c.o.Fatal(fmt.Errorf("%s: %w", reason.Reason, ErrCopied))
}

// setPeers has the mesh keep links to these nodes, without this one.
func (c *Cluster) setPeers(nodes []meta.Node, more ...uint64) {
	ids := more
	for _, n := range nodes {
		if n.ID != c.o.Node {
			ids = append(ids, n.ID)
		}
	}
	c.mesh.SetPeers(ids)
}
