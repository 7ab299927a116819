package groups

import (
	"cmp"
	"slices"

	"github.com/millrace-io/millrace/streams"
)

// Undelivered returns the number and size of the entries that a group has neither delivered nor skipped, and that are not pending. The
// size is an estimate if sub-queues have delivered out of order.
func Undelivered(g *Group, s *streams.Stream) streams.Part {
	all := s.PartAfter(g.LastID())
	if g.LastID() == g.last || all.Entries == 0 {
		return all
	}
	queued := &g.rules.ahead.queued
	n := s.CountAfter(g.last) + uint64(queued.rows-queued.countBelow(idKey(s.FirstID())))
	if n >= all.Entries {
		return all
	}
	return streams.Part{Entries: n, Bytes: all.Bytes / int64(all.Entries) * int64(n)}
}

// OldestQueued returns the oldest entry of the sub-queues that is not pending.
func (r *Rules) OldestQueued() (streams.ID, bool) {
	if r == nil {
		return streams.ID{}, false
	}
	c, ok := r.ahead.oldest()
	return c.ID, ok
}

// Obstacle is the reason why a group delivers nothing although it has a backlog.
type Obstacle string

// The obstacles. XQ.INFO, the API and the metrics use these names.
const (
	NoObstacle    Obstacle = ""
	ByPause       Obstacle = "paused"
	ByRate        Obstacle = "rate"
	ByMaxInFlight Obstacle = "maxinflight"
	ByKeyLimits   Obstacle = "keys"    // each sub-queue with a backlog is held back by ORDERBY, KEYLIMIT or KEYRATE
	ByBackoff     Obstacle = "backoff" // with EXCLUSIVE, the next entry is delayed
)

// ObstacleOf returns why a group cannot deliver at now. A pause is also reported without a backlog.
func ObstacleOf(g *Group, s *streams.Stream, now int64) Obstacle {
	r, subs := g.rules, g.subs
	last, any := s.LastEntryID()
	switch {
	case r.Paused(now):
		return ByPause
	case g.nacked == 0 && (!any || !g.LastID().Less(last)):
		return NoObstacle
	case r.Allowance(now) == 0:
		return ByRate
	case g.Room() == 0:
		return ByMaxInFlight
	case r == nil || r.rebuilding():
	case subs != nil:
		if subs.turns.rows == 0 && r.ahead.queued.rows+subs.unowned.rows > 0 && !g.last.Less(s.LastPacked()) { // else it is still sorting
			return ByKeyLimits
		}
	case g.Policy().Exclusive:
		if first, _ := r.firstUnowned(); first.Due > now {
			return ByBackoff
		}
	}
	return NoObstacle
}

// Backlog describes one sub-queue.
type Backlog struct {
	Next     streams.ID // its next entry, which has the value
	Shared   bool       // it holds the entries without a value
	Entries  int        // entries that await delivery, including retries
	InFlight int
}

// LongestBacklogs returns the n longest sub-queues, longest first. It visits every sub-queue.
func (r *Rules) LongestBacklogs(n int) (top []Backlog) {
	if r == nil || r.g.subs == nil || n <= 0 {
		return nil
	}
	s := r.g.subs
	s.ascend(0, func(q *subqueue) bool {
		entries := int(q.unowned+q.delayed) + s.queued(q)
		if len(top) == n && entries <= top[n-1].Entries {
			return true
		}
		if next, ok := s.head(q); ok {
			top = append(top, Backlog{next.ID, q.value == 0, entries, int(q.inFlight)})
			slices.SortStableFunc(top, func(a, b Backlog) int { return cmp.Compare(b.Entries, a.Entries) })
			top = top[:min(len(top), n)]
		}
		return true
	})
	return top
}
