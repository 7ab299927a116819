package textfile

import (
	"bytes"
	"fmt"
	"io"
	"unicode/utf8"
)

// Plain converts text to UTF-8 with \n line endings and no byte-order mark. Invalid UTF-8 is left
// unchanged, because a password can be any bytes. The error's text is meant to follow the name of the input.
func Plain(text []byte) ([]byte, error) {
	mark, err := MarkOf(text)
	if err != nil {
		return nil, err
	}
	text = text[len(mark.Bytes):]
	if mark.Encoding != nil {
		text, err = io.ReadAll(NewReader(bytes.NewReader(text), mark.Encoding))
		if err != nil || !utf8.Valid(text) {
			return nil, fmt.Errorf("is not valid %s: it has an incomplete or undefined character", mark.Name)
		}
	}
	text = bytes.ReplaceAll(bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")), []byte("\r"), []byte("\n"))
	return bytes.ReplaceAll(text, []byte("\n\ufeff"), []byte("\n")), nil // concatenated files have one mark each
}
