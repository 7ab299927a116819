package replication

import (
	"encoding/binary"
)

// The messages that the replicas of a partition send each other, besides Raft's. The first byte is the kind:
//
//	lead    term (uvarint)                    to all: I lead, resend your in-flight batches
//	batch   an encoded batch                  to the leader: the next batch of my outbox
//	ask     request ID (uvarint)              to the leader: ReadIndex request
//	answer  request ID, index, time (uvarint) index 0 if I am not the leader; 0.1.0 omits the time
//	commit  term, index (uvarint)             to all: this entry of my term is committed
//	space   status (uvarint)                  to all: whether my log has space for entries (space.go)
//	digest  index (uvarint) digest program    to all: my state at that cut (compare.go)
//	need    index (uvarint)                   to all: I need a snapshot that includes this entry (compare.go)
//	taken   index (uvarint)                   to all: I lead, and have a snapshot up to this entry
//	skip    index, request, record (uvarint)  to all: I have halted, and agree to skip this range (skip.go)
//
// A message may be lost or duplicated when a link breaks. The sender retries.
const (
	msgLead      = 'L'
	msgBatch     = 'P'
	msgAsk       = 'A'
	msgAnswer    = 'I'
	msgCommitted = 'C'
	msgSpace     = 'R'
	msgDigest    = 'D'
	msgNeed      = 'N'
	msgTaken     = 'T'
	msgSkip      = 'S'
)

// announce notifies the other replicas that this replica is the leader. A node that is added later is notified by announceTo.
func (g *group) announce(number uint64) {
	servers, err := g.servers()
	if err != nil {
		return // Raft has shut down
	}
	for _, node := range g.others(servers) {
		g.sendTo(node, msgLead, number)
	}
}

// announceTo notifies a newly added node that this replica is the leader, if it is. The link to that node may have come up before this
// replica became leader.
func (g *group) announceTo(node uint64) {
	if number := g.term.ours.Load(); number != 0 {
		g.sendTo(node, msgLead, number)
	}
}

// sendTo sends a message that consists of numbers.
func (g *group) sendTo(node uint64, kind byte, numbers ...uint64) bool {
	if g.send == nil {
		return false
	}
	b := make([]byte, 1, 1+len(numbers)*binary.MaxVarintLen64)
	b[0] = kind
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return g.send(node, b)
}

// notifyCommit notifies the other replicas that an entry of this leader's term is committed.
func (g *group) notifyCommit(term, index uint64) {
	peers := g.peers.Load()
	if peers == nil || g.send == nil || g.term.ours.Load() != term || g.sidelined() {
		return // an earlier leader may have created the entry
	}
	for _, node := range *peers {
		g.sendTo(node, msgCommitted, term, index)
	}
}
