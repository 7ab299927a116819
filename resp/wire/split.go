package wire

import "bytes"

// The functions in this file take apart values that this package has written. They do not validate their input.

// Head returns the number in the first line of a value, and what follows that line: the elements of an aggregate, or the bytes of a
// bulk string. The number is not positive for a null.
func Head(b []byte) (n int, rest []byte) {
	at, sign := 1, 1
	if b[at] == '-' {
		at, sign = 2, -1
	}
	for ; b[at] != '\r'; at++ {
		n = 10*n + int(b[at]-'0')
	}
	return sign * n, b[at+2:]
}

// Len returns the length of the value at the beginning of b.
func Len(b []byte) int {
	rest := b
	for open := 1; open > 0; open-- {
		var n int
		switch rest[0] {
		case '$', '=', '!':
			n, rest = Head(rest)
			if n >= 0 {
				rest = rest[n+2:]
			}
		case '*', '~', '>':
			n, rest = Head(rest)
			open += max(n, 0)
		case '%':
			n, rest = Head(rest)
			open += 2 * n
		default:
			rest = rest[bytes.IndexByte(rest, '\n')+1:]
		}
	}
	return len(b) - len(rest)
}

// Text returns the content of the bulk string at the beginning of b.
func Text(b []byte) []byte {
	n, rest := Head(b)
	return rest[:max(n, 0)]
}

// Elements returns the elements of an array, or the alternating keys and values of a map. They alias b.
func Elements(b []byte) [][]byte {
	n, rest := Head(b)
	if b[0] == '%' {
		n *= 2
	}
	all := make([][]byte, max(n, 0))
	for i := range all {
		size := Len(rest)
		all[i], rest = rest[:size], rest[size:]
	}
	return all
}
