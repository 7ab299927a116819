package commands

import (
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

// refPolicy determines what happens to the references to an entry that a command removes. References are the pending entries in the
// stream's groups.
type refPolicy uint8

const (
	keepRefs  refPolicy = iota // keep dangling references
	dropRefs                   // remove the references too
	onlyAcked                  // do not remove an entry that has references
)

// parseRefPolicy parses KEEPREF, DELREF or ACKED.
func parseRefPolicy(b []byte) (p refPolicy, ok bool) {
	switch {
	case EqualFold(b, "keepref"):
		return keepRefs, true
	case EqualFold(b, "delref"):
		return dropRefs, true
	case EqualFold(b, "acked"):
		return onlyAcked, true
	}
	return keepRefs, false
}

// streamRefs finds the references to the entries of a stream. It is valid within one command, as long as no last-delivered ID changes.
type streamRefs struct {
	s *keyspace.StreamValue
	// delivered is the lowest last-delivered ID of all groups, or the maximum ID if there are no groups.
	delivered streams.ID
	// keepsRunning makes dropBelow skip the jobs that work queues have in flight.
	keepsRunning bool
	// missed is set for retention, which deletes no unfinished job. dropBelow then skips work queues, and
	// calls missed for each entry that it removes from another group.
	missed func(*groups.Group)
}

// newStreamRefs returns the streamRefs for s. It costs one pass over the groups.
func newStreamRefs(s *keyspace.StreamValue) streamRefs {
	r := streamRefs{s: s, delivered: streams.MaxID}
	s.EachGroup(func(_ string, g *groups.Group) bool {
		if g.LastID().Less(r.delivered) {
			r.delivered = g.LastID()
		}
		return true
	})
	return r
}

// referenced reports whether the entry is undelivered or pending in any group. It costs one lookup per group.
func (r *streamRefs) referenced(id streams.ID) bool {
	return r.delivered.Less(id) && r.undelivered(id) || r.pending(id)
}

// undelivered reports whether a group has yet to deliver an entry. Sub-queues deliver entries after the last-delivered ID.
func (r *streamRefs) undelivered(id streams.ID) (found bool) {
	r.s.EachGroup(func(_ string, g *groups.Group) bool {
		found = g.LastID().Less(id) && !g.Rules().Done(id)
		return !found
	})
	return found
}

func (r *streamRefs) pending(id streams.ID) (found bool) {
	r.s.EachGroup(func(_ string, g *groups.Group) bool {
		_, found = g.Get(id)
		return !found
	})
	return found
}

// drop removes the entry from the pending entries of all groups. It skips groups in which the entry is not pending, because
// GroupForWrite would copy them.
func (r *streamRefs) drop(id streams.ID) {
	r.s.EachGroup(func(name string, g *groups.Group) bool {
		if _, ok := g.Get(id); ok && !g.Aborted(id) {
			r.s.GroupForWrite([]byte(name)).Ack(id)
		}
		return true
	})
}

// refsDropped wakes the readers of work queues, because the removed pending entries may have been blocking others.
func refsDropped(c *Call, name []byte, s *keyspace.StreamValue) {
	s.EachGroup(func(_ string, g *groups.Group) bool {
		if g.Policy().Queue() {
			c.Signal(name)
		}
		return !g.Policy().Queue()
	})
}

// nextDroppable returns the first pending ID in [from, below). It skips aborted jobs, which hold back others until their workers stop.
func (r *streamRefs) nextDroppable(g *groups.Group, from, below streams.ID) (id streams.ID, ok bool) {
	id, ok = g.MinPending()
	if !ok || !id.Less(below) {
		return id, false
	}
	if !r.keepsRunning && !g.Aborted(id) {
		return id, true
	}
	ok = false
	g.Ascend(from, func(p groups.Pending) bool {
		running := r.keepsRunning && g.Policy().Queue() && p.Owner != groups.NoOwner
		id, ok = p.ID, !running && !g.Aborted(p.ID)
		return !ok && id.Less(below)
	})
	return id, ok && id.Less(below)
}

// pendingBelow reports whether dropBelow would change a group.
func (r *streamRefs) pendingBelow(id streams.ID) (found bool) {
	r.s.EachGroup(func(_ string, g *groups.Group) bool {
		_, found = r.nextDroppable(g, streams.MinID, id)
		return !found
	})
	return found
}

// dropBelow removes the entries below id from the pending entries of all groups, up to a limit. It
// returns false if some are left.
func (r *streamRefs) dropBelow(id streams.ID, limit int) (done bool) {
	done = true
	r.s.EachGroup(func(name string, g *groups.Group) bool {
		if r.missed != nil && g.Policy().Queue() {
			return true
		}
		lowest, some := r.nextDroppable(g, streams.MinID, id)
		if !some {
			return true
		}
		g = r.s.GroupForWrite([]byte(name))
		for ; some && limit > 0; lowest, some = r.nextDroppable(g, lowest, id) {
			g.Ack(lowest)
			limit--
			if r.missed != nil {
				r.missed(g)
			}
		}
		done = !some
		return done
	})
	return done
}

// dropParked ends the parked jobs in a range of deleted entries. Other jobs end when they are next due,
// but a parked one never is, and can be neither listed nor retried without its entry.
func dropParked(c *Call, s *keyspace.StreamValue, from, to streams.ID) {
	if c.Level < feature.DeletedParked {
		return
	}
	for _, name := range s.ParkingGroups() {
		for _, id := range s.Group([]byte(name)).ParkedBetween(from, to) {
			s.GroupForWrite([]byte(name)).Ack(id)
			retainLater(c, s)
		}
	}
}
