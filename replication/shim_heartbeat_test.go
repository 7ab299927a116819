package replication_test

import (
	"io"
	"log/slog"
	"reflect"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/replication/raftshim"
	"github.com/millrace-io/millrace/replication/raftstore"
	"github.com/millrace-io/millrace/storage/log"
	"github.com/millrace-io/millrace/storage/snapshot"
	"github.com/millrace-io/millrace/storage/vfs"
)

// byHand is a transport with a separate path for heartbeats, as network transports have.
type byHand struct {
	*raft.InmemTransport
	rpcs chan raft.RPC
	beat func(raft.RPC)
}

func newByHand() *byHand {
	_, t := raft.NewInmemTransport("1")
	return &byHand{InmemTransport: t, rpcs: make(chan raft.RPC)}
}

func (h *byHand) Consumer() <-chan raft.RPC               { return h.rpcs }
func (h *byHand) SetHeartbeatHandler(beat func(raft.RPC)) { h.beat = beat }

// call delivers a message to Raft on either path, and returns the response.
func (h *byHand) call(command any, send func(raft.RPC)) raft.RPCResponse {
	answer := make(chan raft.RPCResponse, 1)
	send(raft.RPC{Command: command, RespChan: answer})
	return <-answer
}

func (h *byHand) message(command any) raft.RPCResponse {
	return h.call(command, func(rpc raft.RPC) { h.rpcs <- rpc })
}

func (h *byHand) heartbeat(from string, term uint64) raft.RPCResponse {
	return h.call(&raft.AppendEntriesRequest{RPCHeader: header(from), Term: term}, h.beat)
}

func header(from string) raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(from), Addr: []byte(from)}
}

// openByHand opens one replica of a group of three. The test plays the other two.
func openByHand(t *testing.T, disk vfs.FS, transport raftshim.Transport, electionTimeout time.Duration) *bareReplica {
	t.Helper()
	return openAmong(t, []raft.Server{{ID: "1", Address: "1"}, {ID: "2", Address: "2"}, {ID: "3", Address: "3"}}, disk, transport, electionTimeout)
}

// openAmong is openByHand in a group with these servers.
func openAmong(t *testing.T, servers []raft.Server, disk vfs.FS, transport raftshim.Transport, electionTimeout time.Duration) *bareReplica {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	l, err := log.Open(disk, "/log", log.Options{SegmentBytes: log.MinSegmentBytes})
	must(err)
	t.Cleanup(func() { must(l.Close()) })
	store, err := snapshot.Open(disk, "/", 1)
	must(err)
	p := &bareReplica{servers: servers, log: l.Group(1)}
	snapshots, stable := raftstore.NewSnapshots(store, p.log), raftstore.NewStable(p.log)
	o := raftshim.Options{
		Node: 1, ElectionTimeout: electionTimeout, Links: new(raftshim.Links), QuorumCheck: new(raftshim.QuorumCheck),
		Log: raftstore.NewLog(snapshots), Stable: stable, Snapshots: snapshots, StoredCommit: func() uint64 { return 0 },
		Logger: slog.New(slog.DiscardHandler), Wall: time.Now, Fatal: func(err error) { t.Error(err) },
	}
	o.Links.Init()
	o.QuorumCheck.Init()
	members := raft.EncodeConfiguration(raft.Configuration{Servers: servers})
	must(o.Log.StoreLog(&raft.Log{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: members}))

	conf := raft.DefaultConfig()
	conf.LocalID, conf.LogOutput = "1", io.Discard
	conf.HeartbeatTimeout, conf.ElectionTimeout = electionTimeout, electionTimeout
	conf.LeaderLeaseTimeout = electionTimeout - raftshim.HurryBy
	p.shim = raftshim.New(transport, p, o)
	p.raft, err = raft.NewRaft(conf, new(raft.MockFSM), p.shim.LogStore(), stable, snapshots, p.shim)
	must(err)
	p.shim.Attach(p.raft)
	p.opened.Store(true)
	p.loops.Go(func() { p.shim.Run(time.Now()) })
	p.loops.Go(p.shim.RunFailover)
	stable.Started()
	must(p.shim.CampaignIfSoleVoter())
	return p
}

// bareReplica is Raft behind a shim, without a partition. It is healthy and never waits for a link.
type bareReplica struct {
	raft    *raft.Raft
	shim    *raftshim.Shim
	log     *log.Group
	servers []raft.Server
	opened  atomic.Bool
	loops   sync.WaitGroup
}

func (p *bareReplica) Opened() bool                    { return p.opened.Load() }
func (p *bareReplica) Servers() ([]raft.Server, error) { return p.servers, nil }
func (*bareReplica) Voters() []uint64                  { return nil }
func (*bareReplica) Leads(_, _ uint64) bool            { return false }
func (*bareReplica) Admit(raft.RPC) bool               { return true }
func (*bareReplica) Differs() bool                     { return false }
func (*bareReplica) AwaitsSnapshot() bool              { return false }
func (*bareReplica) Healthy() bool                     { return true }

func (p *bareReplica) stop() error {
	defer p.loops.Wait()
	return p.shim.Shutdown()
}

// A freshly started node does not know which leader it followed, and that leader may still serve reads under its lease. The node
// therefore grants no vote for the duration of a lease, except in a leadership transfer. Even then it does not vote in a term in which
// it may have voted before.
func TestNoVoteRightAfterAStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		transport := newByHand()
		const timeout = 10 * time.Second
		p := openByHand(t, vfs.NewMem(), transport, timeout)
		ask := func(term uint64, notes bool) bool {
			r := transport.message(&raft.RequestVoteRequest{RPCHeader: header("2"), Term: term, LastLogIndex: 1, LastLogTerm: 1, LeadershipTransfer: notes})
			return r.Response.(*raft.RequestVoteResponse).Granted
		}
		may := func(term uint64) (is bool, newest uint64) {
			r := transport.message(&raft.RequestPreVoteRequest{RPCHeader: header("2"), Term: term, LastLogIndex: 1, LastLogTerm: 1})
			answer := r.Response.(*raft.RequestPreVoteResponse)
			return answer.Granted, answer.Term
		}
		if is, _ := may(5); is || ask(5, false) {
			t.Error("a vote right after the start")
		}
		if !ask(6, true) {
			t.Error("no vote for whom the leader hands over to")
		}
		time.Sleep(timeout)
		is, newest := may(7)
		if is || newest <= 7 || ask(7, false) {
			t.Errorf("a vote in an old term; the newest is %d", newest)
		}
		if is, _ := may(newest + 1); !is || !ask(newest+1, false) {
			t.Error("no vote once the lease is over")
		}
		if err := p.stop(); err != nil {
			t.Error(err)
		}
	})
}

// A node receives a vote request for one term concurrently with a heartbeat of a later term. It must not revert to the earlier term,
// in which it would accept entries from an old leader.
func TestTermNeverFalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var slow atomic.Bool
		sync := make(chan struct{})
		disk := vfs.WithFaults(vfs.NewMem(), func(op vfs.Op) error {
			if slow.Load() && (op.Kind == vfs.OpDataSync || op.Kind == vfs.OpSync) {
				<-sync
			}
			return nil
		})
		transport := newByHand()
		p := openByHand(t, disk, transport, time.Hour)
		slow.Store(true)
		voted, heard := make(chan raft.RPCResponse, 1), make(chan raft.RPCResponse, 1)
		go func() {
			voted <- transport.message(&raft.RequestVoteRequest{RPCHeader: header("2"), Term: 5, LastLogIndex: 1, LastLogTerm: 1, LeadershipTransfer: true})
		}()
		synctest.Wait() // it is writing term 5
		go func() { heard <- transport.heartbeat("3", 7) }()
		synctest.Wait()
		slow.Store(false)
		close(sync)
		<-voted
		<-heard
		late := transport.message(&raft.AppendEntriesRequest{RPCHeader: header("2"), Term: 6, PrevLogEntry: 1, PrevLogTerm: 1,
			Entries: []*raft.Log{{Index: 2, Term: 6, Data: []byte("of a leader that is gone")}}})
		if a := late.Response.(*raft.AppendEntriesResponse); a.Success || a.Term != 7 {
			t.Errorf("an append of term 6 behind a heartbeat of term 7: %+v", a)
		}
		if err := p.stop(); err != nil {
			t.Error(err)
		}
		if got := p.log.State().Term; got != 7 {
			t.Errorf("term %d on disk", got)
		}
	})
}

// A crash between the two writes of a vote must not turn it into a vote for another candidate, whose log was
// never checked.
func TestVoteIsOneWrite(t *testing.T) {
	l, err := log.Open(vfs.NewMem(), "log", log.Options{SegmentBytes: log.MinSegmentBytes})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	g := l.Group(1)
	before := log.State{Term: 2, VoteTerm: 1, VoteFor: []byte("2")}
	if err := g.SetState(before); err != nil {
		t.Fatal(err)
	}
	s := raftstore.NewStable(g)
	for _, step := range []struct {
		key  string
		want log.State
	}{
		{"CurrentTerm", log.State{Term: 3, VoteTerm: 1, VoteFor: []byte("2")}},
		{"LastVoteTerm", log.State{Term: 3, VoteTerm: 1, VoteFor: []byte("2")}},
	} {
		if err := s.SetUint64([]byte(step.key), 3); err != nil {
			t.Fatal(err)
		}
		if got := g.State(); !reflect.DeepEqual(got, step.want) {
			t.Errorf("behind %s a crash leaves %+v", step.key, got)
		}
	}
	if err := s.Set([]byte("LastVoteCand"), []byte("3")); err != nil {
		t.Fatal(err)
	}
	if got := g.State(); !reflect.DeepEqual(got, log.State{Term: 3, VoteTerm: 3, VoteFor: []byte("3")}) {
		t.Errorf("the vote is %+v", got)
	}
}
