package replication

import (
	"math"
	"sync/atomic"
)

// AnySlots stands in Request.Slots of a request that names no key, and runs whichever slots the partition has.
const AnySlots = math.MaxUint64

// Again returns a copy of a request that has not run, to be routed anew. Cancel may be called for the request meanwhile.
func (r *Request) Again() *Request {
	return &Request{
		Op: r.Op, Args: r.Args, DB: r.DB, Proto: r.Proto, Kind: r.Kind, Tracks: r.Tracks, Holds: r.Holds, InExec: r.InExec,
		gone: atomic.LoadUint32(&r.gone), Exec: r.Exec, Note: r.Note, Load: r.Load, To: r.To, Client: r.Client, Turn: r.Turn,
		LedOnly: r.LedOnly, Watch: r.Watch, Until: r.Until,
	}
}

// Abandon is Cancel for a request that no partition has.
func (r *Request) Abandon() { atomic.StoreUint32(&r.gone, 1) }

// Abandoned reports whether the request must not wait any more.
func (r *Request) Abandoned() bool { return atomic.LoadUint32(&r.gone) == 1 }

// misrouted reports whether a request was routed by other slots than the state has, or belongs to a visit that is over. The caller holds the lock.
func (s *state) misrouted(r *Request) bool {
	return r.Slots != s.slots && r.Slots != AnySlots && r.Kind != Internal || r.Guest != nil && r.Guest.Visit != s.guests.visits[r.Guest.Node]
}

// noteSlotsLocked reports whether the state machine has other slots than at the last call.
func (s *state) noteSlotsLocked() (changed bool) {
	if s.sharing == nil {
		return false
	}
	was := s.slots
	version, gives := s.sharing.Slots()
	s.slots = version
	s.gives.Store(gives)
	return version != was
}

// viewFor is view for a long read. It returns nil if the read is misrouted by now.
func (s *state) viewFor(r *Request) View {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.misrouted(r) {
		return nil
	}
	return s.machine.View()
}

// giveBack returns a misrouted request of a log entry to its node's router.
func (a *application) giveBack(r *Request) {
	switch {
	case r.waitsHere():
		a.p.waits.returnWoken(r)
	case r.To != nil:
		a.p.Returned(r)
	}
}

// ReturnWaiters ends the waits of all requests, and gives them to Options.Returned in the order in which they came. It passes over
// those that are about to be served.
func (p *Partition) ReturnWaiters() { p.waits.returnAll() }
