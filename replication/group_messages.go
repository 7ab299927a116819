package replication

import (
	"encoding/binary"

	"github.com/hashicorp/raft"
)

// The messages that the replicas of a partition send each other, besides Raft's. The first byte is the kind:
//
//	lead    term (uvarint)                    to all: I lead, send me your batches that are on their way
//	batch   an encoded batch                  to the leader: the next batch of my outbox
//	ask     question (uvarint)                to the leader: up to which index must a read see the log?
//	answer  question, index, time (uvarint)   index 0: I don't lead; 0.1.0 leaves the time out
//	commit  term, index (uvarint)             to all: this entry of my term is committed
//	room    statement (uvarint)               to all: whether my log has room for entries (room.go)
//	digest  index (uvarint) digest program    to all: my state at that cut (compare.go)
//	need    index (uvarint)                   to all: I need a snapshot that has this entry (compare_spoil.go)
//	taken   index (uvarint)                   to all: I lead, and have a snapshot up to this entry
//
// A message may be lost, or come twice when a link breaks. The sender sends it again.
const (
	msgLead      = 'L'
	msgBatch     = 'P'
	msgAsk       = 'A'
	msgAnswer    = 'I'
	msgCommitted = 'C'
	msgRoom      = 'R'
	msgDigest    = 'D'
	msgNeed      = 'N'
	msgTaken     = 'T'
)

// announce tells the other replicas that this one leads. A node that is added later learns it from announceTo.
func (g *group) announce(number uint64) {
	servers, err := g.servers()
	if err != nil {
		return // Raft has ended
	}
	for _, node := range g.others(servers) {
		g.sendTo(node, msgLead, number)
	}
}

// announceTo tells a node that was just added that this replica leads, if it does. The link to that node may
// have come up before this replica began to lead.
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

// nudgeOthers tells the other replicas that an entry of this leader's term is committed.
func (g *group) nudgeOthers(l *raft.Log) {
	peers := g.peers.Load()
	if peers == nil || g.send == nil || g.term.ours.Load() != l.Term {
		return // the entry may be of an earlier leader
	}
	for _, node := range *peers {
		g.sendTo(node, msgCommitted, l.Term, l.Index)
	}
}
