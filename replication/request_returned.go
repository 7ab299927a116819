package replication

import (
	"math"
	"sync/atomic"
)

// AnySlots is the value of Request.SlotsVersion for a request that has no keys, and runs regardless of the partition's slots.
const AnySlots = math.MaxUint64

// Again returns a copy of a request that has not run, for rerouting. Cancel may be called for the request concurrently.
func (r *Request) Again() *Request {
	return &Request{
		Op: r.Op, Args: r.Args, DB: r.DB, Proto: r.Proto, Kind: r.Kind, Tracks: r.Tracks, Holds: r.Holds, InExec: r.InExec,
		gone: atomic.LoadUint32(&r.gone), Exec: r.Exec, Note: r.Note, Load: r.Load, To: r.To, Client: r.Client, Turn: r.Turn,
		LedOnly: r.LedOnly, Watch: r.Watch, Until: r.Until, Release: r.Release, Pipeline: r.Pipeline, FollowsLoads: r.FollowsLoads,
	}
}

// Abandon records that the client has disconnected, so that the request does not block. It is like Partition.Cancel, for a request
// that is not in any partition.
func (r *Request) Abandon() { atomic.StoreUint32(&r.gone, 1) }

// Abandoned reports whether the request must not wait any more.
func (r *Request) Abandoned() bool { return atomic.LoadUint32(&r.gone) == 1 }

// misrouted reports whether a request was routed with a different version of the slot assignment than the state's, or belongs to a
// forwarding session that has ended. The caller must hold the lock.
func (s *state) misrouted(r *Request) bool {
	return r.SlotsVersion != s.slots && r.SlotsVersion != AnySlots && r.Kind != Internal || r.Forwarded != nil && r.Forwarded.Session != s.sessions.current[r.Forwarded.Node]
}

// refreshSlotsLocked caches the version of the state machine's slot assignment, and reports whether it has changed since the last
// call.
func (s *state) refreshSlotsLocked() (changed bool) {
	if s.sharing == nil {
		return false
	}
	was := s.slots
	version, gives := s.sharing.Slots()
	s.slots = version
	s.gives.Store(gives)
	return version != was
}

// viewFor returns a point-in-time view of the state for a long read. It returns nil if the read must be rerouted, for example because
// the partition's slots have changed.
func (s *state) viewFor(r *Request) View {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.misrouted(r) {
		return nil
	}
	return s.machine.View()
}

// returnMisrouted returns a misrouted request of a log entry to its node's router.
func (a *application) returnMisrouted(r *Request) {
	switch {
	case r.waitsHere():
		a.p.waits.returnWoken(r)
	case r.To != nil:
		a.p.Returned(r)
	}
}

// ReturnWaiters unblocks the blocked requests and passes them, in arrival order, to Options.Returned to be rerouted. It skips those
// that are about to be served.
func (p *Partition) ReturnWaiters() { p.waits.returnAll() }
