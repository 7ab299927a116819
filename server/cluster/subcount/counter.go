package subcount

import (
	"context"
	"encoding/binary"
	"sync"
	"time"

	"github.com/millrace-io/millrace/internal/clients/pubsub"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/rpc"
)

const (
	// chunk is the size at which a new message is begun.
	chunk = 32 << 10
	// maxName is the length of the longest channel or pattern name that is sent to other nodes.
	maxName = 16 << 10
	// maxChanges is how many changed channels and patterns may wait to be sent. Above it, the other nodes are sent all counts instead.
	maxChanges = 10000
	retryAfter = time.Second
)

// subscribe makes the called node send its subscription counts, and all later changes.
var subscribe = rpc.Method[rpc.None, rpc.None]{Name: "subcount.Subscribe", Timeout: 5 * time.Second}

// Counter exchanges pub/sub subscription counts between this node and the others.
type Counter struct {
	rpc       *rpc.Peers
	registry  *pubsub.Registry
	redirects func() bool
	wake      syncx.Signal // notified when Run has something to send

	mu      sync.Mutex // guards the fields below; while it is held, package pubsub is used only through RemoteCounts
	peers   map[uint64]*peer
	changes map[key]struct{}
}

// peer is the state of the exchange with another node.
type peer struct {
	up    bool // the connection to the peer is up
	ask   bool // this node must subscribe to the peer's counts
	wants bool // the peer has subscribed to this node's counts
	all   bool // the peer needs all counts, not only changes
}

type key struct {
	kind pubsub.Kind
	name string
}

// New returns a node's Counter. redirects reports whether clients are redirected to leaders; each node then counts only its own
// subscribers, as in Redis Cluster.
func New(peers *rpc.Peers, registry *pubsub.Registry, redirects func() bool) *Counter {
	c := &Counter{rpc: peers, registry: registry, redirects: redirects, wake: syncx.NewSignal(), peers: map[uint64]*peer{}, changes: map[key]struct{}{}}
	subscribe.Handle(peers, c.handleSubscribe)
	rpc.SubscribersMessage.Handle(peers, c.receive)
	registry.Watch(c.Changed)
	return c
}

func (c *Counter) peerLocked(node uint64) *peer {
	p := c.peers[node]
	if p == nil {
		p = &peer{}
		c.peers[node] = p
	}
	return p
}

// Changed records that a channel or pattern has gained or lost a subscriber on this node.
func (c *Counter) Changed(k pubsub.Kind, name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.peers) == 0 || len(name) > maxName {
		return
	}
	c.changes[key{k, name}] = struct{}{}
	if len(c.changes) > maxChanges {
		clear(c.changes)
		for _, p := range c.peers {
			p.all = true
		}
	}
	c.wake.Notify()
}

// Linked records that the link to a node is up or down. A node's counts are valid only while it can send its changes, so they are
// dropped when the link goes down, and requested again when it comes up.
func (c *Counter) Linked(node uint64, up bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.peerLocked(node)
	p.up, p.ask, p.all = up, up, up
	if up {
		c.wake.Notify()
	} else {
		c.registry.Remote().Forget(node)
	}
}

// handleSubscribe records that a node wants this node's counts.
func (c *Counter) handleSubscribe(_ context.Context, from mesh.Identity, _ rpc.None) (rpc.None, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.peerLocked(from.Node)
	p.wants, p.all = true, true
	c.wake.Notify()
	return rpc.None{}, nil
}

// receive handles a message with the counts of another node.
func (c *Counter) receive(from mesh.Identity, body []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.peers[from.Node]; p == nil || !p.up || len(body) == 0 {
		return
	}
	e := c.registry.Remote()
	if body[0] != 0 {
		e.Forget(from.Node)
	}
	for rest := body[1:]; len(rest) > 0; {
		kind := pubsub.Kind(rest[0])
		n, a := binary.Uvarint(rest[1:])
		if a <= 0 {
			return
		}
		length, b := binary.Uvarint(rest[1+a:])
		if b <= 0 || length > uint64(len(rest)-1-a-b) {
			return
		}
		rest = rest[1+a+b:]
		e.Set(from.Node, kind, rest[:length], int(min(n, 1<<31)))
		rest = rest[length:]
	}
}

// Run subscribes to the counts of other nodes, and sends them this node's, until ctx ends.
func (c *Counter) Run(ctx context.Context) {
	var asking sync.WaitGroup
	defer asking.Wait()
	again := time.NewTimer(time.Hour)
	defer again.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.wake:
		case <-again.C:
		}
		for _, node := range c.toAsk() {
			asking.Go(func() { c.ask(ctx, node) })
		}
		if !c.send() {
			again.Reset(retryAfter)
		}
	}
}

// toAsk returns the nodes whose subscription counts this node has yet to request, and clears their ask flags.
func (c *Counter) toAsk() (nodes []uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for node, p := range c.peers {
		if p.ask && !c.redirects() {
			nodes = append(nodes, node)
		}
		p.ask = false
	}
	return nodes
}

func (c *Counter) reaches(node uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.peerLocked(node).up
}

// ask subscribes to a node's counts. It retries until the node responds or the link goes down.
func (c *Counter) ask(ctx context.Context, node uint64) {
	for ctx.Err() == nil && c.reaches(node) {
		if _, err := subscribe.Call(ctx, c.rpc, node, rpc.None{}); err == nil {
			return
		}
		syncx.Sleep(ctx, retryAfter)
	}
}

// send sends the changes, or all counts, to the subscribed nodes. It returns false if a message was dropped, in which case the caller
// must retry.
func (c *Counter) send() bool {
	c.mu.Lock()
	changes, sendAll := c.changes, map[uint64]bool{}
	c.changes = map[key]struct{}{}
	for node, p := range c.peers {
		if p.up && p.wants {
			sendAll[node] = p.all
			p.all = false
		}
	}
	c.mu.Unlock()

	done := true
	news := c.encodeChanges(changes)
	for node, all := range sendAll {
		messages := news
		if all {
			messages = c.all()
		}
		for _, m := range messages {
			if !rpc.SubscribersMessage.Send(c.rpc, node, m) {
				c.mu.Lock()
				c.peerLocked(node).all = true
				c.mu.Unlock()
				done = false
				break
			}
		}
	}
	return done
}

// encodeChanges returns the messages with the current counts of the changed channels and patterns.
func (c *Counter) encodeChanges(changes map[key]struct{}) [][]byte {
	r, w := c.registry, writer{}
	for k := range changes {
		w.add(k.kind, k.name, r.Subscribers(k.kind, []byte(k.name)))
	}
	return w.messages
}

// all returns the messages with all counts. The first message makes the receiver discard its previous counts.
func (c *Counter) all() [][]byte {
	r := c.registry
	w := writer{messages: [][]byte{{1}}}
	for _, k := range []pubsub.Kind{pubsub.Channel, pubsub.Pattern, pubsub.Shard} {
		for _, name := range r.Names(k, []byte("*")) {
			if len(name) <= maxName {
				w.add(k, name, r.Subscribers(k, []byte(name)))
			}
		}
	}
	return w.messages
}

// writer encodes counts into messages.
type writer struct{ messages [][]byte }

func (w *writer) add(k pubsub.Kind, name string, n int) {
	last := len(w.messages) - 1
	if last < 0 || len(w.messages[last]) > chunk {
		w.messages = append(w.messages, []byte{0})
		last++
	}
	b := binary.AppendUvarint(append(w.messages[last], byte(k)), uint64(n))
	w.messages[last] = append(binary.AppendUvarint(b, uint64(len(name))), name...)
}
