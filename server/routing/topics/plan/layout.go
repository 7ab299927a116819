package plan

import (
	"slices"
	"sort"

	"github.com/millrace-io/millrace/internal/state/topic"
	"github.com/millrace-io/millrace/streams"
)

// Partition identifies a partition.
type Partition uint32

// Layout returns the partition of a shard. The shards of one partition are contiguous.
type Layout func(shard int) Partition

// Piece is the part of a span that is in one partition.
type Piece struct {
	topic.Span
	Partition Partition
}

// Split returns the pieces of a span, in order.
func (l Layout) Split(span topic.Span) (pieces []Piece) {
	for span.Len() > 0 {
		p := Piece{span, l(span.First)}
		if l(span.Last) != p.Partition {
			p.Last = p.First + sort.Search(span.Len()-1, func(i int) bool { return l(span.First+1+i) != p.Partition })
		}
		pieces = append(pieces, p)
		span.First = p.Last + 1
	}
	return pieces
}

// IsWhole reports whether the partitions of a span have no other shards of the topic.
func (l Layout) IsWhole(span topic.Span, shards int) bool {
	return (span.First == 0 || l(span.First-1) != l(span.First)) && (span.Last == shards-1 || l(span.Last+1) != l(span.Last))
}

// Spread returns the shard for the nth entry without a key. It spreads such entries evenly over the
// shards of the usable partitions, or over all if there is none.
func (l Layout) Spread(shards int, n uint32, usable func(Partition) bool) int {
	shard := int(n % uint32(shards))
	if usable(l(shard)) {
		return shard
	}
	pieces := slices.DeleteFunc(l.Split(topic.Span{Last: shards - 1}), func(p Piece) bool { return !usable(p.Partition) })
	total := 0
	for _, p := range pieces {
		total += p.Len()
	}
	i := (shard + int(n/uint32(shards))) % max(total, 1)
	for _, p := range pieces {
		if i < p.Len() {
			return p.First + i
		}
		i -= p.Len()
	}
	return shard
}

// ByShard groups IDs by their shards, in order of first use. ids[i] belongs to shards[owners[i]].
func ByShard(spec topic.Spec, ids []streams.ID) (shards, owners []int) {
	var position [topic.MaxShards]uint16 // in shards, plus 1
	owners = make([]int, len(ids))
	for i, id := range ids {
		shard := spec.ShardOfID(id)
		if position[shard] == 0 {
			shards = append(shards, shard)
			position[shard] = uint16(len(shards))
		}
		owners[i] = int(position[shard]) - 1
	}
	return shards, owners
}
