package keyspace

import (
	"sync/atomic"

	"github.com/millrace-io/millrace/streams"
)

const (
	// MinPackable is the memory in sealed chunks from which a stream counts as large. It is worth packing its oldest chunks alone.
	MinPackable = 32 << 10
	// activeOverhead is approximately the memory that a stream saves by becoming idle, apart from its entries.
	activeOverhead = 320
)

// StreamSums holds the tiered storage totals of a set of streams: the data that could be packed, and the data already in packs.
type StreamSums struct {
	Sealed   int64 // memory of the sealed chunks
	Large    int64 // the part of Sealed that belongs to large streams
	Recent   int64 // memory that is freed if all entries are packed
	Warm     int64 // streams that have entries in memory
	Cold     int64 // streams that have packs
	Mixed    int64 // streams that are both warm and cold
	Packs    int64 // packs and blocks
	Blocks   int64 // blocks of shared packs
	PackSize int64 // size of the packed entries, including those deleted after packing
	Indexing int64 // streams whose index for COMPACTBY is incomplete

	outdated  int64 // see State.HasOutdated
	unordered int64 // see State.HasUnordered
	ruled     int64 // see State.HasRules
}

// Add adds o to s, or subtracts it if sign is -1.
func (s *StreamSums) Add(o StreamSums, sign int64) {
	s.Sealed += sign * o.Sealed
	s.Large += sign * o.Large
	s.Recent += sign * o.Recent
	s.Warm += sign * o.Warm
	s.Cold += sign * o.Cold
	s.Mixed += sign * o.Mixed
	s.Packs += sign * o.Packs
	s.Blocks += sign * o.Blocks
	s.PackSize += sign * o.PackSize
	s.outdated += sign * o.outdated
	s.unordered += sign * o.unordered
	s.ruled += sign * o.ruled
	s.Indexing += sign * o.Indexing
}

// StreamSums returns the tiered storage totals of all streams, as of the end of the last command.
func (st *State) StreamSums() StreamSums { return st.sums }

// streamSize is what one stream contributes to the StreamSums.
type streamSize struct {
	sealed, recent, packSize int64
	packs, blocks            int32
	grouped, outdated, ruled bool
	indexing, unordered      bool
}

func packedSize(p streams.Packed) streamSize {
	return streamSize{packSize: p.Size, packs: int32(p.Packs), blocks: int32(p.Blocks)}
}

func (s *StreamValue) measure() streamSize {
	size := packedSize(s.Packed())
	size.sealed, size.recent = s.SealedBytes(), s.RecentBytes()
	size.grouped, size.outdated, size.ruled = len(s.groups) > 0, s.outdated, s.HasRules()
	size.indexing, size.unordered = s.index != nil && s.index.Grows(), s.unordered
	return size
}

// RecentBytes returns the memory that is freed if all entries of the stream are packed.
func (s *StreamValue) RecentBytes() int64 {
	n := s.SealedBytes() + s.TailBytes()
	if n > 0 && len(s.groups) == 0 {
		n += activeOverhead
	}
	return n
}

func (s streamSize) large() bool { return s.sealed >= MinPackable }

func (s streamSize) sums() StreamSums {
	sums := StreamSums{
		Sealed: s.sealed, Recent: s.recent, Warm: min(s.recent, 1),
		Cold: int64(min(s.packs, 1)), Packs: int64(s.packs), Blocks: int64(s.blocks), PackSize: s.packSize,
	}
	sums.Mixed = sums.Warm * sums.Cold
	if s.large() {
		sums.Large = s.sealed
	}
	if s.outdated {
		sums.outdated = 1
	}
	if s.unordered {
		sums.unordered = 1
	}
	if s.indexing {
		sums.Indexing = 1
	}
	if s.ruled {
		sums.ruled = 1
	}
	return sums
}

// recount measures the stream, and updates the totals of its database. was is the stream's previous size.
func (s *StreamValue) recount(was streamSize) {
	s.size = s.measure()
	if s.size != was {
		s.db.countStream(s.name, was, s.size)
	}
}

// countStream updates the totals of the database and the state after a stream's size has changed from was to is.
func (d *DB) countStream(name string, was, is streamSize) {
	change := is.sums()
	change.Add(was.sums(), -1)
	d.sums.Add(change, 1)
	d.state.sums.Add(change, 1)
	if is.large() != was.large() {
		d.large.set(name, is.large())
	}
	if (is.recent > 0) != (was.recent > 0) {
		d.recent.set(name, is.recent > 0)
	}
	if is.grouped != was.grouped {
		d.grouped.set(name, is.grouped)
	}
	if is.outdated != was.outdated {
		d.outdated.set(name, is.outdated)
	}
	if is.unordered != was.unordered {
		d.unordered.set(name, is.unordered)
	}
	if change.Cold > 0 {
		d.state.coldSlots.add(asBytes(name))
	}
}

type nameSet map[string]struct{}

func (s *nameSet) set(name string, member bool) {
	switch {
	case member && *s == nil:
		*s = nameSet{name: {}}
	case member:
		(*s)[name] = struct{}{}
	case len(*s) == 1:
		*s = nil // a map never shrinks
	default:
		delete(*s, name)
	}
}

// Candidate is a stream that has entries in memory.
type Candidate struct {
	StreamName
	Stream *StreamValue
	Idle   uint64 // the number of log entries since its last change; huge if it has not changed since it came from another partition
}

// SampleLarge returns about n arbitrary large streams, or all if there are fewer. It does not modify the state.
func (st *State) SampleLarge(n int) []Candidate {
	return sample(st, n, func(d *DB) nameSet { return d.large })
}

// SampleRecent is like SampleLarge for all streams that have entries in memory.
func (st *State) SampleRecent(n int) []Candidate {
	return sample(st, n, func(d *DB) nameSet { return d.recent })
}

func sample(st *State, n int, of func(*DB) nameSet) []Candidate {
	total := 0
	for _, d := range st.dbs {
		total += len(of(d))
	}
	all, now := make([]Candidate, 0, min(n, total)), st.version.Index|st.ownership.versionTag()
	for _, d := range st.dbs {
		taken := 0
		for name := range of(d) {
			if taken*total >= n*len(of(d)) {
				break
			}
			taken++
			k := d.keys.find(asBytes(name))
			all = append(all, Candidate{StreamName{d.index, name}, k.active(), now - k.index})
		}
	}
	return all
}

// ColdSlots is the set of slots in which a stream of a state has had packs. It is safe for concurrent use.
type ColdSlots [Slots / 64]atomic.Uint64

// ColdSlots returns a set that grows as the state changes.
func (st *State) ColdSlots() *ColdSlots { return st.coldSlots }

func (c *ColdSlots) add(name []byte) {
	slot := Slot(name)
	c[slot/64].Or(1 << (slot % 64))
}

// Has reports whether a stream in the slot may have packs.
func (c *ColdSlots) Has(slot uint16) bool { return c[slot/64].Load()&(1<<(slot%64)) != 0 }
