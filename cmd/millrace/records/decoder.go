package records

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

// undefined stands for input that is no character in its encoding.
const undefined rune = -1

// decoder converts text to UTF-8. Undefined input becomes invalid UTF-8, so that its record is
// rejected. The decoders of x/text would substitute U+FFFD.
type decoder struct {
	in   *bufio.Reader
	next func(*bufio.Reader) (rune, error)
	out  bytes.Buffer
}

// Read implements io.Reader. It waits for input only if it has nothing to return.
func (d *decoder) Read(b []byte) (int, error) {
	const longest = 4 // bytes of a character
	for d.out.Len() == 0 || d.out.Len() < len(b) && d.in.Buffered() >= longest {
		switch r, err := d.next(d.in); {
		case err != nil:
			return 0, err
		case r == undefined:
			d.out.WriteByte(0xff)
		default:
			d.out.WriteRune(r)
		}
	}
	return d.out.Read(b)
}

func nextWindows1252(in *bufio.Reader) (rune, error) {
	b, err := in.ReadByte()
	if r := charmap.Windows1252.DecodeByte(b); r != utf8.RuneError {
		return r, err
	}
	return undefined, err
}

func nextUTF16(order binary.ByteOrder) func(*bufio.Reader) (rune, error) {
	return func(in *bufio.Reader) (rune, error) {
		b, err := in.Peek(2)
		if len(b) == 1 && err == io.EOF {
			_, err = in.Discard(1)
			return undefined, err
		}
		if err != nil {
			return 0, err
		}
		first := rune(order.Uint16(b))
		_, _ = in.Discard(2) // they are buffered
		if !utf16.IsSurrogate(first) {
			return first, nil
		}
		b, _ = in.Peek(2) // the next call returns the error again
		if len(b) < 2 {
			return undefined, nil
		}
		r := utf16.DecodeRune(first, rune(order.Uint16(b)))
		if r == utf8.RuneError {
			return undefined, nil
		}
		_, err = in.Discard(2)
		return r, err
	}
}
