package merged

import (
	"math"
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/idmp"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/scheduled"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/streams"
)

// Topic is a whole topic. Its methods may read cold entries, so callers need streams.Catch.
type Topic struct {
	Identity
	Config *topic.Config
	shards []shard
}

type shard struct {
	*streams.Stream
	*topic.Shard
	groups    map[string]*groups.Group
	producers idmp.Producers
	scheduled scheduled.Entries
	value     *keyspace.StreamValue
}

// Len returns the number of entries.
func (t *Topic) Len() uint64 { return t.sum(shard.Len) }

// EntriesAdded returns the number of entries that were ever added.
func (t *Topic) EntriesAdded() uint64 { return t.sum(shard.EntriesAdded) }

// LastID returns the highest ID that was assigned.
func (t *Topic) LastID() streams.ID {
	return t.highest(func(s shard) streams.ID { return s.Watermark(s.LastID()) })
}

// MaxDeletedID returns the highest ID that was deleted.
func (t *Topic) MaxDeletedID() streams.ID { return t.highest(shard.MaxDeletedID) }

func (t *Topic) sum(of func(shard) uint64) (n uint64) {
	for _, s := range t.shards {
		n += of(s)
	}
	return n
}

func (t *Topic) highest(of func(shard) streams.ID) (highest streams.ID) {
	for _, s := range t.shards {
		if id := of(s); highest.Less(id) {
			highest = id
		}
	}
	return highest
}

// Shards yields each shard's stream.
func (t *Topic) Shards(yield func(*keyspace.StreamValue) bool) {
	for i := 0; i < len(t.shards) && yield(t.shards[i].value); i++ {
	}
}

// Entries yields the entries in order of ID. The yielded slice is reused.
func (t *Topic) Entries(yield func(streams.ID, [][]byte) bool) {
	var all topic.Merger
	for _, s := range t.shards {
		all.Add(new(s.Range(streams.ID{}, streams.MaxID)))
	}
	var fields [][]byte
	for cursor := all.Next(); cursor != nil; cursor = all.Next() {
		fields = cursor.AppendFields(fields[:0])
		if !yield(cursor.ID(), fields) {
			return
		}
	}
}

// Scheduled returns the scheduled entries. Those of different shards may have the same name.
func (t *Topic) Scheduled() (all []scheduled.Entry) {
	for _, s := range t.shards {
		s.scheduled.Ascend(math.MinInt64, "", func(e *scheduled.Entry) bool {
			all = append(all, *e)
			return true
		})
	}
	return all
}

// IdempotentID is the pair of IDs with which an entry was added.
type IdempotentID struct {
	Producer, ID string
	Entry        streams.ID
}

// IdempotentIDs returns the unexpired idempotent IDs, in the order of their entries. Different shards may have the same pair.
func (t *Topic) IdempotentIDs(now int64) (all []IdempotentID) {
	for _, s := range t.shards {
		s.producers.Each(now, func(pid, iid []byte, id streams.ID) { all = append(all, IdempotentID{string(pid), string(iid), id}) })
	}
	slices.SortStableFunc(all, func(a, b IdempotentID) int { return a.Entry.Compare(b.Entry) })
	return all
}
