package replication

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/replication/raftshim"
)

// Reads is the consistency level of reads.
type Reads uint8

const (
	// ReadsLinearizable reads observe everything that was acknowledged before they arrived. The leader confirms its leadership with a
	// quorum for each read index.
	ReadsLinearizable Reads = iota
	// ReadsLease is like ReadsLinearizable, but the leader reuses a confirmation for half an election timeout. This is correct only if
	// the nodes' clocks run at about the same rate.
	ReadsLease
	// ReadsLocal reads are served from this replica's state, which may be stale.
	ReadsLocal
)

// lease is the period during which this leader need not confirm its leadership.
type lease struct {
	mu    sync.Mutex    // guards all fields
	until time.Duration // when the lease expires, on the clock Options.Elapsed
	term  uint64        // in which this replica leads
	// minTerm is above the term of the last leadership transfer. In that term another replica may be elected at any time, however
	// recently it has heard from this leader.
	minTerm uint64
}

// begin resets the lease when this replica becomes leader.
func (l *lease) begin(term uint64) {
	l.mu.Lock()
	l.until, l.term = 0, term
	l.mu.Unlock()
}

// revoke disables the lease for a term, which need not have begun.
func (l *lease) revoke(term uint64) {
	l.mu.Lock()
	l.minTerm = max(l.minTerm, term+1)
	l.mu.Unlock()
}

// renew makes the lease expire at asked + lasts. asked is when the quorum check began, not when it completed.
func (l *lease) renew(asked, lasts time.Duration) {
	l.mu.Lock()
	l.until = asked + lasts
	l.mu.Unlock()
}

func (l *lease) holds(now time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.term >= l.minTerm && now < l.until
}

// leaderCheck confirms that this replica is still the leader, by a lease or a quorum check, before its commit index is used as a read
// index.
type leaderCheck struct {
	*group
	lease       lease
	quorumCheck raftshim.QuorumCheck

	solo            bool
	applied         func() uint64
	readsFrom       func() Reads         // Options.ReadsFrom
	elapsed         func() time.Duration // Options.Elapsed
	electionTimeout time.Duration
	stop            <-chan struct{} // closed when the partition stops
}

// readIndex returns the index that must be applied before serving the reads that have arrived so far, or 0 if this replica is not the
// leader.
func (c *leaderCheck) readIndex() uint64 {
	if !c.term.leads.Load() || c.sidelined() {
		return 0
	}
	if c.solo {
		return c.applied()
	}
	index := c.raft.CommitIndex()
	if c.term.alone.Load() || c.leased() {
		return index
	}
	asked := c.elapsed()
	if !c.confirm() {
		return 0
	}
	c.lease.renew(asked, c.electionTimeout/2)
	return index
}

// leased reports whether a valid lease makes a quorum check unnecessary. A leader that has stepped
// down may vote at once, before term.leads is cleared.
func (c *leaderCheck) leased() bool {
	return c.readsFrom != nil && c.readsFrom() == ReadsLease && c.lease.holds(c.elapsed()) && c.raft.State() == raft.Leader
}

// confirm blocks until a quorum has confirmed this replica's leadership. It returns false if the replica is not the leader, or if
// confirmation takes longer than an election timeout.
func (c *leaderCheck) confirm() bool {
	check, term := c.quorumCheck.Begin(), c.raft.CurrentTerm()
	c.raft.VerifyLeader() // makes Raft send heartbeats at once; its answer is not used
	late := time.NewTimer(c.electionTimeout)
	defer late.Stop()
	for {
		members, err := c.members()
		if err != nil || !c.term.leads.Load() || c.raft.State() != raft.Leader {
			return false
		}
		is, changed := c.quorumCheck.Holds(votersOf(members), c.self, term, check)
		if is {
			return true
		}
		select {
		case <-changed:
		case <-late.C:
			return false
		case <-c.stop:
			return false
		}
	}
}
