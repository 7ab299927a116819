package replication_test

import (
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/raftshim"
)

// The target of a leadership transfer does not take over. Writes that arrived meanwhile are logged once the transfer has failed, and
// their clients notice only a delay.
func TestTransferThatFailsIsLatency(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newGroup(t, 3)
		l := g.leader()
		rest := g.others(l)
		w := g.write(l, rest[1])
		time.Sleep(time.Second)
		g.isolate(rest[0], true)
		time.Sleep(time.Second)
		began := time.Now()
		if err := l.TransferTo(rest[0].node); err == nil {
			t.Error("leadership went to a node that is cut off")
		}
		if !l.Leads() || time.Since(began) > 5*time.Second {
			t.Errorf("the leader leads: %v, after %v", l.Leads(), time.Since(began))
		}
		time.Sleep(time.Second)
		g.isolate(rest[0], false)
		w.end()
		if w.unknown+w.refused > 0 {
			t.Errorf("%d uncertain, %d refused", w.unknown, w.refused)
		}
		w.check(t, g.converged("l"))
	})
}

// The test's network has no latency, so any delay is a timer that a read has waited for.
func TestReadsContinueAtOnceAfterATransfer(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newGroup(t, 3)
		for range 10 {
			time.Sleep(time.Second)
			old := g.leader()
			rest := g.others(old)
			if err := old.TransferTo(rest[0].node); err != nil {
				t.Fatal(err)
			}
			began := time.Now()
			old.submit(replication.Read, "LEN", "l").want(t, ":0\r\n")
			if took := time.Since(began); took > 20*time.Millisecond {
				t.Errorf("a read on the previous leader has waited for %v", took)
			}
		}
	})
}

// A failed transfer returns even while no entry can be committed, because its caller has more to do: a leader that is out of space
// must report that to the others.
func TestTransferFailsWhileNothingIsCommitted(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newGroup(t, 3)
		l := g.leader()
		rest := g.others(l)
		rest[0].fill(true)
		g.isolate(rest[1], true)
		failed := make(chan error, 1)
		go func() { failed <- l.TransferTo(rest[1].node) }()
		select {
		case err := <-failed:
			if err == nil {
				t.Error("leadership went to a node that is cut off")
			}
		case <-time.After(time.Minute):
			t.Error("the transfer does not end")
		}
		rest[0].fill(false)
		g.isolate(rest[1], false)
		time.Sleep(20 * time.Second)
		g.leader().submit(replication.Change, "PUSH", "l", "v").want(t, ":1\r\n")
	})
}

// A stopping node repeatedly tries to transfer leadership to any other node. While no entry can be committed, this must not leave a
// second request pending, or Raft would stay in the transfer state.
func TestStopWhileNothingIsCommitted(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newGroup(t, 3)
		l := g.leader()
		rest := g.others(l)
		rest[0].fill(true)
		g.isolate(rest[1], true)
		<-l.submit(replication.Change, "PUSH", "l", "v").reply // the others lack it
		var stopping sync.WaitGroup
		stopping.Go(func() {
			for range 20 {
				_ = l.TransferTo(0)
				time.Sleep(10 * time.Millisecond)
			}
		})
		time.Sleep(time.Second)
		g.isolate(l, true)
		stopping.Wait()
		time.Sleep(10 * time.Second)
		rest[0].fill(false)
		g.isolate(rest[1], false)
		g.isolate(l, false)
		time.Sleep(time.Minute)
		if now := g.leader(); now != l {
			if err := now.TransferTo(l.node); err != nil {
				t.Error(err)
			}
		}
		time.Sleep(time.Minute)
		if g.leader() != l {
			t.Error("it does not lead again")
		}
	})
}

// slowTransfer is a transport that delays TimeoutNow.
type slowTransfer struct {
	*raft.InmemTransport
	delay time.Duration
}

func (s slowTransfer) TimeoutNow(id raft.ServerID, target raft.ServerAddress, args *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	time.Sleep(s.delay)
	return s.InmemTransport.TimeoutNow(id, target, args, resp)
}

// A snapshot that is requested during a leadership transfer is taken afterwards.
func TestSnapshotWaitsForATransfer(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := &group{t: t, cut: make(map[[2]uint64]bool)}
		g.transport = func(to *raft.InmemTransport) raftshim.Transport { return slowTransfer{to, 100 * time.Millisecond} }
		g.joinOnDisks(3)
		l := g.leader()
		l.submit(replication.Change, "PUSH", "l", "v").want(t, ":1\r\n")
		var wg sync.WaitGroup
		wg.Go(func() {
			if err := l.TransferTo(g.others(l)[0].node); err != nil {
				t.Error(err)
			}
		})
		synctest.Wait()
		if taken, err := l.Snapshot(); !taken || err != nil {
			t.Errorf("taken: %v, %v", taken, err)
		}
		wg.Wait()
	})
}

// A leader accepts no commands during a transfer, so it must not wait for the transport's timeout if the target is frozen.
func TestTransferToAFrozenNodeFailsSoon(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		const frozenFor = time.Minute
		g := &group{t: t, cut: make(map[[2]uint64]bool)}
		g.transport = func(to *raft.InmemTransport) raftshim.Transport { return slowTransfer{to, frozenFor} }
		g.joinOnDisks(3)
		l := g.leader()
		start := time.Now()
		if err := l.TransferTo(g.others(l)[0].node); err == nil {
			t.Error("the transfer succeeded")
		}
		l.submit(replication.Change, "PUSH", "l", "v").want(t, ":1\r\n")
		if took := time.Since(start); took > frozenFor/4 {
			t.Errorf("the next write succeeded after %v", took)
		}
		time.Sleep(2 * frozenFor) // lets the delayed calls return
	})
}

// A leader retries a transfer to an unreachable node, and is isolated meanwhile. It must be able to lead and accept commands again
// later.
func TestFailedTransfersLeaveNothingBehind(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newGroup(t, 3)
		l := g.leader()
		rest := g.others(l)
		g.isolate(rest[0], true)
		time.Sleep(20 * time.Second) // by now Raft waits long between its attempts to reach the node
		l.submit(replication.Change, "PUSH", "l", "v").want(t, ":1\r\n")
		if err := l.TransferTo(rest[0].node); err == nil {
			t.Error("leadership went to a node that is cut off")
		}
		var wg sync.WaitGroup
		wg.Go(func() { _ = l.TransferTo(rest[0].node) })
		time.Sleep(10 * time.Millisecond)
		g.isolate(rest[0], false)
		g.isolate(l, true)
		wg.Wait()
		time.Sleep(10 * time.Second)
		g.isolate(l, false)
		time.Sleep(10 * time.Second)
		if err := g.leader().TransferTo(l.node); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Second)
		if g.leader() != l {
			t.Fatal("it does not lead again")
		}
		rest[0].submit(replication.Change, "PUSH", "l", "v").want(t, ":2\r\n")
	})
}

// A non-voter's acknowledgment proves nothing. As leader, that replica would remove committed entries from the other logs.
func TestNobodyWithoutAVoteLeads(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g := newGroup(t, 3)
		learner := g.learner(4)
		if err := g.leader().TransferTo(learner.node); !errors.Is(err, replication.ErrNoVoter) {
			t.Errorf("hand over to a learner: %v", err)
		}
		time.Sleep(5 * time.Second)
		if learner.Leads() {
			t.Error("a replica without a vote leads")
		}
	})
}
