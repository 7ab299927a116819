package records

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

var (
	// dataLike matches the cells that are rarely a column's name: numbers, dates, addresses and log lines.
	dataLike = regexp.MustCompile(`^[\s$€£+-]*\d[\d\s.,:/TZ+%-]*$|\d:\d\d|\w@\w|://`)
	// period matches the years, months and days that name the columns of a report.
	period = regexp.MustCompile(`^\s*(\d\d?[./]){0,2}(19|20)\d\d([-/]\d\d?){0,2}\s*$`)
	// titleAtStart matches a comment, or several words above a blank line.
	titleAtStart = regexp.MustCompile(`^\s*(#|\x60{3}|\S+ \S.*\n\s*\n\S)`)
	// identifier matches the names that programs give to columns.
	identifier = regexp.MustCompile(`^\s*[a-z_]\w*\s*$`)
)

// plausible reports whether the header is likely to be one. Unless the input is declared to be a
// table, it must also differ from prose with commas.
func (l *layout) plausible(declared bool) bool {
	if !l.hasNames(declared) || l.first != nil && !fits(l.header, l.first) {
		return false
	}
	hasData := slices.ContainsFunc(l.first, func(cell string) bool {
		return dataLike.MatchString(cell) && !period.MatchString(cell) && len(strings.Fields(cell)) == 1
	})
	for i, value := range l.first[:min(len(l.first), len(l.header))] {
		// A name is not repeated below itself. A row with gaps above a row of words may be a title.
		if value != "" && (value == l.header[i] || l.header[i] == "" && filled(l.header[:i]) > 0 && !hasData) {
			return false
		}
	}
	switch {
	case l.titleMayBeHeader() && (!hasData || len(l.title) == 2 && identifier.MatchString(l.title[0])):
		return false
	case l.first == nil:
		return l.plainLines == 0 && (declared || !l.spaced)
	}
	prose := l.spaced && !hasData && count(l.header, identifier) < filled(l.header)
	return declared || !prose && l.plainLines <= 1
}

// hasNames reports whether the cells of the header can be names. Periods can, above other values.
func (l *layout) hasNames(declared bool) bool {
	periods := count(l.header, period)
	if periods < count(l.header, dataLike) {
		return false
	}
	if periods == 0 || l.first == nil {
		return periods != 1
	}
	for i, value := range l.first[:min(len(l.first), len(l.header))] {
		if period.MatchString(l.header[i]) && value != "" && !period.MatchString(value) {
			return declared || periods > 1
		}
	}
	return false
}

var (
	digits       = regexp.MustCompile(`\d+`)
	alphanumeric = regexp.MustCompile(`[[:alnum:]]`)
	idPrefix     = regexp.MustCompile(`^[[:alpha:]]+[-_:/#.]`)
)

// resemblesRows reports whether the first cell of a single column is an identifier like those in the
// lines below it. The last line may be incomplete.
func resemblesRows(first string, lines []string) bool {
	const minRandom = 8 // the length from which equal lengths are no coincidence
	alike := func(row string) bool {
		prefix := idPrefix.FindString(first)
		return digits.ReplaceAllString(first, "0") == digits.ReplaceAllString(row, "0") ||
			prefix != "" && strings.HasPrefix(row, prefix) ||
			len(first) >= minRandom && alphanumeric.ReplaceAllString(first, "x") == alphanumeric.ReplaceAllString(row, "x")
	}
	matches, others := 0, 0
	for _, line := range lines {
		switch row := strings.Trim(line, delimiters+" \r\""); {
		case row == "":
		case alike(row):
			matches++
		default:
			others++
		}
	}
	return digits.MatchString(first) && matches > others
}

// titleMayBeHeader reports whether the title looks like the name of the first column.
func (l *layout) titleMayBeHeader() bool {
	if l.title == nil || strings.HasPrefix(l.title[0], "sep=") {
		return false
	}
	return identifier.MatchString(l.title[0]) || len(l.title) == 2 && len(strings.Fields(l.title[0])) == 1 && count(l.header, identifier) < 2
}

// lacksIndexName reports whether a row with one name is the header of the next row. pandas and R
// leave the leading index columns unnamed.
func lacksIndexName(row, next []string) bool {
	named := slices.IndexFunc(row, func(cell string) bool { return strings.TrimSpace(cell) != "" })
	return named > 0 && filled(next[:min(named, len(next))]) > 0 && fits(row[:named+1], next)
}

// isSpaced reports whether a header is typed as "a, b".
func isSpaced(line string, delimiter rune) bool {
	d := string(delimiter)
	line = strings.TrimRight(line, d+" \r")
	return mayBeSpaced(delimiter) && strings.Contains(line, d) && strings.Count(line, d) == strings.Count(line, d+" ")
}

// mayBeSpaced reports whether spaces after a delimiter can be skipped without losing empty cells.
func mayBeSpaced(delimiter rune) bool { return !unicode.IsSpace(delimiter) }

func count(cells []string, pattern *regexp.Regexp) (n int) {
	for _, cell := range cells {
		if pattern.MatchString(cell) {
			n++
		}
	}
	return n
}
