package console

import (
	"bufio"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/internal/display"
)

// screen prints replies as redis-cli does. It prints while it reads, so that large replies are not buffered.
type screen struct {
	out *bufio.Writer
	// remaining is the number of bytes that may still be printed. After that, lines are only counted, in hidden.
	remaining int
	hidden    int
	open      bool // the last line is unfinished; it is completed even past the limit
	// plain is set if the reply is human-readable text, which is printed without quotes.
	plain bool
}

// maxOfString is the maximum number of bytes printed of one string.
const maxOfString = 16 << 10

func (s *screen) write(text string) {
	if s.remaining <= 0 && !s.open {
		s.hidden += strings.Count(text, "\n")
		return
	}
	s.remaining -= len(text)
	s.open = !strings.HasSuffix(text, "\n")
	_, _ = s.out.WriteString(text) // Flush reports any error
}

// printLine prints a line that is not part of a reply, even past the limit.
func (s *screen) printLine(text string) { _, _ = s.out.WriteString(text + "\n") }

// print prints the next reply and returns its type, with '_' for every kind of nil. All lines but the first start with indent. end is
// printed after a reply that is not a list.
func (s *screen) print(in *bufio.Reader, indent, end string) (kind byte, err error) {
	line, err := in.ReadString('\n')
	if err != nil {
		return 0, err
	}
	line = strings.TrimSuffix(line, "\r\n")
	if line == "" {
		return 0, fmt.Errorf("malformed reply: empty line")
	}
	kind, text := line[0], line[1:]
	switch kind {
	case '-':
		s.write("(error) " + text + end)
	case ':':
		s.write("(integer) " + text + end)
	case ',':
		s.write("(double) " + text + end)
	case '#':
		s.write(map[string]string{"t": "(true)", "f": "(false)"}[text] + end)
	case '_':
		s.write("(nil)" + end)
	case '$', '=', '!', '*', '~', '%', '>', '|':
		return s.printLong(in, kind, text, indent, end)
	default:
		s.write(text + end)
	}
	return kind, nil
}

// printLong prints a length-prefixed reply.
func (s *screen) printLong(in *bufio.Reader, kind byte, length, indent, end string) (byte, error) {
	n, err := strconv.Atoi(length)
	if err != nil {
		return 0, fmt.Errorf("malformed reply: invalid length: %w", err)
	}
	if n < 0 {
		s.write("(nil)" + end)
		return '_', nil
	}
	if strings.IndexByte("$=!", kind) >= 0 {
		return kind, s.printString(in, kind, n, end)
	}
	err = s.printList(in, kind, n, indent)
	if kind == '|' && err == nil { // attributes precede the reply
		return s.print(in, indent, end)
	}
	return kind, err
}

func (s *screen) printString(in *bufio.Reader, kind byte, n int, end string) error {
	limit := maxOfString
	if s.plain {
		limit = max(s.remaining, 0)
	}
	text := make([]byte, min(n, limit))
	if _, err := io.ReadFull(in, text); err != nil {
		return err
	}
	if _, err := in.Discard(n - len(text) + len("\r\n")); err != nil {
		return err
	}
	switch {
	case kind == '!':
		s.write("(error) " + string(text))
	case kind == '=':
		s.write(strings.TrimRight(string(text[min(len(text), len("txt:")):]), "\r\n"))
	case s.plain:
		s.write(strings.TrimRight(string(text), "\r\n"))
	default:
		s.write(quote(text))
	}
	if len(text) < n {
		s.write("... (" + display.Bytes(int64(n)) + " total)")
	}
	s.write(end)
	return nil
}

// lists holds, for each aggregate reply type, its name and the marker that follows an element's number.
var lists = map[byte]struct{ name, mark string }{
	'*': {"array", ") "}, '~': {"set", "~ "}, '%': {"hash", "# "}, '>': {"push", ") "}, '|': {"attribute", "| "},
}

func (s *screen) printList(in *bufio.Reader, kind byte, n int, indent string) error {
	list := lists[kind]
	if n == 0 {
		s.write("(empty " + list.name + ")\n")
	}
	digits := len(strconv.Itoa(n))
	inner := indent + strings.Repeat(" ", digits+len(list.mark))
	for i := range n {
		if i > 0 {
			s.write(indent)
		}
		s.write(fmt.Sprintf("%*d", digits, i+1) + list.mark)
		if kind == '%' || kind == '|' {
			if _, err := s.print(in, inner, " => "); err != nil {
				return err
			}
			if next, err := in.Peek(2); err == nil && strings.IndexByte("*~%", next[0]) >= 0 && next[1] != '0' && next[1] != '-' {
				s.write("\n" + inner) // a nested list starts on a new line
			}
		}
		if _, err := s.print(in, inner, "\n"); err != nil {
			return err
		}
	}
	return nil
}
