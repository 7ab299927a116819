package raftshim

import (
	"context"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/syncx"
)

// Transport is Raft's transport with the methods that a replica needs.
type Transport interface {
	raft.Transport
	raft.WithPreVote
}

// Replica is what the shim needs to know about its replica. Its methods are called concurrently.
type Replica interface {
	// Opened reports whether Raft has read the stores. It must be false until Attach has returned.
	Opened() bool
	// Servers returns the servers of the newest configuration.
	Servers() ([]raft.Server, error)
	// Voters returns the voters of the last committed configuration, in a new slice.
	Voters() []uint64
	// Leads reports whether this replica is the leader of node in the given term.
	Leads(node, term uint64) bool
	// Admit reports whether the log has space for a message. If not, it responds with an error.
	Admit(raft.RPC) bool
	// Diverged reports whether the state is wrong, and possibly its snapshots too.
	Diverged() bool
	// Differs reports whether the state has diverged or halted, so that a snapshot must replace it.
	Differs() bool
	// AwaitsSnapshot reports whether the leader has yet to take that snapshot.
	AwaitsSnapshot() bool
	// MissingFrom reads the start of a leader's snapshot, and reports whether that snapshot has a
	// different entry in place of one that this replica has applied.
	MissingFrom(snapshot io.Reader, size int64) bool
	// Electable reports whether the state allows this replica to campaign.
	Electable() bool
	// RevokeLease disables the leader's lease for the rest of a term.
	RevokeLease(term uint64)
	// RequestSnapshot asks a leader to take a snapshot that includes an entry. It does not block.
	RequestSnapshot(index uint64)
}

// Options configures a shim. Only Stored and Supply are optional.
type Options struct {
	Node            uint64 // this replica's node
	Partition       uint32 // determines the order in which replicas campaign
	ElectionTimeout time.Duration

	Log       raft.LogStore
	Stable    raft.StableStore
	Snapshots raft.SnapshotStore

	Links       *Links
	QuorumCheck *QuorumCheck

	Logger       *slog.Logger
	Wall         func() time.Time // the wall clock
	Fatal        func(error)      // stops the node
	StoredCommit func() uint64    // the commit index to store with new log entries

	// Stored is called after each write to the log, with its duration and a leader's round trip to a quorum.
	Stored func(took, roundTrip time.Duration)
	// Supply sends a node the files that the newest snapshot refers to, and returns its index.
	Supply func(ctx context.Context, node uint64) (uint64, error)
}

// Shim is the transport that Raft uses to reach the other replicas. It answers, rewrites or delays messages in the cases where
// hashicorp/raft alone would lose acknowledged writes or stop making progress. Each rule has its own file; admit defines their order.
// The shim also delivers the leader's commit notifications to Raft.
type Shim struct {
	Transport
	opts    Options
	replica Replica
	raft    *raft.Raft // set by Attach, so Raft's own goroutines must check replica.Opened first
	terms   termStore  // nil if the store does not implement it

	rpcs    chan raft.RPC           // messages for Raft
	commits chan commitNotification // holds the newest commit notification that Run has not received
	ended   chan struct{}           // closed when Raft accepts no more messages

	committed uint64 // the commit index that the log recorded before startup
	old       oldTerms
	laterTerm atomic.Uint64 // the term that last forced this replica to step down
	known     committedEntry
	inTurns   atomic.Pointer[time.Time] // until when the replicas stagger their elections to replace a leader

	stale         atomic.Pointer[chan struct{}] // not nil while Raft's cache is stale; closed by the reload
	installing    atomic.Bool                   // Raft is handling an InstallSnapshot request
	reloadDue     syncx.Signal
	forgotLeader  time.Time     // the startup or the last reload; only Run uses it
	transferredIn atomic.Uint64 // the term of the last accepted TimeoutNow

	// electing is locked while Raft handles a vote request or a TimeoutNow, and read-locked by the fast path of heartbeats.
	electing   sync.RWMutex
	slowBeats  chan raft.RPC // the other heartbeats, for Run
	wantedTerm atomic.Uint64 // the highest term that Raft has tried to store

	heartbeats heartbeats
	idle       idleAppends
	pipelines  sync.Map // EarlyAppender by *earlyPipeline
}

// New returns the shim between Raft and a transport, and makes the log persist its commit index.
func New(to Transport, replica Replica, o Options) *Shim {
	terms, _ := o.Stable.(termStore)
	sh := &Shim{
		Transport: to, opts: o, replica: replica, terms: terms, reloadDue: syncx.NewSignal(),
		rpcs: make(chan raft.RPC), commits: make(chan commitNotification, 1), ended: make(chan struct{}),
		slowBeats: make(chan raft.RPC),
	}
	sh.keepCommitted()
	return sh
}

// Attach gives the shim the Raft that uses it.
func (sh *Shim) Attach(r *raft.Raft) { sh.raft = r }

// Shutdown stops Raft and waits for it. It also ends the shim's loops, but does not wait for them.
func (sh *Shim) Shutdown() error {
	sh.opts.Links.stop()
	ending := sh.raft.Shutdown()
	close(sh.ended) // Raft waits for its own goroutines, which may be about to deliver a message to it
	return ending.Error()
}

// Consumer implements raft.Transport.
func (sh *Shim) Consumer() <-chan raft.RPC { return sh.rpcs }

// deliver passes a message to Raft. It returns false if Raft has shut down.
func (sh *Shim) deliver(rpc raft.RPC) bool {
	select {
	case <-sh.ended:
		return false
	case sh.rpcs <- rpc:
		return true
	}
}

// call delivers a message, and waits for the response. It returns false if Raft has shut down.
func (sh *Shim) call(rpc raft.RPC) (response raft.RPCResponse, ok bool) {
	responses := make(chan raft.RPCResponse, 1)
	rpc.RespChan = responses
	if !sh.deliver(rpc) {
		return response, false
	}
	select {
	case <-sh.ended:
		return response, false
	case response = <-responses:
		return response, true
	}
}

// deliverAdmitted is like deliver, but waits until a snapshot is installed, because admit must judge
// the next message by the new state. No heartbeat reaches Raft while it decides on an election.
func (sh *Shim) deliverAdmitted(rpc raft.RPC) bool {
	switch rpc.Command.(type) {
	case *raft.InstallSnapshotRequest:
		sh.installing.Store(true)
		defer sh.installing.Store(false)
		return sh.relay(rpc)
	case *raft.RequestVoteRequest:
		sh.electing.Lock()
		defer sh.electing.Unlock()
		return sh.relay(rpc)
	case *raft.TimeoutNowRequest:
		sh.electing.Lock()
		defer sh.electing.Unlock()
		return sh.awaitEarlier() && (sh.refusesLateTransfer(rpc) || sh.relay(rpc))
	}
	return sh.deliver(rpc)
}

// relay is like deliver, but returns only when Raft has responded.
func (sh *Shim) relay(rpc raft.RPC) bool {
	response, ok := sh.call(rpc)
	if ok {
		rpc.RespChan <- response
	}
	return ok
}

// awaitEarlier waits until Raft has handled the messages that were delivered. It returns false if Raft has shut down.
func (sh *Shim) awaitEarlier() bool {
	_, ok := sh.call(raft.RPC{}) // Raft rejects a message without a header, and changes nothing
	return ok
}

// Run delivers the messages that admit accepts to Raft, until the partition stops. openedAt is when
// Raft was opened.
func (sh *Shim) Run(openedAt time.Time) {
	sh.forgotLeader = openedAt
	var due commitNotification // withheld until the committed entry itself has been passed to Raft
	handed := uint64(0)
	for {
		select {
		case <-sh.ended:
			return
		case <-sh.reloadDue:
		case rpc := <-sh.Transport.Consumer():
			sh.reloadIfStale()
			rpc, ok := sh.admit(rpc)
			if !ok {
				continue
			}
			end := lastOf(rpc) // before deliver, after which the message must not be accessed
			if !sh.deliverAdmitted(rpc) {
				return
			}
			if end > 0 {
				handed = end // Raft may still be storing these entries, but handles later messages only afterwards
			}
		case rpc := <-sh.slowBeats:
			if !sh.deliver(rpc) {
				return
			}
		case due = <-sh.commits:
		}
		sh.reloadIfStale()
		if due.index == 0 || max(sh.raft.LastIndex(), handed) < due.index {
			continue
		}
		if !sh.deliver(due.rpc()) {
			return
		}
		due = commitNotification{}
	}
}

// admit returns the message as Raft should receive it. It returns false if the shim has handled the message itself.
func (sh *Shim) admit(rpc raft.RPC) (raft.RPC, bool) {
	if sh.refusesAfterStart(rpc) || sh.otherHistory(&rpc) || sh.wantsSnapshot(rpc) ||
		sh.acceptsAppliedSnapshot(rpc) || sh.refusesLacking(rpc) || !sh.complete(rpc) || !sh.replica.Admit(rpc) {
		return rpc, false
	}
	sh.observe(rpc)
	return sh.ballot(boundCommit(sh.acceptCompacted(rpc))), true
}

// complete reassembles a large message that the leader has sent in parts, and reports whether the message is complete. If parts are
// missing, it responds to the leader with an error.
func (sh *Shim) complete(rpc raft.RPC) bool {
	parts, inParts := sh.Transport.(interface {
		Complete(*raft.AppendEntriesRequest) error
	})
	a, ok := rpc.Command.(*raft.AppendEntriesRequest)
	if !ok || !inParts {
		return true
	}
	err := parts.Complete(a)
	if err != nil {
		rpc.Respond(&raft.AppendEntriesResponse{}, err)
	}
	return err == nil
}

// Close implements raft.WithClose.
func (sh *Shim) Close() error {
	if c, ok := sh.Transport.(raft.WithClose); ok {
		return c.Close()
	}
	return nil
}
