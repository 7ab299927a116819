package records

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

const (
	delimiters = ",;\t"
	maxTitles  = 3 // rows with one cell above the header
)

// layout is a possible reading of the start of a table.
type layout struct {
	delimiter     rune
	line          int      // of the header
	header, first []string // first is nil if no row follows
	plainLines    int      // rows above the header that have no delimiter
}

// sepLine is Excel's declaration of the delimiter.
var sepLine = regexp.MustCompile(`^sep=(.)\r?\n`)

// detectLayout returns the only plausible layout, or nil for plain lines.
func (p *parser) detectLayout() (*layout, error) {
	if p.Format == "tsv" {
		p.Delimiter = cmp.Or(p.Delimiter, '\t')
	}
	declared := p.Format != "" || p.Delimiter != 0 || p.HeaderLine != 0
	head := peekUntil(p.in, func(head string) bool {
		head = head[:strings.LastIndexByte(head, '\n')+1]
		found := p.layouts(head)
		if len(found) == 0 && !declared {
			return strings.TrimSpace(head) != ""
		}
		return slices.ContainsFunc(found, func(l layout) bool { return l.first != nil }) || strings.Count(head, "\n") > p.HeaderLine+maxTitles+2
	})
	found := p.layouts(head)
	switch {
	case len(found) == 0 && !declared:
		return nil, nil
	case len(found) == 0 && p.Format == "" && strings.TrimSpace(head) != "":
		return nil, fmt.Errorf("line %d is not a header with several columns: check --delimiter and --header-line, or omit them for JSON "+
			"and plain text; for a table with one column, pass --format csv", max(p.HeaderLine, 1))
	case len(found) == 0: // one column
		return &layout{delimiter: cmp.Or(p.Delimiter, ','), line: max(p.HeaderLine, 1)}, nil
	case len(found) == 1 && p.HeaderLine != 0:
		return &found[0], nil
	}
	earliest := slices.MinFunc(found, func(a, b layout) int { return a.line - b.line })
	found = slices.DeleteFunc(found, func(l layout) bool { return !l.plausible(declared) })
	if len(found) == 0 {
		return nil, fmt.Errorf("line %d does not look like a header, or the next row does not fit it: for a table, pass --header-line and --delimiter; "+
			"for plain text, pass --format lines", earliest.line)
	}
	slices.SortStableFunc(found, func(a, b layout) int { return a.line - b.line })
	if len(found) > 1 && found[0].line == found[1].line {
		return nil, fmt.Errorf("line %d: the delimiter may be %q or %q: pass --delimiter", found[0].line, found[0].delimiter, found[1].delimiter)
	}
	return &found[0], nil
}

// layouts returns, for each possible delimiter, the first row that it splits.
func (p *parser) layouts(head string) (found []layout) {
	candidates := delimiters
	if m := sepLine.FindStringSubmatch(head); m != nil {
		candidates = m[1]
	}
	if p.Delimiter != 0 {
		candidates = string(p.Delimiter)
	}
	for _, delimiter := range candidates {
		rows, l := p.newRows(strings.NewReader(head), delimiter, 0), layout{delimiter: delimiter}
		if strict, is := rows.(csvRows); is {
			strict.LazyQuotes = true
		}
		for titles := 0; titles <= maxTitles && l.first == nil; {
			row, lines, err := rows.read(l.header)
			if _, ambiguous := errors.AsType[*BadRecord](err); ambiguous && l.header != nil {
				row, err = make([]string, len(l.header)), nil // both readings fit the header
				l.first = row
			}
			if err != nil {
				break
			}
			switch line := lines.Line; {
			case line < p.HeaderLine, filled(row) == 0:
			case l.header != nil:
				l.first = row
			case filled(row) > 1:
				l.line, l.header = line, row
			default:
				titles++
				if len(row) == 1 {
					l.plainLines++
				}
			}
		}
		if l.header != nil && (p.HeaderLine == 0 || p.HeaderLine == l.line) {
			found = append(found, l)
		}
	}
	return found
}

// dataLike matches the cells that are rarely a column's name: numbers, dates, addresses and log lines.
var dataLike = regexp.MustCompile(`^[\s$€£+-]*\d[\d\s.,:/TZ+%-]*$|\d:\d\d|\w@\w|://`)

// plausible reports whether the header is likely to be one. Unless a flag has declared a table, it
// must also differ from prose with commas.
func (l *layout) plausible(declared bool) bool {
	if slices.ContainsFunc(l.header, dataLike.MatchString) || l.first != nil && !fits(l.header, l.first) {
		return false
	}
	for i, value := range l.first[:min(len(l.first), len(l.header))] {
		// A name is not repeated below itself, and only an index column has none.
		if value != "" && (value == l.header[i] || i > 0 && l.header[i] == "") {
			return false
		}
	}
	prose := slices.ContainsFunc(l.header[1:], func(name string) bool { return strings.HasPrefix(name, " ") })
	return declared || l.first != nil && !prose && l.plainLines <= 1
}
