package membership

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/server/cluster/fitness"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/partitions"
)

// linksJudgedWithin is how long a link can be down before the assessment calls it broken.
const linksJudgedWithin = 8 * time.Second

// Faults returns the faulty disks and links of the whole cluster. It never blocks.
func (ob *Observer) Faults() overview.Faults {
	return faultsOf(ob.m.Cluster.Monitor.Assessment(), ob.Topology())
}

func faultsOf(a fitness.Assessment, t *commands.Topology) (f overview.Faults) {
	if t == nil {
		return f
	}
	nodes := slices.DeleteFunc(slices.Clone(t.Nodes), func(n commands.ClusterNode) bool { return n.State == commands.NodeRemoved })
	partial := map[commands.NodeID]bool{} // nodes with a broken link, which are running even if they seem down
	for p, l := range a.Links {
		if l.Condition == fitness.Broken {
			partial[commands.NodeID(p.A)], partial[commands.NodeID(p.B)] = true, true
		}
	}
	nodes = slices.DeleteFunc(nodes, func(n commands.ClusterNode) bool { return n.State == commands.NodeDown && !partial[n.ID] })
	slices.SortFunc(nodes, func(a, b commands.ClusterNode) int { return cmp.Compare(a.ID, b.ID) })
	for i, n := range nodes {
		if d := a.Nodes[uint64(n.ID)]; d.Disk.IsFault() {
			fault := overview.DiskFault{Condition: d.Disk, Latency: max(d.Latency, d.Pending).Seconds()}
			f.Disks = append(f.Disks, overview.FaultyDisk{Node: n.ID.String(), Addr: n.Client.String(), DiskFault: fault})
		}
		for _, peer := range nodes[i+1:] {
			l := a.Links[fitness.PairOf(uint64(n.ID), uint64(peer.ID))]
			if l.Condition == fitness.Down && (partial[n.ID] || partial[peer.ID]) {
				l.Condition = fitness.Broken
			}
			if l.Condition.IsFault() {
				f.Links = append(f.Links, linkFault(l, &n, &peer))
			}
		}
	}
	return f
}

// linkFault describes the link between a and b, of which a has the lower ID.
func linkFault(l fitness.Link, a, b *commands.ClusterNode) overview.LinkFault {
	oneWay := l.Condition == fitness.Broken && l.FromA != l.FromB
	if oneWay && l.FromA {
		a, b = b, a
	}
	return overview.LinkFault{
		From: a.ID.String(), FromAddr: a.Client.String(), To: b.ID.String(), ToAddr: b.Client.String(),
		Condition: l.Condition, OneWay: oneWay, RoundTrip: l.RoundTrip.Seconds(),
	}
}

// describeFaults adds the assessment to a report that already lists the nodes and the leaders.
func (ob *Observer) describeFaults(r *overview.Report, t *commands.Topology) {
	a := ob.m.Cluster.Monitor.Assessment()
	r.SetFaults(faultsOf(a, t))
	for i := range r.Nodes {
		n := &r.Nodes[i]
		if id, _ := commands.ParseNodeID(n.ID); n.State == commands.NodeUp.String() && len(t.Leads(id)) == 0 {
			n.Obstacle = a.Obstacle(uint64(id))
		}
	}
}

// awaitLinks blocks while a link is down, but has not been judged yet. It may be about to come up, as
// during a rolling restart, or turn out to be broken.
func (ob *Observer) awaitLinks(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, linksJudgedWithin)
	defer cancel()
	// After a timeout, the caller uses the assessment as it is.
	_ = syncx.Until(ctx, watchEvery, func() bool {
		for _, l := range ob.m.Cluster.Monitor.Assessment().Links {
			if !l.Up() && l.Condition == fitness.Recovering {
				return false
			}
		}
		return true
	})
}

// WouldMissCut reports whether this node or a leader has an overdue write. A consistent cut would pause
// the other partitions, and then time out.
func (ob *Observer) WouldMissCut() bool {
	a := ob.m.Cluster.Monitor.Assessment()
	overdue := func(node uint64) bool { return a.Nodes[node].Pending > max(time.Second, 2*a.Nodes[node].Latency) }
	return overdue(ob.m.o.Origin.Node) ||
		slices.ContainsFunc(ob.Topology().Partitions, func(p commands.ClusterPartition) bool { return overdue(uint64(p.Leader)) })
}

// stalled reports whether a node's disk is stalled, while the other nodes continue without it.
func (ob *Observer) stalled(node uint64) bool {
	a := ob.m.Cluster.Monitor.Assessment()
	return a.Nodes[node].Disk == fitness.Stalled && a.Sidelined(node, slices.Collect(maps.Keys(a.Nodes)))
}

// AddFacts adds what keeps this node from the partitions' leaders to f.
func (ob *Observer) AddFacts(f *overview.Facts) {
	t := ob.Topology()
	f.Sidelined = ob.stalled(uint64(t.Self))
	f.PeerNoMemory = ob.m.partitions.Layout.AnyFull()
	f.FewDisks = ob.remoteQuorumsLowOnDisk(t)
	for _, p := range t.Partitions {
		if p.Leader == 0 && (p.Slots != nil || p.Number == 0) {
			f.NoLeader = append(f.NoLeader, p.Number)
		}
	}
	if len(f.NoLeader) == 0 {
		return
	}
	for _, l := range ob.Faults().Links {
		from, to := l.From == t.Self.String(), l.To == t.Self.String()
		if l.Condition != fitness.Broken || !from && !to {
			continue
		}
		if from || !l.OneWay {
			f.BrokenOut++
		}
		if to || !l.OneWay {
			f.BrokenIn++
		}
	}
}

// remoteQuorumsLowOnDisk returns the partitions without a replica on this node that have too few voters with disk space.
func (ob *Observer) remoteQuorumsLowOnDisk(t *commands.Topology) (numbers []int) {
	var low []uint64
	for id, n := range ob.m.Cluster.Monitor.Assessment().Nodes {
		if n.Low || n.Full {
			low = append(low, id)
		}
	}
	if len(low) == 0 {
		return nil
	}
	for _, p := range t.Partitions {
		var voters []uint64
		for _, node := range p.Nodes {
			if !slices.Contains(p.Learners, node) {
				voters = append(voters, uint64(node))
			}
		}
		if p.Slots != nil && !slices.Contains(p.Nodes, t.Self) && partitions.NeedsAnyOf(low, voters, ob.UpNodes()) {
			numbers = append(numbers, p.Number)
		}
	}
	return numbers
}
