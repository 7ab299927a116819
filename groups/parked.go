package groups

import (
	"math"

	"github.com/millrace-io/millrace/streams"
)

// A parked entry has failed permanently in a queue without a dead-letter stream. It stays pending,
// but is not delivered, holds back no other entry, and counts toward no limit.

const (
	// parkedDue is the due time of a parked entry.
	parkedDue = neverDue - 1
	// parkedOwner replaces NoOwner for parked entries in the table byOwner.
	parkedOwner = math.MaxUint32 + 1
)

// Park returns a copy of the entry that is parked.
func (p Pending) Park() Pending { return p.Held(math.MaxInt64, parkedDue) }

// Parked reports whether the entry is parked.
func (p Pending) Parked() bool { return p.Due == parkedDue }

// FailedPermanently reports whether the entry's job is parked. The failure may predate the queue's settings.
func (p Pending) FailedPermanently() bool {
	return p.Owner == NoOwner && (p.Parked() || p.Count == math.MaxInt64)
}

// Parked returns the number of parked entries.
func (g *Group) Parked() int { return g.pel.parked }

// ShouldPark reports whether an entry has failed permanently, and the group has no dead-letter
// stream for it. The failure may predate the group's settings.
func (g *Group) ShouldPark(p Pending) bool {
	return p.Count == math.MaxInt64 && g.Policy().Queue() && g.Policy().Deliveries == 0
}

// AwaitsDeadLetters reports whether the group has parked entries and a dead-letter stream for them.
// Step.Maintain moves them there.
func (g *Group) AwaitsDeadLetters() bool { return g.pel.parked > 0 && g.Policy().Deliveries > 0 }

// ascendParked calls fn for the parked entries in ID order, until it returns false.
func (g *Group) ascendParked(fn func(streams.ID) bool) {
	g.pel.byOwner.ascend(key{parkedOwner}, func(r *row) bool { return fn(r.id(ownerMs)) })
}

// ParkedBetween returns the IDs of the parked entries in [from, to].
func (g *Group) ParkedBetween(from, to streams.ID) (ids []streams.ID) {
	if g.pel.parked == 0 {
		return nil
	}
	g.pel.byOwner.ascend(key{parkedOwner, from.Ms, from.Seq}, func(r *row) bool {
		if to.Less(r.id(ownerMs)) {
			return false
		}
		ids = append(ids, r.id(ownerMs))
		return true
	})
	return ids
}

func (st *Step) deadLetterParked() {
	for st.g.AwaitsDeadLetters() && !st.KeepExpired && !st.Exhausted() {
		first, _ := st.g.pel.byOwner.seek(&key{parkedOwner})
		p, _ := st.g.Get(first.id(ownerMs))
		st.deadLetter(candidate{Pending: p})
	}
}
