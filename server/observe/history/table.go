package history

import (
	"encoding/binary"
	"slices"
)

// cell holds the values of one series in a row. Minute rows store only the mean.
type cell struct {
	series          Series
	low, mean, high value
}

const (
	fullRow   = 1
	deltaRow  = 2
	perMinute = 1 // values per series
	perHour   = 3
)

// table is a journal's last row, against which the next row is delta-encoded.
type table struct {
	width  int // values per series: perMinute or perHour
	series []Series
	values []value // width values per series
	valid  bool    // the next row may be a delta against this one

	// Used when reading: the requested series, and the indexes of those that are present.
	wanted map[Series]int
	found  []int
}

func (t *table) reset() { t.series, t.values, t.found = t.series[:0], t.values[:0], t.found[:0] }

// append encodes a row and appends it to b. The cells must be sorted by series.
func (t *table) append(b []byte, time uint64, cells []cell, full bool) []byte {
	kind := byte(deltaRow)
	if full || !t.valid {
		kind = fullRow
		t.reset()
	}
	t.valid = true
	next := make([]value, len(t.values), len(t.values)+t.width*len(cells))
	numbers := make(map[Series]int, len(t.series))
	for i, s := range t.series {
		numbers[s] = i
	}
	added := len(t.series)
	for i := range cells {
		number, ok := numbers[cells[i].series]
		if !ok {
			number = len(t.series)
			t.series = append(t.series, cells[i].series)
			t.values = append(t.values, make([]value, t.width)...)
			next = append(next, make([]value, t.width)...)
		}
		cells[i].copyTo(next[number*t.width:][:t.width])
	}
	b = append(b, kind)
	b = binary.AppendUvarint(b, time)
	b = appendSeries(b, t.series[added:])
	b = appendChanges(b, t.values, next)
	t.values = next
	return b
}

func (c *cell) copyTo(values []value) {
	if len(values) == perMinute {
		values[0] = c.mean
		return
	}
	values[0], values[1], values[2] = c.low, c.mean, c.high
}

func appendSeries(b []byte, added []Series) []byte {
	b = binary.AppendUvarint(b, uint64(len(added)))
	last := Series(0)
	for _, s := range added {
		b = binary.AppendUvarint(b, uint64(s-last))
		last = s
	}
	return b
}

// appendChanges encodes runs of changed values. A single unchanged value does not end a run.
func appendChanges(b []byte, before, after []value) []byte {
	for at := 0; ; {
		from := at
		for from < len(after) && after[from] == before[from] {
			from++
		}
		if from == len(after) {
			return b
		}
		to := from + 1
		for to < len(after) && (after[to] != before[to] || to+1 < len(after) && after[to+1] != before[to+1]) {
			to++
		}
		b = binary.AppendUvarint(b, uint64(from-at))
		b = binary.AppendUvarint(b, uint64(to-from))
		for i := from; i < to; i++ {
			b = binary.AppendVarint(b, int64(after[i])-int64(before[i]))
		}
		at = to
	}
}

// read applies the next row to the table. It returns false if the row is corrupt or depends on a missing row.
func (t *table) read(row []byte, follows bool) (time uint64, ok bool) {
	r := reader{b: row}
	switch kind := r.byte(); {
	case kind == fullRow:
		t.reset()
	case kind != deltaRow || !follows || !t.valid:
		t.valid = false
		return 0, false
	}
	time = r.uvarint()
	t.readSeries(&r)
	t.readChanges(&r)
	t.valid = !r.bad
	return time, t.valid
}

func (t *table) readSeries(r *reader) {
	last := Series(0)
	for range r.count() {
		last += Series(r.uvarint())
		if _, ok := t.wanted[last]; ok {
			t.found = append(t.found, len(t.series))
		}
		t.series = append(t.series, last)
	}
	t.values = slices.Grow(t.values, len(t.series)*t.width-len(t.values))
	for len(t.values) < len(t.series)*t.width {
		t.values = append(t.values, unknown)
	}
}

func (t *table) readChanges(r *reader) {
	for at := uint64(0); len(r.b) > 0 && !r.bad; {
		at += r.uvarint()
		n := r.count()
		if size := uint64(len(t.values)); at > size || uint64(n) > size-at {
			r.bad = true
			return
		}
		for i := range t.values[at:][:n] {
			t.values[at+uint64(i)] += value(r.varint())
		}
		at += uint64(n)
	}
}

// cell returns the row's values for a series.
func (t *table) cell(number int) cell {
	v := t.values[number*t.width:][:t.width]
	return cell{t.series[number], v[0], v[t.width/2], v[t.width-1]}
}

// reader decodes numbers, and stops at the first error.
type reader struct {
	b   []byte
	bad bool
}

func (r *reader) byte() byte {
	if len(r.b) == 0 {
		r.bad = true
		return 0
	}
	first := r.b[0]
	r.b = r.b[1:]
	return first
}

func (r *reader) uvarint() uint64 {
	v, n := binary.Uvarint(r.b)
	r.skip(n)
	return v
}

func (r *reader) varint() int64 {
	v, n := binary.Varint(r.b)
	r.skip(n)
	return v
}

func (r *reader) skip(n int) {
	if n <= 0 {
		r.b, r.bad = nil, true
		return
	}
	r.b = r.b[n:]
}

// count reads an element count, and validates it assuming at least one byte per element.
func (r *reader) count() int {
	n := r.uvarint()
	if n > uint64(len(r.b)) {
		r.bad = true
		return 0
	}
	return int(n)
}
