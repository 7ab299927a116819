package groups

import (
	"math"
	"slices"

	"github.com/millrace-io/millrace/internal/broken"
	"github.com/millrace-io/millrace/streams"
)

// The owner of an upgraded EXCLUSIVE group has many entries in flight, and processes them in order.
// If it fails, only the first one uses up an attempt. The others are then delivered one at a time,
// which identifies an entry that crashes its worker.

// staleReadLifetime is how long a read may still run after its client has abandoned the connection,
// in ms. TCP retransmissions and keepalives end such a connection within this time.
const staleReadLifetime = 15 * 60_000

func (r *Rules) exclusive() bool { return r.isUpgraded() && r.g.Policy().Exclusive }

// serial reports whether all entries of the group have one order.
func (r *Rules) serial() bool { return r.exclusive() && !r.g.policy.Ordered }

// overtakes reports whether an undelivered entry of a serial group precedes a pending entry, which
// was then delivered under other settings.
func (r *Rules) overtakes(id streams.ID) bool {
	oldest, ok := r.OldestQueued()
	return ok && r.serial() && oldest.Less(id)
}

// Reconnected is called when a consumer rereads its pending entries. A read on its old connection
// may still receive entries, which its next read must not overtake. So for a while, each read waits
// until the entries of the previous one are finished.
func (r *Rules) Reconnected(now int64) {
	if r.serial() {
		r.staleReadsUntil = saturatingAdd(now, staleReadLifetime)
	}
}

// awaitsFlight reports whether entries in flight prevent the owner's next delivery.
func (r *Rules) awaitsFlight(next candidate) bool {
	if !r.exclusive() || r.g.owned() == 0 || broken.Is(broken.ShardMovesEarly) {
		return false
	}
	barrier, _ := r.g.Get(r.barrier)
	return barrier.Owner != NoOwner || r.isolates(next) || r.serial() && r.g.owned() > r.g.PendingOf(r.owner)
}

// isolates reports whether an entry must be the only one in flight.
func (r *Rules) isolates(c candidate) bool {
	return c.suspect && r.exclusive() || c.source == inPEL && r.serial()
}

// releaseUntried releases entries that are in flight, without counting their attempts.
func (g *Group) releaseUntried(ids []streams.ID) {
	for _, id := range slices.Backward(ids) { // last first, because releasing an entry releases its followers
		if p, _ := g.Get(id); p.Owner != NoOwner {
			g.Put(p.Released(max(p.Count-1, 0)))
		}
	}
}

// releaseLater releases the later entries of a consumer after one has failed in a serial group.
func (r *Rules) releaseLater(failed Pending) {
	if r.serial() {
		r.g.releaseUntried(r.g.ownedAfter(failed.Owner, failed.ID))
	}
}

// ownedAfter returns the IDs of a consumer's entries after an ID.
func (g *Group) ownedAfter(consumer ConsumerID, id streams.ID) (later []streams.ID) {
	if from, more := id.Next(); more {
		g.AscendOwner(consumer, from, func(p Pending) bool {
			later = append(later, p.ID)
			return true
		})
	}
	return later
}

// ascendFlight calls fn for a consumer's entries by delivery time, up to the given time.
func (g *Group) ascendFlight(consumer ConsumerID, until int64, fn func(Pending) bool) {
	next := g.pel.resolver(func(p Pending) bool { return p.Time <= until && (p.Owner != consumer || fn(p)) })
	g.pel.byTime.ascend(key{1}, func(r *row) bool { return next(r[timeMs], r[timeSeq]) })
}

// FirstInFlight returns the entry that a consumer of an EXCLUSIVE group is presumably processing.
func (r *Rules) FirstInFlight(consumer ConsumerID) (first Pending, ok bool) {
	take := func(p Pending) bool {
		first, ok = p, true
		return false
	}
	switch {
	case !r.exclusive() || consumer == NoOwner || r.g.PendingOf(consumer) == 0:
	case r.serial():
		r.g.AscendOwner(consumer, streams.MinID, take)
	default:
		r.g.ascendFlight(consumer, math.MaxInt64, take)
	}
	return first, ok
}

// releaseSuspects is called with EXCLUSIVE and ORDERBY when a consumer has left an entry unanswered.
// It releases the entries of other values that the consumer had received by the given time.
func (r *Rules) releaseSuspects(failed Pending, until int64) {
	s := r.g.subs
	if !r.exclusive() || s == nil {
		return
	}
	own, _, _ := s.valueOf(failed.ID)
	var others []streams.ID
	r.g.ascendFlight(failed.Owner, until, func(p Pending) bool {
		if value, _, _ := s.valueOf(p.ID); p.ID != failed.ID && (value != own || value == 0) {
			others = append(others, p.ID)
		}
		return true
	})
	r.g.releaseUntried(others)
	for _, id := range others {
		if of, flags, ok := s.classOf(id); ok {
			s.values.insert(&row{id.Ms, id.Seq, of.value, flags | suspect, uint64(of.jobType)})
			s.promote(id)
		}
	}
}

// timedOut returns an entry as it is after its consumer has stopped responding. With EXCLUSIVE and
// ORDERBY it is delayed, so that the other values run before it can crash the owner again.
func (r *Rules) timedOut(p Pending, now int64) Pending {
	if policy := r.g.policy; r.exclusive() && policy.Ordered && !policy.UsedUp(p.Count) {
		return p.Held(p.Count, now+policy.Backoff(p.ID, p.Count))
	}
	return p.Released(p.Count)
}
