package merge

import (
	"cmp"
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/streams"
)

// SortDelivered orders the entries that shards have delivered like a reply from one stream. The
// entries of each shard must be in the order of their delivery. EXCLUSIVE delivers in ID order,
// because after a crash the shards and the router blame the lowest ID.
func (es Entries) SortDelivered(spec topic.Spec, b topic.Backlog) {
	if len(es) < 2 || b.Exclusive {
		es.Sorted()
		return
	}
	es.interleaveShards(spec)
	policy := groups.Policy{Fair: b.Fair, FairBy: spec.Key, Prioritized: b.Prioritized, PriorityBy: b.PriorityBy}
	switch {
	case b.Prioritized:
		es.sortByRank(func(e Entry) int { return -int(policy.ValueOf(e.Fields())) })
	case b.Fair:
		turns := map[uint64]int{}
		es.sortByRank(func(e Entry) int {
			value := policy.ValueOf(e.Fields())
			turns[value]++
			return turns[value]
		})
	}
}

// interleaveShards gives each shard the positions that sorting by ID would, but keeps its own order.
func (es Entries) interleaveShards(spec topic.Spec) {
	if es.ascendInEachShard(spec) {
		es.Sorted()
		return
	}
	left := make([]Entries, spec.Shards)
	for shard, list := range es.PerShard(spec) {
		left[shard] = list
	}
	for i, e := range es.Sorted() {
		shard := spec.ShardOfID(e.ID)
		es[i], left[shard] = left[shard][0], left[shard][1:]
	}
}

func (es Entries) ascendInEachShard(spec topic.Spec) bool {
	var last [topic.MaxShards]streams.ID
	for _, e := range es {
		shard := spec.ShardOfID(e.ID)
		if e.ID.Less(last[shard]) {
			return false
		}
		last[shard] = e.ID
	}
	return true
}

// sortByRank is a stable sort. It calls rank once for each entry, in order.
func (es Entries) sortByRank(rank func(Entry) int) {
	type ranked struct {
		Entry
		rank int
	}
	all := make([]ranked, len(es))
	for i, e := range es {
		all[i] = ranked{e, rank(e)}
	}
	slices.SortStableFunc(all, func(a, b ranked) int { return cmp.Compare(a.rank, b.rank) })
	for i, e := range all {
		es[i] = e.Entry
	}
}
