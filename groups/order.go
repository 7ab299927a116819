package groups

import (
	"math"

	"github.com/millrace-io/millrace/internal/broken"
	"github.com/millrace-io/millrace/streams"
)

// With ORDERBY, pending entries that have the same value in a given field are delivered one at a time. The others wait. Removing an
// entry from the PEL, by any means, releases the next entry with the same value.

// neverDue is the due time of an entry that waits for another with the same ORDERBY value. It becomes deliverable when that entry
// leaves the PEL, and never by time.
const neverDue = math.MaxInt64

// Waits reports whether the entry waits for another entry with the same ORDERBY value.
func (p Pending) Waits() bool { return p.Owner == NoOwner && p.Due == neverDue }

// Enter adds an entry to the PEL without delivering it, and returns the pending entry. value is its Policy.ValueOf, or 0 for none. The
// entry can be delivered immediately, unless it must wait for another pending entry with the same ORDERBY value.
func (g *Group) Enter(id streams.ID, value uint64) Pending {
	if g.rules != nil {
		g.rules.Forget(id)
	}
	p := Pending{ID: id}
	if g.Taken(value) {
		p.Due = neverDue
	}
	g.put(p, class{value: value}, noDelivery)
	return p
}

// Taken reports whether an entry with this ORDERBY value must wait because another entry with the same value is pending.
func (g *Group) Taken(value uint64) bool { return g.subs != nil && g.subs.taken(g.subs.get(value)) }

// Waiting returns the number of entries that wait for another entry with the same ORDERBY value.
func (g *Group) Waiting() int {
	if g.subs == nil {
		return 0
	}
	return g.subs.waiting
}

// ordered reports whether the entries of a sub-queue are delivered one after the other.
func (s *subqueues) ordered(value uint64) bool { return value != 0 && s.g.policy.Ordered }

// taken reports whether an ordered sub-queue has a pending entry that is not waiting.
func (s *subqueues) taken(q *subqueue) bool {
	if !s.ordered(q.value) {
		return false
	}
	if q.inFlight+q.delayed > 0 {
		return true
	}
	_, waits, ok := s.firstUnowned(q)
	return ok && !waits
}

// releaseNext makes the first waiting entry of a sub-queue deliverable, if no other entry holds it back.
func (s *subqueues) releaseNext(q *subqueue) {
	if q.inFlight+q.delayed > 0 {
		return
	}
	if id, waits, ok := s.firstUnowned(q); ok && waits {
		s.g.Put(Pending{ID: id})
	}
}

// releaseBatch releases the entries that were delivered after the entry id in the same batch, without counting their attempts.
func (s *subqueues) releaseBatch(id streams.ID) {
	if s == nil || s.followers.rows == 0 || broken.Is(broken.BatchStaysInFlight) {
		return
	}
	value, _, _ := s.valueOf(id)
	var later []streams.ID
	s.followers.ascend(valueKey(value, id), func(r *row) bool {
		if r[0] == value && r.id(1) != id {
			later = append(later, r.id(1))
		}
		return r[0] == value
	})
	s.g.releaseUntried(later)
}

// discard removes the sub-queues from their group, and releases all waiting entries in ID order.
func (s *subqueues) discard() {
	if s == nil {
		return
	}
	var waiting []Pending
	s.g.Ascend(streams.MinID, func(p Pending) bool {
		if p.Waits() {
			waiting = append(waiting, p)
		}
		return len(waiting) < s.waiting
	})
	s.g.subs = nil
	s.g.editEachType(func(t *jobType) { *t = jobType{name: t.name, queued: t.queued, recorded: t.recorded} })
	for _, p := range waiting {
		s.g.Put(p.Released(p.Count))
	}
}
