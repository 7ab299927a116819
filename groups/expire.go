package groups

import (
	"math"

	"github.com/millrace-io/millrace/streams"
)

// Exempt protects an entry from EXPIRE until it leaves the PEL.
func (r *Rules) Exempt(id streams.ID) {
	if r != nil && r.g.Policy().Expire > 0 {
		r.redriven.insert(&row{id.Ms, id.Seq})
		r.expirable.delete(new(idKey(id)))
	}
}

func (r *Rules) exempt(id streams.ID) bool {
	_, ok := r.redriven.get(new(idKey(id)))
	return ok
}

// expiry returns when an entry is older than EXPIRE, or math.MaxInt64 for never.
func (r *Rules) expiry(id streams.ID) int64 {
	lifetime := r.g.Policy().Expire
	if lifetime == 0 {
		return math.MaxInt64
	}
	return saturatingAdd(int64(min(id.Ms, math.MaxInt64-1))+1, lifetime)
}

func (r *Rules) expired(id streams.ID, now int64) bool { return r.expiry(id) <= now && !r.exempt(id) }

// indexExpiry is called for a pending entry that is new or has changed.
func (r *Rules) indexExpiry(p Pending) {
	switch {
	case r.g.Policy().Expire == 0:
	case p.Owner == NoOwner && !r.exempt(p.ID):
		r.expirable.insert(&row{p.ID.Ms, p.ID.Seq})
	default:
		r.expirable.delete(new(idKey(p.ID)))
	}
}

// forgetExpiry is called for an entry that has left the PEL.
func (r *Rules) forgetExpiry(id streams.ID) {
	if r.g.Policy().Expire > 0 {
		r.expirable.delete(new(idKey(id)))
		r.redriven.delete(new(idKey(id)))
	}
}

// expire dead-letters the expired entries that are not in flight, and returns when the next one expires.
func (st *Step) expire() (next int64) {
	for !st.Exhausted() {
		if st.refill() {
			continue
		}
		c, ok := st.oldestExpirable()
		switch {
		case !ok:
			return math.MaxInt64
		case st.r.expiry(c.ID) > st.Now:
			return st.r.expiry(c.ID)
		case st.r.exempt(c.ID):
			st.enter(c) // as a pending entry, it no longer hides the entries after it
		default:
			st.deadLetter(c)
		}
	}
	return st.Now
}

// refill sorts the entries that MaxValues or MaxBacklog has held back, once the lookahead has no other entry.
func (st *Step) refill() bool {
	byValues := st.MaxValues > 0 && st.g.Policy().Ordered
	byMemory := st.MaxBacklog > 0 && st.g.subs != nil
	return (byValues || byMemory) && st.r.ahead.queued.rows == 0 && st.lookAhead(maxLookahead)
}

func (st *Step) oldestExpirable() (candidate, bool) {
	c, ok := st.r.ahead.oldest()
	if !ok && st.g.subs == nil {
		c, ok = st.nextMatch()
	}
	if first, any := st.r.expirable.min(); any && (!ok || first.id(0).Less(c.ID)) {
		p, _ := st.g.Get(first.id(0))
		return candidate{Pending: p}, true
	}
	return c, ok
}

// dropExemptions forgets the oldest exemptions if their entries were passed without becoming pending.
func (st *Step) dropExemptions() {
	for !st.Exhausted() {
		first, ok := st.r.redriven.min()
		if _, pending := st.g.Get(first.id(0)); !ok || pending || !st.r.Done(first.id(0)) {
			return
		}
		st.r.forgetExpiry(first.id(0))
		st.Budget -= costRow
	}
}
