package raftshim

import (
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/broken"
)

// oldTerms are the terms in which this replica may have participated before startup without knowing it, because its data directory may
// be a copy or may have been rolled back. In such a term it could vote twice, or lead after another replica has led. Two different
// entries could then have the same index and term, which Raft never checks. A replica that has not heard from a leader since startup
// therefore advances to a term that no replica has ever used before it takes part in an election. Raft can then distinguish the two
// histories. The history that began later wins, because its last term is higher.
type oldTerms struct {
	left    sync.Once     // advances to an unused term once; also marked done when a leader is seen, because its term is safe
	settled atomic.Bool   // left has been used
	upto    atomic.Uint64 // the last term that this replica must not vote in, or 0 if it has not advanced, or has seen a leader
}

// A term chosen at startup consists of the time in milliseconds, followed by randomBits random bits.
const (
	randomBits = 20
	latestTime = 1<<(63-randomBits) - 1 // caps the time, so that a clock that is centuries ahead cannot overflow the term
)

// NewerTerm returns a term after the given one that no replica has ever used. If the clock is behind, only the random bits distinguish
// two startups.
func NewerTerm(term uint64, now time.Time) uint64 {
	begun := uint64(min(max(now.UnixMilli(), 0), latestTime)) << randomBits
	return max(term+1, begun) + rand.Uint64N(1<<randomBits)
}

// MetLeader records that a leader of the current or a later term has sent a message, so this replica need not advance to an unused
// term. A concurrent leaveOldTerms has no effect on Raft, which knows a leader. The replica must then be able to campaign from the
// leader's term.
func (sh *Shim) MetLeader() {
	sh.old.left.Do(func() { sh.old.settled.Store(true) })
	if sh.old.upto.Load() != 0 {
		sh.old.upto.Store(0)
	}
}

// leaveOldTerms advances this replica, once, past all terms in which it may have voted before startup, and also past other, the term
// of another replica. It returns the term that it advanced to, or 0 if the replica has seen a leader.
func (sh *Shim) leaveOldTerms(other uint64) uint64 {
	sh.old.left.Do(func() {
		sh.old.settled.Store(true)
		if broken.Is(broken.OldTermReused) {
			return
		}
		upto := NewerTerm(max(sh.raft.CurrentTerm(), other), sh.opts.Wall())
		sh.old.upto.Store(upto)
		sh.advanceTerm(upto)
	})
	return sh.old.upto.Load()
}

// advanceTerm makes Raft adopt a term, unless Raft knows a leader. It delivers a synthetic vote request whose candidate has an empty
// log, so no vote is granted.
func (sh *Shim) advanceTerm(term uint64) {
	sh.deliver(raft.RPC{
		Command:  &raft.RequestVoteRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}, Term: term},
		RespChan: make(chan raft.RPCResponse, 1), // nobody reads the answer
	})
}

// observe inspects a message before it reaches Raft. A message from a leader shows that the current term is safe to use. Before a
// candidate's message, this replica advances to an unused term, so that it cannot vote twice in a term from before its startup.
func (sh *Shim) observe(rpc raft.RPC) {
	switch r := rpc.Command.(type) {
	case *raft.AppendEntriesRequest:
		if r.Term >= sh.raft.CurrentTerm() {
			sh.MetLeader()
		}
	case *raft.InstallSnapshotRequest:
		if r.Term >= sh.raft.CurrentTerm() {
			sh.MetLeader()
		}
	case *raft.RequestVoteRequest:
		if !r.LeadershipTransfer {
			sh.leaveOldTerms(0)
		}
	case *raft.RequestPreVoteRequest:
		sh.leaveOldTerms(0)
	}
}

// errOldTerm aborts an election attempt. This replica campaigns again in a later term.
var errOldTerm = errors.New("a later term is required, because this replica has not seen a leader since it started")
