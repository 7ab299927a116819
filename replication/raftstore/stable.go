package raftstore

import (
	"bytes"
	"fmt"
	"sync"

	"github.com/millrace-io/millrace/storage/log"
)

// The keys under which Raft keeps its term and its vote.
const (
	keyTerm     = "CurrentTerm"
	keyVoteTerm = "LastVoteTerm"
	keyVoteFor  = "LastVoteCand"
)

// Stable is Raft's stable store for a group's term and vote. Raft's main loop and its heartbeat goroutines may call it concurrently.
// The term never decreases. The vote and its term are stored in one write: Raft sets the term first and the candidate second, and a
// crash between two writes would pair the new term with the candidate of an earlier term.
type Stable struct {
	group *log.Group

	// termMu is held for writing while the state is stored, and for reading while a caller relies on the term.
	termMu   sync.RWMutex
	voteTerm uint64 // the term of the vote that is being stored; only Raft's main loop uses it
}

// NewStable returns the stable store of a group.
func NewStable(g *log.Group) *Stable { return &Stable{group: g} }

// DuringTerm calls fn if term is the stored term, and keeps the term from advancing until fn returns. fn may store the same term
// again. DuringTerm returns false if the stored term differs, or is about to change.
func (s *Stable) DuringTerm(term uint64, fn func()) bool {
	if !s.termMu.TryRLock() {
		return false
	}
	defer s.termMu.RUnlock()
	if s.group.State().Term != term {
		return false
	}
	fn()
	return true
}

// change persists a new term or vote.
func (s *Stable) change(to func(*log.State)) error {
	s.termMu.Lock()
	defer s.termMu.Unlock()
	st := s.group.State()
	to(&st)
	return s.group.SetState(st)
}

// Set implements raft.StableStore. Raft sets the vote's term immediately before.
func (s *Stable) Set(key, val []byte) error {
	if string(key) != keyVoteFor {
		return unknownKey(key)
	}
	return s.change(func(st *log.State) { st.VoteTerm, st.VoteFor = max(st.VoteTerm, s.voteTerm), bytes.Clone(val) })
}

// Get implements raft.StableStore.
func (s *Stable) Get(key []byte) ([]byte, error) {
	if string(key) != keyVoteFor {
		return nil, unknownKey(key)
	}
	return s.group.State().VoteFor, nil
}

// SetUint64 implements raft.StableStore.
func (s *Stable) SetUint64(key []byte, val uint64) error {
	switch string(key) {
	case keyTerm:
		if val <= s.group.State().Term {
			return nil // this term or a later one is already stored
		}
		return s.change(func(st *log.State) { st.Term = max(st.Term, val) })
	case keyVoteTerm:
		s.voteTerm = val // Set stores it together with the vote
		return nil
	}
	return unknownKey(key)
}

// GetUint64 implements raft.StableStore.
func (s *Stable) GetUint64(key []byte) (uint64, error) {
	st := s.group.State()
	switch string(key) {
	case keyTerm:
		return st.Term, nil
	case keyVoteTerm:
		return st.VoteTerm, nil
	}
	return 0, unknownKey(key)
}

func unknownKey(key []byte) error { return fmt.Errorf("the stable store has no key %q", key) }
