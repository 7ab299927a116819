package export

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
)

// lineLimits bound the lines that a lineReader accepts.
type lineLimits struct {
	size     int64 // of a line, in which an escape such as \u0000 counts as one byte
	between  int64 // consecutive bytes outside strings
	inMemory int   // a longer line waits in a temporary file until it is known to be within the limits
}

// exportLimits admit the largest entry, 1 GiB, in base64.
var exportLimits = lineLimits{size: 1536 << 20, between: 1 << 20, inMemory: 16 << 20}

// lineReader splits JSON lines. It needs little memory to reject a line.
type lineReader struct {
	in     *bufio.Reader
	limits lineLimits
	line   []byte
}

// next returns a line that is valid until the next call, or io.EOF.
func (r *lineReader) next() ([]byte, error) {
	r.line = r.line[:0]
	m := lineMeter{limits: r.limits}
	for len(r.line) < r.limits.inMemory {
		part, more, err := r.readPart(&m)
		r.line = append(r.line, part...)
		switch {
		case err == nil && len(r.line) == 0:
			return nil, io.EOF
		case err != nil, !more:
			return r.line, err
		}
	}
	return r.spool(&m)
}

// readPart returns the next part of a line, and whether the line continues.
func (r *lineReader) readPart(m *lineMeter) (part []byte, more bool, err error) {
	part, err = r.in.ReadSlice('\n')
	switch err {
	case bufio.ErrBufferFull:
		return part, true, m.add(part)
	case io.EOF:
		return part, false, nil
	}
	return part, false, err
}

// spool completes a long line.
func (r *lineReader) spool(m *lineMeter) ([]byte, error) {
	file, err := os.CreateTemp("", "millrace-line-")
	if err != nil {
		return nil, err
	}
	if os.Remove(file.Name()) != nil { // Windows cannot remove an open file
		defer os.Remove(file.Name())
	}
	defer file.Close()
	size := len(r.line)
	for more := true; more; {
		var part []byte
		part, more, err = r.readPart(m)
		n, failed := file.Write(part)
		if err := cmp.Or(err, failed); err != nil {
			return nil, err
		}
		size += n
	}
	line := make([]byte, size)
	_, err = file.ReadAt(line[copy(line, r.line):], 0)
	return line, err
}

// lineMeter checks the parts of one line against the limits.
type lineMeter struct {
	limits            lineLimits
	size, between     int64
	inString, escaped bool
	digits            int // that remain of a \u escape
}

var errNotText = errors.New("the file is in UTF-16 or is not text: save it as UTF-8")

func (m *lineMeter) add(part []byte) error {
	if bytes.IndexByte(part, 0) >= 0 {
		return errNotText
	}
	m.size += int64(len(part))
	plainText := m.inString && !m.escaped && m.digits == 0 && bytes.IndexByte(part, '"') < 0 && bytes.IndexByte(part, '\\') < 0
	if !plainText {
		m.scan(part)
	}
	switch {
	case m.between > m.limits.between:
		return fmt.Errorf("the line exceeds the limit of %d MiB between two strings: expected the format of millrace export", m.limits.between>>20)
	case m.size > m.limits.size:
		return fmt.Errorf("the line exceeds the limit of %d MiB: expected the format of millrace export", m.limits.size>>20)
	}
	return nil
}

// scan tracks the strings in a part, and deducts their escapes from the size.
func (m *lineMeter) scan(part []byte) {
	for _, c := range part {
		switch {
		case m.digits > 0:
			m.digits--
			m.size--
		case m.escaped:
			m.escaped = false
			m.size--
			if c == 'u' {
				m.digits = 4
			}
		case c == '"':
			m.inString, m.between = !m.inString, 0
		case m.inString:
			m.escaped = c == '\\'
		default:
			m.between++
		}
	}
}
