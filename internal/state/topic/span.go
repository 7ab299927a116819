package topic

import "github.com/millrace-io/millrace/streams"

// Span is a range of shards. A partition's slots are contiguous, so its shards of a topic are one span.
type Span struct{ First, Last int }

// All returns the span of all shards.
func (s Spec) All() Span { return Span{0, s.Shards - 1} }

// Len returns the number of shards.
func (s Span) Len() int { return s.Last - s.First + 1 }

// Each yields the shards in order.
func (s Span) Each(yield func(shard int) bool) {
	for shard := s.First; shard <= s.Last && yield(shard); shard++ {
	}
}

// Bounds describes the IDs in one or more shards.
type Bounds struct {
	Low, High streams.ID // the lowest and the highest watermark
	Newest    streams.ID // no entry has a higher ID; 0-0 if there is no entry
	Trimmed   streams.ID // see Shard.Trimmed
}

// Union returns the bounds of the shards of all values, of which there must be at least one.
func Union(all []Bounds) Bounds {
	u := all[0]
	for i := range all {
		b := &all[i]
		u.Low = Lower(u.Low, b.Low)
		u.High = Higher(u.High, b.High)
		u.Newest = Higher(u.Newest, b.Newest)
		u.Trimmed = Higher(u.Trimmed, b.Trimmed)
	}
	return u
}

// Lower returns the lower of two IDs.
func Lower(a, b streams.ID) streams.ID {
	if b.Less(a) {
		return b
	}
	return a
}

// Higher returns the higher of two IDs.
func Higher(a, b streams.ID) streams.ID {
	if a.Less(b) {
		return b
	}
	return a
}

// Backlog accompanies the entries that a span delivers, so that the router can choose among partitions,
// and order its reply.
type Backlog struct {
	Flows           int // shards with work; with FAIRBY, values with work
	Fair, Exclusive bool
	Prioritized     bool
	PriorityBy      string
}
