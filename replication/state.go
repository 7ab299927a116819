package replication

import (
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/millrace-io/millrace/internal/state/blocking"
	"github.com/millrace-io/millrace/replication/entry"
)

// state is the replicated state on this replica: the state machine, and what the partition itself replicates
// beside it.
type state struct {
	// mu covers what follows. Unlike other locks here it is also taken outside of this type's files, as requests run under it:
	// apply, Rebuild and HoldUp have it for writing; reader, gate, proposer, waits and upkeep for reading.
	mu      sync.RWMutex
	machine StateMachine
	// The other abilities of machine, nil for those that it does not have.
	keyed       Keyed
	upkept      Upkept
	versioned   Versioned
	prefetching Prefetching
	sharing     Sharing

	origins origins
	guests  guests
	level   level
	seal    seal
	index   uint64 // the index of the last entry that the state holds
	time    int64  // the time of that entry, in Unix ms
	reign   reign  // under which that entry was made
	slots   uint64 // the version of the state machine's slots
	// configured is the index of the last configuration of the group that was applied, 0 if that came with a snapshot.
	configured uint64
	// halted is the reason why no more entries are applied, nil as long as they are.
	halted error

	// shown is index, but is set only once the entry is applied to its end. It can be read without the lock.
	shown  atomic.Uint64
	visits atomic.Pointer[map[uint64]uint64] // a copy of those of guests
	gives  atomic.Bool                       // see Sharing.Slots
	clock  *Clock                            // the partition's clock, which goes on between entries
	logger *slog.Logger
}

func (s *state) init(sm StateMachine, clock *Clock, knows uint32, logger *slog.Logger) {
	s.machine, s.clock, s.logger, s.level.known = sm, clock, logger, knows
	s.keyed, _ = sm.(Keyed)
	s.upkept, _ = sm.(Upkept)
	s.versioned, _ = sm.(Versioned)
	s.prefetching, _ = sm.(Prefetching)
	s.sharing, _ = sm.(Sharing)
	s.startLevelLocked()
}

// now is the time for reads: that of the partition's clock, or of the last entry if that is later. The caller
// holds the lock.
func (s *state) now() int64 { return max(s.clock.Now(), s.time) }

// view returns the state as it is now, to be read while the state goes on changing.
func (s *state) view() View {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.machine.View()
}

// free reports whether nobody changes the state at the moment.
func (s *state) free() bool {
	if !s.mu.TryRLock() {
		return false
	}
	s.mu.RUnlock()
	return true
}

// configure notes that a configuration of the group was applied.
func (s *state) configure(index uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.halted == nil { // else the state lacks entries before it
		s.index, s.configured = index, index
		s.shown.Store(index)
	}
}

// forLeader returns what a replica that begins to lead has to know: the last batch of each node, the time of the last entry,
// and when the next upkeep is due.
func (s *state) forLeader() (taken map[uint64]originState, last, upkeep int64) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	taken = make(map[uint64]originState, len(s.origins.byNode))
	for _, st := range s.origins.byNode {
		taken[st.Node] = st
	}
	return taken, s.time, s.nextUpkeep(true)
}

// unchanged reports whether every key that a transaction watches is still in the version that its client saw.
// The caller holds the lock.
func (s *state) unchanged(r *Request, timeMs int64) bool {
	for i := range r.Watch {
		if s.keyed != nil && !s.keyed.Unchanged(&r.Watch[i], timeMs) {
			return false
		}
	}
	return true
}

// levelStandstill is the level from which on an empty entry begins a reign.
const levelStandstill = 3

// reign is the time for which one node leads the partition without a break. A reign begins with a term; on a node on its own
// that is a start. Another one begins when a leader could not be reached for a while: it then logs an empty entry.
type reign struct {
	term  uint64
	since int64 // the time of its first entry that has one, in Unix ms
}

// enterLocked brings the state to the time, the level and the reign of an entry that is about to be applied.
func (s *state) enterLocked(l *raft.Log, e *entry.Reader) {
	if s.seal.index.Load() != 0 {
		s.enterSealedLocked(l.Index)
		return
	}
	// An old leader may still propose after a new one was elected. Its clock may be behind the state's time.
	s.time = max(e.Time, s.time)
	s.atLevelLocked(uint32(e.Level))
	switch level := s.level.applied.Load(); {
	case e.Time == 0 && level >= levelStandstill:
		s.reign.term = 0
	case e.Time > 0 && l.Term != s.reign.term && level > FirstLevel:
		s.reign = reign{l.Term, s.time}
	}
	if s.keyed != nil {
		s.keyed.Begin(l.Index, s.time, s.reign.since)
	}
}

// readyLocked returns the keys whose waiters should look again; all says that the waiters of all keys should.
func (s *state) readyLocked() (keys []blocking.Key, all bool) {
	if s.keyed == nil {
		return nil, false
	}
	return s.keyed.Ready()
}

// quiet reports whether a request that is to be logged would change nothing if it ran now. The caller holds the lock.
func (s *state) quiet(r *Request, now int64) bool { return s.keyed != nil && s.keyed.Quiet(r, now) }

// prefetch shows the state machine the next few requests. The caller holds the lock.
func (s *state) prefetch(reqs []*Request) {
	if s.prefetching != nil && len(reqs) > 1 {
		s.prefetching.Prefetch(reqs[:min(len(reqs), maxPrefetched)])
	}
}

// wakes appends what a request may bring to keys. The caller must not hold the lock.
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
		to[i].Sure = false // a later command of the transaction may take it away
	}
	return to
}

// has returns how many elements there are at a key for those that pop them. The caller must not hold the lock.
func (s *state) has(k blocking.Key) blocking.Wake {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.keyed.Has(k)
}

// nextUpkeep returns when the next upkeep may be due, in Unix ms, 0 for never. The caller holds the lock.
func (s *state) nextUpkeep(leads bool) int64 {
	if s.upkept == nil {
		return 0
	}
	return s.upkept.NextUpkeep(leads)
}
