package raftshim

import (
	"errors"

	"github.com/hashicorp/raft"
)

// A leader steps down when a replica responds with a later term, but hashicorp/raft does not adopt that term. It expects to learn the
// term in the next election. A learner takes no part in elections, so it would depose one leader after another, once for each term by
// which it is ahead. That can be millions (oldterms.go). The shim therefore remembers the term and advances to it before the next
// election.

// observeTerm records the term in the response to a message that this replica sent as leader.
func (sh *Shim) observeTerm(term, sent uint64) {
	if term <= sent {
		return
	}
	sh.laterTerm.Store(term)
	// A sole voter sends no pre-vote, which is when the term would be adopted. No other replica can lead, so adopt the term at once.
	if servers, err := sh.replica.Servers(); err == nil && OnlyVoter(servers, sh.opts.Node) {
		sh.deliver(raft.RPC{
			Command:  &raft.RequestVoteRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}, Term: term, LeadershipTransfer: true},
			RespChan: make(chan raft.RPCResponse, 1), // nobody reads the answer
		})
	}
}

// advancesToLaterTerm advances to the term that observeTerm has recorded, if it is later than the term of the pre-vote. It reports
// whether it did, in which case this replica must campaign again.
func (sh *Shim) advancesToLaterTerm(asks *raft.RequestPreVoteRequest) bool {
	later := sh.laterTerm.Load()
	if later <= asks.Term {
		return false
	}
	sh.advanceTerm(later)
	return true
}

// errHeartbeatRejected replaces the answer of a replica in a later term to a heartbeat. Raft ignores the term in such an answer, and counts
// it as contact. A deposed leader would then reject all vote requests until a message with entries gets an answer.
var errHeartbeatRejected = errors.New("the replica is in a later term")
