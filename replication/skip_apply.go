package replication

import (
	"errors"

	"github.com/hashicorp/raft"
)

// The applier syncs the skipper's files without the state's lock, so that a slow disk blocks no
// reader. The exception is readBound.cover.

// voteLocked records a halt at a request that needs unreadable data. It releases the lock meanwhile.
func (ap *applier) voteLocked(index, request uint64, cause error) error {
	ap.p.state.halted = cause // no snapshot may include the partial entry
	err := ap.hideLocked(func() error { return ap.p.skipper.halted(index, request) })
	ap.p.state.torn = ap.p.skipper.voting()
	return err
}

var errVoteOpen = errors.New("the replica has applied commands that the partition may still discard")

// withdrawVoteLocked deletes an earlier process's halt at an entry that is now applied. If there is
// one, it releases the lock meanwhile. The state stays hidden as long as a leader can use the vote.
func (ap *applier) withdrawVoteLocked(index uint64) error {
	ap.p.state.torn = ap.p.skipper.hasHaltedBy(index)
	if !ap.p.state.torn || index < ap.p.skipper.lastVotedRecord {
		return nil
	}
	return ap.hideLocked(func() error { return ap.p.skipper.passed(index) })
}

// hideLocked calls save without the lock. Reads are rejected meanwhile, because the request may
// still be skipped.
func (ap *applier) hideLocked(save func() error) error {
	ap.p.state.torn = true
	ap.p.state.mu.Unlock()
	err := save()
	ap.p.state.mu.Lock()
	ap.p.state.torn = err != nil
	return err
}

// createBound creates the read bound after the entry l.
func (ap *applier) createBound(l *raft.Log) {
	if err := ap.p.skipper.bound.create(); err != nil {
		ap.p.state.mu.Lock()
		defer ap.p.state.mu.Unlock()
		ap.haltLocked(l, err)
	}
}

func (s *state) isTorn() bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.torn
}
