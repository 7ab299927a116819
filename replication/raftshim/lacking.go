package raftshim

import (
	"sync"

	"github.com/hashicorp/raft"
)

// committedEntry is the newest log entry that this replica knows to be committed, even if its own log lacks the entry. Raft guarantees
// that every leader has all committed entries, provided that a majority never loses one. But a node whose disk was rolled back has
// lost entries that it acknowledged, and together with a lagging replica it could elect a leader without them. A replica that knows of
// a committed entry therefore votes for no candidate that lacks it, and does not campaign while it lacks the entry itself. The
// replicas then wait for a node that has the entry.
type committedEntry struct {
	mu          sync.Mutex // guards both fields
	term, index uint64
}

// record records that a leader has committed an entry of its term.
func (e *committedEntry) record(term, index uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if behind(e.term, e.index, term, index) {
		e.term, e.index = term, index
	}
}

func (e *committedEntry) newest() (term, index uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.term, e.index
}

// behind reports whether a log that ends at (term, index) is less up to date than (otherTerm, otherIndex), in the order that Raft uses
// to compare logs.
func behind(term, index, otherTerm, otherIndex uint64) bool {
	return term < otherTerm || term == otherTerm && index < otherIndex
}

// refusesLacking refuses a candidate whose log lacks a committed entry.
func (sh *Shim) refusesLacking(rpc raft.RPC) bool {
	term, index := sh.known.newest()
	return sh.refuseVote(rpc, func(c candidate) bool { return behind(c.lastTerm, c.lastIndex, term, index) })
}

// lacks reports whether this replica's own log lacks a committed entry.
func (sh *Shim) lacks() bool {
	term, index := sh.known.newest()
	if sh.raft.LastIndex() < index {
		return true
	}
	l, ok := sh.opts.Log.(commitTrackingLog)
	return ok && l.Differs(index, term)
}
