package raftshim

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// A hashicorp/raft follower checks for a silent leader only every one to two election timeouts, and grants no votes until then.
// Replacing a dead leader thus takes two to three timeouts. If the link to the leader is also down, a replica makes Raft check as soon
// as one timeout has elapsed. It never does so earlier, because the leader's lease relies on that delay. The replicas take turns to
// avoid a split vote.

// turnsInTimeout staggers elections: the replicas campaign one after another, 1/turnsInTimeout of an election timeout apart.
const turnsInTimeout = 12

// RunFailover starts an election whenever the leader is unreachable, after a delay that differs between replicas. It runs until the
// partition stops.
func (sh *Shim) RunFailover() {
	var due <-chan time.Time
	for {
		select {
		case <-sh.ended:
			return
		case <-sh.opts.Links.broken:
		case <-due:
		}
		due = nil
		_, id := sh.raft.LeaderWithID()
		leader, known := NodeOf(id)
		if !known || leader == sh.opts.Node || sh.opts.Links.Reaches(leader) {
			continue
		}
		at := sh.raft.LastContact().Add(sh.opts.ElectionTimeout)
		sh.inTurns.Store(new(at.Add(sh.opts.ElectionTimeout)))
		if wait := time.Until(at) + sh.turnAfter(leader); wait > 0 {
			due = time.After(wait)
			continue
		}
		_ = sh.campaign() // it fails only for invalid timeouts, and this one is valid
	}
}

// turnAfter returns how long this replica waits for others to campaign first. The order differs between partitions, so that no node
// wins all of them.
func (sh *Shim) turnAfter(leader uint64) time.Duration {
	left := slices.DeleteFunc(sh.replica.Voters(), func(node uint64) bool { return node == leader })
	i := slices.Index(left, sh.opts.Node)
	if i < 0 {
		return 0
	}
	return time.Duration((uint64(i)+uint64(sh.opts.Partition))%uint64(len(left))) * sh.opts.ElectionTimeout / turnsInTimeout
}

// asksAgain waits until all other replicas have had time to campaign, and reports whether a rejected pre-vote should be retried. The
// other replica may have rejected it because its own failover delay had not elapsed, and then lost its election because it lacks
// entries.
func (sh *Shim) asksAgain(r *raft.RequestPreVoteRequest) bool {
	if until := sh.inTurns.Load(); until == nil || time.Now().After(*until) {
		return false
	}
	others := max(len(sh.replica.Voters())-1, 1)
	select {
	case <-sh.ended:
		return false
	case <-time.After(time.Duration(others) * sh.opts.ElectionTimeout / turnsInTimeout):
	}
	return sh.campaigns(r)
}

// campaigns reports whether the election of a pre-vote request is still to come.
func (sh *Shim) campaigns(r *raft.RequestPreVoteRequest) bool {
	return sh.raft.State() == raft.Candidate && sh.raft.CurrentTerm() < r.Term
}

// HurryBy is the amount by which a replica's heartbeat timeout is lowered to trigger an immediate election. Raft requires the leader
// lease to be no longer than the lowered timeout.
const HurryBy = time.Millisecond

// campaign makes this replica start an election immediately, unless it hears from a leader. Raft's heartbeat timer fires when its
// timeout is lowered (measured: a leader is elected after 0.25 ms instead of 1-2 s).
func (sh *Shim) campaign() error {
	conf := sh.raft.ReloadableConfig()
	for _, by := range []time.Duration{0, HurryBy} { // reset it first: the timeout may still be lowered by the previous call
		conf.HeartbeatTimeout = sh.opts.ElectionTimeout - by
		if err := sh.raft.ReloadConfig(conf); err != nil {
			return err
		}
	}
	return nil
}

// CampaignIfSoleVoter starts an election immediately if this replica is the only voter.
func (sh *Shim) CampaignIfSoleVoter() error {
	servers, err := sh.replica.Servers()
	if err != nil || !OnlyVoter(servers, sh.opts.Node) {
		return err
	}
	sh.leaveOldTerms(0)
	return sh.campaign()
}
