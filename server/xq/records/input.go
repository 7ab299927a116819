package records

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strings"

	"golang.org/x/text/encoding/charmap"

	"github.com/millrace-io/millrace/internal/textfile"
)

// Encodings lists the values of Options.Encoding. A byte-order mark overrides all but "binary".
var Encodings = []string{"utf-8", "windows-1252", "binary"}

const (
	bufferSize    = 64 << 10
	maxRecord     = 128 << 20
	byteOrderMark = "\ufeff"
)

var (
	errNotUTF8        = errors.New("the text is not UTF-8: pass --encoding windows-1252, or --encoding binary to keep its bytes")
	errNotWindows1252 = errors.New("the text has a byte that windows-1252 does not define: convert it with iconv, or pass --encoding binary to keep its bytes")
)

// decode converts the input to UTF-8 without a byte-order mark. invalid
// is the error for a record that is not valid in the detected encoding; it is nil for binary input.
func decode(from io.Reader, encoding string) (text io.Reader, invalid, _ error) {
	in := bufio.NewReaderSize(&finalError{from: from}, bufferSize)
	head := peekUntil(in, func(head string) bool { return len(head) > 3 || strings.Contains(head, "\n") })
	mark, err := textfile.MarkOf([]byte(head))
	switch {
	case encoding == "binary":
		return in, nil, nil
	case strings.HasPrefix(head, "PK\x03\x04"), strings.HasPrefix(head, "\xd0\xcf\x11\xe0"):
		return nil, nil, errors.New("the input is a spreadsheet or a ZIP archive: save it as CSV")
	case strings.HasPrefix(head, "\x1f\x8b"):
		return nil, nil, errors.New("the input is compressed: pipe it through gunzip")
	case err != nil:
		return nil, nil, fmt.Errorf("the input %w, or pass --encoding binary to keep its bytes", err)
	case mark.Name == "" && encoding == "windows-1252":
		return textfile.NewReader(in, charmap.Windows1252), errNotWindows1252, nil
	}
	_, _ = in.Discard(len(mark.Bytes)) // it is buffered
	if mark.Encoding == nil {
		return in, errNotUTF8, nil
	}
	invalid = fmt.Errorf("the text is not valid %s: it has an incomplete or undefined character", mark.Name)
	return textfile.NewReader(in, mark.Encoding), invalid, nil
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

// recordLimit fails if too much is read for one record, as after a missing quote.
type recordLimit struct {
	from       io.Reader
	line, read int
}

func (l *recordLimit) reset(line int) { l.line, l.read = line, 0 }

// Read implements io.Reader.
func (l *recordLimit) Read(b []byte) (int, error) {
	if l.read > maxRecord {
		return 0, fmt.Errorf("line %d: the record exceeds the limit of %d MiB", l.line+1, maxRecord>>20)
	}
	n, err := l.from.Read(b)
	l.read += n
	return n, err
}
