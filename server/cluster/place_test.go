package cluster_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/cluster"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/storage/vfs"
)

func TestPublishReachesAllOtherNodes(t *testing.T) {
	bubble(t, func(w *world) {
		w.grow(3)
		for i := range 10 {
			w.nodes[2].Broadcast(rpc.PublishMessage, fmt.Appendf(nil, "ch%d ", i), []byte("hello"))
		}
		w.nodes[2].Broadcast(rpc.PublishMessage)
		for _, id := range []uint64{1, 3} {
			for i := range 10 {
				if got, want := <-w.nodes[id].heard, fmt.Sprintf("ch%d hello", i); got != want {
					t.Errorf("node %d heard %q, want %q", id, got, want)
				}
			}
			if got := <-w.nodes[id].heard; got != "" {
				t.Errorf("node %d heard %q", id, got)
			}
		}
		if n := len(w.nodes[2].heard); n > 0 {
			t.Errorf("the publisher itself heard %d", n)
		}
		_, _, before := w.nodes[2].RPC.Traffic()
		w.nodes[3].kill()
		w.until("it is known to be down", func() bool { up, _ := w.nodes[2].Links.Linked(3); return !up })
		w.nodes[2].Broadcast(rpc.PublishMessage, []byte("lost"))
		if _, _, n := w.nodes[2].RPC.Traffic(); n <= before {
			t.Errorf("%d dropped, after %d", n, before)
		}
	})
}

func TestClientIDsAreOfTheirNode(t *testing.T) {
	bubble(t, func(w *world) {
		w.grow(3)
		for id := uint64(1); id <= 3; id++ {
			if got, want := w.nodes[id].FirstClientID(), (id-1)<<38; got != want {
				t.Errorf("ids of node %d begin after %d, want %d", id, got, want)
			}
		}
		for _, r := range []struct {
			client, node uint64
			remote       bool
		}{{2<<38 + 7, 3, true}, {1<<38 + 7, 2, false}, {9<<38 + 7, 0, false}} {
			if node, remote := w.nodes[2].NodeOfClient(r.client); node != r.node || remote != r.remote {
				t.Errorf("client %d: node %d, remote %v", r.client, node, remote)
			}
		}
	})
}

func TestTransferHoldsAgainstSpreading(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; shorter tests run the same goroutines")
	t.Parallel()
	bubble(t, func(w *world) {
		w.grow(3)
		must.OK(t, w.nodes[3].Transfer(w.t.Context(), 0, 2))
		time.Sleep(time.Minute)
		if leader, _, _ := w.nodes[1].partitions[0].Leader(); leader != 2 {
			t.Errorf("node %d leads, 2 was to", leader)
		}
		must.OK(t, w.nodes[1].Transfer(w.t.Context(), 0, 0))
		w.settled(3)
		if err := w.nodes[1].Transfer(w.t.Context(), 0, 9); err == nil {
			t.Error("transfer to a node that is not there")
		}
		if err := w.nodes[1].Transfer(w.t.Context(), 3, 1); err == nil {
			t.Error("transfer of a partition that is not there")
		}
		must.OK(t, w.nodes[1].Transfer(w.t.Context(), 2, 1)) // an operator's choice, which the next call takes back
		w.nodes[3].kill()
		w.until("it is seen to be down", func() bool { up, _ := w.nodes[1].Links.Linked(3); return !up })
		began := time.Now()
		if err := w.nodes[1].Transfer(w.t.Context(), 2, 0); err == nil || !strings.Contains(err.Error(), meta.FormatID(3)) {
			t.Errorf("transfer to the one that should lead, and is down: %v", err)
		}
		if d := time.Since(began); d > time.Second {
			t.Errorf("it took %v", d)
		}
		must.OK(t, w.nodes[3].start())
		w.settled(3)
	})
}

// A node that is stopped normally first hands over all its leaderships, so the others need no election time-out.
func TestHandOver(t *testing.T) {
	bubble(t, func(w *world) {
		w.grow(3)
		for id := uint64(1); id <= 3; id++ {
			n := w.nodes[id]
			ctx, cancel := context.WithTimeout(w.t.Context(), 3*time.Second)
			began := time.Now()
			n.HandOver(ctx)
			cancel()
			if took := time.Since(began); took > time.Second {
				t.Errorf("handing over took %v", took)
			}
			for i := range partitions {
				if leader, _, known := n.partitions[i].Leader(); leader == id || !known {
					t.Errorf("partition %d is led by %d after the hand-over by %d", i, leader, id)
				}
			}
			n.kill()
			began = time.Now()
			if _, err := w.nodes[id%3+1].write(int(id-1), "at once"); err != nil || time.Since(began) > 200*time.Millisecond {
				t.Errorf("the write after it took %v, %v", time.Since(began), err)
			}
			must.OK(t, n.start())
			w.settled(3)
		}
	})
}

// The last node of a cluster to stop leads nothing any more, and no other node can lead. So it need not wait.
func TestLastNodeStopsAtOnce(t *testing.T) {
	bubble(t, func(w *world) {
		w.grow(3)
		w.nodes[1].kill()
		w.nodes[2].kill()
		w.until("node 3 has no leader", func() bool { _, _, known := w.nodes[3].partitions[0].Leader(); return !known })
		began := time.Now()
		w.nodes[3].HandOver(w.t.Context())
		if d := time.Since(began); d > 0 {
			t.Errorf("it waited for %v", d)
		}
	})
}

func TestLoneNodeHasNobodyToHandOverTo(t *testing.T) {
	bubble(t, func(w *world) {
		must.OK(t, w.node(1).begin())
		began := time.Now()
		w.nodes[1].HandOver(w.t.Context())
		if took := time.Since(began); took > 0 {
			t.Errorf("it took %v", took)
		}
	})
}

func TestStatus(t *testing.T) {
	bubble(t, func(w *world) {
		w.grow(3)
		if _, err := w.nodes[2].write(1, "word"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		w.nodes[3].kill()
		w.until("it is known to be down", func() bool { up, _ := w.nodes[2].Links.Linked(3); return !up })
		s := w.nodes[2].Status(w.t.Context())
		if s.Cluster != "cluster-1" || len(s.Nodes) != 3 || len(s.Groups) != partitions+1 {
			t.Fatalf("%+v", s)
		}
		for _, n := range s.Nodes {
			up := n.ID != 3
			if n.Self != (n.ID == 2) || n.Linked != up || n.Answered != up || n.Phase != meta.Member {
				t.Errorf("%+v", n)
			}
			for _, r := range n.Replicas {
				if !r.Member || !r.Voter || up && r.Behind > 1 {
					t.Errorf("node %d: %+v", n.ID, r)
				}
			}
		}
		if s.Groups[2].Leader != 2 || !s.Nodes[1].Replicas[2].Leads {
			t.Errorf("partition 1: %+v", s.Groups[2])
		}
	})
}

// A joining node that dies at any step does not begin its own cluster, and joins when it is started again.
func TestJoinerMayDieAnywhere(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	for step := 0; step < 12; step++ {
		bubble(t, func(w *world) {
			must.OK(t, w.node(1).begin())
			n := w.node(2)
			n.cluster = "cluster-1"
			found := &cluster.Peers{Cluster: "cluster-1", Partitions: partitions, Nodes: slices.Clone(w.nodes[1].Meta.State().Nodes())}
			must.OK(t, cluster.SavePeers(n.disk, dir, found))
			started := make(chan error, 1)
			go func() { started <- n.start(w.nodes[1].addr) }()
			time.Sleep(time.Duration(step*step*3+1) * time.Millisecond)
			synctest.Wait()
			n.kill()
			<-started
			n.disk = n.disk.Crash(rng)
			must.OK(t, n.start(w.nodes[1].addr))
			w.settled(2)
			if s := w.nodes[2].Meta.State(); s.Cluster() != "cluster-1" {
				t.Errorf("it is in cluster %s", s.Cluster())
			}
		})
	}
}

func TestDirectoryPutTogetherIsRefused(t *testing.T) {
	m := newDataDir(t)
	must.OK(t, cluster.SavePeers(m, dir, peers("another", "h:1")))
	_, err := cluster.New(cluster.Options{Node: 1, Cluster: "c1", FS: vfs.FS(m), Dir: dir})
	if err == nil || !strings.Contains(err.Error(), "another") || !strings.Contains(err.Error(), "c1") {
		t.Errorf("%v", err)
	}
}

// Nodes that were cut off from the others are members again once they are reconnected.
func TestCutOffNodeStaysAMember(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; shorter tests run the same goroutines")
	t.Parallel()
	bubble(t, func(w *world) {
		w.grow(3)
		ws := w.write(1, 2)
		for _, id := range []uint64{1, 2} {
			w.network.Cut(w.nodes[3].addr, w.nodes[id].addr)
		}
		time.Sleep(10 * time.Second)
		w.network.HealAll()
		w.settled(3)
		ws.end(1, 2, 3)
	})
}
