package streams

import (
	"encoding/binary"
	"fmt"
	"sort"
	"sync/atomic"
)

// Opened is a pack decoded in memory: either its full entries or only their IDs (see Half). It is immutable.
type Opened struct {
	pack    *Pack
	half    Half
	chunks  []chunk
	starts  []int        // for each chunk, the position of its first entry within the pack
	stored  []int        // PackIDs only: for each chunk, the size of its buffer with the full entries
	blocks  []blockRange // only for a whole shared pack
	memory  int64
	readers atomic.Int64 // see Retain
}

// Memory returns the memory used by the decoded pack, in bytes.
func (o *Opened) Memory() int64 { return o.memory }

// add appends a chunk, which must not be changed afterwards.
func (o *Opened) add(c chunk) {
	start := 0
	if n := len(o.chunks); n > 0 {
		start = o.starts[n-1] + int(o.chunks[n-1].count)
	}
	c.opened, c.index = o, uint32(len(o.chunks))
	o.chunks, o.starts = append(o.chunks, c), append(o.starts, start)
	o.memory += int64(len(c.buf)) + chunkOverhead
}

// chunkFrom returns the position of the first chunk that ends at or above id.
func (o *Opened) chunkFrom(id ID) int {
	return sort.Search(len(o.chunks), func(i int) bool { return !o.chunks[i].last.Less(id) })
}

func (o *Opened) appendEntries(b []byte) []byte {
	var head []byte
	for i := range o.chunks {
		c := &o.chunks[i]
		head = c.appendBlockHead(head[:0])
		b = binary.AppendUvarint(b, uint64(len(head)+len(c.buf)))
		b = append(append(b, head...), c.buf...)
	}
	return b
}

// packedSize returns the size of the chunk in the entries half.
func (c *chunk) packedSize() int64 {
	n := len(c.appendBlockHead(make([]byte, 0, 128))) + len(c.buf)
	return int64(uvarintLen(uint64(n)) + n)
}

func appendIDs(b []byte, chunks []chunk) []byte {
	block := make([]byte, 0, 1024)
	for i := range chunks {
		c := &chunks[i]
		block = c.appendSizes(c.appendBlockHead(block[:0]))
		b = append(binary.AppendUvarint(b, uint64(len(block))), block...)
	}
	return b
}

// appendSizes appends the chunk's buffer in the PackIDs encoding: each entry has one unnamed field that holds the entry's stored size
// and its size in a RESP reply. The output is the same as that of chunk.write, but is produced directly for speed: every entry written
// to disk passes through here.
func (c *chunk) appendSizes(b []byte) []byte {
	count, first := c.names()
	_, names := framedParts(c.buf, first, count)
	for off := 0; off < len(c.buf); {
		e := c.entryAt(off)
		n, at, framed := count/2, e.fields, framedArray(count)+names
		if e.flags&sharesNames == 0 {
			own, next := uvarint(c.buf, at)
			n, at, framed = int(own), next, framedArray(int(own))
		}
		all, _ := framedParts(c.buf, at, n)
		_, flags := uvarint(c.buf, off)

		start := len(b) // all lengths here are below 128, so each is one byte
		b = append(append(b, 0), c.buf[flags:e.fields]...)
		b[start+1] |= sharesNames
		if off == 0 {
			b[start+1] &^= sharesNames
			b = append(b, 2, 0)
		}
		value := len(b)
		b = binary.AppendUvarint(binary.AppendUvarint(append(b, 0), uint64(e.end-e.start)), uint64(framed+all))
		b[start], b[value] = byte(len(b)-start-1), byte(len(b)-value-1)
		b, off = append(b, byte(len(b)-start)), e.end
	}
	return b
}

// framedParts returns the size of the n strings at offset at when encoded as RESP bulk strings. all covers every string; odd covers
// only the first, the third, and so on.
func framedParts(buf []byte, at, n int) (all, odd int) {
	for i := range n {
		length, next := uvarint(buf, at)
		size := framedBulk(int(length))
		all, at = all+size, next+int(length)
		if i%2 == 0 {
			odd += size
		}
	}
	return all, odd
}

// Open validates and decodes one of the two encodings that Halves returns, or the part of it that belongs to a block (see Cut). The
// result aliases b.
func (p *Pack) Open(half Half, b []byte) (*Opened, error) { return p.open(half, b, decodeBlock) }

// OpenIntact is like Open for entries that a checksum has proved unchanged. It does not validate each entry, which would take a
// third of the time of a read.
func (p *Pack) OpenIntact(entries []byte) (*Opened, error) {
	return p.open(PackEntries, entries, decodeIntactBlock)
}

func (p *Pack) open(half Half, b []byte, decode func([]byte) (chunk, error)) (*Opened, error) {
	chunks := int(min(1+p.size>>12, 64)) // by the default limits
	o := &Opened{pack: p, half: half, chunks: make([]chunk, 0, chunks), starts: make([]int, 0, chunks)}
	size := 0
	for d := (decoder{buf: b}); d.off < len(b); {
		block := d.bytes(d.uvarint())
		if d.failed {
			return nil, fmt.Errorf("%w: block %d reaches beyond the pack", ErrCorrupt, len(o.chunks))
		}
		c, err := decode(block)
		if err != nil {
			return nil, err
		}
		if n := len(o.chunks); n > 0 && !o.chunks[n-1].last.Less(c.first) {
			return nil, fmt.Errorf("%w: chunk %v is out of order", ErrCorrupt, c.first)
		}
		stored := len(c.buf)
		if half == PackIDs {
			if stored, err = c.checkSizes(); err != nil {
				return nil, err
			}
			o.stored = append(o.stored, stored)
		}
		o.add(c)
		if p.whole != nil {
			stored += len(block) - len(c.buf)
			stored += uvarintLen(uint64(stored))
		}
		size += stored
	}
	if int64(size) != p.size {
		return nil, fmt.Errorf("%w: the pack has entries of %d bytes, not of %d", ErrCorrupt, size, p.size)
	}
	return o, nil
}

// checkSizes validates a chunk in the PackIDs encoding, and sets its deadBytes to the size of the full deleted entries. It returns the
// size that the chunk's buffer has with full entries.
func (c *chunk) checkSizes() (stored int, err error) {
	c.deadBytes = 0
	var fields [][]byte
	for i, off := 0, 0; off < len(c.buf); i++ {
		e := c.entryAt(off)
		off, fields = e.end, c.appendFields(fields[:0], e)
		if len(fields) != 2 || len(fields[0]) > 0 || (i > 0) != (e.flags&sharesNames != 0) {
			return 0, fmt.Errorf("%w: entry %v has no sizes", ErrCorrupt, e.id)
		}
		d := decoder{buf: fields[1]}
		size, framed := d.uvarint(), d.uvarint()
		if d.failed || max(size, framed) > maxEntrySize {
			return 0, fmt.Errorf("%w: the sizes of entry %v", ErrCorrupt, e.id)
		}
		stored += int(size)
		if c.isDead(i) {
			c.deadBytes += int(size)
		}
	}
	return stored, nil
}

// maxEntrySize is larger than any entry, but small enough that sums of sizes cannot overflow.
const maxEntrySize = 1 << 40

// onlyIDs reports whether the chunk was loaded from a pack without field names and values (PackIDs).
func (c *chunk) onlyIDs() bool { return c.opened != nil && c.opened.half == PackIDs }

// sizes returns the sizes that the PackIDs encoding records for an entry: its stored size, and the size of its fields in a RESP reply.
func (c *chunk) sizes(e entry) (stored, framed int) {
	at := e.fields + 1 // skip the length of the value
	if e.flags&sharesNames == 0 {
		at += 2 // also skip the field count and the empty name
	}
	first, at := uvarint(c.buf, at)
	second, _ := uvarint(c.buf, at)
	return int(first), int(second)
}

// sizeOf returns the encoded size of the full entry.
func (c *chunk) sizeOf(e entry) int {
	if c.onlyIDs() {
		stored, _ := c.sizes(e)
		return stored
	}
	return e.end - e.start
}

// framedSize returns the size of names and values when encoded as a RESP array of bulk strings.
func framedSize(fields [][]byte) int {
	n := framedArray(len(fields))
	for _, f := range fields {
		n += framedBulk(len(f))
	}
	return n
}

func framedArray(elements int) int { return len("*\r\n") + digits(elements) }

func framedBulk(length int) int { return len("$\r\n\r\n") + digits(length) + length }

func digits(n int) int {
	d := 1
	for ; n >= 10; n /= 10 {
		d++
	}
	return d
}
