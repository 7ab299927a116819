package streams

import (
	"bytes"
	"errors"
	"math"
)

// Errors returned by the range parsers. Package commands defines the messages that clients see.
var (
	// ErrInvalidID means that the text is not an ID.
	ErrInvalidID = errors.New("invalid stream ID")
	// ErrStartOverflow means that the range starts above MaxID.
	ErrStartOverflow = errors.New("range start above the last possible ID")
	// ErrEndUnderflow means that the range ends below 0-0.
	ErrEndUnderflow = errors.New("range end below the first possible ID")
)

// maxIDText is the maximum length of an ID in text form. Redis parses IDs in a NUL-terminated buffer of 128 bytes, and rejects longer
// ones.
const maxIDText = 127

// ParseID parses "ms" or "ms-seq". A missing seq defaults to missingSeq. It rejects the special forms - + * $ > and an opening
// parenthesis.
//
// Like Redis, it parses each number as C's strtoull does: leading zeros, white space and a plus sign are allowed. It rejects a minus
// sign in the second number, which strtoull would wrap around.
func ParseID(b []byte, missingSeq uint64) (ID, bool) {
	if len(b) > maxIDText {
		return ID{}, false
	}
	msText, seqText, complete := bytes.Cut(b, []byte{'-'})
	ms, ok := parseNumber(msText)
	if !ok {
		return ID{}, false
	}
	if !complete {
		return ID{ms, missingSeq}, true
	}
	seq, ok := parseNumber(seqText)
	if !ok {
		return ID{}, false
	}
	return ID{ms, seq}, true
}

// parseNumber reads an unsigned decimal of 64 bits. It returns false for any other text.
func parseNumber(b []byte) (uint64, bool) {
	if len(b) > 0 && b[0] <= ' ' {
		b = bytes.TrimLeft(b, " \t\n\v\f\r")
	}
	if len(b) > 0 && b[0] == '+' {
		b = b[1:]
	}
	if len(b) == 0 {
		return 0, false
	}
	var n uint64
	for _, c := range b {
		digit := uint64(c - '0')
		if digit > 9 || n > (math.MaxUint64-digit)/10 {
			return 0, false
		}
		n = n*10 + digit
	}
	return n, true
}

// ParseRangeStart reads the lower end of a range: an ID (a missing seq is 0), "-", "+", or
// "(" and an ID, which excludes that ID.
func ParseRangeStart(b []byte) (ID, error) {
	id, exclusive, ok := parseRangeEnd(b, 0)
	if !ok {
		return ID{}, ErrInvalidID
	}
	if !exclusive {
		return id, nil
	}
	id, ok = id.Next()
	if !ok {
		return ID{}, ErrStartOverflow
	}
	return id, nil
}

// ParseRangeEnd reads the upper end of a range: an ID (a missing seq is the highest), "-",
// "+", or "(" and an ID, which excludes that ID. As in Redis the missing seq is filled in
// first, so "(5" is 5-(max-1).
func ParseRangeEnd(b []byte) (ID, error) {
	id, exclusive, ok := parseRangeEnd(b, math.MaxUint64)
	if !ok {
		return ID{}, ErrInvalidID
	}
	if !exclusive {
		return id, nil
	}
	id, ok = id.Prev()
	if !ok {
		return ID{}, ErrEndUnderflow
	}
	return id, nil
}

// parseRangeEnd parses either bound of a range, and reports whether the bound is exclusive.
func parseRangeEnd(b []byte, missingSeq uint64) (id ID, exclusive, ok bool) {
	switch {
	case len(b) == 1 && b[0] == '-':
		return MinID, false, true
	case len(b) == 1 && b[0] == '+':
		return MaxID, false, true
	case len(b) > 0 && b[0] == '(':
		id, ok = ParseID(b[1:], missingSeq)
		return id, true, ok
	}
	id, ok = ParseID(b, missingSeq)
	return id, false, ok
}
