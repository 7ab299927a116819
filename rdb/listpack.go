package rdb

import (
	"bytes"
	"encoding/binary"
	"strconv"
)

// A listpack begins with its size in bytes and its number of elements, and ends with a
// fixed byte.
const (
	listpackHead = 4 + 2
	// uncounted is the element count in the header of a listpack that has too many elements for the field.
	uncounted = 0xffff
)

// listpack reads the elements of a listpack one by one. Failure is sticky: after the first bad element, all reads return zero values.
type listpack struct {
	window
	count  int // number of elements according to the header
	read   int // number of elements read so far
	failed bool
	short  bool // an element's back length was one byte shorter than usual; see next
}

// newListpack validates the header. The elements are validated as they are read, and the end by complete.
func newListpack(b blob) *listpack {
	l := &listpack{window: b.open()}
	if !l.fill(listpackHead) || binary.LittleEndian.Uint32(l.rest) != uint32(b.size) {
		l.fail()
		return l
	}
	l.count = int(binary.LittleEndian.Uint16(l.rest[4:]))
	l.rest = l.rest[listpackHead:]
	return l
}

// countIs reports whether the count in the header of a listpack or ziplist matches the number of elements.
func countIs(count, elements int) bool { return count == elements || count == uncounted }

func (l *listpack) done() bool { return l.left() <= 1 }

// complete reports whether all elements were read and the listpack is well-formed.
func (l *listpack) complete() bool { return l.atEnd() && countIs(l.count, l.read) }

func (l *listpack) fail() {
	l.failed = true
	l.window = window{}
}

// element is an integer or, when text is not nil, a string.
type element struct {
	text []byte
	n    int64
}

// bytes returns the element as a string.
func (e element) bytes() []byte {
	if e.text != nil {
		return e.text
	}
	return strconv.AppendInt(nil, e.n, 10)
}

func (l *listpack) next() element {
	e, size := l.peek()
	if size == 0 {
		l.fail()
		return element{}
	}
	// Each element is followed by its size (the back length), for reverse traversal.
	var scratch [5]byte
	back := appendBackLength(scratch[:0], size)
	if back[0] == 0 && l.fill(size+1) && l.rest[size] != 0 {
		back = shortenBackLength(back)
		l.short = true
	}
	if !l.fill(size+len(back)) || !bytes.HasPrefix(l.rest[size:], back) {
		l.fail()
		return element{}
	}
	l.rest = l.rest[size+len(back):]
	l.read++
	return e
}

// peek decodes the next element and returns its size, or 0 if it is malformed.
func (l *listpack) peek() (e element, size int) {
	const longestHead = 1 + 8
	l.fill(min(longestHead, l.left()))
	if len(l.rest) == 0 {
		return e, 0
	}
	first := l.rest[0]
	switch {
	case first < 0x80: // 7 bits
		return element{n: int64(first)}, 1
	case first < 0xc0:
		return l.text(1, int(first&0x3f))
	case first < 0xe0: // 13 bits, signed
		if len(l.rest) < 2 {
			return e, 0
		}
		n := int64(first&0x1f)<<8 | int64(l.rest[1])
		return element{n: n << 51 >> 51}, 2
	case first < 0xf0:
		if len(l.rest) < 2 {
			return e, 0
		}
		return l.text(2, int(first&0x0f)<<8|int(l.rest[1]))
	case first == 0xf0:
		if len(l.rest) < 5 {
			return e, 0
		}
		return l.text(5, int(binary.LittleEndian.Uint32(l.rest[1:])))
	case first <= 0xf4:
		width := [...]int{2, 3, 4, 8}[first-0xf1]
		if len(l.rest) < 1+width {
			return e, 0
		}
		return element{n: littleEndian(l.rest[1 : 1+width])}, 1 + width
	}
	return e, 0
}

// text returns a string of n bytes that begins after head bytes.
func (l *listpack) text(head, n int) (e element, size int) {
	if !l.fill(head + n) {
		return e, 0
	}
	return element{text: l.rest[head : head+n : head+n]}, head + n
}

// int reads the next element as an integer.
func (l *listpack) int() int64 {
	if b := l.rest; len(b) >= 2 && b[0] < 0x80 && b[1] == 1 { // 7 bits: most flags, counts and ID deltas of a stream
		l.rest = b[2:]
		l.read++
		return int64(b[0])
	}
	e := l.next()
	if e.text == nil {
		return e.n
	}
	n, err := strconv.ParseInt(string(e.text), 10, 64)
	if err != nil {
		l.fail()
	}
	return n
}

// appendBackLength appends the back length that follows an element: 7 bits per byte, most significant first, with the high bit set in
// all bytes but the first.
func appendBackLength(b []byte, size int) []byte {
	if size <= 127 {
		return append(b, byte(size))
	}
	n := 2
	for _, limit := range [...]int{16382, 2097150, 268435454} {
		if size > limit {
			n++
		}
	}
	for i := n - 1; i >= 0; i-- {
		c := byte(size>>(7*i)) & 0x7f
		if i < n-1 {
			c |= 0x80
		}
		b = append(b, c)
	}
	return b
}

// shortenBackLength removes the leading zero that a back length has for the sizes 2^14-1, 2^21-1 and 2^28-1. Redis 8.8 and Valkey 9.1
// omit it (redis/redis#15151), and crash when they read a stream that has it. Earlier versions require it.
func shortenBackLength(back []byte) []byte {
	back[1] &= 0x7f
	return back[1:]
}
