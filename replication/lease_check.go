package replication

import (
	"time"

	"github.com/millrace-io/millrace/replication/raftshim"
)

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
	if !c.term.leads.Load() {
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

// leased reports whether a valid lease makes a quorum check unnecessary.
func (c *leaderCheck) leased() bool {
	return c.readsFrom != nil && c.readsFrom() == ReadsLease && c.lease.holds(c.elapsed())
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
		if err != nil || !c.term.leads.Load() {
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
