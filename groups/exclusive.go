package groups

import "github.com/millrace-io/millrace/internal/broken"

// With EXCLUSIVE, one consumer owns the group and receives all entries. Ownership is a lease of AckWait, which only logged commands
// renew. In the methods below, began is when the current leader took over: an outage does not count against the lease.

// renewalsPerLease is how often an idle owner renews its lease within AckWait.
const renewalsPerLease = 3

// Owner returns the consumer that has owned the group most recently, or NoOwner. Its lease may have lapsed.
func (r *Rules) Owner() ConsumerID {
	if r == nil {
		return NoOwner
	}
	return r.owner
}

// Renew extends the lease if the consumer is the owner.
func (r *Rules) Renew(consumer ConsumerID, now int64) {
	if consumer != NoOwner && consumer == r.Owner() {
		r.renewed = now
	}
}

// standsBy reports whether the group delivers only to another consumer.
func (r *Rules) standsBy(consumer ConsumerID) bool {
	return r.g.Policy().Exclusive && consumer != r.owner && !broken.Is(broken.TwoOwners)
}

// leaseDue returns from when on a read by the consumer must be logged, to renew or to acquire the lease.
func (r *Rules) leaseDue(consumer ConsumerID, began int64) int64 {
	switch lease := r.g.Policy().AckWait; r.owner {
	case NoOwner:
		return 0
	case consumer:
		return saturatingAdd(r.renewed, max(lease/renewalsPerLease, 1))
	default:
		return saturatingAdd(max(r.renewed, began), lease)
	}
}

// acquire renews the consumer's lease, or makes it the owner if the lease of another one has lapsed.
func (st *Step) acquire(consumer ConsumerID) {
	r, now := st.r, st.Now
	if r.g.Policy().Exclusive && consumer != r.owner && r.leaseDue(consumer, st.Began) <= now {
		if first, ok := r.FirstInFlight(r.owner); ok {
			st.noteTimeout(first)
			r.AbandonRead(first)
			r.g.Put(r.timedOut(first, now))
		}
		if r.owner != NoOwner {
			st.recordTimeouts(r.owner) // of entries from before ORDERBY, whose attempts count too
			r.g.ReleaseConsumer(r.owner)
		}
		r.owner = consumer
		r.g.tally.Epoch++
	}
	r.Renew(consumer, now)
}

// firstUnowned returns the lowest pending entry that is neither in flight nor parked.
func (r *Rules) firstUnowned() (Pending, bool) {
	if r.g.nacked == r.g.Parked() {
		return Pending{}, false
	}
	first, _ := r.g.pel.byOwner.min()
	return r.g.Get(first.id(ownerMs))
}

// LeaseEnd returns when another consumer may take over from the owner.
func (r *Rules) LeaseEnd(began int64) int64 { return r.leaseDue(NoOwner, began) }

// Resign lets the next reader become the owner. The present owner must have no pending entries.
func (r *Rules) Resign() { r.owner = NoOwner }
