package merge

import (
	"cmp"
	"iter"
	"slices"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// Entry is an element of a reply that has an ID.
type Entry struct {
	ID    streams.ID
	Value Value
}

// Fields returns the field names and values of a stream entry.
func (e Entry) Fields() (fields [][]byte) {
	for _, f := range e.Value.List()[1].List() {
		fields = append(fields, f.Text())
	}
	return fields
}

// Entries is a list of entries.
type Entries []Entry

// add appends the elements of the array at the start of list, and returns what follows it.
func (es *Entries) add(list []byte) (rest []byte) {
	n, rest := wire.Head(list)
	*es = slices.Grow(*es, max(n, 0))
	for range n {
		v := Value(rest[:wire.Len(rest)])
		*es = append(*es, Entry{v.ID(), v})
		rest = rest[len(v):]
	}
	return rest
}

// Sorted sorts the entries by ID, in place.
func (es Entries) Sorted() Entries {
	slices.SortFunc(es, func(a, b Entry) int { return a.ID.Compare(b.ID) })
	return es
}

// Len returns the number of entries.
func (es Entries) Len() int64 { return int64(len(es)) }

// LastID returns the ID of the last entry, or 0-0.
func (es Entries) LastID() streams.ID {
	if len(es) == 0 {
		return streams.ID{}
	}
	return es[len(es)-1].ID
}

func (es Entries) cut(limit int64) Entries { return es[:LowerLimit(limit, es.Len())] }

// Size returns the number of encoded bytes.
func (es Entries) Size() (n int64) {
	for _, e := range es {
		n += int64(len(e.Value))
	}
	return n
}

// AppendTo appends the entries as an array.
func (es Entries) AppendTo(b []byte) Value {
	b = slices.Grow(wire.AppendArray(b, len(es)), int(es.Size()))
	for _, e := range es {
		b = append(b, e.Value...)
	}
	return b
}

// PerShard splits the entries by their shards. It omits the shards that have none.
func (es Entries) PerShard(spec topic.Spec) iter.Seq2[int, Entries] {
	return func(yield func(int, Entries) bool) {
		lists := make([]Entries, spec.Shards)
		for _, e := range es {
			shard := spec.ShardOfID(e.ID)
			lists[shard] = append(lists[shard], e)
		}
		for shard, list := range lists {
			if len(list) > 0 && !yield(shard, list) {
				return
			}
		}
	}
}

// ByID returns the first elements of several arrays, in the order of their IDs.
func ByID(lists []Value, limit int64) (es Entries) {
	for _, list := range lists {
		es.add(list)
	}
	return es.Sorted().cut(limit)
}

// LowerLimit is like min for limits that may be commands.Unlimited.
func LowerLimit(a, b int64) int64 { return int64(min(uint64(a), uint64(b))) }

// Remaining returns what is left of a limit that may be commands.Unlimited.
func Remaining(limit, used int64) int64 {
	if limit == commands.Unlimited {
		return limit
	}
	return max(limit-used, 0)
}

// earlierCursor returns the lower of two cursors, for which 0-0 means the end.
func earlierCursor(a, b streams.ID) streams.ID { return topic.Lower(cmp.Or(a, b), cmp.Or(b, a)) }

// Named describes a command that names entries. IDs[i] went to the request Owners[i].
type Named struct {
	IDs    []streams.ID
	Owners []int
}

// Sum merges replies that count entries.
func (Named) Sum(replies []Value) Value { return Sum(replies) }

// Results merges replies that have one element for each ID.
func (n Named) Results(replies []Value) Value {
	return n.interleave(replies, func(int, Value) bool { return true })
}

// Claimed merges the replies of XCLAIM, which omit the entries that were not claimed.
func (n Named) Claimed(replies []Value) Value {
	return n.interleave(replies, func(i int, next Value) bool { return next.ID() == n.IDs[i] })
}

// interleave takes, for each ID, the next element of its request's reply if that element belongs to it.
func (n Named) interleave(replies []Value, belongs func(i int, next Value) bool) Value {
	left := Parse(replies, Value.List)
	var all []Value
	for i, owner := range n.Owners {
		if list := left[owner]; len(list) > 0 && belongs(i, list[0]) {
			all, left[owner] = append(all, list[0]), list[1:]
		}
	}
	return List(all...)
}
