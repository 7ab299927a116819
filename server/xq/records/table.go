package records

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
)

// readTable reads CSV or TSV, or plain lines if the input has no delimiter.
func (p *parser) readTable() error {
	l, err := p.detectLayout()
	if err != nil {
		return err
	}
	if l == nil {
		p.Notify(`Storing each line in the field "data"; see --field and --format.`)
		return p.readLines()
	}
	for number := 1; number < l.line; number++ {
		line, err := p.in.ReadString('\n')
		if err != nil {
			return fmt.Errorf("read the header in line %d: %w", l.line, err)
		}
		if title := strings.Trim(line, delimiters+" \r\n"); title != "" && p.HeaderLine == 0 && !strings.HasPrefix(title, "sep=") {
			p.Notify(fmt.Sprintf("Skipping the title in line %d (see --header-line): %.24q", number, title))
		}
	}
	rows := p.newRows(p.in, l.delimiter, l.line-1)
	if strict, is := rows.(csvRows); is && l.spaced {
		strict.TrimLeadingSpace = true
		p.Notify("Skipping the spaces after each delimiter, as in the header.")
	}
	return p.readRows(rows, l.line)
}

// readRows reads the header, which is in or after the given line, and the rows below it.
func (p *parser) readRows(rows rowReader, line int) error {
	header, lines, err := rows.read(nil)
	for err == nil && slices.Equal(header, []string{""}) {
		header, lines, err = rows.read(nil)
	}
	if malformed, is := errors.AsType[*BadRecord](err); is {
		err = malformed.Err // --skip cannot pass the header
	}
	if err := cmp.Or(err, p.checkEncoding(header...)); err != nil {
		return fmt.Errorf("read the header in line %d: %w", line, err)
	}
	if lines.IsMultiline() {
		p.Notify(fmt.Sprintf("Reading %v as the header, because a quoted name has line breaks.", lines))
	}
	empty := 0
	defer func() {
		if empty > 0 {
			p.Notify(fmt.Sprintf("Skipped rows whose cells are all empty: %d.", empty))
		}
	}()
	for notified := false; ; {
		row, lines, err := rows.read(header)
		if text, is := rows.(*textRows); is && text.unquoted && !notified {
			notified = true
			p.Notify("Removing the quotes around whole cells; --quotes keep stores them.")
		}
		malformed, isMalformed := errors.AsType[*BadRecord](err)
		switch {
		case err == io.EOF:
			if p.number == 0 {
				p.Notify("The input has only a header; to store it as text, pass --format lines.")
			}
			return nil
		case isMalformed:
			err = p.add(lines, nil, malformed.Err)
		case err == nil && filled(row) > 0:
			fields, invalid := fieldsOfRow(header, row)
			err = p.add(lines, fields, cmp.Or(invalid, p.checkEncoding(row...)))
		case err == nil && p.number >= p.Skip && (len(row) > 1 || len(header) == 1): // not just a blank line
			empty++
		}
		if err != nil {
			return err
		}
	}
}

// fieldsOfRow omits only the empty cells of unnamed columns, which spreadsheets append.
func fieldsOfRow(header, row []string) ([]string, error) {
	if !fits(header, row) {
		return nil, fmt.Errorf("the header has %d columns, but this row has %d", len(header), len(row))
	}
	if strings.TrimPrefix(row[0], byteOrderMark) == header[0] && len(row) > 1 && slices.Equal(header[1:], row[1:]) {
		return nil, errors.New("the row repeats the header")
	}
	fields := make([]string, 0, 2*len(row))
	for i, value := range row[:min(len(row), len(header))] {
		if name := strings.TrimSpace(header[i]); name != "" {
			fields = append(fields, name, value)
		} else if value != "" {
			fields = append(fields, "column"+strconv.Itoa(i+1), value)
		}
	}
	return fields, nil
}

// fits reports whether a row and the header have the same width, apart from empty cells at the end.
func fits(header, row []string) bool {
	n := min(len(header), len(row))
	return filled(header[n:])+filled(row[n:]) == 0
}

// filled counts the cells that are not blank.
func filled(row []string) (n int) {
	for _, cell := range row {
		if strings.TrimSpace(cell) != "" {
			n++
		}
	}
	return n
}
