package cluster

import (
	"cmp"
	"context"
	"encoding/binary"
	"math"
	"slices"
	"time"

	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/mesh"
)

// metaGroup is the meta group among the Raft groups; partition p is group p+1.
const metaGroup uint32 = 0

// Group is a Raft group of this node; a replication.Partition is one. TransferTo with 0 lets Raft
// choose the node.
type Group interface {
	Leader() (node, term uint64, known bool)
	Members() ([]replication.Member, error)
	CommittedMembers() []replication.Member
	AddLearner(node uint64) error
	Promote(node uint64) error
	Remove(node uint64) error
	TransferTo(node uint64) error
	LastIndex() uint64
	Applied() uint64
	Level() uint32
	Raise(level uint32) error
	Receive(from replication.Origin, body []byte)
	Linked(peer uint64, up bool)
}

// group is a Group and the state of its reconciler. All fields but wake and stop belong to the goroutine
// of the reconciler.
type group struct {
	Group
	number uint32
	wake   chan struct{} // holds a token when there may be a step to take; never closed

	stop func() // ends the reconciler, and waits for that; nil: there is none yet. Covered by Cluster.grouping

	term      uint64               // in which this node leads; 0: it does not lead
	ledSince  time.Time            // when that term began
	catchUps  map[uint64]*catchUp  // by learner
	transfers time.Time            // when leadership may be moved again
	unwanted  map[uint64]time.Time // members that are to give up their replicas, and since when they could
	rise      rise                 // used for the meta group only
}

// id returns the name of the group for log records.
func (g *group) id() replication.PartitionID {
	if g.number == metaGroup {
		return replication.Meta
	}
	return replication.PartitionID(g.number - 1)
}

// Add adds a group that is open. Partition p is group p+1.
func (c *Cluster) Add(number uint32, open Group) {
	g := &group{Group: open, number: number, wake: make(chan struct{}, 1), catchUps: make(map[uint64]*catchUp)}
	c.grouping.Lock()
	defer c.grouping.Unlock()
	all := append(slices.Clone(c.groups()), g)
	slices.SortFunc(all, func(a, b *group) int { return cmp.Compare(a.number, b.number) })
	c.all.Store(&all)
	if c.running == nil {
		return
	}
	for _, node := range c.Reachable() {
		g.Linked(node, c.look(node).up)
	}
	c.reconcileLocked(g)
}

// reconcileLocked starts the reconciler of a group.
func (c *Cluster) reconcileLocked(g *group) {
	ctx, cancel := context.WithCancel(c.running)
	done := make(chan struct{})
	g.stop = func() {
		cancel()
		<-done
	}
	go func() {
		defer close(done)
		c.reconcile(ctx, g)
	}()
}

// endReconciling waits for the reconcilers of all groups, whose context has ended.
func (c *Cluster) endReconciling() {
	c.grouping.Lock()
	c.running = nil
	all := c.groups()
	c.grouping.Unlock()
	for _, g := range all {
		if g.stop != nil {
			g.stop()
		}
	}
}

// beginReconciling starts the reconcilers of all groups, and of those that are added later.
func (c *Cluster) beginReconciling(ctx context.Context) {
	c.grouping.Lock()
	defer c.grouping.Unlock()
	c.running = ctx
	for _, g := range c.groups() {
		c.reconcileLocked(g)
	}
}

// DropPartition takes a partition out that is about to stop.
func (c *Cluster) DropPartition(id replication.PartitionID) {
	c.grouping.Lock()
	g := c.group(uint32(id) + 1)
	all := slices.DeleteFunc(slices.Clone(c.groups()), func(other *group) bool { return other == g })
	c.all.Store(&all)
	c.grouping.Unlock()
	if g != nil && g.stop != nil {
		g.stop()
	}
}

// groups returns the groups of this node by their numbers. The caller must not change the slice.
func (c *Cluster) groups() []*group {
	if all := c.all.Load(); all != nil {
		return *all
	}
	return nil
}

// AddPartition adds a partition that is open.
func (c *Cluster) AddPartition(id replication.PartitionID, p *replication.Partition) {
	c.Add(uint32(id)+1, p)
}

// group returns nil for a group of which this node has no replica.
func (c *Cluster) group(number uint32) *group {
	all := c.groups()
	if at, found := slices.BinarySearchFunc(all, number, func(g *group, n uint32) int { return cmp.Compare(g.number, n) }); found {
		return all[at]
	}
	return nil
}

// Membership returns what Open of a group needs to know about the cluster.
func (c *Cluster) Membership(number uint32) replication.Membership {
	m := replication.Membership{Transport: c.mesh.Transport(number), Joins: c.peers != nil || c.ready.Load()}
	if p, there := c.State().Partition(number - 1); there && c.ready.Load() {
		m.Founders = p.Founders
	}
	return m
}

// Sender returns the function by which a group of this node sends messages to the same group on
// other nodes (replication.Options.Send).
func (c *Cluster) Sender(number uint32) func(to uint64, body ...[]byte) bool {
	head := binary.AppendUvarint(nil, uint64(number))
	return func(to uint64, body ...[]byte) bool {
		return c.send(to, kindGroup, append([][]byte{head}, body...)...)
	}
}

// receive gives a message to the group that it names.
func (c *Cluster) receive(from mesh.Identity, body []byte) {
	c.received.Add(1)
	number, n := binary.Uvarint(body)
	if n <= 0 || number > math.MaxUint32 {
		return
	}
	if g := c.group(uint32(number)); g != nil {
		g.Receive(replication.Origin{Node: from.Node, Boot: from.Boot}, body[n:])
	}
}
