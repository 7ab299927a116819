package textfile

import (
	"bytes"
	"encoding/binary"
	"unicode/utf16"
	"unicode/utf8"
)

// Plain converts text to UTF-8 with \n line endings and no byte-order mark. Invalid UTF-8 bytes are left unchanged.
func Plain(text []byte) []byte {
	if order := UTF16Order(text); order != nil {
		text = fromUTF16(text, order)
	}
	text = bytes.TrimPrefix(text, []byte("\ufeff"))
	text = bytes.ReplaceAll(bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")), []byte("\r"), []byte("\n"))
	return bytes.ReplaceAll(text, []byte("\n\ufeff"), []byte("\n")) // concatenated files have one mark each
}

// UTF16Order returns the byte order of UTF-16 text, or nil for other text. Without a byte-order mark the text must begin with an ASCII
// character, one of whose two bytes is null.
func UTF16Order(text []byte) binary.ByteOrder {
	if len(text) < 2 {
		return nil
	}
	switch first, second := text[0], text[1]; {
	case first == 0xff && second == 0xfe, first != 0 && second == 0:
		return binary.LittleEndian
	case first == 0xfe && second == 0xff, first == 0 && second != 0:
		return binary.BigEndian
	}
	return nil
}

func fromUTF16(text []byte, order binary.ByteOrder) []byte {
	units := make([]uint16, len(text)/2)
	for i := range units {
		units[i] = order.Uint16(text[2*i:])
	}
	var plain []byte
	for _, r := range utf16.Decode(units) {
		plain = utf8.AppendRune(plain, r)
	}
	return plain
}
