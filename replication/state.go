package replication

import (
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/replication/entry"
	"github.com/millrace-io/millrace/resp/wire"
)

// state is this replica's copy of the replicated state: the state machine and the partition's own metadata.
type state struct {
	// mu guards the fields below. Unlike the other locks in this package, it is also acquired outside its type's files, because
	// requests run under it. apply, Rebuild and WithWriteLock hold it for writing; reader, readIndexer, proposer, waits and
	// maintenance hold it for reading.
	mu      sync.RWMutex
	machine StateMachine
	// The optional interfaces of machine, each nil if it is not implemented.
	keyed       Keyed
	tenured     Tenured
	maintainer  Maintainer
	versioned   Versioned
	prefetching Prefetching
	sharing     Sharing

	origins  origins
	sessions sessionTable
	terms    termHistory
	level    level
	seal     seal
	index    uint64 // the index of the last applied entry
	time     int64  // the time of that entry, in Unix ms
	steps    clockSteps
	tenure   tenure // the period of uninterrupted leadership in which that entry was created
	slots    uint64 // the version of the state machine's slot assignment
	// aligned holds the steps that clock includes. It is not replicated.
	aligned clockSteps
	// configured is the index of the last configuration of the group that was applied, 0 if that came with a snapshot.
	configured uint64
	// halted is the reason why no more entries are applied, or nil.
	halted error
	// torn is set while the state includes a part of a request that may be skipped (skip.go). No client may read it.
	torn bool

	// published equals index, but is set only once the entry is fully applied. It can be read without the lock.
	published         atomic.Uint64
	publishedSessions atomic.Pointer[map[uint64]uint64] // a copy of sessions.current
	gives             atomic.Bool                       // another partition may still need this log to import slots
	clock             *Clock                            // the partition's clock, which keeps running between entries
	logger            *slog.Logger
}

func (s *state) init(sm StateMachine, clock *Clock, knows uint32, logger *slog.Logger) {
	s.machine, s.clock, s.logger, s.level.known = sm, clock, logger, knows
	s.keyed, _ = sm.(Keyed)
	s.tenured, _ = sm.(Tenured)
	s.maintainer, _ = sm.(Maintainer)
	s.versioned, _ = sm.(Versioned)
	s.prefetching, _ = sm.(Prefetching)
	s.sharing, _ = sm.(Sharing)
	s.startLevelLocked()
}

// now is the time for reads: that of the partition's clock, or of the last entry if that is later. The caller
// holds the lock.
func (s *state) now() int64 { return max(s.clock.Now(), s.time) }

// view returns a point-in-time view of the state.
func (s *state) view() View {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.machine.View()
}

// tryView is like view, but returns nil if the lock is held.
func (s *state) tryView() View {
	if !s.mu.TryLock() {
		return nil
	}
	defer s.mu.Unlock()
	return s.machine.View()
}

// free reports whether the state's lock is currently available for reading.
func (s *state) free() bool {
	if !s.mu.TryRLock() {
		return false
	}
	s.mu.RUnlock()
	return true
}

// configure records that a configuration entry was applied.
func (s *state) configure(index uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.halted == nil { // a halted state lacks earlier entries
		s.index, s.configured = index, index
		s.published.Store(index)
	}
}

// forLeader returns what a new leader needs: the last batch of each node, the time of the last entry, and when maintenance is next
// due.
func (s *state) forLeader() (taken map[uint64]originState, last, maintenance int64) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	taken = make(map[uint64]originState, len(s.origins.byNode))
	for _, st := range s.origins.byNode {
		taken[st.Node] = st
	}
	return taken, s.time, s.nextMaintenance(true)
}

// rejects returns the reply to a transaction that must not run, for example because a watched key has changed, and otherwise nil. The
// caller holds the lock.
func (s *state) rejects(r *Request, timeMs int64) []byte {
	for i := range r.Watch {
		if s.keyed != nil && !s.keyed.Unchanged(&r.Watch[i], timeMs) {
			return wire.AppendNullArray(nil, r.Proto)
		}
	}
	m, ok := s.machine.(Admitting)
	for _, c := range r.Exec {
		if !ok || r.logged() && !c.logged() { // all replicas must decide alike, and only this one has the reads
			continue
		}
		if reply := m.Rejects(c); reply != nil {
			return reply
		}
	}
	if ok && r.Note != nil {
		return m.RejectsNote(r.Note, timeMs)
	}
	return nil
}

// prepareTransactions adds to the transactions among reqs what all replicas must know of their reads.
// It needs no lock.
func (s *state) prepareTransactions(reqs []*Request) {
	for _, r := range reqs {
		if len(r.Exec) == 0 {
			continue
		}
		if r.Sequence && r.Kind == Change {
			r.logStops()
		}
		if m, ok := s.machine.(Admitting); ok {
			r.Note = m.TransactionNote(r.Exec, s.level.applied.Load())
		}
	}
}

// tenure is a period in which one node leads the partition without interruption. A tenure begins with each term, which on a standalone
// node means each startup. A new tenure also begins after a leader was unreachable for a while; the leader then logs an empty entry.
type tenure struct {
	term  uint64
	since int64 // the time of its first timestamped entry, in Unix ms
}

// enterLocked updates the state's time, feature level and start of uninterrupted leadership from an entry that is about to be applied.
// exported is the result of applier.await.
func (s *state) enterLocked(l *raft.Log, e *entry.Reader, exported int64) {
	if s.seal.index.Load() != 0 {
		s.enterSealedLocked(l.Index)
		return
	}
	// An old leader may still propose after a new one was elected. Its clock may be behind the state's time.
	timed := e.Time > 0 && e.Steps == uint64(s.steps.count) // a time from before a clock step is void
	if timed {
		s.time = max(e.Time, s.time)
	}
	s.atLevelLocked(uint32(e.Level))
	if s.level.applied.Load() >= feature.TermHistory {
		s.terms.record(l.Term, l.Index)
	}
	jump := s.jumpLocked(exported)
	switch level := s.level.applied.Load(); {
	case e.Time == 0 && level >= feature.StallRecords:
		s.tenure.term = 0
	case s.importRestartsTenure(e, exported), timed && l.Term != s.tenure.term && level > feature.First:
		s.tenure = tenure{l.Term, s.time}
	}
	s.reportTenureLocked()
	if s.keyed != nil {
		s.keyed.Begin(l.Index, s.time)
	}
	if jump > 0 {
		s.sharing.ClockJumped(jump)
	}
}

func (s *state) reportTenureLocked() {
	if s.tenured != nil {
		s.tenured.SetTenure(s.tenure.since, s.tenure.term == 0 && s.level.applied.Load() > feature.First)
	}
}

// readyLocked returns the keys whose waiters should be polled. If all is true, the waiters of every key should be.
func (s *state) readyLocked() (keys []blocking.Signal, all bool) {
	if s.keyed == nil {
		return nil, false
	}
	return s.keyed.Ready()
}

// quiet reports whether a request that is to be logged would change nothing if it ran now. For a run, the caller must then
// split it, and ask again. The caller holds the lock.
func (s *state) quiet(r *Request, now int64) bool {
	switch {
	case s.keyed == nil:
		return false
	case r.Run != nil:
		return s.beginsQuietly(r.Run, now)
	case r.Sequence:
		return s.stopsAtOnce(r, now)
	}
	return s.keyed.Quiet(r, now)
}

// prefetch passes the next few requests to the state machine for prefetching. The caller holds the lock.
func (s *state) prefetch(reqs []*Request) {
	if s.prefetching != nil && len(reqs) > 1 {
		s.prefetching.Prefetch(reqs[:min(len(reqs), maxPrefetched)])
	}
}

// wakes appends the wakeups that a request may cause. The caller must not hold the lock.
func (s *state) wakes(r *Request, to []blocking.Wake) []blocking.Wake {
	if s.keyed == nil {
		return to
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	if r.Exec == nil {
		return s.keyed.Wakes(r, to)
	}
	for _, c := range r.Exec {
		to = s.keyed.Wakes(c, to)
	}
	for i := range to {
		to[i].Certain = false // a later command of the transaction may consume the data
	}
	return to
}

// has returns how many elements are available to pop at a key. The caller must not hold the lock.
func (s *state) has(k blocking.Key) blocking.Wake {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.keyed.Has(k)
}

// nextMaintenance returns when maintenance may next be due, in Unix ms, or 0 for never. The caller holds the lock.
func (s *state) nextMaintenance(leads bool) int64 {
	if s.maintainer == nil {
		return 0
	}
	return s.maintainer.NextMaintenance(leads)
}

// ErrNewer is wrapped by the error for a log or snapshot that contains something that this version does not support. Skipping it would
// make this replica diverge from the others.
var ErrNewer = errors.New("start a newer version of millrace; the data is unchanged")

// level is the feature level, which limits what the log may contain. Each entry carries a level, and a node whose version does not
// support that level stops at the entry. The level is replicated state and never decreases. A command that needs a level is accepted
// once this replica has applied an entry of that level, so the command's own entry has at least that level, whichever node leads by
// then.
type level struct {
	applied atomic.Uint32 // the level of the state; the apply goroutine writes it
	wanted  atomic.Uint32 // the lowest level of new entries
	known   uint32        // the highest level that this program supports
}

// next returns the feature level for a new log entry.
func (l *level) next() uint32 { return max(l.applied.Load(), l.wanted.Load()) }

// atLevelLocked raises the state's feature level to that of an entry that is about to be applied.
func (s *state) atLevelLocked(level uint32) {
	if level <= s.level.applied.Load() {
		return
	}
	s.level.applied.Store(level)
	if s.versioned != nil {
		s.versioned.AtLevel(level)
	}
}

// startLevelLocked resets the state's feature level to that of an empty log.
func (s *state) startLevelLocked() {
	s.level.applied.Store(feature.First)
	if s.versioned != nil {
		s.versioned.AtLevel(feature.First)
	}
}

// checkLevel returns an error if this program does not support a feature level.
func (s *state) checkLevel(level uint64) error {
	if level <= uint64(s.level.known) {
		return nil
	}
	return fmt.Errorf("feature level %d is required, but this version supports only up to %d: %w", level, s.level.known, ErrNewer)
}

// resolve looks up the commands of requests that were decoded from the log. For a transaction, it resolves all commands before the
// first one runs.
func (s *state) resolve(reqs []*Request) error {
	if s.versioned == nil {
		return nil
	}
	for _, r := range reqs {
		if isCut(r) || isClockStep(r) || isSessionBegin(r) || isInternal(r, requestSeal) || isInternal(r, requestUnseal) {
			continue
		}
		if r.Exec != nil {
			if err := s.resolve(r.Exec); err != nil {
				return err
			}
			continue
		}
		if err := s.versioned.Resolve(r); err != nil {
			return fmt.Errorf("%w: %w", err, ErrNewer)
		}
	}
	return nil
}
