package resptest

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
)

// Frame is a reply, a push or a command, as it was sent.
type Frame struct {
	Kind byte     // the first byte
	Text string   // empty for an aggregate
	Null bool     // $-1 or *-1
	List []*Frame // the elements; keys and values alternate in a map
}

// Reader is a bufio.Reader or a bytes.Buffer.
type Reader interface {
	io.Reader
	ReadString(delim byte) (string, error)
}

// Read reads one frame with all its elements.
func Read(r Reader) (*Frame, error) {
	f, n, err := ReadHead(r)
	for range n {
		e, err := Read(r)
		if err != nil {
			return nil, err
		}
		f.List = append(f.List, e)
	}
	return f, err
}

// ReadHead reads a frame without its elements, and returns their number.
func ReadHead(r Reader) (*Frame, int, error) {
	line, err := r.ReadString('\n')
	if err != nil {
		return nil, 0, err
	}
	text, ended := strings.CutSuffix(line[1:], "\r\n")
	f := &Frame{Kind: line[0]}
	if ended && strings.IndexByte("+-_,#(", f.Kind) >= 0 {
		f.Text = text
		return f, 0, nil
	}
	n, err := strconv.ParseInt(text, 10, 64)
	switch {
	case err != nil, strings.IndexByte(":$=*~>%", f.Kind) < 0:
		return nil, 0, fmt.Errorf("malformed reply %q", line)
	case f.Kind == ':':
		f.Text = text
	case n < 0:
		f.Null = true
	case f.Kind == '%':
		return f, 2 * int(n), nil
	case f.IsAggregate():
		return f, int(n), nil
	default:
		b := make([]byte, n+2)
		if _, err := io.ReadFull(r, b); err != nil {
			return nil, 0, err
		}
		if string(b[n:]) != "\r\n" {
			return nil, 0, errors.New("a bulk string is longer than announced")
		}
		f.Text = string(b[:n])
	}
	return f, 0, nil
}

// IsAggregate reports whether the frame is an array, a set, a push or a map.
func (f *Frame) IsAggregate() bool { return strings.IndexByte("*~>%", f.Kind) >= 0 && !f.Null }

// Each calls fn for the frame and all frames in it.
func (f *Frame) Each(fn func(*Frame)) {
	fn(f)
	for _, e := range f.List {
		e.Each(fn)
	}
}

// Word returns the text of element i, or "" if there is none.
func (f *Frame) Word(i int) string {
	if i >= len(f.List) {
		return ""
	}
	return f.List[i].Text
}

// Error is an error reply.
type Error string

func (e Error) Error() string { return string(e) }

// Value returns the frame as nil, an Error, an int64, a []any or a string.
func (f *Frame) Value() any {
	switch {
	case f.Null, f.Kind == '_':
		return nil
	case f.Kind == '-':
		return Error(f.Text)
	case f.Kind == ':':
		n, _ := strconv.ParseInt(f.Text, 10, 64) // ReadHead has checked it
		return n
	case f.IsAggregate():
		list := make([]any, len(f.List))
		for i, e := range f.List {
			list[i] = e.Value()
		}
		return list
	}
	return f.Text
}

// Append appends the frame's encoding to b.
func (f *Frame) Append(b []byte) []byte {
	b = append(b, f.Kind)
	switch {
	case f.Null:
		b = append(b, "-1"...)
	case f.Kind == '%':
		b = fmt.Append(b, len(f.List)/2)
	case f.IsAggregate():
		b = fmt.Append(b, len(f.List))
	case f.Kind == '$' || f.Kind == '=':
		b = fmt.Appendf(b, "%d\r\n%s", len(f.Text), f.Text)
	default:
		b = append(b, f.Text...)
	}
	b = append(b, "\r\n"...)
	for _, e := range f.List {
		b = e.Append(b)
	}
	return b
}

var letters = regexp.MustCompile(`^[A-Za-z]+$`)

// String formats the frame as in a transcript.
func (f *Frame) String() string {
	bulk := f.Kind == '$' || f.Kind == '='
	switch {
	case f.Null && bulk:
		return "nil"
	case f.Null:
		return "nil[]"
	case bulk:
		return strconv.Quote(f.Text)
	case f.Kind == ':', f.Kind == '+' && letters.MatchString(f.Text) && f.Text != "nil":
		return f.Text
	case f.Kind == '+':
		return "+" + strconv.Quote(f.Text)
	case !f.IsAggregate():
		return string(f.Kind) + f.Text
	}
	var elements []string
	for i, e := range f.List {
		if f.Kind == '%' && i%2 == 1 {
			elements[i/2] += ": " + e.String()
		} else {
			elements = append(elements, e.String())
		}
	}
	text := strings.Join(elements, ", ")
	if f.Kind == '%' {
		return "{" + text + "}"
	}
	return strings.TrimPrefix(string(f.Kind), "*") + "[" + text + "]"
}
