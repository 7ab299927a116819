package cluster

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/fitness"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/cluster/rpc"
)

// link is what this node has learned about another node from their direct connection.
type link struct {
	up        bool
	since     time.Time // when up last changed
	returned  bool      // the link has been down since it first came up
	requested time.Time // when an operator last asked for the node to lead
	addr      string    // from the other node's handshake; empty before the first handshake
	stopping  bool      // the node has sent rpc.StoppingMessage
	drained   bool      // the node has sent rpc.DrainedMessage
	leaving   time.Time // when this node first noticed that the other is leaving
	zone      string    // the zone that the other node last reported
	program   Program   // the other node's version; zero if not queried since the link came up
}

// Links tracks the connection to each other node, and what that node has reported over it.
type Links struct {
	c     *Cluster
	mu    sync.Mutex // guards the fields below
	links map[uint64]*link
}

// handle registers the handlers of the cluster's own messages and calls.
func (c *Cluster) handle() {
	c.mesh.Watch(c.Links.linked)
	rpc.GroupMessage.HandleNumbered(c.RPC, c.Groups.receive)
	rpc.StoppingMessage.Handle(c.RPC, func(from mesh.Identity, _ []byte) { c.Links.update(from.Node, func(l *link) { l.stopping = true }) })
	rpc.DrainedMessage.Handle(c.RPC, func(from mesh.Identity, _ []byte) { c.Links.update(from.Node, func(l *link) { l.drained = true }) })
	rpc.RemovedMessage.Handle(c.RPC, func(mesh.Identity, []byte) { c.o.Fatal(c.removedError()) })
	hello.Handle(c.RPC, c.joiner.answerHello)
	requestJoin.Handle(c.RPC, c.joiner.answerJoin)
	recruit.Handle(c.RPC, c.joiner.answerRecruit)
	getProgress.Handle(c.RPC, func(context.Context, mesh.Identity, rpc.None) ([]Progress, error) { return c.ownProgress(), nil })
	getReplicaProgress.Handle(c.RPC, c.answerReplicaProgress)
	lastBoot.Handle(c.RPC, c.answerStart)
}

func (ls *Links) linkLocked(node uint64) *link {
	l := ls.links[node]
	if l == nil {
		l = &link{}
		ls.links[node] = l
	}
	return l
}

// update changes the record of a node's link, and wakes the goroutines that depend on it.
func (ls *Links) update(node uint64, change func(*link)) {
	ls.mu.Lock()
	change(ls.linkLocked(node))
	ls.mu.Unlock()
	ls.c.wake()
}

// get returns the record of a node's link. This node itself is always up.
func (ls *Links) get(node uint64) link {
	if node == ls.c.o.Node {
		return link{up: true, stopping: ls.c.stopping.Load(), drained: ls.c.drained.Load()}
	}
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if l := ls.links[node]; l != nil {
		return *l
	}
	return link{}
}

// Linked reports whether the link to a node is up, and since when it has been up or down. This node
// itself is always up.
func (ls *Links) Linked(node uint64) (up bool, since time.Time) {
	l := ls.get(node)
	return l.up, l.since
}

// linked is called by the mesh when a link comes up or goes down.
func (ls *Links) linked(peer uint64, up bool) {
	ls.update(peer, func(l *link) {
		l.returned = l.returned || !up
		l.up, l.since, l.stopping, l.drained, l.program = up, time.Now(), false, false, Program{}
	})
	if up && ls.c.stopping.Load() {
		rpc.StoppingMessage.Send(ls.c.RPC, peer)
	}
	if up && ls.c.drained.Load() {
		rpc.DrainedMessage.Send(ls.c.RPC, peer)
	}
	ls.c.Groups.grouping.Lock()
	for _, g := range ls.c.Groups.groups() {
		g.Linked(peer, up)
	}
	ls.c.Groups.grouping.Unlock()
	if up {
		ls.c.greetLater(peer)
	}
	ls.c.Monitor.wake.Notify()
	ls.c.o.Host.LinkChanged(peer, up)
}

// Broadcast sends a message to all other nodes. It never blocks.
func (c *Cluster) Broadcast(m rpc.Message, body ...[]byte) {
	for _, n := range c.Meta.State().Nodes() {
		if n.ID != c.o.Node {
			m.Send(c.RPC, n.ID, body...)
		}
	}
}

// resolve returns the address of a node. The address from the node's handshake takes precedence over the meta group's, because a node
// can update the meta group only once it is reachable.
func (ls *Links) resolve(node uint64) (string, bool) {
	if l := ls.get(node); l.addr != "" {
		return l.addr, true
	}
	if n, ok := ls.c.Meta.State().Node(node); ok {
		return n.Addr, true
	}
	if ls.c.peers != nil {
		return ls.c.peers.Addr(node)
	}
	return "", false
}

// admit returns an error if an authenticated node must be rejected.
func (ls *Links) admit(peer mesh.Identity) error {
	if ls.c.Meta.State().Removed(peer.Node) {
		return fmt.Errorf("node %s %v %s: %w", meta.FormatID(peer.Node), rpc.ErrRemoved, ls.c.o.Cluster, ErrRemoved)
	}
	ls.recordAddr(peer)
	return nil
}

// copied stops this process after a peer has proved that another process runs with the same ID.
func (c *Cluster) copied(reason *mesh.RefusedError) {
	c.o.Fatal(fmt.Errorf("%s: %w", reason.Reason, ErrCopied))
}

// setPeers makes the mesh maintain links to the given nodes, except this one.
func (c *Cluster) setPeers(nodes []meta.Node, more ...uint64) {
	ids := more
	for _, n := range nodes {
		if n.ID != c.o.Node {
			ids = append(ids, n.ID)
		}
	}
	c.mesh.SetPeers(ids)
}

// Reachable returns the other nodes whose link is up. Before the first link comes up, for example during log replay, it returns all
// other nodes in peers.json.
func (ls *Links) Reachable() (nodes []uint64) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	linked := false
	for node, l := range ls.links {
		linked = linked || !l.since.IsZero()
		if l.up {
			nodes = append(nodes, node)
		}
	}
	if linked || ls.c.peers == nil {
		return nodes
	}
	for _, n := range ls.c.peers.Nodes {
		if n.ID != ls.c.o.Node {
			nodes = append(nodes, n.ID)
		}
	}
	return nodes
}

// HasInterrupted reports whether a link between two running nodes is broken or flapping, or on probation
// for that. A slow link does not count, because distance makes some slow forever.
func (ls *Links) HasInterrupted() bool {
	for _, l := range ls.c.Monitor.Assessment().Links {
		if l.OnProbation && l.Condition != fitness.Slow && l.Condition != fitness.Down {
			return true
		}
	}
	return false
}

// UpNodes returns this node, and the others that work; see Monitor.Works.
func (ls *Links) UpNodes() (ids []uint64) {
	for _, n := range ls.c.Meta.State().Nodes() {
		if ls.c.Monitor.Works(n.ID) {
			ids = append(ids, n.ID)
		}
	}
	return ids
}
