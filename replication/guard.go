package replication

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// Transport is Raft's transport with the methods that a replica needs.
type Transport interface {
	raft.Transport
	raft.WithPreVote
}

// guard is the transport that Raft gets. It stands between Raft and the other replicas. Where hashicorp/raft
// alone would lose acknowledged changes or come to a halt, the guard answers, changes or holds back messages.
// Each rule has a file of its own; admit has their order. The guard also hands the leader's nudges to Raft.
type guard struct {
	Transport
	electionTimeout time.Duration                                 // Options.ElectionTimeout
	wall            func() time.Time                              // Options.Wall
	fatal           func(error)                                   // Options.Fatal
	supply          func(context.Context, uint64) (uint64, error) // Options.Supply
	logger          *slog.Logger
	group           *group
	proof           *proof
	room            *room
	comparison      *comparison
	stores          Stores
	terms           termStore // nil if the store does not implement it
	applied         func() uint64
	kept            func() uint64 // Partition.kept

	rpcs   chan raft.RPC // messages for Raft
	nudges chan nudge    // holds the newest nudge that run has not taken
	ended  chan struct{} // closed when Raft takes no more messages

	committed uint64    // how far the log is known to have been committed before the start
	openedAt  time.Time // set before Raft gets the first message
	old       oldTerms
	laterTerm atomic.Uint64 // for which this replica had to step down last
	known     committedEntry
	inTurns   atomic.Pointer[time.Time] // until when the replicas take turns to succeed a leader
}

// Consumer implements raft.Transport.
func (g *guard) Consumer() <-chan raft.RPC { return g.rpcs }

// hand gives a message to Raft. It returns false when Raft takes no more.
func (g *guard) hand(rpc raft.RPC) bool {
	select {
	case <-g.ended:
		return false
	case g.rpcs <- rpc:
		return true
	}
}

// run passes the messages that admit lets through on to Raft, until the partition stops.
func (g *guard) run() {
	var due nudge // its entry has not reached Raft yet
	handed := uint64(0)
	for {
		select {
		case <-g.ended:
			return
		case rpc := <-g.Transport.Consumer():
			rpc, ok := g.admit(rpc)
			if !ok {
				continue
			}
			end := lastOf(rpc) // read it first: Raft owns the message afterwards, and its sender does once it is answered
			if !g.hand(rpc) {
				return
			}
			if end > 0 {
				handed = end // Raft may still be storing it, but handles later messages after it
			}
		case due = <-g.nudges:
		}
		if due.index == 0 || max(g.group.raft.LastIndex(), handed) < due.index {
			continue
		}
		if !g.hand(due.rpc()) {
			return
		}
		due = nudge{}
	}
}

// admit returns the message in the form in which Raft is to get it, and false if the guard has answered it instead.
func (g *guard) admit(rpc raft.RPC) (raft.RPC, bool) {
	if g.refusesAfterStart(rpc) || g.otherHistory(rpc) || g.wantsSnapshot(rpc) || g.refusesOlderLog(rpc) || g.refusesLacking(rpc) || !g.complete(rpc) || !g.room.takes(rpc) {
		return rpc, false
	}
	g.meets(rpc)
	g.cutOldTail(rpc)
	return g.ballot(boundCommit(rpc)), true
}

// complete reports whether a message is complete, so that Raft may get it. A leader sends a large message in
// parts: complete puts them together. If parts are missing, it answers the leader with an error.
func (g *guard) complete(rpc raft.RPC) bool {
	parts, inParts := g.Transport.(interface {
		Complete(*raft.AppendEntriesRequest) error
	})
	a, ok := rpc.Command.(*raft.AppendEntriesRequest)
	if !ok || !inParts {
		return true
	}
	err := parts.Complete(a)
	if err != nil {
		rpc.Respond(&raft.AppendEntriesResponse{}, err)
	}
	return err == nil
}

// Close implements raft.WithClose.
func (g *guard) Close() error {
	if c, ok := g.Transport.(raft.WithClose); ok {
		return c.Close()
	}
	return nil
}
