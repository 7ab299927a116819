package streams

import (
	"slices"
	"unsafe"

	"github.com/millrace-io/millrace/internal/state/trees"
	"github.com/millrace-io/millrace/streams/slab"
)

// maxTailCapacity bounds the buffer capacity preallocated for a stream's new last chunk.
const maxTailCapacity = 64 << 10

// entryOverhead is the maximum size of an entry with short names, excluding its values.
const entryOverhead = 64

// Chunks of a large stream share buffers of up to maxShared bytes. Individual buffers would have to be zeroed first, and would waste
// up to 20% because of the allocator's size classes. A shared buffer lives until its last chunk is dropped, so its size is limited to
// 1/sharedPart of the stream. A stream of largeStream bytes or more uses the buffers that package slab preallocates; at that size, the
// preallocated pool is also small relative to the stream.
const (
	maxShared          = slab.Size / 2
	sharedPart         = 64
	minChunksPerBuffer = 7 // a shared buffer fits this many chunks, so less than a seventh is unused
	largeStream        = 32 << 20
)

// A Stream is an ordered set of entries that grows at its end, together with the counters that Redis keeps. It is not safe for
// concurrent use; see Clone.
type Stream struct {
	sealed       *trees.Tree[sealedChunk] // all unpacked chunks but the last; nil if there are none
	sealedSize   chunkSizes               // total size of the sealed chunks
	packs        *watchedPacks            // nil if there are no packs
	tail         chunk                    // the last chunk, which receives appends; unused if its count is 0
	epoch        uint64                   // copy-on-write generation, incremented by Clone (invariant 4 in doc.go)
	length       uint64
	entriesAdded uint64
	firstID      ID // lowest live ID
	lastID       ID
	maxDeletedID ID
	loading      *restoreState // set between NewFromHeader and the last AddChunk
}

// New returns an empty stream.
func New() *Stream { return &Stream{} }

// Clone returns a copy-on-write copy in constant time. Afterwards, each of the two streams may be read or modified by its own
// goroutine. Clone also writes to s, so only the goroutine that modifies s may call it.
func (s *Stream) Clone() *Stream {
	s.epoch++
	c := *s
	c.tail.buf = slices.Clip(c.tail.buf) // the clone must not append into the shared buffer (invariant 5 in doc.go)
	if s.sealed != nil {
		c.sealed = trees.Copy(s.sealed)
	}
	c.packs, c.loading = s.packs.clone(), nil
	return &c
}

// Successor is like Clone, but requires that s is never modified again. The copy can then append into the spare capacity of the last
// chunk's buffer, whereas a clone must allocate a new buffer.
func (s *Stream) Successor() *Stream {
	c := s.Clone()
	c.tail.buf = s.tail.buf
	if s.packs != nil {
		c.packs.newest = s.packs.newest
	}
	return c
}

// Len returns the number of entries.
func (s *Stream) Len() uint64 { return s.length }

// LastID returns the highest ID ever added or the ID set by SetID, or 0-0 for a new stream. The entry may have been deleted.
func (s *Stream) LastID() ID { return s.lastID }

// FirstID returns the ID of the first entry, or 0-0 if the stream is empty.
func (s *Stream) FirstID() ID { return s.firstID }

// MaxDeletedID returns the highest ID ever deleted. Trimming does not count.
func (s *Stream) MaxDeletedID() ID { return s.maxDeletedID }

// EntriesAdded returns how many entries were ever added.
func (s *Stream) EntriesAdded() uint64 { return s.entriesAdded }

// Chunks returns the number of chunks. Redis shows it as radix-tree-keys.
func (s *Stream) Chunks() int {
	n := s.numSealed()
	if s.tail.count > 0 {
		n++
	}
	if s.packs != nil {
		n += int(s.packs.chunks)
	}
	return n
}

// Bytes returns the memory used by the stream, as if it shared nothing with a clone. Packed entries are not counted.
func (s *Stream) Bytes() int64 {
	n := int64(unsafe.Sizeof(*s)) + s.sealedSize.memory + int64(cap(s.tail.buf)) + 8*int64(len(s.tail.dead))
	if s.packs != nil {
		n += int64(unsafe.Sizeof(*s.packs)) + s.packs.memory()
	}
	return n
}

// EntryBytes returns the encoded size of the entries; shared field names count once. Unlike Bytes, it is the same on every replica.
func (s *Stream) EntryBytes() int64 {
	return s.sealedSize.entries + s.tail.entryBytes() + s.Packed().Bytes
}

// LastEntryID returns the ID of the last entry. It returns false if the stream is empty.
func (s *Stream) LastEntryID() (ID, bool) {
	if s.length == 0 {
		return ID{}, false
	}
	if s.tail.count == 0 {
		p, _ := s.packs.floor(MaxID)
		return p.lastLive, true
	}
	return s.tail.lastLive(), true
}

// Append adds an entry. fields holds alternating names and values, which are copied. The caller must ensure that the ID is above
// LastID. Otherwise Append panics before it changes anything, because continuing would corrupt the stream.
func (s *Stream) Append(id ID, fields [][]byte, lim Limits) {
	if !s.lastID.Less(id) {
		panic("streams: append of " + id.String() + " at or below the last ID " + s.lastID.String())
	}
	payload := 0
	for _, f := range fields {
		payload += len(f)
	}
	if s.tail.count > 0 && !s.tail.fits(payload, lim) {
		capacity := s.nextTailCapacity(lim)
		if payload >= capacity { // the entry gets a dedicated buffer, with no space for another chunk
			capacity = payload + entryOverhead
			for _, f := range fields {
				capacity += uvarintLen(uint64(len(f)))
			}
		}
		s.seal(capacity)
	}
	if s.tail.count == 0 {
		s.tail = chunk{buf: s.tail.buf, first: id, epoch: s.epoch}
	}
	s.tail.add(id, fields)
	if s.length == 0 {
		s.firstID = id
	}
	s.length++
	s.entriesAdded++
	s.lastID = id
}

// PrefetchTail loads the parts of the last chunk that Append reads into the CPU cache. The result
// only keeps the compiler from eliminating the loads.
func (s *Stream) PrefetchTail() uint64 {
	b := s.tail.buf
	if len(b) == 0 {
		return 0
	}
	return uint64(b[0]) + uint64(b[len(b)-1])
}

// nextTailCapacity estimates the buffer capacity for the next chunk from the size of the current last chunk, to avoid reallocations.
func (s *Stream) nextTailCapacity(lim Limits) int {
	capacity := min(len(s.tail.buf)+len(s.tail.buf)/16, maxTailCapacity)
	if lim.MaxBytes > 0 {
		capacity = min(capacity, lim.MaxBytes+entryOverhead) // the last entry may exceed the limit
	}
	return capacity
}

// Has reports whether there is an entry with this ID.
func (s *Stream) Has(id ID) bool {
	c := s.chunkFor(id)
	if c == nil {
		return false
	}
	_, _, ok := c.find(id)
	return ok
}

// Delete removes an entry and raises MaxDeletedID to its ID. It returns false if the entry does not exist.
func (s *Stream) Delete(id ID) bool {
	if !s.remove(id) {
		return false
	}
	if s.maxDeletedID.Less(id) {
		s.maxDeletedID = id
	}
	return true
}

// Drop is like Delete, for an entry that is trimmed: MaxDeletedID is unchanged.
func (s *Stream) Drop(id ID) bool { return s.remove(id) }

// DropAll is like Drop for IDs in ascending order, and modifies each chunk only once.
func DropAll(s *Stream, ids []ID) {
	for len(ids) > 0 {
		c := s.chunkFor(ids[0])
		if c == nil || c.last.Less(ids[0]) {
			ids = ids[1:]
			continue
		}
		last := c.last
		s.modify(c, func(c *chunk) { s.length -= c.markDeletedIn(ids) })
		for len(ids) > 0 && !last.Less(ids[0]) {
			ids = ids[1:]
		}
	}
	s.findFirst()
}

// remove removes an entry and changes no counter except the length.
func (s *Stream) remove(id ID) bool {
	c := s.chunkFor(id)
	if c == nil {
		return false
	}
	e, i, ok := c.find(id)
	if !ok {
		return false
	}
	s.modify(c, func(c *chunk) { c.markDeleted(e, i) })
	s.length--
	if id == s.firstID {
		s.findFirst()
	}
	return true
}

// SetID sets LastID. The caller must ensure that no live entry has a higher ID. Deleted entries may have had higher IDs.
func (s *Stream) SetID(last ID) {
	s.lastID = last
	if last.Less(s.LastPacked()) {
		unpackAt(s, MaxID)
	}
	if s.tail.count > 0 && last.Less(s.tail.last) {
		s.purgeTombstones()
	}
}

// purgeTombstones compacts the tail and lowers its last ID to that of its last live entry. New entries can then reuse the IDs of
// deleted ones without breaking the order in the buffer. The other chunks need no change, because a live entry follows each of them.
func (s *Stream) purgeTombstones() {
	s.tail.compact()
	s.tail.last = s.tail.lastLive()
	s.tail.epoch = s.epoch
}

// SetEntriesAdded sets the counter of entries ever added.
func (s *Stream) SetEntriesAdded(n uint64) { s.entriesAdded = n }

// SetMaxDeletedID sets the highest ID ever deleted.
func (s *Stream) SetMaxDeletedID(id ID) { s.maxDeletedID = id }

// findFirst updates firstID after a removal.
func (s *Stream) findFirst() {
	s.firstID = ID{}
	if p, ok := headPack(s); ok {
		s.firstID = p.firstLive
	} else if c := s.head(); c != nil {
		s.firstID = c.firstLive()
	}
}
