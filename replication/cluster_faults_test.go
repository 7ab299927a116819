package replication_test

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/raftshim"
	"github.com/millrace-io/millrace/replication/rafttest"
	"github.com/millrace-io/millrace/storage/vfs"
)

var (
	faultSeed  = flag.Uint64("fault-seed", 1, "first seed of TestStoresFailAndMessagesAreLate")
	faultSeeds = flag.Uint64("fault-seeds", 1, "how many seeds it plays")
)

// faultyGroup is a group on disks whose store calls can fail, and whose messages can be late.
type faultyGroup struct {
	*group
	faults map[uint64]*rafttest.Injector // by node
	intact map[uint64]replication.Stores // the stores without faults
}

func newFaultyGroup(t *testing.T, voters uint64, reads replication.Reads) *faultyGroup {
	g := &faultyGroup{
		group:  &group{t: t, cut: make(map[[2]uint64]bool), reads: reads},
		faults: map[uint64]*rafttest.Injector{}, intact: map[uint64]replication.Stores{},
	}
	for node := uint64(1); node <= voters; node++ {
		g.faults[node] = new(rafttest.Injector)
	}
	g.transport = func(to *raft.InmemTransport) raftshim.Transport {
		node, _ := raftshim.NodeOf(raft.ServerID(to.LocalAddr()))
		return g.faults[node].Transport(to)
	}
	g.delay = func(from uint64, body []byte) time.Duration {
		if g.faults[from].Strikes(ownMessage(body[0])) {
			return rafttest.Delay()
		}
		return 0
	}
	for node := uint64(1); node <= voters; node++ {
		disk, stores := g.openStores(node, vfs.NewMem())
		g.joinOn(node, stores).disk = disk
	}
	return g
}

// ownMessage is the fault that delays one of the messages in group_messages.go.
func ownMessage(kind byte) rafttest.Fault { return rafttest.Fault("message " + string(kind)) }

func (g *faultyGroup) openStores(node uint64, fs vfs.FS) (*diskStores, replication.Stores) {
	disk, stores := openDiskStores(g.t, fs)
	disk.snapshots.Prefer(true)
	g.intact[node] = stores
	return disk, g.faults[node].Stores(stores)
}

func (g *faultyGroup) restart(m *member) *member {
	m.end()
	g.faults[m.node].Heal()
	disk, stores := g.openStores(m.node, m.disk.fs.(*vfs.Mem).KillProcess())
	m = g.startNode(m.node, m.Origin.Boot+1, stores)
	m.disk = disk
	return m
}

// Each store call fails, and each type of message is late, while the members and the leader change.
// No acknowledged write is lost, no read is stale, each replica uses the configuration that it has
// stored, and all of them recover.
func TestStoresFailAndMessagesAreLate(t *testing.T) {
	faults := slices.Concat(rafttest.Writes, rafttest.Reads, rafttest.Messages)
	for _, kind := range []byte("LPAIC") {
		faults = append(faults, ownMessage(kind))
	}
	for _, fault := range faults {
		t.Run(string(fault), func(t *testing.T) {
			if fault != rafttest.StoreConfiguration && fault != rafttest.InstallSnapshot {
				suite.Heavy(t, suite.NoRace, "slow with -race; two of the faults run the same goroutines")
			}
			for seed := *faultSeed; seed < *faultSeed+*faultSeeds && !t.Failed(); seed++ {
				t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { inBubble(t, func(t *testing.T) { searchFault(t, fault, seed) }) })
			}
		})
	}
}

// faultSearch is one seed of TestStoresFailAndMessagesAreLate.
type faultSearch struct {
	*faultyGroup
	rng     *rand.Rand
	calls   sync.WaitGroup // of the operator
	clients writers
	longest int // the highest length in a reply; guarded by clients.mu
}

func searchFault(t *testing.T, fault rafttest.Fault, seed uint64) {
	t.Cleanup(func() { time.Sleep(2 * rafttest.MaxDelay) })
	s := &faultSearch{
		faultyGroup: newFaultyGroup(t, 4, []replication.Reads{replication.ReadsLinearizable, replication.ReadsLease}[seed%2]),
		rng:         rand.New(rand.NewPCG(seed, 1)), clients: writers{stop: make(chan struct{}), pushed: map[string]bool{}},
	}
	for node := range s.faults {
		s.clients.wg.Go(func() { s.runClient(node) })
	}
	endClients := sync.OnceFunc(s.clients.end)
	defer endClients()
	events := []func(){s.transferLeadership, s.deposeLeader, s.leaveFollowerBehind}
	cycle := 2 * len(events)
	for round, hits := 0, 0; round < cycle || hits == 0; round++ {
		if round == 100 {
			t.Fatal("the fault never struck")
		}
		// The odds repeat with each cycle. If they kept falling, a rare call could escape the fault in all rounds.
		for _, m := range s.nodes {
			s.faults[m.node].Inject(fault, 1+s.rng.IntN(3), 1+s.rng.IntN(1+round%cycle))
		}
		s.changeMembers(s.awaitLeader())
		s.pause(300 * time.Millisecond)
		events[round%len(events)]()
		s.pause(2 * time.Second)
		for _, in := range s.faults {
			hits += in.Hits()
		}
	}
	for _, in := range s.faults {
		in.Heal()
	}
	s.pause(rafttest.MaxDelay)
	endClients()
	s.checkRecovery()
}

// runClient writes and reads through a node. Each reply must reflect all earlier ones.
func (s *faultSearch) runClient(node uint64) {
	for i := 0; ; i++ {
		select {
		case <-s.clients.stop:
			return
		case <-time.After(rand.N(200 * time.Millisecond)):
		}
		s.mu.Lock()
		m := s.find(node)
		s.mu.Unlock()
		if !m.opened.Load() {
			continue
		}
		s.clients.mu.Lock()
		least := s.longest
		s.clients.mu.Unlock()
		kind, args := replication.Read, []string{"LEN", "l"}
		if i%2 == 0 {
			kind, args = replication.Change, []string{"PUSH", "l", fmt.Sprintf("n%d-%06d", node, i)}
			least++
		}
		select {
		case reply := <-m.submit(kind, args...).reply:
			s.checkReply(args, reply, least)
		case <-time.After(2 * time.Second):
		}
	}
}

func (s *faultSearch) checkReply(args []string, reply string, least int) {
	var length int
	if _, err := fmt.Sscanf(reply, ":%d", &length); err != nil {
		return // rejected, or uncertain
	}
	if length < least {
		s.t.Errorf("%v returned %d, want at least %d", args, length, least)
	}
	s.clients.mu.Lock()
	defer s.clients.mu.Unlock()
	s.longest = max(s.longest, length)
	if args[0] == "PUSH" {
		s.clients.pushed[args[2]] = true
	}
}

// pause sleeps for at least half of the limit. It then restarts the replicas that have stopped at a
// failed read, and checks all.
func (s *faultSearch) pause(limit time.Duration) {
	time.Sleep(limit/2 + time.Duration(s.rng.Int64N(int64(limit/2))))
	for _, m := range s.nodes {
		err := rafttest.CheckMembers(m.Partition, s.intact[m.node])
		if len(m.fatal) > 0 {
			err = <-m.fatal
		}
		if errors.Is(err, rafttest.ErrRead) {
			s.restart(m)
			continue
		}
		must.OK(s.t, err)
	}
}

func (s *faultSearch) awaitLeader() *member {
	for range 200 {
		if i := slices.IndexFunc(s.nodes, (*member).Leads); i >= 0 {
			return s.nodes[i]
		}
		s.pause(300 * time.Millisecond)
	}
	s.t.Fatal("no leader")
	return nil
}

func (s *faultSearch) anyOther(m *member) *member { return s.others(m)[s.rng.IntN(len(s.nodes)-1)] }

// changeMembers begins a random change, which may fail.
func (s *faultSearch) changeMembers(l *member) {
	node := s.anyOther(l).node
	members, err := l.Members()
	must.OK(s.t, err)
	change := l.AddLearner
	switch i := slices.IndexFunc(members, func(m replication.Member) bool { return m.Node == node }); {
	case i < 0:
	case s.rng.IntN(8) == 0:
		change = l.Remove
	case members[i].Voter && s.rng.IntN(2) == 0:
		change = l.Demote
	default:
		change = l.Promote
	}
	s.calls.Go(func() { _ = change(node) })
}

func (s *faultSearch) transferLeadership() {
	for range 3 {
		l := s.awaitLeader()
		to := s.anyOther(l).node
		s.calls.Go(func() { _ = l.TransferTo(to) })
		s.pause(700 * time.Millisecond)
	}
}

// deposeLeader leaves the leader with an uncommitted change, which its successor must replace.
func (s *faultSearch) deposeLeader() {
	l := s.awaitLeader()
	s.isolate(l, true)
	s.changeMembers(l)
	s.pause(3 * time.Second)
	s.isolate(s.find(l.node), false)
}

// leaveFollowerBehind makes a follower need a snapshot, and changes the leader while it is sent.
func (s *faultSearch) leaveFollowerBehind() {
	l := s.awaitLeader()
	behind := s.anyOther(l)
	s.isolate(behind, true)
	s.changeMembers(l)
	for range 2 {
		s.pause(time.Second)
		for _, m := range s.others(behind) {
			s.calls.Go(func() { _, _ = m.Snapshot() })
		}
	}
	s.pause(100 * time.Millisecond)
	s.isolate(s.find(behind.node), false)
	s.pause(100 * time.Millisecond)
	s.transferLeadership()
}

// checkRecovery makes all nodes voters, and checks that each has all data and accepts a write.
func (s *faultSearch) checkRecovery() {
	time.Sleep(15 * time.Second) // Raft's backoff is up to 10 s
	s.calls.Wait()
	for _, m := range s.nodes {
		must.OK(s.t, s.awaitLeader().Promote(m.node))
	}
	s.pause(2 * time.Second)
	for i, m := range s.nodes {
		m.submit(replication.Change, "PUSH", "after", "v").want(s.t, fmt.Sprintf(":%d\r\n", i+1))
	}
	s.clients.check(s.t, s.converged("l"))
}
