package membership

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/cluster"
	"github.com/millrace-io/millrace/server/cluster/fitness"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/partitions/reshard"
)

const (
	// watchEvery is how often the node checks which nodes lead the partitions. pollEvery is how often it polls the other nodes for
	// replication progress.
	watchEvery = syncx.Tick
	pollEvery  = time.Second
)

// Observer maintains this node's view of the cluster: the topology that clients see, and the last poll of the other nodes.
type Observer struct {
	m          *Membership
	topology   atomic.Pointer[commands.Topology]
	polled     atomic.Pointer[cluster.Status] // the last answers of the other nodes
	throughput throughput
	refreshing sync.Mutex // serializes refresh
}

// watch keeps the topology that clients are shown up to date. Polls have their own goroutine, because
// they wait for other nodes and for long commands.
func (ob *Observer) watch(ctx context.Context) {
	ob.m.running.Go(func() { syncx.EveryTick(ctx, watchEvery, ob.refresh) })
	syncx.EveryTick(ctx, pollEvery, func() {
		ob.Poll(ctx)
		ob.Throughput() // sample often: a leader change loses the counts since the last call
		ob.m.partitions.Settings.Adopt()
	})
}

// Poll asks all nodes for the progress of their replicas, and updates the topology.
func (ob *Observer) Poll(ctx context.Context) *cluster.Status {
	s := ob.m.Cluster.Status(ctx)
	ob.polled.Store(&s)
	ob.refresh()
	return &s
}

// SetClientAddr announces this node's addresses, without TLS and with it. TLS clients are shown the
// node at once, not after the next poll: go-redis would keep an empty topology for a minute.
func (ob *Observer) SetClientAddr(addr, secure string) {
	ob.m.Cluster.SetClientAddr(addr, secure)
	ob.refresh()
}

// State returns the meta group's state as applied on this node.
func (ob *Observer) State() *meta.State { return ob.m.Cluster.Meta.State() }

// Current is like State, but includes all that was committed before the call.
func (ob *Observer) Current(ctx context.Context) (*meta.State, error) {
	return ob.m.Cluster.Meta.Current(ctx)
}

// UpNodes returns this node, and the nodes to which it has a link.
func (ob *Observer) UpNodes() []uint64 { return ob.m.Cluster.Links.UpNodes() }

// LowOnDisk implements partitions.Cluster.
func (ob *Observer) LowOnDisk() (nodes []uint64) {
	for id, n := range ob.m.Cluster.Monitor.Assessment().Nodes {
		if n.Low {
			nodes = append(nodes, id)
		}
	}
	return nodes
}

// CopySpaceOf returns how many bytes of rewritten packs a node that is low on disk space can store.
func (ob *Observer) CopySpaceOf(node uint64) int64 {
	if n, ok := ob.m.Cluster.Monitor.Assessment().Nodes[node]; ok {
		return n.CopySpace
	}
	return 0
}

// Polled returns the result of the last poll, or nil before the first one.
func (ob *Observer) Polled() *cluster.Status { return ob.polled.Load() }

// Others returns the other nodes that are up and not stalled, according to the topology.
func (ob *Observer) Others() (nodes []uint64) {
	t := ob.Topology()
	for i := range t.Nodes {
		if n := &t.Nodes[i]; n.ID != t.Self && mayAnswer(n) && !n.Stalled {
			nodes = append(nodes, uint64(n.ID))
		}
	}
	return nodes
}

// refresh rebuilds the topology from local knowledge. It runs more often than Poll, because leaders change between polls.
func (ob *Observer) refresh() {
	ob.refreshing.Lock()
	defer ob.refreshing.Unlock()
	polled := ob.polled.Load()
	state := ob.m.Cluster.Meta.State()
	epoch := state.Version()
	var nodes []commands.ClusterNode
	for _, n := range state.Nodes() {
		nodes = append(nodes, ob.topologyNode(n, polled))
	}
	for _, id := range state.RemovedIDs() {
		nodes = append(nodes, commands.ClusterNode{ID: commands.NodeID(id), State: commands.NodeRemoved})
	}
	var all []commands.ClusterPartition
	if ob.m.partitions.Follows() {
		all = ob.followedPartitions(nodes)
		if known := ob.topology.Load(); known != nil && !hasEachSlotOnce(all) && hasEachSlotOnce(known.Partitions) {
			all = known.Partitions // keep the previous layout: between two recovery points, a standby's slot ranges may overlap or have gaps
		}
	} else {
		layout := ob.layout(state)
		for _, p := range layout {
			part := ob.topologyPartition(state, &p, polled)
			epoch += part.Term
			all = append(all, part)
		}
		completeSlots(all, layout)
	}
	ob.topology.Store(commands.NewTopology(commands.NodeID(ob.m.o.Origin.Node), epoch, nodes, all))
}

// layout returns the cluster's partitions. Until the meta group has a state, these are the partitions in the data directory.
func (ob *Observer) layout(state *meta.State) (all []meta.Partition) {
	if state.Begun() {
		return state.Layout()
	}
	for _, pt := range ob.m.partitions.All() {
		all = append(all, meta.Partition{Number: uint32(pt.ID), Assignment: pt.Ownership().Assignment})
	}
	return all
}

func (ob *Observer) topologyPartition(state *meta.State, p *meta.Partition, polled *cluster.Status) commands.ClusterPartition {
	var status cluster.GroupStatus
	at := -1
	if polled != nil {
		at = polled.Group(p.Number + 1)
		if at >= 0 {
			status = polled.Groups[at]
		}
	}
	id := replication.PartitionID(p.Number)
	share, leader, term, members := p.Assignment.Newer(status.Stats.Share), status.Leader, status.Term, status.Members
	if pt := ob.m.partitions.Get(id); pt != nil && ob.m.Replicas.served(id) {
		leader, term, _ = pt.Leader()
		share, members = share.Newer(pt.Ownership().Assignment), pt.CommittedMembers()
	} else if known, _ := ob.m.partitions.Forwarder.Leader(id); known != 0 {
		leader = known
	}
	if ob.stalled(ob.m.o.Origin.Node) && status.Term >= term {
		leader, term = status.Leader, status.Term // a stalled replica may not learn who has won an election
	}
	if !ob.m.Cluster.Monitor.Works(leader) || ob.stalled(leader) {
		leader = 0 // the last known leader is unreachable or stalled, so clients must not be redirected to it
	}
	part := commands.ClusterPartition{
		Number: int(p.Number), Leader: commands.NodeID(leader), Term: term, Replicas: replicas(members, at, polled),
		Bytes: status.Stats.Memory + status.Stats.Packs,
	}
	if share.Len() > 0 {
		part.Slots = []commands.SlotRange{{First: share.First, Last: share.End - 1}}
	}
	for _, node := range p.Nodes {
		part.Nodes = append(part.Nodes, commands.NodeID(node))
	}
	for _, node := range cluster.LearnersOf(state, p.Number) {
		part.Learners = append(part.Learners, commands.NodeID(node))
	}
	part.Pinned = p.Why == meta.ByOperator
	if coming, going := reshard.PendingMoves(state, p, members); len(coming)+len(going) > 0 && members != nil {
		part.Moves = &stats.ReplicaMove{From: names(going), To: names(coming), Why: p.Why, Percent: copiedPercent(polled, at, coming),
			Waits: moveWaits(polled, at, coming)}
	}
	for i := 0; at >= 0 && i < len(polled.Nodes); i++ {
		part.Unsplit = cmp.Or(part.Unsplit, polled.Nodes[i].Load.Unsplit[p.Number])
	}
	for i, h := range state.Migrations() {
		if h.From == p.Number && i == 0 {
			part.Gives = &stats.SlotMigration{
				To: int(h.To), Slots: h.Slots.String(), Percent: 100 - 100*share.Intersect(h.Slots).Len()/h.Slots.Len(),
				Why: h.Why, Waits: status.Stats.Waits, Stalled: status.Stats.Stalled, Cancelled: h.Cancelled,
			}
		}
	}
	return part
}

func names(nodes []uint64) []string {
	list := make([]string, len(nodes))
	for i, node := range nodes {
		list[i] = meta.FormatID(node)
	}
	return list
}

// copiedPercent returns the percentage of a partition that the slowest of the given nodes has received. at is the partition's index in
// polled.Groups. Cold entries arrive first, then the rest all at once.
func copiedPercent(polled *cluster.Status, at int, nodes []uint64) int {
	if at < 0 {
		return 0
	}
	all := polled.Groups[at].Stats
	least := all.Memory + all.Packs
	for _, n := range polled.Nodes {
		switch r := n.Replicas[at]; {
		case !slices.Contains(nodes, n.ID):
		case r.Applied == 0 && n.Load.Missing > 0:
			least = min(least, max(all.Packs-n.Load.Missing, 0))
		case r.Applied == 0 || r.Stats == nil:
			least = 0
		default:
			least = min(least, r.Stats.Memory+r.Stats.Packs)
		}
	}
	return int(100 * least / max(all.Memory+all.Packs, 1))
}

// moveWaits returns what prevents one of the nodes from getting its replica, or "". at is the partition's index in polled.Groups.
func moveWaits(polled *cluster.Status, at int, nodes []uint64) string {
	for i := 0; at >= 0 && i < len(polled.Nodes); i++ {
		n := &polled.Nodes[i]
		if !slices.Contains(nodes, n.ID) {
			continue
		}
		if !n.Linked {
			return "node " + meta.FormatID(n.ID) + " is down"
		}
		if n.Replicas[at].Applied > 0 {
			continue
		}
		if lack := reshard.LacksSpace(n, n.Load.Missing+polled.Groups[at].Stats.Memory); lack != "" {
			return lack
		}
	}
	return ""
}

func (ob *Observer) topologyNode(n meta.Node, polled *cluster.Status) commands.ClusterNode {
	up, since := ob.m.Cluster.Links.Linked(n.ID)
	out := commands.ClusterNode{ID: commands.NodeID(n.ID), Client: endpoint(n.Client), Bus: endpoint(n.Addr), Joins: n.Phase == meta.Joining}
	out.Stalled, out.Leaves = ob.stalled(n.ID), n.Phase == meta.Leaving
	if known := ob.Topology(); known != nil && known.Node(out.ID) != nil {
		out.Zone = known.Node(out.ID).Zone
	}
	if polled != nil {
		if at := slices.IndexFunc(polled.Nodes, func(s cluster.NodeStatus) bool { return s.ID == n.ID }); at >= 0 {
			s := &polled.Nodes[at]
			out.Version, out.Knows, out.Level = s.Program.Version, s.Program.MaxLevel, s.Level
			out.TLS = endpoint(s.Program.TLSAddr)
			if s.Answered {
				out.Zone = s.Load.Zone
			}
		}
	}
	if n.ID == ob.m.o.Origin.Node {
		out.TLS = endpoint(ob.m.Cluster.TLSAddr())
	}
	switch {
	case !up:
		out.State, out.Heard = commands.NodeDown, since
	case n.Phase == meta.Joining:
		out.State = commands.NodeJoining
	case n.Phase == meta.Leaving:
		out.State = commands.NodeLeaving
	}
	if up && n.ID != ob.m.o.Origin.Node {
		out.Heard = time.Now()
	}
	return out
}

func endpoint(addr string) commands.Endpoint {
	e, err := commands.ParseEndpoint(addr)
	if err != nil {
		return commands.Endpoint{} // not known yet
	}
	return e
}

// replicas returns a partition's replicas. at is the partition's index in polled.Groups. Progress is known only for nodes that
// answered the poll.
func replicas(members []replication.Member, at int, polled *cluster.Status) []commands.ClusterReplica {
	out := make([]commands.ClusterReplica, len(members))
	for i, m := range members {
		out[i] = commands.ClusterReplica{Node: commands.NodeID(m.Node), Voter: m.Voter, Lag: -1}
		if at < 0 {
			continue
		}
		for _, n := range polled.Nodes {
			if r := &n.Replicas[at]; n.ID == m.Node && r.Has {
				out[i].Applied, out[i].Lag = r.Applied, int64(r.Behind)
			}
		}
	}
	return out
}

// RemotePartitions returns the partitions that no local replica serves, grouped by leader. Partitions without a leader are under key 0.
func (ob *Observer) RemotePartitions() map[uint64][]replication.PartitionID {
	by := map[uint64][]replication.PartitionID{}
	for _, p := range ob.Topology().Partitions {
		id := replication.PartitionID(p.Number)
		if p.Slots != nil && !ob.m.Replicas.served(id) {
			by[uint64(p.Leader)] = append(by[uint64(p.Leader)], id)
		}
	}
	return by
}

// Leaders returns all partitions, grouped by the responsible node: this node for those that it serves, and otherwise the leader.
// Partitions without a leader are under key 0. A new partition that has neither slots nor a leader is omitted.
func (ob *Observer) Leaders() map[uint64][]replication.PartitionID {
	by, t := map[uint64][]replication.PartitionID{}, ob.Topology()
	for _, p := range ob.m.Cluster.Meta.State().Layout() {
		id, leader := replication.PartitionID(p.Number), uint64(0)
		if known := t.Partition(int(p.Number)); known != nil {
			leader = uint64(known.Leader)
		}
		if leader == 0 && p.Len() == 0 && id != 0 {
			continue
		}
		if ob.m.Replicas.served(id) {
			leader = ob.m.o.Origin.Node
		}
		by[leader] = append(by[leader], id)
	}
	return by
}

// Turn returns this node's rank among the candidates to write a backup or the archive (-1 if it is down or faulty), and the number of live
// nodes. Nodes that lead fewer partitions rank first, and the lowest ID breaks ties. Each node computes this independently. Version
// 0.2.0 picks the same first node, and makes no backups unless it is first.
func (ob *Observer) Turn() (turn, of int) {
	return turnOf(ob.Topology(), ob.m.Cluster.Monitor.Assessment())
}

func turnOf(t *commands.Topology, a fitness.Assessment) (turn, of int) {
	var line []commands.NodeID
	for i := range t.Nodes {
		if n := &t.Nodes[i]; n.Serves() && !a.Faulty(uint64(n.ID)) { // partitions pause until the writer has reached its cut
			line = append(line, n.ID)
		}
	}
	slices.SortStableFunc(line, func(a, b commands.NodeID) int { return cmp.Compare(len(t.Leads(a)), len(t.Leads(b))) }) // stable, so that ties stay in ID order
	return slices.Index(line, t.Self), len(line)
}

// followedPartitions returns the partitions of a standby as clients see them. Each node has all of them, and reports itself as their
// leader.
func (ob *Observer) followedPartitions(nodes []commands.ClusterNode) (all []commands.ClusterPartition) {
	for _, pt := range ob.m.partitions.All() {
		memory, packs := pt.Sizes()
		part := commands.ClusterPartition{Number: int(pt.ID), Leader: commands.NodeID(ob.m.o.Origin.Node), Bytes: memory + packs}
		if share := pt.Ownership().Assignment; share.Len() > 0 {
			part.Slots = []commands.SlotRange{{First: share.First, Last: share.End - 1}}
		}
		for _, n := range nodes {
			switch n.State {
			case commands.NodeRemoved:
			case commands.NodeDown:
				part.Replicas = append(part.Replicas, commands.ClusterReplica{Node: n.ID, Voter: true, Lag: -1})
			default:
				part.Replicas = append(part.Replicas, commands.ClusterReplica{Node: n.ID, Voter: true, Applied: pt.Applied()})
			}
		}
		all = append(all, part)
	}
	return all
}

// polledGroup returns a partition's status in the last poll, and its group's index there, or -1 if the poll does not include it.
func (ob *Observer) polledGroup(partition uint32) (g cluster.GroupStatus, at int) {
	if polled := ob.polled.Load(); polled != nil {
		at = polled.Group(partition + 1)
		if at >= 0 {
			return polled.Groups[at], at
		}
	}
	return g, -1
}

// ReplicaNodes implements forward.Cluster.
func (ob *Observer) ReplicaNodes(id replication.PartitionID) (nodes []uint64) {
	state := ob.m.Cluster.Meta.State()
	p, _ := state.Partition(uint32(id))
	status, _ := ob.polledGroup(uint32(id))
	all := []uint64{status.Leader}
	for _, member := range status.Members {
		all = append(all, member.Node)
	}
	for _, node := range append(all, state.Holders(&p)...) {
		if ob.m.Cluster.Monitor.Works(node) && node != ob.m.o.Origin.Node && !slices.Contains(nodes, node) {
			nodes = append(nodes, node)
		}
	}
	a := ob.m.Cluster.Monitor.Assessment()
	if sound := slices.DeleteFunc(slices.Clone(nodes), func(node uint64) bool { return node != status.Leader && a.Faulty(node) }); len(sound) > 0 {
		return sound
	}
	return nodes
}

// Topology returns the cluster as clients see it.
func (ob *Observer) Topology() *commands.Topology { return ob.topology.Load() }
