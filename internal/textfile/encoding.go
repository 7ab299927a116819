package textfile

import (
	"bytes"
	"errors"
	"io"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
	"golang.org/x/text/transform"
)

// Mark is a byte-order mark, and the encoding that it declares.
type Mark struct {
	Name, Bytes string
	Encoding    encoding.Encoding // nil for UTF-8, which needs no conversion
}

// marks lists UTF-32 first, because its little-endian mark starts with that of UTF-16.
// unicode.BOMOverride would read such a file as UTF-16.
var marks = []Mark{
	{"UTF-32", "\xff\xfe\x00\x00", utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM)},
	{"UTF-32", "\x00\x00\xfe\xff", utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM)},
	{"UTF-16", "\xff\xfe", unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)},
	{"UTF-16", "\xfe\xff", unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)},
	{"UTF-8", "\ufeff", nil},
}

var errNoMark = errors.New("is binary, or is UTF-16 or UTF-32 without a byte-order mark: save it as UTF-8")

// MarkOf returns the byte-order mark at the start of a text, or the zero Mark. Without a mark, it
// rejects a null byte in the first line or directly after it: UTF-16 and UTF-32 can pass for valid
// UTF-8, but their line feed has a null byte on one side. head is as much of the text as has arrived.
// The error's text is meant to follow the name of the input.
func MarkOf(head []byte) (Mark, error) {
	for _, m := range marks {
		if bytes.HasPrefix(head, []byte(m.Bytes)) {
			return m, nil
		}
	}

	line, rest, _ := bytes.Cut(head, []byte("\n"))
	if bytes.IndexByte(line, 0) >= 0 || bytes.HasPrefix(rest, []byte{0}) {
		return Mark{}, errNoMark
	}
	return Mark{}, nil
}

// NewReader converts text from a stateless encoding to UTF-8. Invalid input becomes invalid UTF-8,
// so the caller can reject just the line that has it.
func NewReader(from io.Reader, e encoding.Encoding) io.Reader {
	encoded, _ := e.NewEncoder().Bytes(replacement) // empty if the encoding lacks the character
	return transform.NewReader(from, strictDecoder{e.NewDecoder(), encoded})
}

var replacement = []byte("\ufffd")

// strictDecoder corrupts each U+FFFD that was not in the input. The decoders of x/text substitute
// that character for invalid input, and report no error.
type strictDecoder struct {
	transform.Transformer
	encodedReplacement []byte
}

// Transform implements transform.Transformer.
func (d strictDecoder) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	nDst, nSrc, err = d.Transformer.Transform(dst, src, atEOF)
	for rest := dst[:nDst]; ; {
		at := bytes.Index(rest, replacement)
		if at < 0 {
			return nDst, nSrc, err
		}
		// Decoding again into buffers that end before and after the character locates its input.
		end := at + len(replacement)
		_, before, _ := d.Transformer.Transform(rest[:at], src, atEOF)
		_, size, _ := d.Transformer.Transform(rest[at:end], src[before:], atEOF)
		if !bytes.Equal(src[before:before+size], d.encodedReplacement) {
			rest[at] = 0xff
		}
		rest, src = rest[end:], src[before+size:]
	}
}
