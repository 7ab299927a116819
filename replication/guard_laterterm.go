package replication

import (
	"errors"

	"github.com/hashicorp/raft"
)

// A leader steps down when a replica answers with a later term, but hashicorp/raft does not take that term up. It counts on hearing of it
// in the next election. A learner is not asked in elections, so it would make one leader after the other step down, for as many elections
// as its term is ahead. That can be millions (guard_oldterms.go). So the guard keeps the term, and goes on to it before the next election.

// answeredIn notes the term in the answer to a message that this replica has sent as leader.
func (g *guard) answeredIn(term, sent uint64) {
	if term <= sent {
		return
	}
	g.laterTerm.Store(term)
	// The only voter sends no pre-vote. No other replica can lead, so it adopts the term at once.
	if servers, err := g.group.servers(); err == nil && onlyVoter(servers, g.group.self) {
		g.hand(raft.RPC{
			Command:  &raft.RequestVoteRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}, Term: term, LeadershipTransfer: true},
			RespChan: make(chan raft.RPCResponse, 1), // nobody reads the answer
		})
	}
}

// goesOnToLaterTerm reports whether this replica has to stand again, as it knows of a later term than the one in which it asks.
func (g *guard) goesOnToLaterTerm(asks *raft.RequestPreVoteRequest) bool {
	later := g.laterTerm.Load()
	if later <= asks.Term {
		return false
	}
	g.goOnTo(later)
	return true
}

// errHeartbeatRejected replaces the answer of a replica in a later term to a heartbeat. Raft ignores the term in such an answer, and counts
// it as contact. A deposed leader would then reject all vote requests until a message with entries gets an answer.
var errHeartbeatRejected = errors.New("the replica is in a later term")
