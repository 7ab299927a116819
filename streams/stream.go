package streams

import (
	"slices"
	"unsafe"

	"github.com/millrace-io/millrace/internal/state/trees"
	"github.com/millrace-io/millrace/streams/slab"
)

// maxRoom bounds the buffer that a new tail gets in advance.
const maxRoom = 64 << 10

// entryOverhead is the most that an entry with short names takes beside its values.
const entryOverhead = 64

// Chunks of a large stream share buffers of up to maxShared bytes. Buffers of their own would waste up to a fifth, as
// allocation sizes lie that far apart, and would be cleared first. A shared buffer lives until its last chunk is
// dropped, so it is at most a small part of the stream, one in sharedPart. From largeStream bytes on, a stream takes
// the buffers that slab makes ahead: the few that are ready are then also a small part of the stream.
const (
	maxShared   = slab.Size / 2
	sharedPart  = 64
	minShares   = 7 // a buffer has room for that many chunks, so less than a seventh is unused
	largeStream = 32 << 20
)

// A Stream is an ordered set of entries that grows at its end, with the counters that Redis
// keeps. One goroutine may use it at a time; see Clone.
type Stream struct {
	sealed       *trees.Tree[sealedChunk] // nil when empty
	sealedWeight weight                   // of the sealed chunks together
	packs        *packTree                // nil when there is none
	tail         chunk                    // without entries when its count is 0
	epoch        uint64                   // see invariant 4
	length       uint64
	entriesAdded uint64
	firstID      ID // lowest live ID
	lastID       ID
	maxDeletedID ID
	loading      *loading // set between NewFromHeader and the last AddChunk
}

// New returns an empty stream.
func New() *Stream { return &Stream{} }

// Clone returns a copy. Its cost depends on neither entries nor chunks. Both streams may be
// changed afterwards, each by one goroutine. One goroutine may read a clone that nobody
// changes while another one changes the original. Clone also writes to s, so only the
// goroutine that changes s may call it.
func (s *Stream) Clone() *Stream {
	s.epoch++
	c := *s
	c.tail.buf = slices.Clip(c.tail.buf) // invariant 5
	if s.sealed != nil {
		c.sealed = trees.Copy(s.sealed)
	}
	c.packs, c.loading = s.packs.clone(), nil
	return &c
}

// Successor is Clone for a stream that is only read from now on. The copy appends into the spare room of the tail, where a
// clone has to begin a new buffer.
func (s *Stream) Successor() *Stream {
	c := s.Clone()
	c.tail.buf = s.tail.buf
	return c
}

// Len returns the number of entries.
func (s *Stream) Len() uint64 { return s.length }

// LastID returns the highest ID ever added, or the one that SetID has set; 0-0 for a new
// stream. The entry may have been deleted.
func (s *Stream) LastID() ID { return s.lastID }

// FirstID returns the ID of the first entry; 0-0 when the stream is empty.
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
		n += s.packs.chunks
	}
	return n
}

// Bytes returns the memory that the stream takes, as if it shared nothing with a clone. The entries in packs do not count.
func (s *Stream) Bytes() int64 {
	n := int64(unsafe.Sizeof(*s)) + s.sealedWeight.memory + int64(cap(s.tail.buf)) + 8*int64(len(s.tail.dead))
	if s.packs != nil {
		n += s.packs.memory
	}
	return n
}

// EntryBytes returns the bytes that the entries take as they are stored: names that many entries share count once. It is
// the same on every replica, unlike Bytes.
func (s *Stream) EntryBytes() int64 {
	return s.sealedWeight.entries + s.tail.entryBytes() + s.Packed().Bytes
}

// LastEntryID returns the ID of the last entry; false when the stream is empty.
func (s *Stream) LastEntryID() (ID, bool) {
	if s.length == 0 {
		return ID{}, false
	}
	return s.tail.lastLive(), true
}

// Append adds an entry. fields holds names and values in turn; their bytes are copied. The
// caller must have checked that the ID is above LastID. Otherwise Append panics before it
// changes anything, as going on would corrupt the stream.
func (s *Stream) Append(id ID, fields [][]byte, lim Limits) {
	if !s.lastID.Less(id) {
		panic("streams: append of " + id.String() + " at or below the last ID " + s.lastID.String())
	}
	payload := 0
	for _, f := range fields {
		payload += len(f)
	}
	if s.tail.count > 0 && !s.tail.fits(payload, lim) {
		room := s.roomAfter(lim)
		if payload >= room { // a buffer for this entry alone, with no room for another chunk
			room = payload + entryOverhead
			for _, f := range fields {
				room += uvarintLen(uint64(len(f)))
			}
		}
		s.seal(room)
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

// roomAfter estimates the room for the next tail from the size of the present one, so that
// the next tail need not be copied to grow.
func (s *Stream) roomAfter(lim Limits) int {
	room := min(len(s.tail.buf)+len(s.tail.buf)/16, maxRoom)
	if lim.MaxBytes > 0 {
		room = min(room, lim.MaxBytes+entryOverhead) // the last entry may exceed the limit
	}
	return room
}

// Has reports whether there is an entry with this ID.
func (s *Stream) Has(id ID) bool {
	c := s.holder(id)
	if c == nil {
		return false
	}
	_, _, ok := c.find(id)
	return ok
}

// Delete removes an entry and raises MaxDeletedID to its ID. It returns false when there is
// none.
func (s *Stream) Delete(id ID) bool {
	if !s.remove(id) {
		return false
	}
	if s.maxDeletedID.Less(id) {
		s.maxDeletedID = id
	}
	return true
}

// Drop is Delete for an entry that is trimmed: MaxDeletedID stays.
func (s *Stream) Drop(id ID) bool { return s.remove(id) }

// remove removes an entry and leaves the counters alone, except the length.
func (s *Stream) remove(id ID) bool {
	c := s.holder(id)
	if c == nil {
		return false
	}
	e, i, ok := c.find(id)
	if !ok {
		return false
	}
	s.change(c, func(c *chunk) { c.kill(e, i) })
	s.length--
	if id == s.firstID {
		s.findFirst()
	}
	return true
}

// SetID sets LastID. The caller must have checked that no entry has a higher ID. Deleted
// entries may have had one.
func (s *Stream) SetID(last ID) {
	s.lastID = last
	if s.tail.count > 0 && last.Less(s.tail.last) {
		s.forgetTombstones()
	}
}

// forgetTombstones squeezes the tail and lowers its last ID to that of its last live entry.
// New entries may then have the IDs of deleted ones without breaking the order in the
// buffer. The other chunks need no change, as a live entry follows each of them.
func (s *Stream) forgetTombstones() {
	s.tail.squeeze()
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
	if p := s.headPack(); p != nil {
		s.firstID = p.firstLive
	} else if c := s.head(); c != nil {
		s.firstID = c.firstLive()
	}
}
