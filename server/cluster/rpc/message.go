package rpc

import (
	"encoding/binary"
	"math"

	"github.com/millrace-io/millrace/replication/mesh"
)

// Message is a kind of one-way message. Messages to a node arrive in order and at most once. The package that uses a kind defines
// its body.
type Message struct {
	kind    mesh.Kind
	counted bool // included in the counts that Peers.Traffic returns
	retried bool // the sender retries if the queue is full, so that does not count as a drop
}

// The kinds of messages. Their numbers are part of the wire format.
var (
	GroupMessage       = Message{kind: 1, counted: true}                // between the replicas of a Raft group, numbered by group
	PublishMessage     = Message{kind: 2, counted: true}                // a pub/sub message that a client of the sender has published
	StoppingMessage    = Message{kind: 3}                               // the sender is stopping, and must not become a leader
	DrainedMessage     = Message{kind: 4}                               // the sender is leaving, and has answered all its clients
	RemovedMessage     = Message{kind: 5}                               // the receiver was removed from the cluster
	SubscribersMessage = Message{kind: 6}                               // the sender's subscription counts
	ForwardMessage     = Message{kind: 7, counted: true, retried: true} // between a forwarding client and server, numbered by partition
)

// Send queues a message without blocking. It returns false if there is no link to the node, or if the link's queue is full.
func (m Message) Send(p *Peers, to uint64, body ...[]byte) bool {
	sent := p.transport.Send(to, m.kind, body...)
	switch {
	case m.counted && sent:
		p.sent.Add(1)
	case m.counted && !m.retried:
		p.dropped.Add(1)
	}
	return sent
}

// Handle registers the handler of the message. It must be called before the mesh runs. The handler must not block or keep the body.
func (m Message) Handle(p *Peers, h func(from mesh.Identity, body []byte)) {
	p.transport.Handle(m.kind, func(from mesh.Identity, body []byte) {
		if m.counted {
			p.received.Add(1)
		}
		h(from, body)
	})
}

// Numbered returns a function like Send that puts a number, as a uvarint, in front of each body.
func (m Message) Numbered(p *Peers, number uint32) func(to uint64, body ...[]byte) bool {
	head := binary.AppendUvarint(nil, uint64(number))
	return func(to uint64, body ...[]byte) bool { return m.Send(p, to, append([][]byte{head}, body...)...) }
}

// HandleNumbered is like Handle for the messages of Numbered. It drops those without a valid number.
func (m Message) HandleNumbered(p *Peers, h func(from mesh.Identity, number uint32, body []byte)) {
	m.Handle(p, func(from mesh.Identity, body []byte) {
		if number, n := binary.Uvarint(body); n > 0 && number <= math.MaxUint32 {
			h(from, uint32(number), body[n:])
		}
	})
}

// Traffic returns how many group, pub/sub and forwarding messages the node has sent, received and dropped. It does not count Raft's
// own messages.
func (p *Peers) Traffic() (sent, received, dropped uint64) {
	return p.sent.Load(), p.received.Load(), p.dropped.Load()
}
