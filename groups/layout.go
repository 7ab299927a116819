package groups

import (
	"math/bits"
	"slices"
)

// layout describes how the rows of a block are packed.
type layout struct {
	base   [maxCols]uint64
	width  [maxCols]uint8 // bytes per value: value-base < 1<<(8*width)
	offset [maxCols]uint8 // byte offset of the column within the row
	stride uint8
	cols   uint8
}

// widthMask maps a column width in bytes to the mask of its bits.
var widthMask = [9]uint64{0, 1<<8 - 1, 1<<16 - 1, 1<<24 - 1, 1<<32 - 1, 1<<40 - 1, 1<<48 - 1, 1<<56 - 1, 1<<64 - 1}

// widthOf returns the number of bytes needed for values up to span.
func widthOf(span uint64) uint8 { return uint8(bits.Len64(span)+7) / 8 }

// setOffsets computes the offsets and the stride from the widths.
func (l *layout) setOffsets() {
	l.stride = 0
	for c, w := range l.width[:l.cols] {
		l.offset[c] = l.stride
		l.stride += w
	}
}

// fits reports whether r can be packed in this layout.
func (l *layout) fits(r *row) bool {
	for c, v := range r[:l.cols] {
		if v < l.base[c] || v-l.base[c] > widthMask[l.width[c]] {
			return false
		}
	}
	return true
}

// fitRange sets the tightest layout for values from low to high.
func (l *layout) fitRange(low, high *row) {
	for c := range int(l.cols) {
		l.base[c], l.width[c] = low[c], widthOf(high[c]-low[c])
	}
	l.setOffsets()
}

// successor returns an empty block for r and the rows after it. The new block inherits the layout of b and is allocated at full
// capacity. Otherwise it would have to grow and widen its columns every few rows.
func (b *block) successor(r *row) *block {
	f := &block{owner: b.owner, layout: b.layout}
	for c, v := range r[:f.cols] {
		if v < f.base[c] || v-f.base[c] > widthMask[f.width[c]]/2 {
			f.base[c] = v
		}
	}
	f.data = slices.Grow([]byte(nil), maxRows*int(f.stride)+padding)[:padding]
	return f
}

// slice returns a new block with the rows [from, to), packed as tightly as possible.
func (b *block) slice(from, to int) *block {
	c := &block{owner: b.owner, n: int16(to - from), layout: layout{cols: b.cols}}
	low, high := b.bounds(from, to)
	c.fitRange(&low, &high)
	c.copyRows(0, b, from, to)
	return c
}

// cut moves the rows from index i on to a new block with the same layout.
func (b *block) cut(i int) *block {
	at := i * int(b.stride)
	right := &block{owner: b.owner, layout: b.layout, n: b.n - int16(i), data: slices.Clone(b.data[at:])}
	b.n, b.data = int16(i), b.data[:at+padding]
	return right
}

// compact repacks the rows as tightly as possible.
func (b *block) compact() {
	*b = *b.slice(0, int(b.n))
}

// seal compacts a full block, unless that would save little memory.
func (b *block) seal() {
	tight := layout{cols: b.cols}
	low, high := b.bounds(0, int(b.n))
	tight.fitRange(&low, &high)
	if tight.stride < b.stride || cap(b.data)-len(b.data) > len(b.data)/8 {
		b.compact()
	}
}

// join returns a new block with the rows of b, then those of next.
func (b *block) join(next *block, owner *token) *block {
	low, high := b.bounds(0, int(b.n))
	low2, high2 := next.bounds(0, int(next.n))
	for col := range low {
		low[col], high[col] = min(low[col], low2[col]), max(high[col], high2[col])
	}
	c := &block{owner: owner, n: b.n + next.n, layout: layout{cols: b.cols}}
	c.fitRange(&low, &high)
	c.copyRows(0, b, 0, int(b.n))
	c.copyRows(int(b.n), next, 0, int(next.n))
	return c
}

// relayout widens the columns that cannot represent r. If r is below a column's base, the new base is as low as the width allows.
// Otherwise every value of a descending sequence would need a new layout.
func (b *block) relayout(r *row) {
	low, high := *r, *r
	if b.n > 0 {
		low, high = b.bounds(0, int(b.n))
	}
	old := *b
	for c, v := range r[:b.cols] {
		if v >= b.base[c] && v-b.base[c] <= widthMask[b.width[c]] {
			continue
		}
		if v >= low[c] {
			b.base[c], b.width[c] = low[c], widthOf(max(v, high[c])-low[c])
			continue
		}
		b.width[c] = widthOf(high[c] - v)
		b.base[c] = high[c] - min(high[c], widthMask[b.width[c]])
	}
	b.setOffsets()
	b.copyRows(0, &old, 0, int(b.n))
}

// bounds returns the lowest and the highest value of each column in the rows [from, to),
// which must not be empty.
func (b *block) bounds(from, to int) (low, high row) {
	for c := range int(b.cols) {
		low[c], high[c] = b.base[c], b.base[c]
		if b.width[c] == 0 {
			continue
		}
		data, stride, mask := b.data[b.offset[c]:], int(b.stride), widthMask[b.width[c]]
		least, most := mask, uint64(0)
		for at := from * stride; at < to*stride; at += stride {
			v := word(data, at) & mask
			least, most = min(least, v), max(most, v)
		}
		low[c] += least
		high[c] += most
	}
	return low, high
}

// copyRows encodes the rows [from, to) of src into b, starting at index i. They must fit the layout. If i is 0, it allocates memory
// for all rows of b. It overwrites the bytes after the last row that it copies.
func (b *block) copyRows(i int, src *block, from, to int) {
	if i == 0 {
		size := int(b.n)*int(b.stride) + padding
		b.data = slices.Grow([]byte(nil), size)[:size]
	}
	for ; from < to; from, i = from+1, i+1 {
		in, out := src.data[from*int(src.stride):], b.data[i*int(b.stride):]
		for c, base := range src.base[:b.cols] {
			putWord(out, int(b.offset[c]), base-b.base[c]+word(in, int(src.offset[c]))&widthMask[src.width[c]])
		}
	}
}
