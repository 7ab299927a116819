package records

import (
	"bufio"
	"io"
	"strings"
)

// Classic Mac OS ends lines with CR, and Excel still offers that. Such a file can have an LF too: at its
// end, if an editor or a shell has added one, and within a cell.

// hasCRLines reports whether the start of any input has CR line ends. Otherwise a CR may be text.
func hasCRLines(head string) bool {
	head = strings.TrimRight(head, "\n")
	return !strings.Contains(head, "\n") && strings.Count(head, "\r") > 1
}

// hasCRRows is hasCRLines for a table, where a CR is never text unless it is quoted.
func hasCRRows(head string) bool {
	head = strings.TrimSuffix(strings.ReplaceAll(head, "\r\n", "\n"), "\r")
	first := strings.IndexAny(head, "\r\n")
	return first >= 0 && head[first] == '\r' || strings.Count(head, "\r") > strings.Count(head, "\n")
}

// convertCR makes the rest of the input end its lines with LF.
func (p *parser) convertCR() { p.in = bufio.NewReaderSize(&lfLines{from: p.in}, bufferSize) }

// lfLines converts CR and CRLF to LF.
type lfLines struct {
	from    io.Reader
	afterCR bool
}

// Read implements io.Reader.
func (l *lfLines) Read(b []byte) (int, error) {
	n, err := l.from.Read(b)
	out := b[:0]
	for _, c := range b[:n] {
		switch {
		case c == '\r':
			out = append(out, '\n')
		case c != '\n' || !l.afterCR:
			out = append(out, c)
		}
		l.afterCR = c == '\r'
	}
	return len(out), err
}
