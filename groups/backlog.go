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
	if a := &g.rules.ahead; g.rules.upgraded && a.resort.running && a.skipped.rows > 0 {
		return all // skipped entries may match the new filter
	}
	n := countUnskipped(g, s)
	if n >= all.Entries {
		return all
	}
	return streams.Part{Entries: n, Bytes: all.Bytes / int64(all.Entries) * int64(n)}
}

// countUnskipped returns how many entries a group with Rules has queued, or has yet to examine.
func countUnskipped(g *Group, s *streams.Stream) uint64 {
	queued := &g.rules.ahead.queued
	return s.CountAfter(g.last) + uint64(queued.rows-queued.countBelow(idKey(s.FirstID())))
}

// Blocked returns how many undelivered entries are in sub-queues that cannot deliver, because of
// ORDERBY, KEYLIMIT or KEYRATE. After a trim it may exceed the lag until the next step.
func (g *Group) Blocked() int {
	if g.subs == nil {
		return 0
	}
	return g.subs.blocked
}

// BacklogAt returns how many entries need a consumer at now, or have one. lag is the number of
// Undelivered entries.
func (g *Group) BacklogAt(now, lag int64) int64 {
	if g.rules.Paused(now) {
		return int64(g.InFlight())
	}
	return lag + int64(g.Len()-g.HeldAt(now)-g.Parked())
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
	ByKeyLimits   Obstacle = "keys"     // each sub-queue with a backlog is held back by ORDERBY, KEYLIMIT or KEYRATE
	ByBackoff     Obstacle = "backoff"  // with EXCLUSIVE, the next entry is delayed
	ByInFlight    Obstacle = "inflight" // with EXCLUSIVE, the entries in flight must be finished first
)

// ObstacleOf returns why a group cannot deliver at now. A pause is also reported without a backlog.
func ObstacleOf(g *Group, s *streams.Stream, now int64) Obstacle {
	r, subs := g.rules, g.subs
	last, any := s.LastEntryID()
	switch {
	case r.Paused(now):
		return ByPause
	case g.nacked == g.Parked() && (!any || !g.LastID().Less(last)):
		return NoObstacle
	case r.Allowance(now) == 0:
		return ByRate
	case g.Room() == 0:
		return ByMaxInFlight
	case r == nil || r.rebuilding():
	case r.exclusive() && r.awaitsFlight(r.peek(nil)):
		return ByInFlight
	case subs != nil:
		if subs.turns.rows == 0 && r.ahead.queued.rows+subs.unownedEntries() > 0 && !g.last.Less(s.LastPacked()) { // else it is still sorting
			return ByKeyLimits
		}
	case g.Policy().Exclusive:
		if first, _ := r.firstUnowned(); first.Due > now {
			return ByBackoff
		}
	}
	return NoObstacle
}

// NextIsOldest reports whether the next delivery overtakes no queued entry. Read-ahead from the
// last-delivered ID is useful only if that is common. types is as in Step.
func (r *Rules) NextIsOldest(types [][]byte) bool {
	oldest, ok := r.OldestQueued()
	return !ok || r.peek(types).ID == oldest
}

// peek returns the next entry of a group with EXCLUSIVE or sub-queues.
func (r *Rules) peek(types [][]byte) candidate {
	if c, ok := (&Step{r: r, g: r.g, Types: types}).nextExamined(); ok {
		return c
	}
	return candidate{source: inStream}
}

// Backlog describes one sub-queue.
type Backlog struct {
	Next     streams.ID // its next entry, which has the value
	Shared   bool       // it holds the entries without a value
	Entries  int        // entries that await delivery, including retries
	InFlight int
	Blocker  streams.ID // with ORDERBY, the entry in flight or delayed that the others wait for; zero if none

	value uint64
}

// LongestBacklogs returns the n longest sub-queues, longest first. It visits every sub-queue.
func (r *Rules) LongestBacklogs(n int) (top []Backlog) {
	if r == nil || n <= 0 {
		return nil
	}
	if _, sorts := r.g.Policy().SortedBy(); !sorts {
		return nil
	}

	s := r.g.subs
	var parts []*subqueue
	s.ascend(0, func(q *subqueue) bool {
		parts = s.withLanes(parts[:0], q)
		entries, longest := int(q.delayed), q
		for _, part := range parts {
			entries += int(part.unowned) + s.queued(part)
			if s.empty(longest) || s.queued(part) > s.queued(longest) {
				longest = part
			}
		}
		if len(top) == n && entries <= top[n-1].Entries {
			return true
		}
		if next, ok := s.head(longest); ok {
			top = append(top, Backlog{Next: next.ID, Shared: q.value == 0, Entries: entries, InFlight: int(q.inFlight), value: q.value})
			slices.SortStableFunc(top, func(a, b Backlog) int { return cmp.Compare(b.Entries, a.Entries) })
			top = top[:min(len(top), n)]
		}
		return true
	})
	s.ascendBlockers(func(id streams.ID, value uint64) bool {
		if i := slices.IndexFunc(top, func(b Backlog) bool { return b.value == value }); i >= 0 {
			top[i].Blocker = cmp.Or(top[i].Blocker, id)
		}
		return true
	})
	return top
}

// OldestBlocker returns the oldest entry for which others with the same ORDERBY value wait, or the
// zero ID.
func (g *Group) OldestBlocker() (oldest streams.ID) {
	g.subs.ascendBlockers(func(id streams.ID, _ uint64) bool {
		oldest = id
		return false
	})
	return oldest
}

// ascendBlockers calls fn for the entries that hold back their ORDERBY value, until it returns false.
func (s *subqueues) ascendBlockers(fn func(id streams.ID, value uint64) bool) {
	if s == nil || !s.g.Policy().Ordered || s.blocked+s.waiting == 0 {
		return
	}
	s.values.ascend(key{}, func(r *row) bool {
		id, value := r.id(0), r[2]
		if !s.ordered(value) || s.empty(s.get(value)) {
			return true
		}
		p, _ := s.g.Get(id)
		blocks := p.Owner != NoOwner || p.Due != 0 && p.Due < parkedDue
		return !blocks || fn(id, value)
	})
}
