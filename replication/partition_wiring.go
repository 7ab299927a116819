package replication

import (
	"fmt"
	"io"
	"math/rand/v2"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication/raftshim"
	"github.com/millrace-io/millrace/resp/wire"
)

// connect injects into each component the other components and the options that it uses.
func (p *Partition) connect() {
	p.Sessions, p.Follower = &Sessions{p: p}, &Follower{p}
	p.applier.p, p.timeouts.p, p.leadership.p, p.standalone.p = p, p, p, p
	p.skipper = skipper{p: p, bound: readBound{p: p}, votes: map[uint64]skipVote{}}
	p.group = group{id: p.ID, self: p.Origin.Node, term: &p.term, send: p.Send, stopped: p.ending, changing: syncx.NewMutex()}
	p.group.links.Init()
	p.term.self, p.term.begun = p.Origin.Node, syncx.NewSignal()
	p.transfer.proposing = syncx.NewMutex()
	p.transfer.attempt = make(chan struct{}, 1)
	p.leaderCheck = leaderCheck{
		group: &p.group, solo: p.Solo != nil, applied: p.Applied, readsFrom: p.ReadsFrom,
		elapsed: p.Elapsed, electionTimeout: p.ElectionTimeout, stop: p.stop,
	}
	p.leaderCheck.quorumCheck.Init()
	p.space = logSpace{refuse: p.Refuse, refuseSnapshot: p.RefuseSnapshot, logger: p.Logger, group: &p.group, transfer: p.TransferTo, wake: p.proposer.wake}

	p.outbox.origin, p.outbox.last, p.outbox.batches = p.Origin, p.Before.last, p.Before.batches
	p.queue.bell, p.queue.flush = newBell(), p.Flush
	if p.Solo != nil {
		p.queue.bell = p.Solo.bell
	}
	p.round = &RoundMember{rounds: p.Rounds, bell: p.queue.bell}
	p.proposer = proposer{
		giveUp: p.GiveUp, readOnly: p.readOnly, loads: p.Loads, follows: &p.follows, tooLarge: p.TooLarge, send: p.Send, flush: p.Flush,
		maxGrowth: p.MaxGrowth, restrict: p.Restrict, preamble: p.Preamble,
		queue: &p.queue, outbox: &p.outbox, readIndexer: &p.readIndexer, reader: &p.reader, maintenance: &p.maintenance, waits: &p.waits, state: &p.state,
		group: &p.group, term: &p.term, space: &p.space, transfer: &p.transfer, round: p.round, early: p.applier.applyEarly, freed: syncx.NewSignal(),
	}

	p.waits.init(hostOfWaits{p})
	p.reader = reader{state: &p.state, waits: &p.waits, emit: p.emit, returned: p.Returned, flush: p.Flush, pacer: p.Pacer, long: make(chan struct{}, maxLongReads)}
	p.readIndexer = readIndexer{
		reader: &p.reader, leaderCheck: &p.leaderCheck, outbox: &p.outbox, queue: &p.queue, maintenance: &p.maintenance,
		comparison: &p.comparison, ready: &p.ready, follows: &p.follows, poke: syncx.NewSignal(), last: rand.Uint64() / 2,
	}

	p.maintenance = maintenance{state: &p.state, term: &p.term, queue: &p.queue, poke: syncx.NewSignal()}
	p.comparison = comparison{
		pacer: p.Pacer,
		every: p.CompareEvery, program: p.Program, send: p.Send, logger: p.Logger, skipper: &p.skipper, divergence: divergence{file: p.Diverged},
		group: &p.group, queue: &p.queue, state: &p.state, ready: &p.ready, snapshot: p.Snapshot, stores: &p.stores, transfer: p.TransferTo,
		quarantine: quarantine{whole: p.Whole, fatal: p.Fatal}, barrier: p.readIndexer.barrier, work: &p.watched, stop: p.stop, ending: p.ending, poke: syncx.NewSignal(),
	}
}

// newShim returns the shim between Raft and a transport. The partition's stores must be set.
func (p *Partition) newShim(to raftshim.Transport) *raftshim.Shim {
	return raftshim.New(to, hostOfShim{p}, raftshim.Options{
		Node: p.Origin.Node, Partition: uint32(p.ID), ElectionTimeout: p.ElectionTimeout,
		Log: p.stores.Log, Stable: p.stores.Stable, Snapshots: p.stores.Snapshots,
		Links: &p.group.links, QuorumCheck: &p.leaderCheck.quorumCheck,
		Logger: p.Logger, Wall: p.Wall, StoredCommit: p.Follower.kept, Stored: p.proposer.stored, Supply: p.Supply,
		Fatal: func(err error) { p.Fatal(fmt.Errorf("partition %s: %w", p.ID, err)) },
	})
}

// hostOfShim implements raftshim.Replica.
type hostOfShim struct{ p *Partition }

func (h hostOfShim) Opened() bool                    { return h.p.group.opened.Load() }
func (h hostOfShim) Servers() ([]raft.Server, error) { return h.p.group.servers() }
func (h hostOfShim) Voters() []uint64                { return votersOf(h.p.group.committed()) }
func (h hostOfShim) Leads(node, term uint64) bool    { return h.p.group.leads(node, term) }
func (h hostOfShim) Admit(rpc raft.RPC) bool         { return h.p.space.admit(rpc) }
func (h hostOfShim) Differs() bool                   { return h.p.comparison.differs() }
func (h hostOfShim) AwaitsSnapshot() bool            { return h.p.comparison.awaitsSnapshot() }
func (h hostOfShim) Diverged() bool                  { return h.p.comparison.divergence.is.Load() }
func (h hostOfShim) Electable() bool                 { return h.p.comparison.electable() }
func (h hostOfShim) RevokeLease(term uint64)         { h.p.leaderCheck.lease.revoke(term) }
func (h hostOfShim) RequestSnapshot(index uint64)    { h.p.comparison.requestSnapshot(index) }

func (h hostOfShim) MissingFrom(snapshot io.Reader, size int64) bool {
	return h.p.missingFrom(snapshot, size)
}

// hostOfWaits adapts a Partition to waitsHost.
type hostOfWaits struct{ *Partition }

func (w hostOfWaits) now() int64 { return w.state.clock.Now() }

// mayPoll implements waitsHost. The state is stale until the partition is ready, and the node may have paused changes.
func (w hostOfWaits) mayPoll() bool { return w.ready.Load() && (w.Held == nil || !w.Held()) }

func (w hostOfWaits) has(k blocking.Key) blocking.Wake { return w.state.has(k) }

func (w hostOfWaits) RLock()   { w.state.mu.RLock() }
func (w hostOfWaits) RUnlock() { w.state.mu.RUnlock() }

func (w hostOfWaits) pollLocked(r *Request, out []byte) ([]byte, *blocking.Wait, ReadOutcome) {
	now := w.state.now()
	if w.state.torn && r.waiter.Job != nil {
		return wire.AppendError(out, tornError), nil, ReadDone
	}
	if w.state.torn || w.state.misrouted(r) || r.logged() && !w.state.quiet(r, now) {
		return out, nil, ReadExpired
	}
	// The read may record data that maintenance must log, such as a consumer's last-seen time, and nothing else may schedule
	// maintenance for a long time.
	defer w.maintenance.reschedule()
	return w.state.machine.Read(r, now, w.Follows(), out)
}

func (w hostOfWaits) pollLong(r *Request) []byte {
	view := w.state.viewFor(r)
	if view == nil {
		return nil
	}
	return view.Read(r, w.state.clock.Now(), nil)
}

func (w hostOfWaits) returned(r *Request) { w.Returned(r) }

func (w hostOfWaits) flush() { w.Flush() }
