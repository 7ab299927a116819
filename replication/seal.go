package replication

import (
	"errors"
	"sync/atomic"

	"github.com/millrace-io/millrace/resp/wire"
)

//lint:file-ignore ST1005 Clients read these texts.

// A seal is an internal request that freezes the state after its entry, until an entry with an unseal request. A cluster that is being
// demoted uses it so that another cluster can continue its history: the log decides which writes are the last, regardless of what each
// node believes.
//
// The log continues after a seal, with elections and rejected requests. A replica discards those entries when it becomes a standby of
// the other cluster (follow.go). They must therefore not be included in a snapshot, and do not count as committed at startup.
const (
	requestSeal   = "seal"
	requestUnseal = "unseal"
)

var errSealed = errors.New("READONLY this cluster is being demoted")

// seal records whether the state is frozen for a demotion. It is guarded by the state's lock.
type seal struct {
	index atomic.Uint64 // the entry that froze the state, or 0 if it is not frozen; may be read without the lock
	comes bool          // the entry that is being applied will freeze the state
	// kind and head hold the partition's snapshot header as of the entry that froze the state.
	kind uint8
	head []byte
}

func isInternal(r *Request, name string) bool {
	return r.Kind == Internal && len(r.Args) == 1 && string(r.Args[0]) == name
}

// Seal submits the request that freezes the state for a demotion. Writes in later log entries are rejected.
func (fw *Follower) Seal(to Replier) {
	fw.p.SubmitInternal(&Request{Args: [][]byte{[]byte(requestSeal)}, To: to})
}

// Unseal submits the request that unfreezes the state after Seal, so that writes are accepted again.
func (fw *Follower) Unseal(to Replier) {
	fw.p.SubmitInternal(&Request{Args: [][]byte{[]byte(requestUnseal)}, To: to})
}

// Sealed reports whether the state is frozen for a demotion.
func (fw *Follower) Sealed() bool { return fw.p.state.seal.index.Load() != 0 }

// kept returns the index of the last applied entry that will never be discarded.
func (fw *Follower) kept() uint64 {
	applied := fw.p.Applied() // load this first: a freeze is recorded before its entry counts as applied
	if sealed := fw.p.state.seal.index.Load(); sealed != 0 {
		return min(applied, sealed)
	}
	return applied
}

// runSeal handles the requests that freeze and unfreeze the state for a demotion, and rejects writes while the state is frozen. It
// returns false if the caller must run the request.
func (a *application) runSeal(r *Request) (done bool) {
	s := &a.p.state.seal
	switch {
	case r.Kind != Internal && s.index.Load() == 0:
		return false
	case isInternal(r, requestSeal):
		s.comes = s.index.Load() == 0
	case isInternal(r, requestUnseal):
		s.comes = false
		s.index.Store(0)
	case s.index.Load() == 0 || !r.logged():
		return false
	case r.isReadOnly() && r.To != nil && !r.Woken: // a read that found a key past its deadline
		a.runPiggybacked(r)
		return true
	default:
		text := wire.AppendError(nil, errSealed.Error())
		a.keep(r, NotRun, text)
		a.p.timeouts.answerLost(r, NotRun, text)
		return true
	}
	a.answer(r, nil)
	return true
}

// enterSealedLocked replaces enterLocked while the state is frozen for a demotion. It does not advance the state's time or record a
// new leader.
func (s *state) enterSealedLocked(index uint64) {
	if s.keyed != nil {
		s.reportTenureLocked()
		s.keyed.Begin(index, s.time)
	}
}

// closeLocked is called at the end of each entry. It freezes the state if the entry contained a seal request.
func (s *state) closeLocked() {
	if s.seal.comes {
		s.seal.comes = false
		s.seal.kind, s.seal.head = s.headLocked()
		s.seal.index.Store(s.index)
	}
}

// rewindLocked resets a frozen state to the entry that froze it. The later entries have changed only the partition's own metadata.
func (s *state) rewindLocked() error {
	if s.seal.index.Load() == 0 || s.halted != nil {
		return s.halted
	}
	err := s.restoreHead(s.seal.kind, s.seal.head)
	s.configured = min(s.configured, s.index)
	s.published.Store(s.index)
	return err
}
