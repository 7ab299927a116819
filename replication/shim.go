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

// shim is the transport that Raft uses to reach the other replicas. It answers, rewrites or delays messages in the cases where
// hashicorp/raft alone would lose acknowledged writes or stop making progress. Each rule has its own file; admit defines their order.
// The shim also delivers the leader's commit notifications to Raft.
type shim struct {
	Transport
	electionTimeout time.Duration                                 // Options.ElectionTimeout
	wall            func() time.Time                              // Options.Wall
	fatal           func(error)                                   // Options.Fatal
	supply          func(context.Context, uint64) (uint64, error) // Options.Supply
	logger          *slog.Logger
	group           *group
	quorumCheck     *quorumCheck
	space           *logSpace
	comparison      *comparison
	stores          Stores
	terms           termStore // nil if the store does not implement it
	applied         func() uint64
	storedCommit    func() uint64 // Follower.kept: the commit index to store with new log entries

	rpcs    chan raft.RPC           // messages for Raft
	commits chan commitNotification // holds the newest commit notification that run has not received
	ended   chan struct{}           // closed when Raft accepts no more messages

	committed uint64    // the commit index that the log recorded before startup
	openedAt  time.Time // set before Raft gets the first message
	old       oldTerms
	laterTerm atomic.Uint64 // the term that last forced this replica to step down
	known     committedEntry
	inTurns   atomic.Pointer[time.Time] // until when the replicas stagger their elections to replace a leader

	heartbeats heartbeats
	idle       idleAppends
}

// Consumer implements raft.Transport.
func (sh *shim) Consumer() <-chan raft.RPC { return sh.rpcs }

// deliver passes a message to Raft. It returns false if Raft has shut down.
func (sh *shim) deliver(rpc raft.RPC) bool {
	select {
	case <-sh.ended:
		return false
	case sh.rpcs <- rpc:
		return true
	}
}

// run delivers the messages that admit accepts to Raft, until the partition stops.
func (sh *shim) run() {
	var due commitNotification // withheld until the committed entry itself has been passed to Raft
	handed := uint64(0)
	for {
		select {
		case <-sh.ended:
			return
		case rpc := <-sh.Transport.Consumer():
			rpc, ok := sh.admit(rpc)
			if !ok {
				continue
			}
			end := lastOf(rpc) // before deliver, after which the message must not be accessed
			if !sh.deliver(rpc) {
				return
			}
			if end > 0 {
				handed = end // Raft may still be storing these entries, but handles later messages only afterwards
			}
		case due = <-sh.commits:
		}
		if due.index == 0 || max(sh.group.raft.LastIndex(), handed) < due.index {
			continue
		}
		if !sh.deliver(due.rpc()) {
			return
		}
		due = commitNotification{}
	}
}

// admit returns the message as Raft should receive it. It returns false if the shim has handled the message itself.
func (sh *shim) admit(rpc raft.RPC) (raft.RPC, bool) {
	if sh.refusesAfterStart(rpc) || sh.otherHistory(rpc) || sh.wantsSnapshot(rpc) || sh.refusesOlderLog(rpc) || sh.refusesLacking(rpc) || !sh.complete(rpc) || !sh.space.admit(rpc) {
		return rpc, false
	}
	sh.observe(rpc)
	sh.cutOldTail(rpc)
	return sh.ballot(boundCommit(rpc)), true
}

// complete reassembles a large message that the leader has sent in parts, and reports whether the message is complete. If parts are
// missing, it responds to the leader with an error.
func (sh *shim) complete(rpc raft.RPC) bool {
	parts, inParts := sh.Transport.(interface {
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
func (sh *shim) Close() error {
	if c, ok := sh.Transport.(raft.WithClose); ok {
		return c.Close()
	}
	return nil
}
