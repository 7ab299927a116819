package records

import (
	"fmt"
	"io"
)

// maxFields limits the columns of a row and the members of an object. Each takes far more memory
// than its delimiter, so maxRecord alone is too weak.
const maxFields = 1_000_000

var errManyFields = fmt.Errorf("the record exceeds the limit of %d fields", maxFields)

func tooWide(line int) error { return fmt.Errorf("line %d: %w", line, errManyFields) }

// columnLimit fails within a CSV row that has too many columns, before encoding/csv splits it.
type columnLimit struct {
	from      io.Reader
	delimiter byte // the last byte of its encoding
	line      int
	columns   int  // complete cells of the current row
	quoted    bool // within quotes
	bare      bool // within a cell in which a quote opens nothing
}

// Read implements io.Reader.
func (l *columnLimit) Read(b []byte) (int, error) {
	n, err := l.from.Read(b)
	for i, c := range b[:n] {
		if c == '\n' {
			l.line++
		}
		switch {
		case c == '"' && !l.bare:
			l.quoted = !l.quoted
		case l.quoted:
		case c == '\n':
			l.columns, l.bare = 0, false
		case c == l.delimiter:
			l.columns++
			l.bare = false
		case c != ' ':
			l.bare = true
		}
		if l.columns >= maxFields {
			return i, tooWide(l.line)
		}
	}
	return n, err
}
