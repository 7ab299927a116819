package records

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"

	"github.com/millrace-io/millrace/internal/textfile"
)

// Encodings lists the values of Options.Encoding. UTF-16 is always detected, except with "binary".
var Encodings = []string{"utf-8", "windows-1252", "binary"}

const (
	bufferSize    = 64 << 10
	maxRecord     = 128 << 20
	byteOrderMark = "\ufeff"
)

// decode converts the input to UTF-8 without a byte-order mark, whose lines end in LF or CRLF.
func decode(from io.Reader, encoding string) (io.Reader, error) {
	in := bufio.NewReaderSize(&finalError{from: from}, bufferSize)
	head := peekUntil(in, func(head string) bool { return len(head) > 2 || strings.Contains(head, "\n") })
	var text io.Reader = in
	switch order := textfile.UTF16Order([]byte(head)); {
	case encoding == "binary":
		return in, nil
	case strings.HasPrefix(head, "PK\x03\x04"), strings.HasPrefix(head, "\xd0\xcf\x11\xe0"):
		return nil, errors.New("the input is a spreadsheet or a ZIP archive: save it as CSV")
	case strings.HasPrefix(head, "\x1f\x8b"):
		return nil, errors.New("the input is compressed: pipe it through gunzip")
	case strings.HasPrefix(head, byteOrderMark):
		_, _ = in.Discard(len(byteOrderMark)) // it is buffered
	case order != nil:
		text = unicode.UTF16(order == binary.LittleEndian, unicode.UseBOM).NewDecoder().Reader(in)
	case encoding == "windows-1252":
		text = charmap.Windows1252.NewDecoder().Reader(in)
	}
	if !strings.Contains(head, "\n") && strings.Count(head, "\r") > 1 {
		text = macLines{text}
	}
	return text, nil
}

// peekUntil returns the start of the input, once it is enough, has ended, or fills the buffer.
func peekUntil(in *bufio.Reader, enough func(head string) bool) string {
	for {
		buffered, _ := in.Peek(in.Buffered())
		head := string(buffered)
		if enough(head) {
			return head
		}
		if _, err := in.Peek(len(head) + 1); err != nil { // the next read returns it again
			return head
		}
	}
}

// finalError repeats the first error of a reader. A terminal reports the end of input only once.
type finalError struct {
	from io.Reader
	err  error
}

// Read implements io.Reader.
func (f *finalError) Read(b []byte) (n int, _ error) {
	if f.err == nil {
		n, f.err = f.from.Read(b)
	}
	return n, f.err
}

// macLines converts the line endings of classic Mac OS, which Excel still offers.
type macLines struct{ from io.Reader }

// Read implements io.Reader.
func (m macLines) Read(b []byte) (int, error) {
	n, err := m.from.Read(b)
	copy(b, bytes.ReplaceAll(b[:n], []byte("\r"), []byte("\n")))
	return n, err
}

// recordLimit fails if too much is read for one record, as after a missing quote.
type recordLimit struct {
	from       io.Reader
	line, read int
}

func (l *recordLimit) reset(line int) { l.line, l.read = line, 0 }

// Read implements io.Reader.
func (l *recordLimit) Read(b []byte) (int, error) {
	if l.read > maxRecord {
		return 0, fmt.Errorf("the record after line %d exceeds %d MiB", l.line, maxRecord>>20)
	}
	n, err := l.from.Read(b)
	l.read += n
	return n, err
}
