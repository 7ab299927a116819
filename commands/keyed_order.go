package commands

import (
	"fmt"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
)

// A work queue on a compacted stream is ordered by the COMPACTBY field; see keyspace.Retention.OrderOf.
// The order is stored as the group's ORDERBY, so that nothing else needs to know of the rule.

// orderedByKey returns the policy that a group gets on a stream with some settings, which may be nil.
func orderedByKey(c *Call, r *keyspace.Retention, p groups.Policy) groups.Policy {
	if c.Level < feature.OrderedByKey {
		return p
	}
	return r.OrderOf(p)
}

// checkOrder rejects a change to an order in which a retry could undo a later change of its key.
func checkOrder(c *Call, s *keyspace.StreamValue, g *groups.Group, next *groups.Policy) error {
	r := s.Retention()
	if c.Level < feature.OrderedByKey || !r.Reorders(next) || next.SortsLike(g.Policy()) {
		return nil
	}
	return fmt.Errorf("ERR a work queue on a compacted stream is ordered by its COMPACTBY field '%s', or a retry could undo "+
		"a later change of its key: omit ORDERBY, FAIRBY and PRIORITYBY", cString([]byte(r.Keys.CompactBy), maxQuoted))
}

// orderQueues gives the work queues of a stream their order, after its settings have replaced old, which may be nil.
func orderQueues(c *Call, key []byte, s *keyspace.StreamValue, old *keyspace.Retention) {
	r := s.Retention()
	if c.Level < feature.OrderedByKey || !s.HasQueue() || r == nil || !r.Keys.Compacts {
		return
	}
	for _, name := range groupNames(s) {
		was := s.Group([]byte(name)).Policy()
		p := r.OrderOf(*was)
		if isOrderedByKey(old, was) {
			p.OrderBy = r.Keys.CompactBy
		}
		if p != *was {
			applyPolicy(c, key, s, s.GroupForWrite([]byte(name)), p)
		}
	}
}

// isOrderedByKey reports whether a group is ordered by the COMPACTBY field. r may be nil.
func isOrderedByKey(r *keyspace.Retention, p *groups.Policy) bool {
	return r != nil && r.Keys.Compacts && p.Ordered && p.OrderBy == r.Keys.CompactBy
}
