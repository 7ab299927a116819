package records

import (
	"cmp"
	"encoding/csv"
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
	rows := newRowReader(p.in, l.delimiter)
	header, err := rows.Read()
	if err := cmp.Or(err, p.checkEncoding(header...)); err != nil {
		return fmt.Errorf("read the header in line %d: %w", l.line, err)
	}
	above := l.line - 1
	if lines := spanOf(rows, header, above); lines.IsMultiline() {
		p.Notify(fmt.Sprintf("Reading %v as the header, because a quoted name has line breaks.", lines))
	}
	for {
		row, err := rows.Read()
		malformed, isMalformed := errors.AsType[*csv.ParseError](err)
		switch {
		case err == io.EOF:
			return nil
		case isMalformed:
			err = p.add(Span{above + malformed.StartLine, above + malformed.Line}, nil, fmt.Errorf(`%w: quote the value, and write each " in it twice`, malformed.Err))
		case err == nil && filled(row) > 0:
			fields, invalid := fieldsOfRow(header, row)
			err = p.add(spanOf(rows, row, above), fields, cmp.Or(invalid, p.checkEncoding(row...)))
		}
		if err != nil {
			return err
		}
	}
}

// spanOf returns the lines of the row that was read last. above is the number of lines before the table.
func spanOf(rows *csv.Reader, row []string, above int) Span {
	first, _ := rows.FieldPos(0)
	last, _ := rows.FieldPos(len(row) - 1)
	return Span{above + first, above + last + strings.Count(row[len(row)-1], "\n")}
}

func newRowReader(in io.Reader, delimiter rune) *csv.Reader {
	rows := csv.NewReader(in)
	rows.Comma, rows.FieldsPerRecord = delimiter, -1
	return rows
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
