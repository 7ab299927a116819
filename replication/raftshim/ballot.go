package raftshim

import (
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// ballot rewrites a vote request so that Raft does not check whether the candidate is a voter. According to Ongaro's thesis (4.1), a
// server votes without consulting its configuration, which may be stale. hashicorp/raft instead rejects a candidate that is not a
// voter in its configuration. Two surviving voters of three could then never elect a leader if one was just promoted and has all
// entries, while the other has not seen the promotion. Raft uses the candidate's ID only for this check, so ballot hides the ID.
func (sh *Shim) ballot(rpc raft.RPC) raft.RPC {
	switch r := rpc.Command.(type) {
	case *raft.RequestVoteRequest:
		vote := *r // copied, because in tests another replica may hold the same message
		vote.ID = nil
		rpc.Command = &vote
	case *raft.RequestPreVoteRequest:
		vote := *r
		vote.ID = sh.anyVoter(r.ID) // Raft rejects a pre-vote with an empty ID
		rpc.Command = &vote
	}
	return rpc
}

// anyVoter returns the id of a voter that this replica knows, or else the given id.
func (sh *Shim) anyVoter(id []byte) []byte {
	servers, err := sh.replica.Servers()
	if err != nil {
		return id
	}
	if i := slices.IndexFunc(servers, func(s raft.Server) bool { return s.Suffrage == raft.Voter }); i >= 0 {
		return []byte(servers[i].ID)
	}
	return id
}

// candidate describes the sender of a vote request.
type candidate struct {
	lastIndex, lastTerm uint64
	isTransfer          bool // the election is part of a leadership transfer
}

// refuseVote rejects a vote or pre-vote request if shouldRefuse returns true for the candidate. It reports whether it has responded;
// if not, the message continues to Raft.
func (sh *Shim) refuseVote(rpc raft.RPC, shouldRefuse func(candidate) bool) bool {
	head := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}
	switch r := rpc.Command.(type) {
	case *raft.RequestVoteRequest:
		if shouldRefuse(candidate{r.LastLogIndex, r.LastLogTerm, r.LeadershipTransfer}) {
			rpc.Respond(&raft.RequestVoteResponse{RPCHeader: head, Term: sh.raft.CurrentTerm()}, nil)
			return true
		}
	case *raft.RequestPreVoteRequest:
		if shouldRefuse(candidate{lastIndex: r.LastLogIndex, lastTerm: r.LastLogTerm}) {
			rpc.Respond(&raft.RequestPreVoteResponse{RPCHeader: head, Term: sh.raft.CurrentTerm()}, nil)
			return true
		}
	}
	return false
}

// refusesAfterStart rejects vote requests for one election timeout after startup or a reload. This replica may not know which leader
// it followed before, and that leader may hold a lease that relies on its followers not voting.
func (sh *Shim) refusesAfterStart(rpc raft.RPC) bool {
	return time.Since(sh.forgotLeader) < sh.opts.ElectionTimeout && sh.refuseVote(rpc, func(c candidate) bool { return !c.isTransfer })
}

// errBehind prevents this replica from being elected. Either its log lacks entries that the others have, or Raft is mistaken about the
// last log entry, and the other replicas would compare their logs with the wrong one.
var errBehind = errors.New("this replica is waiting for log entries from a leader")

// mayNotCampaign reports whether this replica must not be elected at present. If the process stalls during startup, Raft may request
// votes before Attach, when the shim has no reference to Raft yet.
func (sh *Shim) mayNotCampaign() bool {
	if !sh.replica.Opened() {
		return true
	}
	return sh.isStale() || !sh.replica.Electable() || sh.lacks() || sh.sidelined()
}

// RequestVote implements raft.Transport.
func (sh *Shim) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	if sh.mayNotCampaign() {
		return errBehind
	}
	if args.LeadershipTransfer && !sh.mayIgnoreLeader(args) {
		return errLateTransfer
	}
	return sh.Transport.RequestVote(id, target, args, resp)
}

// RequestPreVote implements raft.WithPreVote.
func (sh *Shim) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	if sh.mayNotCampaign() {
		return errBehind
	}
	if !sh.yield(args) {
		return errYielded
	}
	err := sh.Transport.RequestPreVote(id, target, args, resp)
	for err == nil && !resp.Granted && resp.Term <= args.Term && sh.asksAgain(args) {
		*resp = raft.RequestPreVoteResponse{}
		err = sh.Transport.RequestPreVote(id, target, args, resp)
	}
	if err != nil || !resp.Granted && resp.Term <= args.Term {
		return err // a leader may exist, and advancing to a later term would make it step down
	}
	if !resp.Granted && !sh.old.settled.Load() { // the later term may have a leader too, which the next pre-vote shows
		return sh.retryElection(resp.Term)
	}
	upto := sh.leaveOldTerms(resp.Term)
	again := resp.Granted && sh.advancesToLaterTerm(args) // a rejection carries a later term itself, which Raft adopts
	if !again && (upto == 0 || resp.Granted && args.Term > upto) {
		return nil
	}
	return sh.retryElection(resp.Term)
}

// retryElection starts an election above the term of another replica, and returns the error that aborts the current one.
func (sh *Shim) retryElection(term uint64) error {
	if term > sh.old.upto.Load() { // otherwise leaveOldTerms has passed it
		sh.advanceTerm(term)
	}
	_ = sh.campaign() // it fails only for invalid timeouts, and this one is valid
	return errOldTerm
}
