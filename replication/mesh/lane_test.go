package mesh_test

import (
	"context"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/replication/mesh/meshtest"
	"github.com/millrace-io/millrace/replication/raftshim"
)

func succeed(rpc raft.RPC) { rpc.Respond(&raft.AppendEntriesResponse{Success: true}, nil) }

// appendOf returns an append with one entry of the given size.
func appendOf(index uint64, size int) *raft.AppendEntriesRequest {
	return &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: index - 1, Entries: []*raft.Log{{Index: index, Term: 1, Data: make([]byte, size)}}}
}

func sendToNode2(from mesh.Transport, request *raft.AppendEntriesRequest) error {
	return from.AppendEntries("2", "2", request, new(raft.AppendEntriesResponse))
}

func TestGroupsShareTwoConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, meshtest.New())
		var dials atomic.Int64
		o := c.options(1)
		dial := o.Dial
		o.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			dials.Add(1)
			return dial(ctx, addr)
		}
		one, two := c.start(o, nil), c.start(c.options(2), nil)
		var wg sync.WaitGroup
		for group := range uint32(64) {
			go answer(two.Transport(group), t.Context().Done(), succeed)
			wg.Go(func() {
				for _, size := range []int{10, 1 << 20} { // together more than the bulk lane's budget
					if err := sendToNode2(one.Transport(group), appendOf(1, size)); err != nil {
						t.Errorf("group %d: %v", group, err)
					}
				}
			})
		}
		wg.Wait()
		if dials.Load() != 2 {
			t.Errorf("64 groups opened %d connections, want 2", dials.Load())
		}
	})
}

// The requests of a group whose Raft does not respond fail, at the latest after a timeout. Its heartbeats and other groups are not
// delayed.
func TestStuckGroupDelaysNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, meshtest.New())
		c.linked(2, nil)
		one, two := c.nodes[1], c.nodes[2]
		two.Transport(1).SetHeartbeatHandler(succeed)
		go answer(two.Transport(2), t.Context().Done(), succeed)
		const requests = 40
		errs := make(chan error, requests)
		began := time.Now()
		for range requests {
			go func() { errs <- sendToNode2(one.Transport(1), appendOf(1, 10)) }()
		}
		synctest.Wait()
		if err := sendToNode2(one.Transport(1), &raft.AppendEntriesRequest{Term: 1}); err != nil {
			t.Errorf("heartbeat: %v", err)
		}
		if err := sendToNode2(one.Transport(2), appendOf(1, 10)); err != nil {
			t.Errorf("other group: %v", err)
		}
		if waited := time.Since(began); waited > 100*time.Millisecond {
			t.Errorf("they waited for %v", waited)
		}
		var busy, timedOut int
		for range requests {
			text := (<-errs).Error()
			busy += strings.Count(text, "too many requests")
			timedOut += strings.Count(text, "timed out")
		}
		if busy == 0 || timedOut == 0 || busy+timedOut != requests || time.Since(began) > 6*time.Second {
			t.Errorf("%d were rejected and %d timed out, after %v", busy, timedOut, time.Since(began))
		}

		go answer(two.Transport(1), t.Context().Done(), succeed)
		if err := sendToNode2(one.Transport(1), appendOf(1, 10)); err != nil {
			t.Errorf("after the group has recovered: %v", err)
		}
	})
}

func TestLargeAppendsDoNotDelayHeartbeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := meshtest.New()
		c := newCluster(t, network)
		c.linked(2, nil)
		network.Rate("node1", "node2", 1<<20)
		var wg sync.WaitGroup
		for group := range uint32(8) {
			go answer(c.nodes[2].Transport(group), t.Context().Done(), succeed)
			wg.Go(func() {
				if err := sendToNode2(c.nodes[1].Transport(group), appendOf(1, 1<<20)); err != nil {
					t.Error(err)
				}
			})
		}
		synctest.Wait()
		began := time.Now()
		if err := sendToNode2(c.nodes[1].Transport(0), &raft.AppendEntriesRequest{Term: 1}); err != nil || time.Since(began) > 250*time.Millisecond {
			t.Errorf("the heartbeat took %v: %v", time.Since(began), err)
		}
		wg.Wait()
	})
}

func TestPipelineKeepsItsOrderAcrossLanes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := meshtest.New()
		c := newCluster(t, network)
		c.linked(2, nil)
		network.Rate("node1", "node2", 1<<20)
		last := uint64(0)
		go answer(c.nodes[2].Transport(1), t.Context().Done(), func(rpc raft.RPC) {
			previous := rpc.Command.(*raft.AppendEntriesRequest).PrevLogEntry
			rpc.Respond(&raft.AppendEntriesResponse{Success: previous == last}, nil)
			last = previous + 1
		})
		p, err := c.nodes[1].Transport(1).AppendEntriesPipeline("2", "2")
		if err != nil {
			t.Fatal(err)
		}
		defer p.Close()
		sizes := []int{1 << 20, 1, 1, 1, 1, 1, 120 << 10, 10 << 10, 200 << 10, 1, 1 << 20, 1}
		for i, size := range sizes {
			if _, err := p.AppendEntries(appendOf(uint64(i+1), size), new(raft.AppendEntriesResponse)); err != nil {
				t.Fatal(err)
			}
		}
		for i := range sizes {
			if f := <-p.Consumer(); f.Error() != nil || !f.Response().Success || f.Request().PrevLogEntry != uint64(i) {
				t.Errorf("response %d: %+v, %v", i, f.Response(), f.Error())
			}
		}
	})
}

// When the peer goes silent, each request in flight fails. The lane works again after the link has healed.
func TestRequestsFailWithTheirLane(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := meshtest.New()
		c := newCluster(t, network)
		c.linked(2, nil)
		one := c.nodes[1].Transport(1)
		go answer(c.nodes[2].Transport(1), t.Context().Done(), succeed)
		p, err := one.AppendEntriesPipeline("2", "2")
		if err != nil {
			t.Fatal(err)
		}
		defer p.Close()
		network.Cut("node1", "node2")
		began := time.Now()
		if _, err := p.AppendEntries(appendOf(1, 10), new(raft.AppendEntriesResponse)); err != nil {
			t.Fatal(err)
		}
		if err := sendToNode2(one, appendOf(1, 10)); err == nil {
			t.Error("an append succeeded over a cut link")
		}
		if f := <-p.Consumer(); f.Error() == nil || f.Response().Success || time.Since(began) > 4*time.Second {
			t.Errorf("after %v: %+v, %v", time.Since(began), f.Response(), f.Error())
		}
		network.HealAll()
		if err := sendToNode2(one, appendOf(1, 10)); err != nil {
			t.Error(err)
		}
	})
}

func TestEarlyResponseWaitsForTheLeadersSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, meshtest.New())
		c.linked(2, nil)
		go answer(c.nodes[2].Transport(1), t.Context().Done(), succeed)
		p, err := c.nodes[1].Transport(1).AppendEntriesPipeline("2", "2")
		must.OK(t, err)
		defer p.Close()
		_, err = p.AppendEntries(appendOf(1, 10), new(raft.AppendEntriesResponse))
		must.OK(t, err)
		<-p.Consumer()
		for i, result := range []error{nil, syscall.ENOSPC} {
			stored := p.(raftshim.EarlyAppender).AppendEarly(appendOf(uint64(2+i), 10))
			time.Sleep(time.Second)
			if len(p.Consumer()) > 0 {
				t.Fatal("Raft got the response to an entry that it has not stored")
			}
			stored(result)
			if f := <-p.Consumer(); f.Response().Success != (result == nil) {
				t.Errorf("after a store with the result %v: %+v", result, f.Response())
			}
		}
	})
}

// With a full pipeline, the last append would time out in the queue of the slow peer.
func TestPipelineIsDeepOnlyForADistantPeer(t *testing.T) {
	for _, syncTime := range []time.Duration{0, 500 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			network := meshtest.New()
			c := newCluster(t, network)
			c.linked(2, nil)
			network.Delay("node1", "node2", 15*time.Millisecond)
			c.nodes[2].Transport(1).SetHeartbeatHandler(succeed)
			go answer(c.nodes[2].Transport(1), t.Context().Done(), func(rpc raft.RPC) {
				time.Sleep(syncTime)
				succeed(rpc)
			})
			for range 20 {
				must.OK(t, sendToNode2(c.nodes[1].Transport(1), &raft.AppendEntriesRequest{Term: 1}))
			}
			p, err := c.nodes[1].Transport(1).AppendEntriesPipeline("2", "2")
			must.OK(t, err)
			defer p.Close()
			for _, appends := range []uint64{1, 14} {
				began := time.Now()
				for i := range appends {
					_, err = p.AppendEntries(appendOf(2+i, 10), new(raft.AppendEntriesResponse))
					must.OK(t, err)
				}
				if syncTime == 0 && time.Since(began) > 0 { // in virtual time
					t.Errorf("%d appends waited for a response", appends)
				}
				for range appends {
					must.OK(t, (<-p.Consumer()).Error())
				}
			}
		})
	}
}
