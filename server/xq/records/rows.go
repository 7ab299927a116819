package records

import (
	"bufio"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"strings"
)

// Quotes lists the values of Options.Quotes.
var Quotes = []string{"csv", "keep"}

// rowReader splits a table into rows. Lines are counted from 1.
type rowReader interface {
	// read returns the next row, io.EOF, a *BadRecord or the input's error. header is nil until
	// it is known.
	read(header []string) ([]string, Span, error)
}

// newRows returns the reader for a table that follows the given number of lines.
func (p *parser) newRows(in io.Reader, delimiter rune, above int) rowReader {
	if p.Quotes == "keep" || p.Quotes == "" && delimiter == '\t' {
		return &textRows{in: bufio.NewReader(in), delimiter: string(delimiter), keep: p.Quotes == "keep", line: above}
	}
	encoded := string(delimiter)
	rows := csv.NewReader(&finalError{from: &columnLimit{from: in, delimiter: encoded[len(encoded)-1], line: above + 1}})
	rows.Comma, rows.FieldsPerRecord = delimiter, -1
	return csvRows{rows, above}
}

// csvRows reads rows by RFC 4180.
type csvRows struct {
	*csv.Reader
	above int
}

func (r csvRows) read([]string) ([]string, Span, error) {
	row, err := r.Read()
	if malformed, is := errors.AsType[*csv.ParseError](err); is {
		lines := Span{r.above + malformed.StartLine, r.above + malformed.Line}
		return nil, lines, &BadRecord{lines, fmt.Errorf(`%w: quote the value, and write each " in it twice, or pass --quotes keep`, malformed.Err)}
	}
	if err != nil {
		return nil, Span{}, err
	}
	first, _ := r.FieldPos(0)
	last, _ := r.FieldPos(len(row) - 1)
	return row, Span{r.above + first, r.above + last + strings.Count(row[len(row)-1], "\n")}, nil
}

// maxLookahead bounds the search for a closing quote through lines that are all rows of the table.
const maxLookahead = 1 << 20

var errAmbiguousQuote = errors.New("the quotes may enclose one cell, or be the text of several: pass --quotes csv or --quotes keep")

// textRows reads TSV. cut, awk and psql write no quoting, and spreadsheets quote whole cells, so any
// other quote is text. The LazyQuotes of encoding/csv would join a cell such as `"Hi" he said`
// with the rest of the file.
type textRows struct {
	in        *bufio.Reader
	delimiter string
	keep      bool     // quotes around a whole cell are text too
	line      int      // the last line consumed
	ahead     []string // lines read but not consumed, without their endings
	unquoted  bool     // some row has lost the quotes around a cell
}

func (r *textRows) read(header []string) (row []string, lines Span, err error) {
	first, err := r.peek(0)
	if err != nil {
		return nil, Span{}, err
	}
	row, count := strings.Split(first, r.delimiter), 1
	if !r.keep && strings.Contains(first, `"`) {
		row, count, err = r.unquote(header, row)
	}
	lines = Span{r.line + 1, r.line + count}
	r.line += count
	clear(r.ahead[:count])
	r.ahead = r.ahead[count:]
	if err == errAmbiguousQuote {
		err = &BadRecord{lines, err}
	}
	return row, lines, err
}

// peek returns a line that is not consumed yet. i is at most len(r.ahead).
func (r *textRows) peek(i int) (string, error) {
	if i == len(r.ahead) {
		line, err := r.in.ReadString('\n')
		if err != nil && (err != io.EOF || line == "") {
			return "", err
		}
		if strings.Count(line, r.delimiter) >= maxFields {
			return "", tooWide(r.line + i + 1)
		}
		if i >= maxFields {
			return "", fmt.Errorf("line %d: the row exceeds the limit of %d lines", r.line+1, maxFields)
		}
		r.ahead = append(r.ahead, strings.TrimSuffix(strings.TrimSuffix(line, "\n"), "\r"))
	}
	return r.ahead[i], nil
}

// unquote returns the next row and its number of lines. pieces is its first line, split at every
// delimiter. If quotes enclose a delimiter or a line break, the header decides whether they are text.
func (r *textRows) unquote(header, pieces []string) (row []string, count int, err error) {
	row, count, err = r.quotedRow(header)
	if err != nil {
		return nil, 0, err
	}
	joins := count > 1 || len(row) != len(pieces)
	if joins && r.areRows(header, r.ahead[:count]) {
		if fits(header, row) {
			return nil, count, errAmbiguousQuote
		}
		row, count = make([]string, len(pieces)), 1
		for i, piece := range pieces {
			row[i] = unquoteCell(piece)
		}
	}
	r.unquoted = r.unquoted || strings.Join(row, r.delimiter) != r.ahead[0]
	return row, count, nil
}

// areRows reports whether each line fits the header if quotes are text.
func (r *textRows) areRows(header, lines []string) bool {
	for _, line := range lines {
		if line != "" && !fits(header, strings.Split(line, r.delimiter)) {
			return false
		}
	}
	return true
}

// quotedRow reads the next row as if every pair of quotes around a whole cell were quoting.
func (r *textRows) quotedRow(header []string) (row []string, count int, _ error) {
	text, at := r.ahead[0], 0
	for more := true; more; {
		cell, end, rest, err := r.quotedCell(header, text, at)
		switch {
		case err == nil:
			text, more = strings.CutPrefix(rest, r.delimiter)
			at = end
		case err == errNotQuoted:
			cell, text, more = strings.Cut(text, r.delimiter)
		default:
			return nil, 0, err
		}
		if len(row) == maxFields {
			return nil, 0, tooWide(r.line + 1)
		}
		row = append(row, cell)
	}
	return row, at + 1, nil
}

var errNotQuoted = errors.New("the cell is not quoted")

// quotedCell reads a quoted cell from text, which is the rest of r.ahead[at]. It returns the line
// of the closing quote, and the rest of that line.
func (r *textRows) quotedCell(header []string, text string, at int) (cell string, end int, rest string, err error) {
	text, opens := strings.CutPrefix(text, `"`)
	if !opens {
		return "", 0, "", errNotQuoted
	}
	var value strings.Builder
	for allRows := true; ; {
		inside, rest, closed := cutAtClosingQuote(text)
		value.WriteString(inside)
		if closed && (rest == "" || strings.HasPrefix(rest, r.delimiter)) {
			return value.String(), at, rest, nil
		}
		allRows = allRows && !closed && r.areRows(header, r.ahead[at:at+1])
		if closed || (allRows || header == nil) && value.Len() > maxLookahead {
			return "", 0, "", errNotQuoted
		}
		value.WriteByte('\n')
		at++
		text, err = r.peek(at)
		if err == io.EOF {
			err = errNotQuoted
		}
		if err != nil {
			return "", 0, "", err
		}
	}
}

// cutAtClosingQuote cuts text at its first quote that is not doubled, and undoubles the others.
func cutAtClosingQuote(text string) (inside, rest string, closed bool) {
	for i := 0; i < len(text); i++ {
		if strings.HasPrefix(text[i:], `""`) {
			i++
		} else if text[i] == '"' {
			text, rest, closed = text[:i], text[i+1:], true
		}
	}
	return strings.ReplaceAll(text, `""`, `"`), rest, closed
}

// unquoteCell removes the quotes around a whole cell, if it has any.
func unquoteCell(cell string) string {
	text, opens := strings.CutPrefix(cell, `"`)
	if inside, rest, closed := cutAtClosingQuote(text); opens && closed && rest == "" {
		return inside
	}
	return cell
}
