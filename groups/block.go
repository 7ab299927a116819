package groups

import (
	"cmp"
	"encoding/binary"
	"math/bits"
	"slices"
)

const (
	maxRows = 128 // per block; bounds the number of rows that one change moves
	maxCols = 6
	maxKeys = 3
	padding = 8 // bytes after the last row, so that every column can be read as one word
)

// row is one row of a table; its first columns are the key.
type row [maxCols]uint64

// key is the key of a row; columns beyond the schema's keys are 0.
type key [maxKeys]uint64

// schema is the number of columns of a table, and the number of leading columns that form the key.
type schema struct{ cols, keys int }

func (s schema) keyOf(r *row) (k key) {
	copy(k[:s.keys], r[:s.keys])
	return k
}

func (k *key) compare(other *key) int {
	for c := range k {
		if k[c] != other[c] {
			if k[c] < other[c] {
				return -1
			}
			return 1
		}
	}
	return 0
}

// token identifies the copy-on-write owner of a block or consumer: only the structure that holds the same token may modify it in
// place. Clone gives both copies a new token, so all existing data becomes shared and is copied before its first modification
// (invariant 6 in doc.go).
type token struct{ _ byte }

// block holds up to maxRows rows of a table, in ascending order, in one pointer-free slice. Each column is stored as an offset from a
// base value (frame-of-reference encoding), in as few whole bytes as the block's values need. Adjacent rows of a sorted table have
// similar values, so they shrink to a fifth of their plain size.
type block struct {
	owner *token
	data  []byte // n rows of stride bytes, then the padding
	layout
	n int16
}

// newBlock returns an empty block.
func newBlock(owner *token, cols int) *block {
	return &block{owner: owner, data: make([]byte, padding), layout: layout{cols: uint8(cols)}}
}

func (b *block) clone(owner *token) *block {
	c := *b
	c.owner = owner
	c.data = slices.Clone(b.data)
	return &c
}

// at returns column c of row i.
func (b *block) at(i, c int) uint64 {
	off := i*int(b.stride) + int(b.offset[c])
	return b.base[c] + word(b.data, off)&widthMask[b.width[c]]
}

func (b *block) row(i int) (r row) {
	data := b.data[i*int(b.stride):]
	for c, base := range b.base[:b.cols] {
		r[c] = base + word(data, int(b.offset[c]))&widthMask[b.width[c]]
	}
	return r
}

func word(data []byte, at int) uint64 { return binary.LittleEndian.Uint64(data[at : at+8 : at+8]) }

func putWord(data []byte, at int, v uint64) { binary.LittleEndian.PutUint64(data[at:at+8:at+8], v) }

// write encodes r at index i. r must fit the layout. Each word overwrites the excess of the previous one,
// because reading back a part of a recent store would stall the CPU.
func (b *block) write(i int, r *row) {
	data := b.data[i*int(b.stride):]
	next := word(data, int(b.stride))
	for c, v := range r[:b.cols] {
		putWord(data, int(b.offset[c]), v-b.base[c])
	}
	putWord(data, int(b.stride), next)
}

// compare compares the key of row i with k.
func (b *block) compare(i int, k *key, keys int) int {
	for c, want := range k[:keys] {
		if v := b.at(i, c); v != want {
			return cmp.Compare(v, want)
		}
	}
	return 0
}

// search returns the index of the first row at or above k, and whether that row's key is k.
func (b *block) search(k *key, keys int) (index int, found bool) {
	if b.n == 0 || k[0] < b.base[0] {
		return 0, false
	}
	// A queue appends rows, and removes the first.
	if b.compare(int(b.n)-1, k, keys) < 0 {
		return int(b.n), false
	}
	if b.compare(0, k, keys) == 0 {
		return 0, true
	}
	index = b.lowerBound(k, keys)
	return index, b.compare(index, k, keys) == 0
}

// lowerBound returns the index of the first row at or above k, which must exist. It compares by
// subtraction, because the CPU would mispredict every other branch.
func (b *block) lowerBound(k *key, keys int) (low int) {
	var mask, base, want key // zero for the columns outside the key
	for c := range keys {
		mask[c], base[c], want[c] = widthMask[b.width[c]], b.base[c], k[c]
	}
	data, stride := b.data, int(b.stride)
	for n := int(b.n); n > 1; n -= n >> 1 {
		at := (low + n>>1 - 1) * stride
		first := base[0] + word(data, at)&mask[0]
		second := base[1] + word(data, at+int(b.offset[1]))&mask[1]
		third := base[2] + word(data, at+int(b.offset[2]))&mask[2]
		_, below := bits.Sub64(third, want[2], 0)
		_, below = bits.Sub64(second, want[1], below)
		_, below = bits.Sub64(first, want[0], below)
		low += n >> 1 & -int(below)
	}
	return low
}

// insert inserts r at index i.
func (b *block) insert(i int, r *row) {
	switch {
	case b.n == 0:
		copy(b.base[:b.cols], r[:b.cols]) // reset only the base values: the column widths may fit the next rows too
	case !b.fits(r):
		b.relayout(r)
	}
	stride := int(b.stride)
	end := int(b.n) * stride
	b.resize(end + stride + padding)
	copy(b.data[(i+1)*stride:end+stride], b.data[i*stride:end])
	b.n++
	b.write(i, r)
}

// set replaces the row at index i with r, which must have the same key.
func (b *block) set(i int, r *row) {
	if !b.fits(r) {
		b.relayout(r)
	}
	b.write(i, r)
}

// remove removes the row at index i.
func (b *block) remove(i int) {
	stride := int(b.stride)
	end := int(b.n) * stride
	copy(b.data[i*stride:], b.data[(i+1)*stride:end])
	b.n--
	b.resize(end - stride + padding)
}

// resize sets the length of data. When it reallocates, it reserves 25% extra.
func (b *block) resize(size int) {
	if size <= cap(b.data) {
		b.data = b.data[:size]
		return
	}
	capacity := min(size+size/4, maxRows*int(b.stride)+padding)
	grown := slices.Grow([]byte(nil), max(size, capacity))[:size]
	copy(grown, b.data)
	b.data = grown
}

// underused reports whether most of the block's memory is unused.
func (b *block) underused() bool { return cap(b.data) > 2*len(b.data)+64 }
