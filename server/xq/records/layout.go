package records

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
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
	spaced        bool     // a space follows each delimiter of the header
	title         []string // the row in the line directly above the header, or nil
}

// extensions has the usual delimiter of the files that are tables.
var extensions = map[string]rune{".csv": ',', ".tsv": '\t', ".tab": '\t'}

// sepLine is Excel's declaration of the delimiter.
var sepLine = regexp.MustCompile(`^sep=(.)\r?\n`)

// detectLayout returns the only plausible layout, or nil for plain lines.
func (p *parser) detectLayout() (*layout, error) {
	if p.Format == "tsv" {
		p.Delimiter = cmp.Or(p.Delimiter, '\t')
	}
	usual := extensions[strings.ToLower(filepath.Ext(p.Path))]
	mayBeColumn := p.Format != "" || usual != 0 && p.Delimiter == 0
	flagged := p.Format != "" || p.Delimiter != 0 || p.HeaderLine != 0
	declared := flagged || usual != 0
	start := peekUntil(p.in, func(head string) bool { return strings.ContainsAny(strings.TrimSuffix(head, "\r"), "\r\n") })
	firstLine, _, _ := strings.Cut(strings.ReplaceAll(start, "\r", "\n"), "\n")
	if (declared || strings.ContainsAny(firstLine, delimiters)) && hasCRRows(start) {
		p.convertCR()
	}
	head := peekUntil(p.in, func(head string) bool {
		head = head[:strings.LastIndexByte(head, '\n')+1]
		found := p.layouts(head)
		if len(found) == 0 && !declared {
			return strings.TrimSpace(head) != ""
		}
		return slices.ContainsFunc(found, func(l layout) bool { return l.first != nil }) || strings.Count(head, "\n") > p.HeaderLine+maxTitles+2
	})
	found := p.layouts(head)
	if mayBeColumn {
		found = slices.DeleteFunc(found, func(l layout) bool { return l.isStray(head) })
	}
	switch {
	case len(found) == 0 && !declared:
		return nil, nil
	case len(found) == 0 && !mayBeColumn && strings.TrimSpace(head) != "":
		return nil, fmt.Errorf("line %d is not a header with several columns: check --delimiter and --header-line, or omit them for JSON "+
			"and plain text; for a table with one column, pass --format csv", max(p.HeaderLine, 1))
	case len(found) == 0:
		return p.oneColumn(head, cmp.Or(usual, ','))
	case len(found) == 1 && p.HeaderLine != 0:
		return &found[0], nil
	}
	earliest := slices.MinFunc(found, func(a, b layout) int { return a.line - b.line })
	found = slices.DeleteFunc(found, func(l layout) bool { return !l.plausible(flagged || declared && l.plainLines == 0) })
	if len(found) == 0 {
		return nil, fmt.Errorf("line %d does not look like a header, or the next row does not fit it: for a table, pass --header-line and --delimiter; "+
			"for plain text, pass --format lines", earliest.line)
	}
	slices.SortStableFunc(found, func(a, b layout) int { return a.line - b.line })
	if len(found) > 1 && found[0].line == found[1].line {
		return nil, fmt.Errorf("line %d: the delimiter may be %q or %q: pass --delimiter", found[0].line, found[0].delimiter, found[1].delimiter)
	}
	if slices.ContainsFunc(found[0].header, dataLike.MatchString) {
		p.Notify(fmt.Sprintf("Reading line %d as the header, although it has numbers.", found[0].line))
	}
	return &found[0], nil
}

// isStray reports whether the delimiter is only text in some cells of a single column.
func (l *layout) isStray(head string) bool {
	majority := 0
	for line := range strings.Lines(head) {
		if strings.ContainsRune(line, l.delimiter) {
			majority++
		} else if strings.TrimSpace(line) != "" {
			majority--
		}
	}
	return l.plainLines > 0 && len(l.first) <= 1 && majority < 0
}

// oneColumn returns the layout of a table with one column. It returns nil for a list that has no
// header, unless a flag has declared one.
func (p *parser) oneColumn(head string, delimiter rune) (*layout, error) {
	l := &layout{delimiter: cmp.Or(p.Delimiter, delimiter), line: p.HeaderLine}
	for i, line := range strings.Split(head, "\n") {
		name := strings.Trim(line, delimiters+" \r\"")
		if m := sepLine.FindStringSubmatch(line + "\n"); m != nil && i == 0 {
			l.delimiter = cmp.Or(p.Delimiter, []rune(m[1])[0])
			continue
		}
		if name == "" || i+1 < p.HeaderLine {
			continue
		}
		line = strings.TrimSuffix(line, "\r")
		if strings.ContainsAny(line[len(line)-1:], delimiters) { // empty columns follow
			l.delimiter = cmp.Or(p.Delimiter, rune(line[len(line)-1]))
		}
		if p.Format == "" && p.HeaderLine == 0 {
			if dataLike.MatchString(name) {
				return nil, nil
			}
			if titleAtStart.MatchString(head) {
				return nil, fmt.Errorf("line %d may be a title or the header: pass --header-line, or --format lines for plain text", i+1)
			}
			if resemblesRows(name, strings.Split(head, "\n")[i+1:]) {
				return nil, fmt.Errorf("line %d resembles the rows below it: for a list without a header, pass --format lines; "+
					"if it is the header, pass --format csv", i+1)
			}
			p.Notify(fmt.Sprintf("Reading %.24q as the header of one column; see --header-line and --format.", name))
		}
		l.line = i + 1
		break
	}
	l.line = max(l.line, 1)
	return l, nil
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
			strict.TrimLeadingSpace = mayBeSpaced(delimiter)
		}
		titleLine := 0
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
			case lacksIndexName(l.title, row):
				l.line, l.header, l.first, l.title = titleLine, l.title, row, nil
			case filled(row) > 1, len(row) > 1 && line == p.HeaderLine:
				l.line, l.header = line, row
				if titleLine < line-1 {
					l.title = nil
				}
			default:
				l.title, titleLine = row, line
				titles++
				if len(row) == 1 {
					l.plainLines++
				}
			}
		}
		if l.header != nil && (p.HeaderLine == 0 || p.HeaderLine == l.line) {
			l.spaced = isSpaced(strings.Split(head, "\n")[l.line-1], delimiter)
			found = append(found, l)
		}
	}
	return found
}
