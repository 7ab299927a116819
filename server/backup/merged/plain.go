package merged

import (
	"iter"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/streams"
)

// position is where a consumer group resumes without its delivery rules, so that it loses no entry.
type position struct {
	last        streams.ID // precedes every undelivered entry
	undelivered uint64     // the other entries after last are delivered again
}

// positionOf returns the position of a group in a stream or a shard. It may read cold entries.
func positionOf(g *groups.Group, s *streams.Stream) position {
	at := position{g.LastID(), s.CountAfter(g.LastID())}
	for range deliveredAhead(g, s) {
		at.undelivered--
	}
	g.AscendOwner(groups.NoOwner, s.FirstID(), func(p groups.Pending) bool {
		counted := g.LastID().Less(p.ID) && !g.Rules().Done(p.ID) // after XGROUP SETID
		if counted || !groups.PassedOver(g, p) || !s.Has(p.ID) {
			return true
		}
		at.undelivered++
		if !at.last.Less(p.ID) {
			at.last = entryBefore(s, p.ID)
		}
		return true
	})
	return at
}

// deliveredAhead yields the entries after the last-delivered ID that sub-queues have delivered or
// made pending.
func deliveredAhead(g *groups.Group, s *streams.Stream) iter.Seq[streams.ID] {
	return func(yield func(streams.ID) bool) {
		last := g.LastID()
		if !g.Rules().Examined(last) {
			return
		}
		from, _ := last.Next()
		for at := s.Range(from, streams.MaxID); g.Rules().Examined(last) && at.Next(); {
			last = at.ID()
			if g.Rules().Done(last) && !yield(last) {
				return
			}
		}
	}
}

// entryBefore returns the ID of the last entry before id, or 0-0.
func entryBefore(s *streams.Stream, id streams.ID) streams.ID {
	limit, _ := id.Prev()
	earlier := s.RevRange(streams.ID{}, limit)
	if earlier.Next() {
		return earlier.ID()
	}
	return streams.ID{}
}

// Plain returns a group as a plain consumer group at its position, and how many entries that group
// delivers again. The result may be g itself.
func Plain(g *groups.Group, s *streams.Stream) (plain *groups.Group, repeated uint64) {
	if g.Rules() == nil && !g.Policy().Queue() {
		return g, 0
	}
	at := positionOf(g, s)
	lag := s.CountAfter(at.last)
	plain = groups.New(at.last, int64(s.EntriesAdded()-lag))
	addConsumers(plain, g)
	return plain, lag - at.undelivered
}
