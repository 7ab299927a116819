package groups

import "github.com/millrace-io/millrace/streams"

// The metrics and the console want to know which groups have an entry that has long waited for its
// XACK. Looking into each PEL takes a microsecond or two, so a group keeps a lower bound on the
// time of the oldest delivery (invariant 10). Mostly the bound is enough: a group that keeps up
// is now and then without pending entries, and the next delivery sets the bound anew. The bound
// is not part of the state, and not in snapshots.

// noteDelivery updates the bound. It must be called before p is put.
func (g *Group) noteDelivery(p Pending) {
	switch {
	case p.Owner == NoOwner:
	case g.owned() == 0:
		g.since = p.Time
	default:
		g.since = min(g.since, p.Time)
	}
}

// owned returns the number of pending entries with an owner.
func (g *Group) owned() int { return g.Len() - g.nacked }

// DeliveredBefore reports whether any pending entry of a consumer was delivered before ms.
func (g *Group) DeliveredBefore(ms int64) bool {
	if g.owned() == 0 || g.since >= ms {
		return false
	}
	oldest, _ := g.OldestDelivery()
	return oldest < ms
}

// OldestDelivery returns the delivery time of the pending entry that has waited longest for its
// XACK, in Unix ms; false when no consumer has a pending entry.
func (g *Group) OldestDelivery() (ms int64, ok bool) {
	if g.owned() == 0 {
		return 0, false
	}
	g.pel.byTime.ascend(key{1}, func(r *row) bool {
		ms = unordered(r[0])
		return false
	})
	return ms, true
}

// Unserved describes the pending entries that no consumer has and that are not held on purpose.
type Unserved struct {
	Released streams.ID // the next one that a reader can have; zero: there is none
	Waiting  streams.ID // the first one that waits for another entry of its ORDERBY value; zero: there is none
	Due      int64      // when the first held entry became due, in Unix ms; 0: none is due
}

// Unserved returns the oldest such entry of each kind at now.
func (g *Group) Unserved(now int64) (u Unserved) {
	if g.nacked == 0 {
		return u
	}
	if g.Released() > 0 {
		r, _ := g.pel.byTime.min()
		u.Released = streams.ID{Ms: r[timeMs], Seq: r[timeSeq]}
	}
	if due, ok := g.NextHeld(); ok && due <= now {
		u.Due = due
	}
	if g.Waiting() > 0 {
		g.pel.held.ascend(key{ordered(neverDue)}, func(r *row) bool {
			u.Waiting = streams.ID{Ms: r[timeMs], Seq: r[timeSeq]}
			return false
		})
	}
	return u
}
