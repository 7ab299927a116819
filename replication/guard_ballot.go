package replication

import (
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// ballot changes a request for a vote so that Raft does not check whether the candidate is a voter. By Ongaro's
// thesis (4.1) a server votes without a look at its configuration, which may lag; hashicorp/raft refuses a
// candidate that its configuration does not name as a voter. Then two voters that are left of three could never
// elect a leader: one was just promoted and has all entries, the other has not heard of the promotion. Raft
// uses the candidate's id for this check alone, so ballot hides the id.
func (g *guard) ballot(rpc raft.RPC) raft.RPC {
	switch r := rpc.Command.(type) {
	case *raft.RequestVoteRequest:
		vote := *r // in tests another replica may hold the same message
		vote.ID = nil
		rpc.Command = &vote
	case *raft.RequestPreVoteRequest:
		vote := *r
		vote.ID = g.anyVoter(r.ID) // for a pre-vote Raft refuses an empty id
		rpc.Command = &vote
	}
	return rpc
}

// anyVoter returns the id of a voter that this replica knows, or else the given id.
func (g *guard) anyVoter(id []byte) []byte {
	servers, err := g.group.servers()
	if err != nil {
		return id
	}
	if i := slices.IndexFunc(servers, func(s raft.Server) bool { return s.Suffrage == raft.Voter }); i >= 0 {
		return []byte(servers[i].ID)
	}
	return id
}

// candidate is what a replica says of itself when it asks for a vote.
type candidate struct {
	lastIndex, lastTerm uint64
	told                bool // the leader has told it to stand, to hand leadership over
}

// refuseVote answers a request for a vote, or for a pre-vote, with no, if shouldRefuse is true for the
// candidate. It reports whether it has answered; if not, the message goes on to Raft.
func (g *guard) refuseVote(rpc raft.RPC, shouldRefuse func(candidate) bool) bool {
	head := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}
	switch r := rpc.Command.(type) {
	case *raft.RequestVoteRequest:
		if shouldRefuse(candidate{r.LastLogIndex, r.LastLogTerm, r.LeadershipTransfer}) {
			rpc.Respond(&raft.RequestVoteResponse{RPCHeader: head, Term: g.group.raft.CurrentTerm()}, nil)
			return true
		}
	case *raft.RequestPreVoteRequest:
		if shouldRefuse(candidate{lastIndex: r.LastLogIndex, lastTerm: r.LastLogTerm}) {
			rpc.Respond(&raft.RequestPreVoteResponse{RPCHeader: head, Term: g.group.raft.CurrentTerm()}, nil)
			return true
		}
	}
	return false
}

// refusesAfterStart refuses votes right after a start. This replica does not know which leader it followed
// before the start, and that leader may hold a lease that counts on its followers.
func (g *guard) refusesAfterStart(rpc raft.RPC) bool {
	return time.Since(g.openedAt) < g.electionTimeout && g.refuseVote(rpc, func(c candidate) bool { return !c.told })
}

// errBehind keeps this replica from being elected: its log lacks what the others have. Or Raft takes a wrong entry for the last
// one of the log, and the other replicas would compare their logs with that.
var errBehind = errors.New("this replica waits for entries of a leader")

// mayNotStand reports whether this replica must not be elected now. If the process stands still during Open, Raft may ask for
// votes before Open has returned. The guard does not know Raft yet then.
func (g *guard) mayNotStand() bool {
	if !g.group.opened.Load() {
		return true
	}
	_, _, hides := g.hides()
	return hides || g.comparison.health.Load() != healthGood || g.lacks()
}

// RequestVote implements raft.Transport.
func (g *guard) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	if g.mayNotStand() {
		return errBehind
	}
	return g.Transport.RequestVote(id, target, args, resp)
}

// RequestPreVote implements raft.WithPreVote.
func (g *guard) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	if g.mayNotStand() {
		return errBehind
	}
	err := g.Transport.RequestPreVote(id, target, args, resp)
	for err == nil && !resp.Granted && resp.Term <= args.Term && g.asksAgain(args) {
		*resp = raft.RequestPreVoteResponse{}
		err = g.Transport.RequestPreVote(id, target, args, resp)
	}
	if err != nil || !resp.Granted && resp.Term <= args.Term {
		return err // there may be a leader, and a later term would make it step down
	}
	upto := g.leaveOldTerms(resp.Term)
	again := resp.Granted && g.goesOnToLaterTerm(args) // a refusal has a later term itself, which Raft takes up
	if !again && (upto == 0 || resp.Granted && args.Term > upto) {
		return nil
	}
	if resp.Term > upto {
		g.goOnTo(resp.Term) // the other replica has gone on to this term
	}
	_ = g.group.standNow(g.electionTimeout) // it fails only for invalid timeouts, and this one is valid
	return errOldTerm
}
