package merged

import (
	"math"
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/idmp"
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

// Entries yields the entries in order of ID. The yielded slice is reused.
func (t *Topic) Entries(yield func(streams.ID, [][]byte) bool) {
	var heads []*streams.Cursor // in descending order of ID
	advance := func(c *streams.Cursor) {
		if c.Next() {
			i, _ := slices.BinarySearchFunc(heads, c, func(a, b *streams.Cursor) int { return b.ID().Compare(a.ID()) })
			heads = slices.Insert(heads, i, c)
		}
	}
	for _, s := range t.shards {
		advance(new(s.Range(streams.ID{}, streams.MaxID)))
	}
	var fields [][]byte
	for len(heads) > 0 {
		lowest := heads[len(heads)-1]
		heads = heads[:len(heads)-1]
		fields = lowest.AppendFields(fields[:0])
		if !yield(lowest.ID(), fields) {
			return
		}
		advance(lowest)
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
