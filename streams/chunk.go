package streams

import (
	"encoding/binary"
	"slices"
)

// maxChunkBytes bounds a chunk whatever the limits say, as Redis bounds a node.
const maxChunkBytes = 1 << 30

// chunkOverhead is the memory of a sealed chunk beside its buffer and tombstones: the
// struct, and its item in a half full tree node.
const chunkOverhead = 128 + 48

// minSqueeze is the smallest buffer for which squeezing dead entries out is worth the copy.
const minSqueeze = 512

// largeBuffer is the size from which a buffer grows by quarters instead of doubling.
const largeBuffer = 32 << 10

// Limits bound a chunk: an entry that would exceed them begins a new one. They are the
// settings stream-node-max-bytes and stream-node-max-entries. 0 means no limit; a chunk
// then ends at 1 GiB.
type Limits struct{ MaxBytes, MaxEntries int }

// DefaultLimits are Redis' defaults.
var DefaultLimits = Limits{MaxBytes: 4096, MaxEntries: 100}

// A chunk is a run of entries in one buffer without pointers. Deleted entries
// stay in the buffer, marked in dead, until squeeze writes the rest anew.
type chunk struct {
	buf         []byte
	dead        []uint64 // bitmap by position in buf; may be shorter than count
	first, last ID       // the first and last ID that it ever held, even if squeezed out
	epoch       uint64   // see invariant 4
	count, live uint32   // entries in buf; those of them without a tombstone
	total       uint32   // entries ever held; live <= count <= total
	at          uint32   // its index among the chunks of in
	in          *Opened  // the pack that it is of, else nil
	charged     int      // bytes of the entries ever held, which count against the limits
	deadBytes   int      // bytes of the entries in buf that are dead
}

// fits reports whether the chunk may take an entry with that many bytes of names and
// values. As in Redis the bytes must stay below the limit.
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

// write appends an entry to the buffer and returns its size. For an entry that is larger
// than a usual step of growth, the buffer grows to the exact size, so a large value is
// copied once.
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
	buf := binary.AppendUvarint(grown(c.buf, size), uint64(body))
	buf = c.appendBody(buf, id, fields, flags)
	c.buf = appendBackwardUvarint(buf, uint64(back))
	c.count++
	c.live++
	return size
}

// isDead reports whether the entry at position i of the buffer is a tombstone.
func (c *chunk) isDead(i int) bool { return isSet(c.dead, i) }

// kill puts a tombstone on the live entry e at position i. The caller must own the chunk.
func (c *chunk) kill(e entry, i int) {
	c.dead = withSet(c.dead, i)
	c.live--
	c.deadBytes += c.sizeOf(e)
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

// wasteful reports whether more than half of the buffer is dead.
func (c *chunk) wasteful() bool {
	return len(c.buf) >= minSqueeze && c.deadBytes > len(c.buf)/2
}

// squeeze writes the live entries into a new buffer. The chunk keeps the IDs and counters
// of all entries that it ever held (invariant 7). Each squeeze at least halves the buffer,
// so all squeezes of a chunk together copy no more than it ever held.
func (c *chunk) squeeze() {
	old := *c
	c.buf = make([]byte, 0, len(old.buf)-old.deadBytes)
	c.dead, c.count, c.live, c.deadBytes = nil, 0, 0, 0
	var fields [][]byte
	for i, off := 0, 0; off < len(old.buf); i++ {
		e := old.entryAt(off)
		if !old.isDead(i) {
			fields = old.appendFields(fields[:0], e)
			c.write(e.id, fields)
		}
		off = e.end
	}
}

// grown returns buf with room for size bytes more.
func grown(buf []byte, size int) []byte {
	need := len(buf) + size
	switch {
	case need <= cap(buf):
		return buf
	case need <= largeBuffer:
		return slices.Grow(buf, size) // uses all of the size that is allocated
	}
	// make, unlike append, need not clear memory that the system has just given.
	return append(make([]byte, 0, max(need, cap(buf)+cap(buf)/4)), buf...)
}

// trimmed returns buf without much spare room, in a new buffer if need be. Allocation sizes
// lie up to a fifth apart, so a copy may gain nothing when less than that is spare.
func trimmed(buf []byte) []byte {
	if cap(buf)-len(buf) <= len(buf)/5 {
		return buf
	}
	return append(make([]byte, 0, len(buf)), buf...)
}

// entryBytes returns the size of the live entries.
func (c *chunk) entryBytes() int64 {
	if c.onlyIDs() {
		return int64(c.in.stored[c.at] - c.deadBytes)
	}
	return int64(len(c.buf) - c.deadBytes)
}

// weight is the size of several chunks.
type weight struct {
	memory  int64
	entries int64 // without deleted ones
}

func (w *weight) add(c *chunk) {
	w.memory += c.memory()
	w.entries += c.entryBytes()
}

func (w *weight) remove(c *chunk) {
	w.memory -= c.memory()
	w.entries -= c.entryBytes()
}

// memory returns the bytes that a sealed chunk takes.
func (c *chunk) memory() int64 {
	return int64(cap(c.buf)) + 8*int64(len(c.dead)) + chunkOverhead
}
