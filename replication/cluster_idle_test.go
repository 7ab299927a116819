package replication_test

import (
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/raftshim"
)

// traffic records the heartbeats and appends of a group, and can make one node's heartbeats block.
type traffic struct {
	mu         sync.Mutex
	heartbeats []time.Time
	appends    int
	stuck      raft.ServerAddress
	released   chan struct{}
}

type recordingTransport struct {
	*raft.InmemTransport
	*traffic
}

func (r recordingTransport) AppendEntries(id raft.ServerID, to raft.ServerAddress, a *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	r.record(a)
	return r.InmemTransport.AppendEntries(id, to, a, resp)
}

func (r recordingTransport) AppendEntriesPipeline(id raft.ServerID, to raft.ServerAddress) (raft.AppendPipeline, error) {
	p, err := r.InmemTransport.AppendEntriesPipeline(id, to)
	return recordingPipeline{p, r}, err
}

func (r recordingTransport) record(a *raft.AppendEntriesRequest) {
	r.mu.Lock()
	if a.PrevLogEntry == 0 {
		r.heartbeats = append(r.heartbeats, time.Now())
	} else {
		r.appends++
	}
	stuck := r.stuck == r.LocalAddr()
	r.mu.Unlock()
	if stuck {
		<-r.released
	}
}

type recordingPipeline struct {
	raft.AppendPipeline
	transport recordingTransport
}

func (p recordingPipeline) AppendEntries(a *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	p.transport.record(a)
	return p.AppendPipeline.AppendEntries(a, resp)
}

// idleGroup returns a group of three that has been idle for a second.
func idleGroup(t *testing.T) (*group, *traffic) {
	seen := &traffic{released: make(chan struct{})}
	g := &group{t: t, cut: make(map[[2]uint64]bool), transport: func(i *raft.InmemTransport) raftshim.Transport {
		return recordingTransport{i, seen}
	}}
	for node := range uint64(3) {
		g.join(node + 1)
	}
	g.leader().submit(replication.Change, "PUSH", "l", "v").want(t, ":1\r\n")
	time.Sleep(time.Second) // of virtual time
	seen.drain()
	return g, seen
}

func (tr *traffic) drain() (heartbeats []time.Time, appends int) {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	heartbeats, appends = tr.heartbeats, tr.appends
	tr.heartbeats, tr.appends = nil, 0
	return heartbeats, appends
}

func TestIdleGroupSendsOnlyCoalescedHeartbeats(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g, seen := idleGroup(t)
		time.Sleep(10 * time.Second)
		heartbeats, appends := seen.drain()
		if len(heartbeats) < 158 || len(heartbeats) > 162 || appends > 12 {
			t.Errorf("%d heartbeats and %d appends to two followers in 10 s, want 160 and 10", len(heartbeats), appends)
		}
		for _, at := range heartbeats {
			if at.UnixNano()%int64(125*time.Millisecond) != 0 {
				t.Fatalf("a heartbeat at %v is not on the shared tick", at)
			}
		}
		if n := g.leader().Elections(); n != 1 {
			t.Errorf("%d elections", n)
		}
	})
}

// Neither writes nor the quorum check of a read wait for the next tick.
func TestIdleGroupRespondsAtOnce(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g, _ := idleGroup(t)
		for i := range 30 {
			m := g.nodes[i%3]
			time.Sleep(time.Duration(i) * 37 * time.Millisecond)
			began := time.Now()
			m.submit(replication.Read, "LEN", "l").want(t, ":1\r\n")
			m.submit(replication.Change, "PUSH", string(rune('A'+i)), "v").want(t, ":1\r\n")
			if took := time.Since(began); took > 0 {
				t.Fatalf("a read and a write took %v", took)
			}
		}
	})
}

// The node's links stay up, so only the missing heartbeats of the group itself reveal the failure.
func TestStuckLeaderOfAnIdleGroupIsReplaced(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		g, seen := idleGroup(t)
		old := g.leader()
		seen.mu.Lock()
		seen.stuck = old.transport.LocalAddr()
		seen.mu.Unlock()
		defer close(seen.released)
		time.Sleep(5 * time.Second)
		if g.leader() == old {
			t.Fatal("the stuck node still leads")
		}
		g.leader().submit(replication.Change, "PUSH", "l", "v").want(t, ":2\r\n")
	})
}
