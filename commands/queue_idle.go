package commands

import (
	"math"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
)

// maxCheckedConsumers is how many consumers of a group a step checks, unless it is a long one. A larger group takes several.
const maxCheckedConsumers = 512

// dropIdle deletes the consumers and groups of a stream that have been idle for longer than CONSUMERIDLE or GROUPIDLE. It returns the
// time of the next check, or 0 for never. A consumer is kept as long as it owns pending entries; see keyspace.State.End.
func dropIdle(c *Call, name []byte, s *keyspace.StreamValue, t *streamMaintenance) (next int64) {
	var names []string
	arrived := -t.left.consumers
	t.left.consumers = 0
	s.EachGroup(func(group string, g *groups.Group) bool {
		if g.Policy().LongestAway() > 0 {
			names = append(names, group)
			arrived += g.Consumers()
		}
		return true
	})
	for _, group := range names {
		at := dropIdleOf(c, name, s, []byte(group), t)
		if g := s.Group([]byte(group)); g == nil {
			t.gone = append(t.gone, group)
		} else {
			t.left.consumers += g.Consumers()
		}
		if next == 0 || at != 0 && at < next {
			next = at
		}
	}
	if next == 0 {
		return 0
	}
	if t.resume.checks {
		next = min(next, t.left.soonest)
	}
	t.left.soonest = next
	switch {
	case t.left.checks && t.resume.checks && arrived >= maxCheckedConsumers/4: // with pauses, the pass might never end
		return c.Now
	case t.left.checks:
		return t.afterPause(c)
	}
	return max(next, c.Now+retainEvery) // one check handles everything that becomes due within this interval
}

func dropIdleOf(c *Call, name []byte, s *keyspace.StreamValue, group []byte, t *streamMaintenance) (next int64) {
	g := s.GroupForWrite(group)
	policy := g.Policy()
	if policy.GroupIdle > 0 {
		next = policy.GroupGoes(max(g.Seen(), c.LeaderSince, g.Rules().PausedUntil()))
		if next <= c.Now {
			s.DropGroup(group)
			c.Signal(name)
			retainLater(c, s)
			c.Notify(EventStream, "xgroup-destroy", name)
			return 0
		}
	}
	if policy.ConsumerIdle == 0 {
		return next
	}
	soonest := policy.ConsumerGoes(c.Now)
	seen := seenInSpan(c, s, group)
	var idle []groups.ConsumerID
	from, left := 0, math.MaxInt
	limit := max(t.length.limit(maxCheckedConsumers), maxCheckedConsumers)
	if c.Level >= feature.BoundedSteps && g.Consumers() > maxCheckedConsumers {
		from, left = t.resume.consumer, limit
	}
	groups.EachConsumerFrom(g, from, func(id groups.ConsumerID) bool {
		switch at := policy.ConsumerGoes(max(g.SeenTime(id), seen(g.Name(id)), c.LeaderSince)); {
		case at > c.Now:
			soonest = min(soonest, at)
		case g.PendingOf(id) == 0:
			idle = append(idle, id)
		}
		left--
		return left > 0
	})
	if left == 0 && from+limit < g.Consumers() {
		t.left.checksFrom(from + limit - len(idle))
	}
	for _, id := range idle {
		g.DeleteConsumer(id)
		c.Notify(EventStream, "xgroup-delconsumer", name)
	}
	if next == 0 || soonest < next {
		next = soonest
	}
	return next
}
