package groups

import (
	"math"

	"github.com/millrace-io/millrace/streams"
)

// Runnable returns how many entries have a consumer at now, or would get one if there were enough.
// It is at least 1 while entries wait only for RATE or KEYRATE. lag is the number of Undelivered entries.
//
// Entries that the group has not yet sorted into sub-queues count as runnable, because only a read
// or maintenance finds their values.
func Runnable(g *Group, s *streams.Stream, now, lag int64) int64 {
	inFlight := int64(g.InFlight())
	if g.rules.Paused(now) {
		return inFlight
	}
	ready := min(g.BacklogAt(now, lag)-inFlight, g.Room(), g.subs.deliverable(now, lag))
	switch ObstacleOf(g, s, now) {
	case ByInFlight:
		ready = 0
	case ByBackoff:
		if delayed, _ := g.rules.firstUnowned(); !g.rules.overtakes(delayed.ID) {
			ready = 0
		}
	}
	n := inFlight + min(ready, g.rules.Allowance(now))
	if ready > 0 || (g.subs != nil && g.subs.throttled > 0) {
		n = max(n, 1)
	}
	if g.Policy().Exclusive {
		return min(n, 1)
	}
	return n
}

// deliverable returns an upper bound of the entries that the limits of the sub-queues let through. s may be nil.
func (s *subqueues) deliverable(now, lag int64) int64 {
	if s == nil || s.g.rules == nil || s.g.rules.rebuilding() {
		return math.MaxInt64
	}
	g := s.g
	queued := min(int64(g.rules.ahead.queued.rows), lag)
	sorted := max(queued-int64(s.blocked), 0) + int64(g.Released())
	each := g.Policy().KeyLimit
	if g.Policy().Ordered {
		each = 1
	}
	if s.typed() {
		sorted = min(sorted, g.types.ready())
	} else if each > 0 {
		shared := s.get(0) // the entries without a value
		sorted = min(sorted, int64(s.turns.rows)*min(each, sorted)+int64(s.queued(shared))+int64(shared.unowned))
	}
	due := g.pel.held.rows - g.Waiting() - g.Parked() - g.HeldAt(now) // the next step returns them to their sub-queues
	return sorted + int64(due) + lag - queued
}
