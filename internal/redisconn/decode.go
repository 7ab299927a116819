package redisconn

import (
	"bytes"
	"errors"
	"unsafe"

	"github.com/millrace-io/millrace/resp/wire"
)

var errMalformedReply = errors.New("the server's reply is not in the Redis protocol")

// scanValue validates the scalar or the array header at the start of b. It returns its size, which is 0 if b is incomplete, and the
// number of elements that follow.
func scanValue(b []byte) (size, elements int, err error) {
	size = bytes.IndexByte(b, '\n') + 1
	switch {
	case size == 0:
		return 0, 0, nil
	case size < 3 || b[size-2] != '\r':
		return 0, 0, errMalformedReply
	case b[0] == '+' || b[0] == '-':
		return size, 0, nil
	}
	n, valid := parseNumber(b[1 : size-2])
	switch {
	case valid && b[0] == ':':
		return size, 0, nil
	case !valid || b[0] != '*' && b[0] != '$' || n < -1 || n > 1<<40:
		return 0, 0, errMalformedReply
	case b[0] == '*' || n == -1:
		return size, int(max(n, 0)), nil
	case n+2 > int64(len(b)-size):
		return 0, 0, nil
	}
	size += int(n) + 2
	if string(b[size-2:size]) != "\r\n" {
		return 0, 0, errMalformedReply
	}
	return size, 0, nil
}

// parseNumber parses an integer or a length. An unsigned 64-bit number wraps around.
func parseNumber(text []byte) (n int64, valid bool) {
	sign := int64(1)
	if len(text) > 0 && text[0] == '-' {
		sign, text = -1, text[1:]
	}
	for _, digit := range text {
		if digit < '0' || digit > '9' {
			return 0, false
		}
		n = 10*n + int64(digit-'0')
	}
	return sign * n, len(text) > 0
}

// Decode converts the well-formed value at the start of b to the types of go-redis. The value does
// not alias b.
func Decode(b []byte) (value any, rest []byte) { return decode(b, false) }

// DecodeOwned is like Decode for a reply of ReadOwned, but does not copy bulk strings. They alias b,
// which must never be modified afterwards.
func DecodeOwned(b []byte) any {
	value, _ := decode(b, true)
	return value
}

func decode(b []byte, alias bool) (value any, rest []byte) {
	switch b[0] {
	case '+':
		end := wire.Len(b)
		return string(b[1 : end-2]), b[end:]
	case '-':
		end := wire.Len(b)
		return Error(b[1 : end-2]), b[end:]
	case ':':
		end := wire.Len(b)
		n, _ := parseNumber(b[1 : end-2])
		return n, b[end:]
	}
	n, rest := wire.Head(b)
	switch {
	case n < 0:
		return nil, rest
	case b[0] == '$' && alias:
		return unsafe.String(&rest[0], n), rest[n+2:]
	case b[0] == '$':
		return string(rest[:n]), rest[n+2:]
	}
	elements := make([]any, n)
	for i := range elements {
		elements[i], rest = decode(rest, alias)
	}
	return elements, rest
}
