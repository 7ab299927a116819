package merged

import (
	"cmp"
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/streams"
)

// A plain group has one position, so it repeats what was delivered out of order. A group that becomes a
// work queue again need not: it resumes after its newest delivered entry, and the undelivered entries
// before that one are pending without a consumer or an attempt.

// Queue is like Plain, for a group that gets its settings back. It repeats no entry.
func Queue(g *groups.Group, s *streams.Stream) *groups.Group {
	last := newestDelivered(g, s)
	state := groups.New(last, int64(s.EntriesAdded()-s.CountAfter(last)))
	addConsumers(state, g)
	addUndelivered(state, g, s, g.Policy())
	return state
}

// Queue is like Group.State, for a group that gets its settings back. It repeats no entry.
func (t *Topic) Queue(name string) *groups.Group {
	i := slices.IndexFunc(t.Config.Groups, func(v topic.GroupVersions) bool { return v.Name == name })
	versions, settings := t.Config.Groups[i], t.Config.Settings[i]
	last := t.highest(func(s shard) streams.ID { return newestDelivered(s.placed(versions, settings), s.Stream) })
	lag := t.sum(func(s shard) uint64 { return s.CountAfter(last) })
	state := groups.New(last, int64(t.EntriesAdded()-lag))
	t.addConsumers(state, versions)
	policy := t.newestPolicy(name)
	for _, s := range t.shards {
		addUndelivered(state, s.placed(versions, settings), s.Stream, policy)
	}
	return state
}

// newestPolicy returns a group's policy in the shard that has applied the most changes.
func (t *Topic) newestPolicy(name string) *groups.Policy {
	newest := slices.MaxFunc(t.shards, func(a, b shard) int { return cmp.Compare(a.Version, b.Version) })
	if g := newest.groups[name]; g != nil {
		return g.Policy()
	}
	return new(groups.Policy)
}

// newestDelivered returns the last-delivered ID, or the last entry that sub-queues have delivered after it.
func newestDelivered(g *groups.Group, s *streams.Stream) streams.ID {
	newest := g.LastID()
	for id := range deliveredAhead(g, s) {
		newest = id
	}
	return newest
}

// addUndelivered makes the entries pending that from has yet to deliver, and that to has passed.
func addUndelivered(to, from *groups.Group, s *streams.Stream, policy *groups.Policy) {
	wanted, _ := filter.Decode(policy.Filter) // a node has encoded it
	first, ok := from.LastID().Next()
	var fields [][]byte
	for at := s.Range(first, to.LastID()); ok && at.Next(); {
		if _, pending := to.Get(at.ID()); pending || from.Rules().Done(at.ID()) {
			continue
		}
		fields = at.AppendFields(fields[:0])
		if wanted.Matches(fields) {
			to.Put(groups.Pending{ID: at.ID(), Owner: groups.NoOwner})
		}
	}
}
