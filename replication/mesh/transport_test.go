package mesh_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/replication/mesh/meshtest"
)

func TestGroupsElectAndReplicate(t *testing.T) {
	t.Parallel()
	both(t, func(t *testing.T, c *cluster) {
		c.linked(3, nil)
		for _, number := range []uint32{0, 7} {
			members := c.group(number, []uint64{1, 2, 3}, 1, 2, 3)
			leader(t, members)
			replicate(t, members, 0, 50)
			same(t, members, 50)
		}
	})
}

// A group that is not open on one node yet does not disturb the other nodes. Once it is open the node takes part.
func TestGroupOpensLater(t *testing.T) {
	t.Parallel()
	both(t, func(t *testing.T, c *cluster) {
		c.linked(3, nil)
		all := []uint64{1, 2, 3}
		members := c.group(4, all, 1, 2)
		replicate(t, members, 0, 10)
		members[3] = c.group(4, all, 3)[3]
		same(t, members, 10)
	})
}

func TestLeaderCutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := meshtest.New()
		c := newCluster(t, network)
		c.linked(3, nil)
		members := c.group(1, []uint64{1, 2, 3}, 1, 2, 3)
		replicate(t, members, 0, 10)
		for range 5 {
			old := leader(t, members)
			for id := range members {
				if id != old {
					network.Cut(fmt.Sprintf("node%d", old), fmt.Sprintf("node%d", id))
				}
			}
			began := time.Now()
			waittest.Until(t, "another leads", func() bool {
				return leader(t, members) != old
			})
			if d := time.Since(began); d > 10*time.Second {
				t.Errorf("another leads after %v", d)
			}
			count := len(members[leader(t, members)].state.all())
			replicate(t, members, count, count+10)
			network.HealAll()
			healed := time.Now()
			same(t, members, count+10)
			if d := time.Since(healed); d > 6*time.Second {
				t.Errorf("caught up after %v", d)
			}
		}
	})
}

// answer stands in for the Raft instance that consumes a transport, until ended is closed.
func answer(transport raft.Transport, ended <-chan struct{}, with func(raft.RPC)) {
	for {
		select {
		case rpc := <-transport.Consumer():
			with(rpc)
		case <-ended:
			return
		}
	}
}

// The other nodes' pools still have connections to a restarted node's old process. They must not cost a vote.
func TestVoteOverDeadConnection(t *testing.T) {
	both(t, func(t *testing.T, c *cluster) {
		c.linked(2, nil)
		one, two := c.nodes[1].Transport(1), c.nodes[2].Transport(1)
		ask := func() error {
			var answer raft.RequestVoteResponse
			return one.RequestVote("2", "2", &raft.RequestVoteRequest{Term: 5}, &answer)
		}
		grant := func(rpc raft.RPC) { rpc.Respond(&raft.RequestVoteResponse{Granted: true}, nil) }
		ended := make(chan struct{})
		go answer(two, ended, grant)
		if err := ask(); err != nil {
			t.Fatal(err)
		}
		c.nodes[2].stop()
		close(ended)
		c.start(c.options(2), nil)
		ended = make(chan struct{})
		defer close(ended)
		go answer(c.nodes[2].Transport(1), ended, grant)
		waittest.Until(t, "node 2 listens", func() bool {
			_, _, err := c.nodes[1].CallAddr(t.Context(), c.nodes[2].addr, kindEcho, nil)
			var remote *mesh.RemoteError
			return errors.As(err, &remote)
		})
		if err := ask(); err != nil {
			t.Error(err)
		}
	})
}

// A large snapshot arrives over a slow link, although that takes many times Raft's timeout. The leader's heartbeats continue
// meanwhile. The snapshot is compressed in transit.
func TestSnapshotOverSlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rate, commands = 1 << 20, 20
		network := meshtest.New()
		c := newCluster(t, network)
		c.linked(2, nil)
		members := c.group(1, []uint64{1}, 1)
		leader(t, members)
		noise := rand.NewChaCha8([32]byte{1})
		for range commands {
			command := make([]byte, rate) // half of it can be compressed
			noise.Read(command[:rate/2])
			if err := members[1].Apply(command, 0).Error(); err != nil {
				t.Fatal(err)
			}
		}
		if err := members[1].Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		network.Rate("node1", "node2", rate)
		members[2] = c.join(1, 2, nil)
		began := time.Now()
		if err := members[1].AddVoter("2", "2", 0, 0).Error(); err != nil {
			t.Fatal(err)
		}
		var lastContact time.Duration
		for len(members[2].state.all()) < commands {
			time.Sleep(10 * time.Millisecond)
			if at := members[2].LastContact(); !at.IsZero() {
				lastContact = max(lastContact, time.Since(at))
			}
			if time.Since(began) > 5*time.Minute || members[1].State() != raft.Leader {
				t.Fatalf("node 1 is %v after %v", members[1].State(), time.Since(began))
			}
		}
		if d := time.Since(began); d < commands/2*time.Second || d > commands*3/4*time.Second {
			t.Errorf("took %v", d)
		}
		if lastContact > time.Second {
			t.Errorf("no heartbeat for %v", lastContact)
		}
		for i, command := range members[1].state.all() {
			if !bytes.Equal(command, members[2].state.all()[i]) {
				t.Fatalf("command %d differs", i)
			}
		}
	})
}

// Entries whose transfer exceeds Raft's timeout still arrive, with and without a pipeline.
func TestLargeEntriesOverSlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := meshtest.New()
		c := newCluster(t, network)
		c.linked(2, nil)
		one, two := c.nodes[1].Transport(1), c.nodes[2].Transport(1)
		ended := make(chan struct{})
		defer close(ended)
		go answer(two, ended, func(rpc raft.RPC) { rpc.Respond(&raft.AppendEntriesResponse{Success: true}, nil) })
		const rate = 128 << 10
		network.Rate("node1", "node2", rate)
		req := &raft.AppendEntriesRequest{Term: 1, Entries: []*raft.Log{{Data: make([]byte, 20*rate)}}}
		var answer raft.AppendEntriesResponse
		if err := one.AppendEntries("2", "2", req, &answer); err != nil || !answer.Success {
			t.Errorf("%+v, %v", answer, err)
		}
		p, err := one.AppendEntriesPipeline("2", "2")
		if err != nil {
			t.Fatal(err)
		}
		defer p.Close()
		req.Entries[0].Data = req.Entries[0].Data[:15*rate] // a larger entry can't go through a pipeline
		for range 2 {
			if _, err := p.AppendEntries(req, &raft.AppendEntriesResponse{}); err != nil {
				t.Fatal(err)
			}
		}
		for range 2 {
			if f := <-p.Consumer(); f.Error() != nil || !f.Response().Success {
				t.Errorf("in a pipeline: %+v, %v", f.Response(), f.Error())
			}
		}
	})
}

// A large entry arrives intact. Entries that would make a request too large are left for the next
// request.
func TestLargeEntryArrivesWhole(t *testing.T) {
	for name, older := range map[string]bool{"in pieces": false, "on an older node": true} {
		t.Run(name, func(t *testing.T) {
			both(t, func(t *testing.T, c *cluster) {
				c.linked(2, func(_ uint64, m *mesh.Mesh) {
					if older {
						m.HandleCall(255, nil)
					}
				})
				one, two := c.nodes[1].Transport(1), c.nodes[2].Transport(1)
				large := make([]byte, 5<<20+3)
				rand.NewChaCha8([32]byte{1}).Read(large)
				got := make(chan []*raft.Log, 10)
				ended := make(chan struct{})
				defer close(ended)
				go answer(two, ended, func(rpc raft.RPC) {
					a := rpc.Command.(*raft.AppendEntriesRequest)
					err := two.Complete(a)
					got <- a.Entries
					rpc.Respond(&raft.AppendEntriesResponse{Success: true}, err)
				})
				entries := []*raft.Log{{Index: 1, Term: 3, Data: large}, {Index: 2, Term: 3, Data: large[:7<<18]}, {Index: 3, Term: 3, Data: large[1:]}}
				for i := 0; i < len(entries); {
					req := &raft.AppendEntriesRequest{RPCHeader: raft.RPCHeader{ID: []byte("1")}, Term: 3, Entries: entries[i:]}
					if err := one.AppendEntries("2", "2", req, new(raft.AppendEntriesResponse)); err != nil {
						t.Fatal(err)
					}
					sent := <-got
					if len(sent) != len(req.Entries) || len(sent) != 1 {
						t.Fatalf("%d entries arrived of %d", len(sent), len(req.Entries))
					}
					if sent[0].Index != entries[i].Index || !bytes.Equal(sent[0].Data, entries[i].Data) || len(sent[0].Extensions) > 0 {
						t.Errorf("entry %d arrived as %d, with %d bytes", entries[i].Index, sent[0].Index, len(sent[0].Data))
					}
					i += len(sent)
				}
			})
		})
	}
}

// The follower's main loop reads the snapshot, so a leader that dies halfway must not block that loop forever.
func TestSnapshotOfDeadLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := meshtest.New()
		c := newCluster(t, network)
		for id := uint64(1); id <= 2; id++ {
			c.start(c.options(id), nil)
		}
		one, two := c.nodes[1].Transport(1), c.nodes[2].Transport(1)
		body, feed := io.Pipe()
		sent := make(chan error, 1)
		go func() {
			var answer raft.InstallSnapshotResponse
			sent <- one.InstallSnapshot("2", "2", &raft.InstallSnapshotRequest{Size: 1 << 30}, &answer, body)
		}()
		go feed.Write(make([]byte, 1<<20))
		rpc := <-two.Consumer()
		network.Cut("node1", "node2")
		began := time.Now()
		if _, err := io.Copy(io.Discard, rpc.Reader); err == nil {
			t.Error("read to the end")
		}
		if d := time.Since(began); d > 10*time.Second {
			t.Errorf("ended after %v", d)
		}
		rpc.Respond(&raft.InstallSnapshotResponse{}, nil)
		c.nodes[1].stop()
		feed.Close()
		if err := <-sent; err == nil {
			t.Error("installed")
		}
	})
}

// Raft may send once more after it has stopped reading responses. That must not block.
func TestPipelineTakesMoreThanIsConsumed(t *testing.T) {
	both(t, func(t *testing.T, c *cluster) {
		for id := uint64(1); id <= 2; id++ {
			c.start(c.options(id), nil)
		}
		one, two := c.nodes[1].Transport(1), c.nodes[2].Transport(1)
		ended := make(chan struct{})
		defer close(ended)
		go answer(two, ended, func(rpc raft.RPC) { rpc.Respond(&raft.AppendEntriesResponse{}, nil) })
		p, err := one.AppendEntriesPipeline("2", "2")
		if err != nil {
			t.Fatal(err)
		}
		defer p.Close()
		for i := range uint64(10) {
			sent := make(chan error, 1)
			go func() {
				_, err := p.AppendEntries(&raft.AppendEntriesRequest{PrevLogEntry: i}, &raft.AppendEntriesResponse{})
				sent <- err
			}()
			select {
			case err := <-sent:
				if err != nil {
					t.Fatal(err)
				}
			case <-time.After(patience):
				t.Fatalf("request %d is stuck", i)
			}
		}
		for i := range uint64(10) {
			if f := <-p.Consumer(); f.Request().PrevLogEntry != i {
				t.Fatalf("answer %d is of request %d", i, f.Request().PrevLogEntry)
			}
		}
	})
}

// A request that the follower answered with an error is not retried: the result would be the same, and the entries may be large.
func TestRefusedAppendIsSentOnce(t *testing.T) {
	both(t, func(t *testing.T, c *cluster) {
		c.linked(2, nil)
		leads, follows := c.nodes[1].Transport(1), c.nodes[2].Transport(1)
		came, end := make(chan struct{}, 100), make(chan struct{})
		defer close(end)
		go answer(follows, end, func(rpc raft.RPC) {
			came <- struct{}{}
			rpc.Respond(&raft.AppendEntriesResponse{}, errors.New("MISCONF no room"))
		})
		request := &raft.AppendEntriesRequest{Term: 5, Entries: []*raft.Log{{Index: 1, Term: 5, Data: make([]byte, 1<<20)}}}
		for range 3 { // the first call dials
			err := leads.AppendEntries("2", "2", request, new(raft.AppendEntriesResponse))
			if err == nil || len(came) != 1 {
				t.Errorf("sent %d times, %v", len(came), err)
			}
			for len(came) > 0 {
				<-came
			}
		}
	})
}
