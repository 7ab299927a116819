package cluster

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/mesh"
)

// metaGroup is the Raft group number of the meta group. Partition p is group p+1.
const metaGroup uint32 = 0

// Group is this node's replica of a Raft group. replication.Partition implements it. TransferTo(0) lets Raft choose the node.
type Group interface {
	Leader() (node, term uint64, known bool)
	Leads() bool
	HasRunCommands() bool
	Members() ([]replication.Member, error)
	CommittedMembers() []replication.Member
	AddLearner(node uint64) error
	Promote(node uint64) error
	Demote(node uint64) error
	Remove(node uint64) error
	TransferTo(node uint64) error
	LastIndex() uint64
	Applied() uint64
	Level() uint32
	Raise(level uint32) error
	Receive(from replication.Origin, body []byte)
	Linked(peer uint64, up bool)
	Sideline(nodes []uint64, own replication.Fault)
	YieldTo(nodes []uint64)
}

// group is a Group and the state of its reconciler. All fields but wake and stop belong to the goroutine
// of the reconciler.
type group struct {
	Group
	number uint32
	wake   syncx.Signal // wakes the reconciler when the group's members or leader may need to change

	stop func() // stops the reconciler and waits for it; nil before it starts. Guarded by Groups.grouping

	term       uint64               // the term in which this node leads, or 0
	ledSince   time.Time            // when that term began
	catchUps   map[uint64]*catchUp  // by learner
	transfers  time.Time            // the earliest time of the next leadership transfer
	failures   int                  // transfers that have failed in a row
	evicts     time.Time            // the earliest time of the next eviction
	unwanted   map[uint64]time.Time // members that are to be removed, and since when removal has been possible
	promotions promotions           // only for the meta group
	rise       rise                 // the pending raise of the log feature level; only for the meta group
}

// Groups is the set of Raft groups that have a replica on this node. It runs a reconciler goroutine for each.
type Groups struct {
	c *Cluster
	// grouping guards running and writes to all, and serializes calls of Group.Linked.
	grouping sync.Mutex
	all      atomic.Pointer[[]*group] // sorted by group number; copy-on-write
	running  context.Context          // the reconcilers' context; nil while they are not running
}

// id returns the name of the group for log records.
func (g *group) id() replication.PartitionID {
	if g.number == metaGroup {
		return replication.Meta
	}
	return replication.PartitionID(g.number - 1)
}

// Add adds a group that is open. Partition p is group p+1.
func (gs *Groups) Add(number uint32, open Group) {
	g := &group{Group: open, number: number, wake: syncx.NewSignal(), promotions: promotions{}, catchUps: make(map[uint64]*catchUp)}
	gs.grouping.Lock()
	defer gs.grouping.Unlock()
	all := append(slices.Clone(gs.groups()), g)
	slices.SortFunc(all, func(a, b *group) int { return cmp.Compare(a.number, b.number) })
	gs.all.Store(&all)
	if gs.running == nil {
		return
	}
	for _, node := range gs.c.Links.Reachable() {
		g.Linked(node, gs.c.Links.get(node).up)
	}
	gs.reconcileLocked(g)
}

// reconcileLocked starts the reconciler of a group.
func (gs *Groups) reconcileLocked(g *group) {
	ctx, cancel := context.WithCancel(gs.running)
	done := make(chan struct{})
	g.stop = func() {
		cancel()
		<-done
	}
	go func() {
		defer close(done)
		gs.c.reconciler.reconcile(ctx, g)
	}()
}

// endReconciling waits for the reconcilers of all groups, whose context has ended.
func (gs *Groups) endReconciling() {
	gs.grouping.Lock()
	gs.running = nil
	all := gs.groups()
	gs.grouping.Unlock()
	for _, g := range all {
		if g.stop != nil {
			g.stop()
		}
	}
}

// beginReconciling starts the reconcilers of all groups, and of those that are added later.
func (gs *Groups) beginReconciling(ctx context.Context) {
	gs.grouping.Lock()
	defer gs.grouping.Unlock()
	gs.running = ctx
	for _, g := range gs.groups() {
		gs.reconcileLocked(g)
	}
}

// DropPartition removes a partition that is about to stop, and stops its reconciler.
func (gs *Groups) DropPartition(id replication.PartitionID) {
	gs.grouping.Lock()
	g := gs.group(uint32(id) + 1)
	all := slices.DeleteFunc(slices.Clone(gs.groups()), func(other *group) bool { return other == g })
	gs.all.Store(&all)
	gs.grouping.Unlock()
	if g != nil && g.stop != nil {
		g.stop()
	}
}

// groups returns this node's groups, sorted by number. The caller must not change the slice.
func (gs *Groups) groups() []*group {
	if all := gs.all.Load(); all != nil {
		return *all
	}
	return nil
}

// AddPartition adds a partition that is open.
func (gs *Groups) AddPartition(id replication.PartitionID, p *replication.Partition) {
	gs.Add(uint32(id)+1, p)
}

// group returns nil for a group of which this node has no replica.
func (gs *Groups) group(number uint32) *group {
	all := gs.groups()
	if at, found := slices.BinarySearchFunc(all, number, func(g *group, n uint32) int { return cmp.Compare(g.number, n) }); found {
		return all[at]
	}
	return nil
}

// Membership returns the cluster information that is needed to open a group.
func (c *Cluster) Membership(number uint32) replication.Membership {
	m := replication.Membership{Transport: c.mesh.Transport(number), Joins: c.peers != nil || c.ready.Load(), Intercept: c.o.Intercept}
	if p, there := c.Meta.State().Partition(number - 1); there && c.ready.Load() {
		m.Founders = p.Founders
	}
	return m
}

// receive passes a message to the replica of a group, if this node has one.
func (gs *Groups) receive(from mesh.Identity, number uint32, body []byte) {
	if g := gs.group(number); g != nil {
		g.Receive(replication.Origin{Node: from.Node, Boot: from.Boot}, body)
	}
}
