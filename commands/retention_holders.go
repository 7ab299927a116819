package commands

import (
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/broken"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/streams"
)

// Holders are the groups of a stream whose unfinished entries retention keeps. They follow from the
// settings at each trim, and are not stored.
type Holders uint8

// The sets of holders.
const (
	NoGroups Holders = iota
	WorkQueues
	AllGroups
)

// HoldersOf returns the holders of a stream at a feature level.
func HoldersOf(s *keyspace.StreamValue, level uint32) Holders {
	switch r := s.Retention(); {
	case r == nil:
	case r.Acked:
		return AllGroups
	case level < feature.HeldJobs || broken.Is(broken.RetentionDeletesJobs):
	case r.Keys.Unique && s.NumGroups() > 0: // a job stands for the requests that it has absorbed
		return AllGroups
	case s.HasQueue():
		return WorkQueues
	}
	return NoGroups
}

// Include reports whether a group is among the holders.
func (h Holders) Include(g *groups.Group) bool {
	return h == AllGroups || (h == WorkQueues && g.Policy().Queue())
}

func (h Holders) excludes(g *groups.Group) bool { return !h.Include(g) }

// lastUnneeded returns the ID up to which every holder has acknowledged or passed all entries.
func (h Holders) lastUnneeded(s *keyspace.StreamValue) streams.ID {
	last := streams.MaxID
	s.EachGroup(func(_ string, g *groups.Group) bool {
		if h.Include(g) {
			last = topic.Lower(last, LastFinished(s, g))
		}
		return true
	})
	return last
}

// LastFinished returns the ID up to which a group has acknowledged or passed all entries of its stream.
func LastFinished(s *keyspace.StreamValue, g *groups.Group) streams.ID {
	last := g.LastID()
	g.Ascend(s.FirstID(), func(p groups.Pending) bool {
		before, _ := p.ID.Prev()
		last = topic.Lower(last, before)
		return false
	})
	return last
}

// bound ends a trim at the first held entry.
func (h Holders) bound(s *keyspace.StreamValue, t streams.Trim) streams.Trim {
	if h == NoGroups || !streams.Exceeds(s.Stream, t) {
		return t
	}
	if first, ok := h.lastUnneeded(s).Next(); ok {
		t.KeepFrom = first
	}
	return t
}

// retainsInOrder reports whether retention may delete only the oldest entries. In a compacted stream,
// an entry that outlasted a later one of its key would revive the key, or its former value.
func retainsInOrder(s *keyspace.StreamValue, level uint32) bool {
	return level >= feature.RetentionInOrder && s.Index() != nil && s.Index().Compacts && !broken.Is(broken.RetentionOutOfOrder)
}

// holds finds the entries that some groups have pending, or waiting in a sub-queue.
type holds struct {
	examined streams.ID // one of the groups has yet to examine the entries after this ID
	pending  pendingWalk
	ahead    []*groups.Group // those that have examined entries beyond their last-delivered ID
}

func newHolds(s *keyspace.StreamValue, of func(*groups.Group) bool) *holds {
	h := &holds{examined: streams.MaxID}
	s.EachGroup(func(_ string, g *groups.Group) bool {
		if !of(g) {
			return true
		}
		examined := groups.LastExamined(g)
		h.examined = topic.Lower(h.examined, examined)
		h.pending.add(g)
		if g.LastID().Less(examined) {
			h.ahead = append(h.ahead, g)
		}
		return true
	})
	return h
}

// has must be called with ascending IDs.
func (h *holds) has(id streams.ID) bool {
	waits := func(g *groups.Group) bool { return g.LastID().Less(id) && !g.Rules().Done(id) }
	return h.pending.has(id) || slices.ContainsFunc(h.ahead, waits)
}

// hasNone reports whether has is false for every entry of a span that the groups have examined.
func (h *holds) hasNone(span streams.Span) bool {
	isPending := func(w pelWalk) bool {
		_, some := firstPending(w.g, span.First, span.Last)
		return some
	}
	waits := func(g *groups.Group) bool {
		next, _ := g.LastID().Next()
		return g.LastID().Less(span.Last) && !g.Rules().AllDone(topic.Higher(next, span.First), span.Last)
	}
	return !slices.ContainsFunc(h.pending.pels, isPending) && !slices.ContainsFunc(h.ahead, waits)
}

// firstPending returns a group's lowest pending ID in [from, to].
func firstPending(g *groups.Group, from, to streams.ID) (id streams.ID, some bool) {
	g.Ascend(from, func(p groups.Pending) bool {
		id, some = p.ID, !to.Less(p.ID)
		return false
	})
	return id, some
}
