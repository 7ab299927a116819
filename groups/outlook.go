package groups

import (
	"math"

	"github.com/millrace-io/millrace/streams"
)

// Outlook summarizes when a group may have work for a reader. It does not depend on the time, so it
// stays valid until the group or its stream changes.
type Outlook struct {
	// DueAt is the time, in Unix ms, before which a read without CLAIM finds nothing. It is
	// math.MaxInt64 for never.
	DueAt int64
	// Flows is the number of sub-queues of FAIRBY that can deliver, and at least 1.
	Flows   int32
	Pending bool // the PEL is not empty
	// Unsorted is the result of NeedsSortingByType. A read with types then has work regardless of DueAt.
	Unsorted bool
}

// OutlookOf returns the outlook of a group of s. It reads no entry.
func OutlookOf(g *Group, s *streams.Stream) Outlook {
	o := Outlook{Flows: 1, Pending: g.Len() > 0, Unsorted: NeedsSortingByType(g)}
	if g.subs != nil && g.Policy().Fair {
		o.Flows = int32(max(g.subs.turns.rows, 1))
	}
	newest, _ := s.LastEntryID()
	if r := g.rules; g.last.Less(newest) || r != nil && (r.rebuilding() || !r.ahead.empty()) {
		return o
	}
	if g.Policy().Queue() && (g.Waiting() > 0 || g.nacked > g.pel.held.rows) {
		return o
	}
	o.DueAt = math.MaxInt64
	if g.Policy().Queue() {
		_, o.DueAt = (&Step{g: g}).nextTimer()
	}
	return o
}
