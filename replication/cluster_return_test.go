package replication_test

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/raftshim"
	"github.com/millrace-io/millrace/storage/vfs"
)

var (
	returnSeed  = flag.Uint64("return-seed", 1, "first seed of TestLeaderDiesWhenANodeIsJustBack")
	returnSeeds = flag.Uint64("return-seeds", 10, "how many seeds it plays")
)

// succeedIn is how soon a majority must elect a leader after the previous one has died.
const succeedIn = 5 * time.Second

// The leader dies just after another node has rejoined a busy group. The two survivors are a majority and must recover on their own,
// even if only the rejoined node has the leader's last write.
func TestLeaderDiesWhenANodeIsJustBack(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; TestDisksStallAndLinksBreak runs the same goroutines")
	for i := range *returnSeeds {
		seed := *returnSeed + i
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { inBubble(t, func(t *testing.T) { leadersDie(t, seed) }) })
	}
}

func leadersDie(t *testing.T, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 1))
	g := &group{t: t, cut: make(map[[2]uint64]bool)}
	slow := new(slowNode)
	g.transport = func(to *raft.InmemTransport) raftshim.Transport { return &busyTransport{to, g, slow} }
	g.joinOnDisks(3)
	for range 5 {
		l := g.leader()
		two := g.others(l)
		back, third := two[0], two[1]
		g.die(back)
		for range 2 { // back misses two terms, so it asks for votes in an old one
			if err := l.TransferTo(third.node); err == nil {
				l, third = third, l
			}
			time.Sleep(time.Second)
		}
		slow.address.Store(back.transport.LocalAddr())
		for kind, delay := range slow.delays() {
			delay.Store(rng.Int64N(int64(kind+1) * int64(3*time.Second)))
		}
		deaf := back.node // it receives no commit notifications
		g.tamper(func(_, to uint64, _ []byte) int {
			if to == deaf {
				return 0
			}
			return 1
		})
		back = g.revive(back)
		time.Sleep(time.Duration(rng.Int64N(int64(20 * time.Second))))
		for _, delay := range slow.delays() {
			delay.Store(0)
		}
		g.tamper(nil)
		g.link([2]uint64{l.node, third.node}, false) // what is written now is not on all nodes
		g.leader().submit(replication.Change, "PUSH", "l", "v")
		time.Sleep(time.Second)
		dead := g.leader()
		if dead == back {
			dead = l
		}
		g.die(dead)
		time.Sleep(succeedIn)
		for _, m := range g.others(dead) {
			if leader, _, _ := m.Leader(); leader == 0 || leader == dead.node {
				t.Fatalf("node %d died, and %v later node %d takes node %d for the leader", dead.node, succeedIn, m.node, leader)
			}
		}
		g.link([2]uint64{l.node, third.node}, true)
		g.revive(dead)
		g.converged("l")
	}
}

// die stops a node, and the others detect it.
func (g *group) die(m *member) {
	g.isolate(m, true)
	m.end()
}

// revive restarts a node that has died.
func (g *group) revive(m *member) *member {
	m = g.startOn(m.node, m.disk.fs.(*vfs.Mem).KillProcess())
	g.isolate(m, false)
	return m
}

// busyTransport simulates a peer on a busy machine: Raft's messages to that peer and their responses are delayed. Like the mesh, it
// delivers heartbeats ahead of all other messages.
type busyTransport struct {
	*raft.InmemTransport
	g    *group
	slow *slowNode
}

// slowNode is the node that is busy, and how long messages of each kind take.
type slowNode struct {
	address                 atomic.Value
	answers, beats, entries atomic.Int64
	handlers                sync.Map // of heartbeats, by address
}

func (s *slowNode) delays() []*atomic.Int64 {
	return []*atomic.Int64{&s.answers, &s.beats, &s.entries}
}

func (b *busyTransport) wait(to raft.ServerAddress, delay *atomic.Int64) {
	if busy := b.slow.address.Load(); busy == to || busy == b.LocalAddr() {
		time.Sleep(time.Duration(delay.Load()))
	}
}

func (b *busyTransport) SetHeartbeatHandler(handle func(raft.RPC)) {
	b.slow.handlers.Store(b.LocalAddr(), handle)
}

func (b *busyTransport) AppendEntries(id raft.ServerID, to raft.ServerAddress, r *raft.AppendEntriesRequest, answer *raft.AppendEntriesResponse) error {
	if r.PrevLogEntry > 0 || len(r.Entries) > 0 {
		b.wait(to, &b.slow.entries)
		return b.InmemTransport.AppendEntries(id, to, r, answer)
	}
	b.wait(to, &b.slow.beats)
	known, _ := b.slow.handlers.Load(to)
	handle, _ := known.(func(raft.RPC))
	if !b.g.reaches(b.LocalAddr(), to) || handle == nil {
		return errors.New("no link")
	}
	answers := make(chan raft.RPCResponse, 1)
	handle(raft.RPC{Command: r, RespChan: answers})
	select {
	case a := <-answers:
		*answer = *a.Response.(*raft.AppendEntriesResponse)
		return a.Error
	case <-time.After(time.Second):
		return errors.New("no answer")
	}
}

func (b *busyTransport) RequestPreVote(id raft.ServerID, to raft.ServerAddress, r *raft.RequestPreVoteRequest, answer *raft.RequestPreVoteResponse) error {
	err := b.InmemTransport.RequestPreVote(id, to, r, answer)
	b.wait(to, &b.slow.answers)
	return err
}

// reaches reports whether there is a link between two nodes.
func (g *group) reaches(from, to raft.ServerAddress) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	for link, cut := range g.cut {
		if cut && replication.ServerID(link[0]) == raft.ServerID(from) && replication.ServerID(link[1]) == raft.ServerID(to) {
			return false
		}
	}
	return true
}
