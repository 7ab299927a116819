package keyspace

import (
	"errors"
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/broken"
)

// A stream caches two facts about its work queues, so that an XADD need not visit its groups.

// HasQueue reports whether a group of the stream is a work queue.
func (s *StreamValue) HasQueue() bool { return s.hasQueue }

// HasUnordered reports whether Retention.OrderOf would change a group of any stream.
func (st *State) HasUnordered() bool { return st.sums.unordered > 0 }

// Unordered is like State.HasUnordered for one stream.
func (s *StreamValue) Unordered() bool { return s.unordered }

// defaultOrder is the field by which the worker libraries order a queue.
const defaultOrder = "key"

// OrderOf returns the policy that a group has on a stream with these settings. On a compacted stream, a
// work queue without an order of its own is ordered by the key, or a retry could undo a later change.
// r may be nil.
func (r *Retention) OrderOf(p groups.Policy) groups.Policy {
	if r == nil || !r.Keys.Compacts || !p.Queue() || broken.Is(broken.QueueUnordered) {
		return p
	}
	_, sorts := p.SortedBy()
	if (!sorts && !p.Exclusive) || (p.Ordered && p.OrderBy == defaultOrder) {
		p.Ordered, p.OrderBy = true, r.Keys.CompactBy
	}
	return p
}

// Reorders reports whether a group with a policy can deliver the changes of a key out of order.
// r may be nil.
func (r *Retention) Reorders(p *groups.Policy) bool {
	if r == nil || !r.Keys.Compacts || !p.Queue() {
		return false
	}
	if p.Ordered {
		return p.OrderBy != r.Keys.CompactBy
	}
	return !p.Exclusive
}

func (s *StreamValue) lacksOrder(g *groups.Group) bool {
	return s.retention.OrderOf(*g.Policy()) != *g.Policy()
}

func (s *StreamValue) queues() (some, unordered bool) {
	some = slices.ContainsFunc(s.groups, func(g *heldGroup) bool { return g.group.Policy().Queue() })
	if some && s.retention.keys().Compacts {
		unordered = slices.ContainsFunc(s.groups, func(g *heldGroup) bool { return s.lacksOrder(g.group) })
	}
	return some, unordered
}

func (s *StreamValue) findQueues() { s.hasQueue, s.unordered = s.queues() }

// queueChanged is like findQueues after the policy of one group has changed.
func (s *StreamValue) queueChanged(g *groups.Group) {
	isQueue := g.Policy().Queue()
	if s.unordered || (s.hasQueue && !isQueue) {
		s.findQueues()
	} else if isQueue {
		s.hasQueue, s.unordered = true, s.lacksOrder(g)
	}
}

func (s *StreamValue) checkQueues() error {
	if some, unordered := s.queues(); some != s.hasQueue || unordered != s.unordered {
		return errors.New("the cached facts about its work queues are stale")
	}
	return nil
}
