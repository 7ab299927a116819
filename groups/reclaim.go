package groups

import (
	"math"

	"github.com/millrace-io/millrace/streams"
)

// Clients also retry entries themselves, by rereading or claiming them. The methods in this file let
// such commands keep the order and count attempts as a Step does. They accept a nil receiver.

// Followers returns a test for whether one of a consumer's entries follows another in flight, so
// that the consumer has presumably not started it.
func (r *Rules) Followers(consumer ConsumerID) func(streams.ID) bool {
	first, exclusive := r.FirstInFlight(consumer)
	return func(id streams.ID) bool {
		if exclusive {
			return id != first.ID
		}
		return r.isUpgraded() && r.g.subs.follows(id)
	}
}

// follows reports whether an earlier entry of the same batch is in flight.
func (s *subqueues) follows(id streams.ID) bool {
	if s == nil {
		return false
	}
	value, flags, _ := s.valueOf(id)
	if flags&follower == 0 {
		return false
	}
	rest := uint64(0) // this entry and the later ones; 0 after an earlier follower
	s.followers.ascend(key{value}, func(r *row) bool {
		if r[0] != value || r.id(1).Less(id) {
			return false
		}
		rest++
		return true
	})
	return s.get(value).inFlight > rest
}

// AnyFollower reports whether test is true for an entry that follows p in its batch.
func (r *Rules) AnyFollower(p Pending, test func(streams.ID) bool) (found bool) {
	if r == nil || r.g.subs == nil {
		return false
	}
	value, _, _ := r.g.subs.valueOf(p.ID)
	r.g.subs.followers.ascend(valueKey(value, p.ID), func(at *row) bool {
		found = at[0] == value && at.id(1) != p.ID && test(at.id(1))
		return at[0] == value && !found
	})
	return found
}

// AbandonRead releases the followers of an entry that its consumer has left unanswered.
func (r *Rules) AbandonRead(failed Pending) {
	if r.isUpgraded() && failed.Owner != NoOwner {
		r.releaseSuspects(failed, math.MaxInt64)
		r.AbandonBatch(failed)
	}
}

// maxUnread is how many entries Reread keeps in flight. Without a limit, rereading in pages would take quadratic time.
const maxUnread = 1024

// Reread is called after a consumer has reread its entries up to an ID. With EXCLUSIVE, the later ones must
// not time out first, so their idle time restarts too. It reports whether it has released any.
func (r *Rules) Reread(consumer ConsumerID, last streams.ID, now int64) (released bool) {
	if !r.exclusive() {
		return false
	}
	unread := r.g.ownedAfter(consumer, last)
	kept := min(len(unread), maxUnread)
	for _, id := range unread[:kept] {
		p, _ := r.g.Get(id)
		p.Time = now
		r.g.Put(p)
	}
	r.g.releaseUntried(unread[kept:])
	return kept < len(unread)
}

// InOrder reports whether a consumer can take over a pending entry without overtaking another.
func (r *Rules) InOrder(p Pending, consumer ConsumerID) bool {
	switch {
	case !r.isUpgraded():
		return true
	case r.standsBy(consumer), (r.reindex.running || r.ahead.resort.running) && r.g.Policy().Ordered:
		return false
	case p.Owner != NoOwner:
		return !r.Followers(p.Owner)(p.ID)
	case r.exclusive() && r.g.owned() > 0:
		return false
	case r.serial():
		first, _ := r.firstUnowned()
		return first.ID == p.ID && !r.overtakes(p.ID)
	}
	return !r.g.Policy().Ordered || r.g.subs.isNext(p)
}

// isNext reports whether no other entry of its ORDERBY value precedes an unowned entry.
func (s *subqueues) isNext(p Pending) bool {
	value, _, _ := s.valueOf(p.ID)
	q := s.get(value)
	others := q.inFlight + q.delayed
	if p.Due != 0 {
		others--
	}
	first, waits, ok := s.firstUnowned(q)
	return value == 0 || others == 0 && !s.overtakes(q, p.ID) && (!ok || waits || !first.Less(p.ID))
}

// Reclaimed is called after a consumer has taken over an entry that was InOrder.
func (r *Rules) Reclaimed(id streams.ID) {
	if r.serial() {
		r.barrier = id
	}
}
