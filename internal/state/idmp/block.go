package idmp

import (
	"encoding/binary"
	"slices"
	"unsafe"

	"github.com/millrace-io/millrace/streams"
)

// blockBytes is the size at which a block is full. It is small, because a search scans one block linearly.
const blockBytes = 2048

// block holds consecutive records of a producer in one pointer-free buffer. Each record is encoded relative to the first one, so that
// decoding can start at any record.
type block struct {
	low  uint64 // sequence number of the first record
	base uint64 // milliseconds of the first record's ID
	buf  []byte
}

// record is an idempotent ID (iid) with the ID of its entry. The field iid aliases the block's buffer.
type record struct {
	seq   uint64
	id    streams.ID
	ahead uint64 // by how many milliseconds the entry's ID was ahead of the clock; wraps around if the record is late
	iid   []byte
	next  int // where the next record begins
}

// ms returns the time from which the record's retention period counts, in Unix ms.
func (r *record) ms() uint64 { return r.id.Ms - r.ahead }

// late reports whether the retention period counts from after the time of the entry's ID.
func (r *record) late() bool { return r.ahead > r.id.Ms }

// add appends a record. Its sequence number must be above all others.
func (b *block) add(r record) {
	if len(b.buf) == 0 {
		b.low, b.base = r.seq, r.id.Ms
	}
	b.buf = slices.Grow(b.buf, len(r.iid)+8) // the numbers rarely need more than 8 bytes
	b.buf = binary.AppendUvarint(b.buf, r.seq-b.low)
	b.buf = binary.AppendVarint(b.buf, int64(r.id.Ms-b.base)) // may wrap around; block.at reverses that
	b.buf = binary.AppendUvarint(b.buf, r.id.Seq)
	b.buf = binary.AppendUvarint(b.buf, r.ahead)
	b.buf = binary.AppendUvarint(b.buf, uint64(len(r.iid)))
	b.buf = append(b.buf, r.iid...)
}

// at returns the record that begins at off.
func (b *block) at(off int) (r record) {
	seq, n := binary.Uvarint(b.buf[off:])
	off += n
	ms, n := binary.Varint(b.buf[off:])
	off += n
	r.id.Seq, n = binary.Uvarint(b.buf[off:])
	off += n
	r.ahead, n = binary.Uvarint(b.buf[off:])
	off += n
	size, n := binary.Uvarint(b.buf[off:])
	off += n
	r.seq, r.id.Ms = b.low+seq, b.base+uint64(ms)
	r.next = off + int(size)
	r.iid = b.buf[off:r.next:r.next]
	return r
}

// find returns the record with that sequence number.
func (b *block) find(seq uint64) (record, bool) {
	for off := 0; off < len(b.buf); {
		r := b.at(off)
		if r.seq >= seq {
			return r, r.seq == seq
		}
		off = r.next
	}
	return record{}, false
}

func (b *block) full() bool { return len(b.buf) >= blockBytes }

// sealedBlock is an item of the tree of full, immutable blocks. The blocks of a producer are adjacent and in order.
type sealedBlock struct {
	producer, low uint64
	*block
}

// sealedOverhead is the memory used by a sealed block, excluding its buffer: the struct, and its item in a tree node that is between
// half full and full.
const sealedOverhead = int64(unsafe.Sizeof(block{}) + unsafe.Sizeof(sealedBlock{})*3/2)

func (b *block) sealedSize() int64 { return sealedOverhead + int64(cap(b.buf)) }
