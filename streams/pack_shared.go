package streams

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
)

// SharedPlace is the storage location of a shared pack, which is read by the block.
type SharedPlace interface {
	Place
	// Block returns the location of the block that begins at an offset.
	Block(offset int64) Place
	// ExpectBlocks is like Expect for adjacent blocks of p. bounds holds the offset of each, and the end of the last one. It must not be
	// retained.
	ExpectBlocks(p *Pack, half Half, bounds []int64)
	// TryLoad loads a block like Load if that needs no wait for the disk, and reports whether it has.
	TryLoad(block *Pack, half Half) bool
}

// Block returns the block of a shared pack that has the given position in the entries half. The result supports Load, Open and Place.
func (p *Pack) Block(offset, size int64) *Pack {
	return &Pack{number: p.number, size: size, whole: p, offset: offset}
}

// Offset returns the position of a block in its pack, or false if p is not a block.
func (p *Pack) Offset() (int64, bool) { return p.offset, p.whole != nil }

// Is reports whether p and o are the same pack or the same block.
func (p *Pack) Is(o *Pack) bool { return p.number == o.number && p.offset == o.offset }

// blockRange locates a block in a shared pack that is still in memory.
type blockRange struct {
	offset, size int64
	from, to     int // its chunks
}

// block returns one block of a shared pack that is still in memory.
func (o *Opened) block(p *Pack) *Opened {
	i, _ := slices.BinarySearchFunc(o.blocks, p.offset, func(b blockRange, offset int64) int { return cmp.Compare(b.offset, offset) })
	part := &Opened{pack: p}
	for _, c := range o.chunks[o.blocks[i].from:o.blocks[i].to] {
		part.add(c)
	}
	return part
}

// sharedMark is the first byte of a shared pack's IDs. Those of another pack begin with the length of a chunk.
const sharedMark = 0

// IsShared reports whether ids is the IDs half of a shared pack.
func IsShared(ids []byte) bool { return len(ids) > 0 && ids[0] == sharedMark }

func (o *Opened) appendSharedIDs(b []byte) []byte {
	b = append(b, sharedMark)
	var ids []byte
	for _, block := range o.blocks {
		ids = appendIDs(ids[:0], o.chunks[block.from:block.to])
		b = binary.AppendUvarint(b, uint64(block.size))
		b = append(binary.AppendUvarint(b, uint64(len(ids))), ids...)
	}
	return b
}

// BlockSizes returns the sizes of a shared pack's blocks, given its IDs half. It returns nil unless their sum is total.
func BlockSizes(ids []byte, total int) (sizes []int) {
	left := uint64(total)
	for d := (decoder{buf: ids, off: 1}); left > 0; d.bytes(d.uvarint()) {
		size := d.uvarint()
		if d.failed || size > left {
			return nil
		}
		sizes = append(sizes, int(size))
		left -= size
	}
	return sizes
}

// Cut returns the bytes that Open needs for a block, given the whole half of its pack. For a pack, it returns b.
func (p *Pack) Cut(half Half, b []byte) ([]byte, error) {
	switch {
	case p.whole == nil:
		return b, nil
	case half == PackEntries && p.offset+p.size <= int64(len(b)):
		return slices.Clone(b[p.offset:][:p.size]), nil
	case half == PackIDs && IsShared(b):
		d := decoder{buf: b, off: 1}
		for offset := int64(0); !d.failed; {
			size, ids := int64(d.uvarint()), d.bytes(d.uvarint())
			if offset == p.offset && size == p.size && !d.failed {
				return slices.Clone(ids), nil
			}
			offset += size
		}
	}
	return nil, fmt.Errorf("%w: the pack has no block of %d bytes at offset %d", ErrCorrupt, p.size, p.offset)
}
