package streams

import (
	"encoding/binary"
	"slices"
)

// maxChunkBytes bounds the size of a chunk regardless of Limits, as Redis bounds a node.
const maxChunkBytes = 1 << 30

// chunkOverhead is the memory that a chunk in the B-tree uses in addition to its buffer and tombstones: the struct, and its item in a
// half-full tree node.
const chunkOverhead = 128 + 48

// minCompactSize is the smallest buffer size for which compaction is worth the copy.
const minCompactSize = 512

// largeBuffer is the size above which a buffer grows by 25% instead of doubling.
const largeBuffer = 32 << 10

// Limits bound the size of a chunk: an entry that would exceed them starts a new chunk. They correspond to the settings
// stream-node-max-bytes and stream-node-max-entries. 0 means no limit; a chunk is always capped at 1 GiB.
type Limits struct{ MaxBytes, MaxEntries int }

// DefaultLimits are Redis' defaults.
var DefaultLimits = Limits{MaxBytes: 4096, MaxEntries: 100}

// A chunk holds consecutive entries in one pointer-free buffer. Deleted entries stay in the buffer, marked in dead, until compact
// rewrites it.
type chunk struct {
	buf         []byte
	dead        []uint64 // tombstone bitmap, indexed by position in buf; may be shorter than count
	first, last ID       // first and last ID ever held, even if removed by compaction
	epoch       uint64   // may be modified in place only if equal to Stream.epoch (copy-on-write)
	count, live uint32   // entries in buf, and how many of them are not deleted
	total       uint32   // entries ever held; live <= count <= total
	index       uint32   // index of this chunk in opened.chunks
	opened      *Opened  // the loaded pack that contains the chunk; nil if it is not packed
	charged     int      // bytes of all entries ever held; counted against the limits
	deadBytes   int      // bytes of the deleted entries in buf
}

// fits reports whether an entry with payload bytes of names and values fits into the chunk. As in Redis, the total must stay strictly
// below the limit.
func (c *chunk) fits(payload int, lim Limits) bool {
	maxBytes := maxChunkBytes
	if lim.MaxBytes > 0 && lim.MaxBytes < maxBytes {
		maxBytes = lim.MaxBytes
	}
	if payload >= maxBytes-c.charged {
		return false
	}
	return lim.MaxEntries <= 0 || int(c.total) < lim.MaxEntries
}

// add appends an entry and counts it against the limits.
func (c *chunk) add(id ID, fields [][]byte) {
	c.charged += c.write(id, fields)
	c.total++
	c.last = id
}

// write appends an entry to the buffer and returns its encoded size. If the entry is larger than the usual growth increment, the
// buffer grows to the exact size needed, so a large value is copied only once.
func (c *chunk) write(id ID, fields [][]byte) int {
	var flags byte
	if id.Ms == c.first.Ms {
		flags |= sameMs
	}
	if c.count > 0 && c.hasNamesOf(fields) {
		flags |= sharesNames
	}
	body := c.bodySize(id, fields, flags)
	back := uvarintLen(uint64(body)) + body
	size := back + uvarintLen(uint64(back))
	buf := binary.AppendUvarint(growBuffer(c.buf, size), uint64(body))
	buf = c.appendBody(buf, id, fields, flags)
	c.buf = appendBackwardUvarint(buf, uint64(back))
	c.count++
	c.live++
	return size
}

// isDead reports whether the entry at position i of the buffer is a tombstone.
func (c *chunk) isDead(i int) bool { return isSet(c.dead, i) }

// markDeleted sets a tombstone on the live entry e at position i. The chunk must not be shared with a clone.
func (c *chunk) markDeleted(e entry, i int) {
	c.dead = withSet(c.dead, i)
	c.live--
	c.deadBytes += c.sizeOf(e)
}

// markDeletedIn sets a tombstone on the live entries that have one of the ascending IDs, and returns their number.
func (c *chunk) markDeletedIn(ids []ID) (n uint64) {
	for i, off := 0, 0; off < len(c.buf) && len(ids) > 0; i++ {
		e := c.entryAt(off)
		off = e.end
		for len(ids) > 0 && ids[0].Less(e.id) {
			ids = ids[1:]
		}
		if len(ids) > 0 && ids[0] == e.id && !c.isDead(i) {
			c.markDeleted(e, i)
			n++
		}
	}
	return n
}

// find returns the live entry with this ID and its position.
func (c *chunk) find(id ID) (e entry, i int, ok bool) {
	if id.Less(c.first) || c.last.Less(id) {
		return entry{}, 0, false
	}
	for off := 0; off < len(c.buf); off = e.end {
		e = c.entryAt(off)
		if !e.id.Less(id) {
			return e, i, e.id == id && !c.isDead(i)
		}
		i++
	}
	return entry{}, 0, false
}

// firstLive returns the lowest live ID.
func (c *chunk) firstLive() ID {
	for i, off := 0, 0; off < len(c.buf); i++ {
		e := c.entryAt(off)
		if !c.isDead(i) {
			return e.id
		}
		off = e.end
	}
	return ID{}
}

// lastLive returns the highest live ID.
func (c *chunk) lastLive() ID {
	for i, end := int(c.count)-1, len(c.buf); end > 0; i-- {
		e := c.entryBefore(end)
		if !c.isDead(i) {
			return e.id
		}
		end = e.start
	}
	return ID{}
}

// needsCompaction reports whether deleted entries occupy more than half of the buffer.
func (c *chunk) needsCompaction() bool {
	return len(c.buf) >= minCompactSize && c.deadBytes > len(c.buf)/2
}

// compact copies the live entries into a new buffer. The chunk keeps the IDs and counters of all entries that it ever held (invariant
// 7). Each compaction at least halves the buffer, so all compactions together copy no more bytes than the chunk ever held.
func (c *chunk) compact() {
	old := c.reset()
	c.copyLive(&old)
}

// compactWithinSize is like compact, but never increases entryBytes. If the live entries would grow without the field names of the
// deleted first entry, that entry stays as a tombstone without values.
func (c *chunk) compactWithinSize() {
	old := *c
	c.compact()
	if c.entryBytes() <= old.entryBytes() {
		return
	}
	first := old.entryAt(0)
	names := old.appendFields(nil, first)
	for i := 1; i < len(names); i += 2 {
		names[i] = nil
	}
	c.reset()
	c.write(first.id, names)
	c.markDeleted(c.entryAt(0), 0)
	c.copyLive(&old)
}

// reset gives the chunk an empty buffer with space for its live entries, and returns its previous state.
func (c *chunk) reset() (old chunk) {
	old = *c
	c.buf = make([]byte, 0, len(old.buf)-old.deadBytes)
	c.dead, c.count, c.live, c.deadBytes = nil, 0, 0, 0
	return old
}

func (c *chunk) copyLive(from *chunk) {
	var fields [][]byte
	for i, off := 0, 0; off < len(from.buf); i++ {
		e := from.entryAt(off)
		if !from.isDead(i) {
			fields = from.appendFields(fields[:0], e)
			c.write(e.id, fields)
		}
		off = e.end
	}
}

// growBuffer returns buf with capacity for size more bytes.
func growBuffer(buf []byte, size int) []byte {
	need := len(buf) + size
	switch {
	case need <= cap(buf):
		return buf
	case need <= largeBuffer:
		return slices.Grow(buf, size) // uses the full capacity of the allocation
	}
	// Unlike append, make need not zero memory that is fresh from the OS.
	return append(make([]byte, 0, max(need, cap(buf)+cap(buf)/4)), buf...)
}

// shrinkBuffer returns buf with little spare capacity, copying it if necessary. The allocator's size classes are up to 20% apart, so a
// copy may gain nothing if less than that is spare.
func shrinkBuffer(buf []byte) []byte {
	if cap(buf)-len(buf) <= len(buf)/5 {
		return buf
	}
	return append(make([]byte, 0, len(buf)), buf...)
}

// entryBytes returns the size of the live entries.
func (c *chunk) entryBytes() int64 {
	if c.onlyIDs() {
		return int64(c.opened.stored[c.index] - c.deadBytes)
	}
	return int64(len(c.buf) - c.deadBytes)
}

// chunkSizes is the total size of a set of chunks.
type chunkSizes struct {
	memory  int64
	entries int64 // bytes of the live entries
}

func (s *chunkSizes) add(c *chunk) {
	s.memory += c.memory()
	s.entries += c.entryBytes()
}

func (s *chunkSizes) remove(c *chunk) {
	s.memory -= c.memory()
	s.entries -= c.entryBytes()
}

// memory returns the memory used by a sealed chunk, in bytes.
func (c *chunk) memory() int64 {
	return int64(cap(c.buf)) + 8*int64(len(c.dead)) + chunkOverhead
}

func isSet(bitmap []uint64, i int) bool { return i>>6 < len(bitmap) && bitmap[i>>6]&(1<<(i&63)) != 0 }

func withSet(bitmap []uint64, i int) []uint64 {
	if missing := i>>6 + 1 - len(bitmap); missing > 0 {
		bitmap = append(bitmap, make([]uint64, missing)...)
	}
	bitmap[i>>6] |= 1 << (i & 63)
	return bitmap
}
