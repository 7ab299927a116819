package raftshim_test

import (
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/goleak"

	"github.com/millrace-io/millrace/replication/raftshim"
	"github.com/millrace-io/millrace/replication/raftstore"
	"github.com/millrace-io/millrace/storage/log"
	"github.com/millrace-io/millrace/storage/snapshot"
	"github.com/millrace-io/millrace/storage/vfs"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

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
	snapshots := raftstore.NewSnapshots(store, p.log)
	p.snapshots = snapshots
	p.stable.Stable = raftstore.NewStable(p.log)
	o := raftshim.Options{
		Node: 1, ElectionTimeout: electionTimeout, Links: new(raftshim.Links), QuorumCheck: new(raftshim.QuorumCheck),
		Log: raftstore.NewLog(snapshots), Stable: &p.stable, Snapshots: snapshots, StoredCommit: p.committed.Load,
		Logger: slog.New(slog.DiscardHandler), Wall: time.Now, Fatal: func(err error) { t.Error(err) },
	}
	o.Links.Init()
	o.QuorumCheck.Init()
	members := raft.EncodeConfiguration(raft.Configuration{Servers: servers})
	must(o.Log.StoreLog(&raft.Log{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: members}))

	conf := raft.DefaultConfig()
	conf.LocalID, conf.LogOutput = "1", io.Discard
	conf.HeartbeatTimeout, conf.ElectionTimeout = electionTimeout, electionTimeout
	conf.NoSnapshotRestoreOnStart = true
	conf.LeaderLeaseTimeout = electionTimeout - raftshim.HurryBy
	p.shim = raftshim.New(transport, p, o)
	p.raft, err = raft.NewRaft(conf, new(stateless), p.shim.LogStore(), p.shim.StableStore(), p.shim.SnapshotStore(snapshots), p.shim)
	must(err)
	p.shim.Attach(p.raft)
	p.opened.Store(true)
	p.loops.Go(func() { p.shim.Run(time.Now()) })
	p.loops.Go(p.shim.RunFailover)
	must(p.shim.CampaignIfSoleVoter())
	return p
}

// fillableStable is a stable store that cannot store a term while full is set.
type fillableStable struct {
	*raftstore.Stable
	full atomic.Bool
}

func (s *fillableStable) SetUint64(key []byte, value uint64) error {
	if s.full.Load() {
		return log.ErrNoSpace
	}
	return s.Stable.SetUint64(key, value)
}

// stateless is a state machine that accepts any snapshot.
type stateless struct{ raft.MockFSM }

func (*stateless) Restore(io.ReadCloser) error { return nil }

// bareReplica is Raft behind a shim, without a partition. It is healthy and never waits for a link.
type bareReplica struct {
	raft      *raft.Raft
	shim      *raftshim.Shim
	log       *log.Group
	stable    fillableStable
	snapshots raft.SnapshotStore
	servers   []raft.Server
	opened    atomic.Bool

	committed atomic.Uint64
	loops     sync.WaitGroup
}

func (p *bareReplica) Opened() bool                    { return p.opened.Load() }
func (p *bareReplica) Servers() ([]raft.Server, error) { return p.servers, nil }
func (*bareReplica) Voters() []uint64                  { return nil }
func (*bareReplica) Leads(_, _ uint64) bool            { return false }
func (*bareReplica) Admit(raft.RPC) bool               { return true }
func (*bareReplica) Differs() bool                     { return false }
func (*bareReplica) AwaitsSnapshot() bool              { return false }
func (*bareReplica) MissingFrom(io.Reader, int64) bool { return false }
func (*bareReplica) Diverged() bool                    { return false }
func (*bareReplica) RevokeLease(uint64)                {}
func (*bareReplica) RequestSnapshot(uint64)            {}
func (*bareReplica) Electable() bool                   { return true }

func (p *bareReplica) stop() error {
	defer p.loops.Wait()
	return p.shim.Shutdown()
}
