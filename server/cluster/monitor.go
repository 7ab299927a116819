package cluster

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/fitness"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/cluster/rpc"
)

// Monitor assesses the disks and links of all nodes, and sidelines those that cannot commit. It never
// waits for the disk or for another node.
type Monitor struct {
	c       *Cluster
	reports reports
	wake    syncx.Signal
	check   syncx.Signal // requests a probe of the disk
	changed syncx.Signal // wakes logFaults

	mu      sync.Mutex // serializes assess
	current atomic.Pointer[verdict]
}

// verdict is an assessment, with the nodes that this node treats as down although they may respond.
type verdict struct {
	fitness.Assessment
	unusable []uint64
}

func newMonitor(c *Cluster) *Monitor {
	m := &Monitor{c: c, wake: syncx.NewSignal(), check: syncx.NewSignal(), changed: syncx.NewSignal()}
	m.reports = reports{c: c, changed: m.wake, peers: map[uint64]*peerReport{}}
	m.current.Store(new(verdict))
	exchangeReports.Handle(c.RPC, m.reports.answer)
	checkDisk.Handle(c.RPC, m.answerCheck)
	checkLinks.Handle(c.RPC, m.answerLinkCheck)
	endProbation.Handle(c.RPC, func(_ context.Context, _ mesh.Identity, node uint64) (rpc.None, error) {
		m.assess(node)
		c.Links.update(node, func(l *link) { l.requested = time.Now() })
		return rpc.None{}, nil
	})
	return m
}

// Assessment returns the state of all disks and links, as this node sees it.
func (m *Monitor) Assessment() fitness.Assessment { return m.current.Load().Assessment }

// Works reports whether requests can be sent to a node: its link is up and not broken, and it is not
// sidelined because of its disk. This node itself always works.
func (m *Monitor) Works(node uint64) bool {
	return m.c.Links.get(node).up && !slices.Contains(m.current.Load().unusable, node)
}

func (m *Monitor) run(ctx context.Context) {
	defer m.reports.running.Wait()
	next := m.reports.nextTick()
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.check:
			m.reports.probeDisk()
			continue
		case <-m.wake:
		case <-next:
			m.reports.tick(ctx)
			next = m.reports.nextTick()
		}
		m.assess(0)
		if stall := m.c.o.FileStall; needsReference(m.Assessment()) || stall != nil && stall().Any > reportTick {
			m.reports.probeDisk()
		}
	}
}

// assess makes a new assessment and acts on it. It first ends the probation of a node, unless that is 0.
func (m *Monitor) assess(trusted uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	before, in := m.current.Load(), m.reports.input()
	previous := before.Assessment
	if trusted != 0 {
		previous = previous.EndProbation(trusted)
	}
	now := &verdict{Assessment: fitness.Assess(previous, in)}
	for _, node := range in.Nodes {
		link := now.Links[fitness.PairOf(in.Self, node)]
		stalled := now.Nodes[node].Disk == fitness.Stalled && now.Sidelined(node, in.Nodes)
		if node != in.Self && (stalled || link.Condition == fitness.Broken) {
			now.unusable = append(now.unusable, node)
		}
	}
	m.current.Store(now)
	for _, g := range m.c.Groups.groups() {
		voters := votersOf(g.CommittedMembers())
		sidelined := slices.DeleteFunc(slices.Clone(voters), func(node uint64) bool { return !now.Sidelined(node, voters) })
		g.Sideline(sidelined, ownFault(now.Assessment, in.Self, g, voters))
		g.YieldTo(now.PreferredTo(in.Self, voters))
	}
	if !sameConditions(before.Assessment, now.Assessment) {
		m.c.wake()
		m.changed.Notify()
	}
}

// ownFault returns what keeps this node from serving the clients of a group. A node that reaches no
// quorum can still serve them if it reaches the leader.
func ownFault(a fitness.Assessment, self uint64, g *group, voters []uint64) replication.Fault {
	leader, _, _ := g.Leader()
	stalled := a.Nodes[self].Disk == fitness.Stalled
	switch {
	case a.Sidelined(self, voters) && (stalled || !a.Links[fitness.PairOf(self, leader)].Up()):
		return replication.Bypassed
	case stalled:
		return replication.Stalled
	}
	return replication.NoFault
}

func (m *Monitor) addr(node uint64) string {
	addr, _ := m.c.Links.resolve(node)
	return cmp.Or(addr, meta.FormatID(node))
}

func sameConditions(a, b fitness.Assessment) bool {
	sameDisk := func(a, b fitness.Node) bool { return a.Disk == b.Disk && a.OnProbation == b.OnProbation }
	sameLink := func(a, b fitness.Link) bool { return a.Condition == b.Condition && a.OnProbation == b.OnProbation }
	return maps.EqualFunc(a.Nodes, b.Nodes, sameDisk) && maps.EqualFunc(a.Links, b.Links, sameLink)
}

// logFaults logs each fault and probation when it begins. It has its own goroutine, because the log file may be on
// the stalled disk.
func (m *Monitor) logFaults(ctx context.Context) {
	var before fitness.Assessment
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.changed:
		}
		now, logger := m.Assessment(), m.c.o.Logger
		for id, n := range now.Nodes {
			if n.Disk != before.Nodes[id].Disk && n.Disk.IsFault() {
				logger.Warn("a node's disk is slow or stalled", "code", "cluster-disk-fault",
					"node", meta.FormatID(id), "addr", m.addr(id),
					"condition", string(n.Disk), "latency", max(n.Latency, n.Pending).Round(time.Millisecond))
			}
			if n.OnProbation && !before.Nodes[id].OnProbation {
				logger.Info("a node's disk is on probation", "node", meta.FormatID(id), "addr", m.addr(id))
			}
		}
		for p, l := range now.Links {
			if l.Condition != before.Links[p].Condition && l.Condition.IsFault() {
				from, to := p.A, p.B
				if l.FromA {
					from, to = to, from
				}
				logger.Warn("the link between two nodes is broken, flapping or slow", "code", "cluster-link-fault",
					"from", m.addr(from), "to", m.addr(to), "condition", string(l.Condition), "one-way", l.FromA != l.FromB)
			}
			if l.OnProbation && !before.Links[p].OnProbation {
				logger.Info("the link between two nodes is on probation", "from", m.addr(p.A), "to", m.addr(p.B))
			}
		}
		before = now
	}
}
