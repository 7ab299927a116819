package replication_test

import (
	"errors"
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/raftstore"
	"github.com/millrace-io/millrace/replication/rafttest"
)

// lead makes a node the leader.
func (g *group) lead(m *member) {
	g.t.Helper()
	time.Sleep(3 * time.Second)
	if l := g.leader(); l != m {
		must.OK(g.t, l.TransferTo(m.node))
	}
	waitLeader(g.t, []*member{m})
}

// wantServing checks that no node has stopped, and that each accepts a write.
func (g *group) wantServing() {
	g.t.Helper()
	time.Sleep(15 * time.Second) // Raft's backoff is up to 10 s
	for _, m := range g.nodes {
		if len(m.fatal) > 0 {
			g.t.Fatalf("node %d stopped: %v", m.node, <-m.fatal)
		}
		if reply := <-m.submit(replication.Change, "PUSH", "served", "v").reply; !strings.HasPrefix(reply, ":") {
			g.t.Fatalf("node %d replied %q", m.node, reply)
		}
	}
}

// With the first change in force, the second would make the isolated leader a quorum of its own.
func TestUnstoredConfigurationIsNotInForce(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newFaultyGroup(t, 3, replication.ReadsLinearizable)
		l := g.leader()
		g.faults[l.node].Inject(rafttest.StoreConfiguration, 1, 1)
		if l.Demote(3) == nil {
			t.Fatal("the change succeeded")
		}
		g.lead(l)
		g.isolate(l, true)
		var demoting sync.WaitGroup
		defer demoting.Wait()
		demoting.Go(func() { _ = l.Demote(2) })
		waitLeader(t, g.others(l)).submit(replication.Change, "PUSH", "l", "majority").want(t, ":1\r\n")
		if reply := <-l.submit(replication.Change, "PUSH", "l", "minority").reply; !strings.HasPrefix(reply, "-") {
			t.Fatalf("the isolated node also acknowledged a write: %q", reply)
		}
		g.isolate(l, false)
		g.wantServing()
	})
}

func TestFullDiskRejectsMembershipChanges(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newGroup(t, 3)
		l := g.leader()
		last := l.LastIndex()
		l.fill(true)
		for i, change := range []func(uint64) error{l.AddLearner, l.Promote, l.Demote, l.Remove} {
			if err := change(3); !errors.Is(err, errFull) || !l.Leads() || l.LastIndex() != last {
				t.Errorf("change %d: %v; leads: %t", i, err, l.Leads())
			}
		}
		l.fill(false)
		must.OK(t, l.Demote(3))
	})
}

// A deposed leader returns with a stale tail, and its disk is full for a while at one of the writes
// that replace the tail.
func TestReplicaCatchesUpAfterAFailedWrite(t *testing.T) {
	for fault, snapshots := range map[rafttest.Fault]int{rafttest.StoreReplacement: 0, rafttest.DeleteRange: 2, rafttest.SetUint64: 0} {
		t.Run(string(fault), func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				g := newFaultyGroup(t, 3, replication.ReadsLinearizable)
				old := g.leader()
				g.isolate(old, true)
				old.submit(replication.Change, "PUSH", "l", "v")
				next := waitLeader(t, g.others(old))
				for range snapshots {
					<-next.submit(replication.Change, "PUSH", "l", "v").reply
					_, err := next.Snapshot()
					must.OK(t, err)
				}
				g.faults[old.node].Inject(fault, math.MaxInt, 1)
				g.isolate(old, false)
				time.Sleep(5 * time.Second)
				if g.faults[old.node].Hits() == 0 {
					t.Fatal("no write failed")
				}
				g.faults[old.node].Heal()
				g.wantServing()
				g.converged("l")
			})
		})
	}
}

func TestReplicaThatCannotStoreItsTermStops(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newFaultyGroup(t, 3, replication.ReadsLinearizable)
		paused := g.find(3)
		g.faults[paused.node].Inject(rafttest.SetUint64, math.MaxInt, 1)
		g.lead(g.find(2))
		time.Sleep(time.Second)
		if paused.log.count("raft-replica-paused") == 0 {
			t.Fatal("the replica is not paused")
		}
		paused.end()
		g.restart(paused)
		g.wantServing()
	})
}

// A node that stops waits for its transfers, and its log may reject writes by then.
func TestTransferEndsIfTheLeaderCannotStoreTheNextTerm(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newFaultyGroup(t, 3, replication.ReadsLinearizable)
		old := g.find(1)
		g.lead(old)
		g.faults[old.node].Inject(rafttest.SetUint64, math.MaxInt, 1)
		ended := make(chan error, 1)
		go func() { ended <- old.TransferTo(2) }()
		select {
		case err := <-ended:
			must.OK(t, err)
		case <-time.After(time.Minute):
			t.Error("the transfer does not end")
		}
		old.end()
		g.restart(old)
		g.wantServing()
	})
}

func TestUnreadableCommittedEntryStopsTheNodeWithAnError(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newFaultyGroup(t, 3, replication.ReadsLinearizable)
		g.faults[3].Inject(rafttest.GetLog, math.MaxInt, 1)
		g.leader().submit(replication.Change, "PUSH", "l", "v").want(t, ":1\r\n")
		if err := <-g.find(3).fatal; !errors.Is(err, rafttest.ErrRead) {
			t.Error(err)
		}
		g.restart(g.find(3))
		g.wantServing()
	})
}

// damagedLog cannot read one entry.
type damagedLog struct {
	*raftstore.Log
	index atomic.Uint64
}

func (l *damagedLog) GetLog(index uint64, to *raft.Log) error {
	if index == l.index.Load() {
		return rafttest.ErrRead
	}
	return l.Log.GetLog(index, to)
}

func TestSnapshotReplacesAnEntryThatTheLeaderCannotRead(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newGroup(t, 0)
		_, stores := newDiskStores(t)
		damaged := &damagedLog{Log: stores.Log.(*raftstore.Log)}
		stores.Log = damaged
		l := g.joinOn(1, stores)
		l.submit(replication.Change, "PUSH", "l", "v").want(t, ":1\r\n")
		damaged.index.Store(l.Applied())
		_, stores = newDiskStores(t)
		learner := g.startNode(2, 1, stores)
		must.OK(t, l.AddLearner(learner.node))
		g.ready(learner)
		g.wantServing()
	})
}
