package cluster

import (
	"context"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/fitness"
	"github.com/millrace-io/millrace/server/cluster/rpc"
)

// The assessment reports a fault only when it is certain, which takes longer on an overloaded machine.
// An operation that needs the other nodes therefore tests their disks and links itself.

// pingWithin is how long a node has to respond in CheckLinks.
const pingWithin = 2 * time.Second

// connectWithin is how long CheckLinks repeats a test that fails at once. A node that has just restarted
// may still be connecting to the others.
const connectWithin = time.Second

// callable returns this node and those that it can call. That includes nodes that cannot connect to
// this one: a node that is cut off must still learn that the others work without it.
func (m *Monitor) callable() []uint64 {
	var nodes []uint64
	for _, n := range m.c.Meta.State().Nodes() {
		if up, _ := m.c.Links.Linked(n.ID); up {
			nodes = append(nodes, n.ID)
		}
	}
	return nodes
}

// CheckLinks makes all nodes call each other. It returns the links that this has not shown to work.
func (m *Monitor) CheckLinks(ctx context.Context) (unconfirmed []fitness.Pair) {
	ctx, cancel := context.WithTimeout(ctx, 2*pingWithin)
	defer cancel()
	for until := time.Now().Add(connectWithin); ; {
		unconfirmed = m.checkLinksOnce(ctx)
		nodes := m.callable()
		mayComeUp := func(p fitness.Pair) bool { return slices.Contains(nodes, p.A) && slices.Contains(nodes, p.B) }
		if !slices.ContainsFunc(unconfirmed, mayComeUp) || time.Now().After(until) || !syncx.Sleep(ctx, connectWithin/10) {
			return unconfirmed
		}
	}
}

func (m *Monitor) checkLinksOnce(ctx context.Context) (unconfirmed []fitness.Pair) {
	results := map[uint64]rpc.Result[[]uint64]{}
	for _, r := range checkLinks.All(ctx, m.c.RPC, m.callable(), true) {
		results[r.Node] = r
	}
	reaches := func(from, to uint64) bool { return slices.Contains(results[from].Value, to) }
	fails := func(from, to uint64) bool { return results[from].Value != nil && !reaches(from, to) }
	for p, l := range m.Assessment().Links {
		tested := reaches(p.A, p.B) || reaches(p.B, p.A)
		if !tested || !l.Up() || fails(p.A, p.B) || fails(p.B, p.A) {
			unconfirmed = append(unconfirmed, p)
		}
	}
	return unconfirmed
}

func (m *Monitor) answerLinkCheck(ctx context.Context, _ mesh.Identity, callOthers bool) ([]uint64, error) {
	reached := []uint64{}
	if !callOthers {
		return reached, nil
	}
	ctx, cancel := context.WithTimeout(ctx, pingWithin)
	defer cancel()
	for _, r := range checkLinks.All(ctx, m.c.RPC, m.c.Links.UpNodes(), false) {
		if r.Err == nil {
			reached = append(reached, r.Node)
		}
	}
	return reached, nil
}

// CheckDisks makes all nodes write, because an idle node does not notice that its disk hangs. It returns
// when they have, or the assessment has had time to show a stall, with the nodes that have not written.
func (m *Monitor) CheckDisks(ctx context.Context) (unconfirmed []uint64) {
	ctx, cancel := context.WithTimeout(ctx, fitness.StallAfter(m.c.o.ElectionTimeout)+time.Second)
	defer cancel()
	for _, r := range checkDisk.All(ctx, m.c.RPC, m.callable(), rpc.None{}) {
		if r.Err != nil {
			unconfirmed = append(unconfirmed, r.Node)
		}
	}
	return unconfirmed
}

func (m *Monitor) answerCheck(ctx context.Context, _ mesh.Identity, _ rpc.None) (rpc.None, error) {
	before, _, _ := m.c.o.Disk.Latency()
	return rpc.None{}, syncx.Until(ctx, busyPace/10, func() bool {
		writes, _, _ := m.c.o.Disk.Latency()
		if own := m.Assessment().Nodes[m.c.o.Node]; writes > before || own.Full || own.Disk == fitness.Stalled {
			return true
		}
		m.check.Notify()
		return false
	})
}
