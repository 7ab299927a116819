package replication

import (
	"bytes"
	"time"

	"github.com/millrace-io/millrace/internal/state/decode"
	"github.com/millrace-io/millrace/replication/entry"
)

// Linked is called when the link to a node comes up (messages get through) or goes down.
func (p *Partition) Linked(node uint64, up bool) {
	p.group.links.Set(node, up)
	if !up {
		return
	}
	if number := p.term.ours.Load(); number != 0 && !p.group.sidelined() {
		p.group.sendTo(node, msgLead, number)
		if !p.comparison.differs() { // otherwise it may have applied no entry of its term
			p.group.sendTo(node, msgCommitted, number, p.Applied())
		}
	}
	if leader, _, _ := p.Leader(); node == leader {
		p.leadership.sendAgain() // batches that were sent over the earlier link may be lost
	}
}

// Receive handles a message from the same partition's replica on another node. The messages of one link arrive in order, on one
// goroutine. body is valid only during the call.
func (p *Partition) Receive(from Origin, body []byte) {
	if len(body) == 0 {
		return
	}
	if body[0] == msgBatch {
		p.leadership.receiveBatch(from, body[1:])
		return
	}
	r := decode.Reader{Rest: body[1:]}
	number := r.Uvarint()
	if r.Failed {
		return
	}
	switch body[0] {
	case msgLead:
		p.leadership.announced(from.Node, number)
	case msgAsk:
		p.readIndexer.receiveRequest(readIndexRequest{from.Node, number})
	case msgCommitted:
		if index := r.Uvarint(); !r.Failed {
			p.shim.NotifyCommit(from.Node, number, index)
		}
	case msgSpace:
		p.space.receiveStatus(from.Node, number, time.Now())
		p.proposer.free() // the proposer may have to refuse the requests in the queue
	case msgDigest:
		p.comparison.receiveDigest(from.Node, number, r.Rest)
	case msgNeed:
		p.comparison.receiveSnapshotRequest(from.Node, number)
		p.group.links.Wake() // the replica gets its snapshot by rejecting an append (raftshim/idle.go)
	case msgSkip:
		if s := (skip{number, r.Uvarint(), r.Uvarint()}); !r.Failed {
			p.skipper.setVote(from.Node, s)
		}
	case msgTaken:
		p.comparison.receiveTaken(from.Node, number)
	case msgAnswer:
		if index := r.Uvarint(); !r.Failed {
			p.readIndexer.receiveResponse(number, index, int64(r.Uvarint()))
		}
	}
}

// receiveBatch queues a forwarded batch to be proposed, if this replica is the leader and the batch is its sender's next. The sender
// keeps the batch until it is applied, so a batch that is dropped here is resent.
func (ld *leadership) receiveBatch(from Origin, encoded []byte) {
	b, err := entry.ReadBatch(encoded)
	if err != nil || !ld.p.term.leads.Load() {
		return
	}
	if ld.p.term.accept(from, b, bytes.Clone(encoded)) {
		ld.p.queue.poke()
	}
}
