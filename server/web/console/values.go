package console

import (
	"hash/crc32"
	"strconv"
	"strings"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
)

// valueType describes how to show the values of a non-stream type.
type valueType struct {
	length      string // the command that returns the length
	one, Many   string // singular and plural unit of the length; "" for bytes
	Name, Value string // column headings; Value is "" if there is only one column
	rows        func(r *request, p subject, after string) (rows []row, next string, err error)
}

// row is an element of a list, a field of a hash, or a member of a set.
type row struct {
	Name, Value cell
	Deadline    string // expiration of a hash field
}

// ID identifies the row in a URL, even after it has moved. The name may be too long for that.
func (r row) ID() string {
	return strconv.FormatUint(uint64(crc32.ChecksumIEEE([]byte(r.Name.text))), 16)
}

// cell is a name or value, of which a page shows at most limit bytes.
type cell struct {
	text  display.Text
	limit int
}

// String returns the text with its spaces, tabs and line breaks. It escapes other control characters, and marks a truncation.
func (c cell) String() string {
	shown := abridge(c.text, c.limit)
	if isJSON(c.text) && !strings.Contains(string(shown), "\r") {
		return string(shown)
	}
	var b strings.Builder
	for {
		end := strings.IndexAny(string(shown), "\n\t")
		if end < 0 {
			return b.String() + shown.String()
		}
		b.WriteString(shown[:end].String())
		b.WriteByte(shown[end])
		shown = shown[end+1:]
	}
}

// Truncated describes how much of the text is shown, or returns "" if all of it is.
func (c cell) Truncated() string {
	if len(c.text) <= c.limit {
		return ""
	}
	return truncation(c.limit, int64(len(c.text)))
}

// Expands reports whether the page can show more of the text.
func (c cell) Expands() bool { return len(c.text) > c.limit && c.limit < maxOfWhole }

func truncation(shown int, size int64) string {
	return "first " + display.Bytes(int64(shown)) + " of " + display.Bytes(size)
}

var valueTypes = map[string]valueType{
	"string": {length: "STRLEN"},
	"list":   {length: "LLEN", one: "element", Many: "elements", Name: "Element", rows: listRows},
	"hash":   {length: "HLEN", one: "field", Many: "fields", Name: "Field", Value: "Value", rows: hashRows},
	"set":    {length: "SCARD", one: "member", Many: "members", Name: "Member", rows: setRows},
	"zset":   {length: "ZCARD", one: "member", Many: "members", Name: "Member", Value: "Score", rows: sortedSetRows},
}

// formatLength formats a length with its unit.
func (t valueType) formatLength(length int64) string {
	if t.one == "" {
		return display.Bytes(length)
	}
	return display.Count(int(length), t.one, t.Many)
}

const (
	// maxRows is the number of rows per page, and maxOfRow is the maximum number of bytes shown of each name and value.
	maxRows  = 100
	maxOfRow = 1000
	// maxOfWhole is the maximum number of bytes shown of a value that the user has expanded.
	maxOfWhole = 5_000_000
)

// listRows and sortedSetRows paginate by index; hashRows and setRows paginate by cursor.
func listRows(r *request, p subject, after string) ([]row, string, error) {
	from, _ := strconv.Atoi(after)
	elements, err := r.do("LRANGE", p.Stream, from, from+maxRows).StringSlice()
	rows, next := pageOfRows(rowsOf(elements, 1), from)
	return rows, next, err
}

func sortedSetRows(r *request, p subject, after string) ([]row, string, error) {
	from, _ := strconv.Atoi(after)
	scored, err := r.do("ZRANGE", p.Stream, from, from+maxRows, "WITHSCORES").StringSlice()
	rows, next := pageOfRows(rowsOf(scored, 2), from)
	return rows, next, err
}

// pageOfRows returns the rows to show, and the index of the next page. A surplus row indicates that there is one.
func pageOfRows(rows []row, from int) ([]row, string) {
	if len(rows) <= maxRows {
		return rows, "0"
	}
	return rows[:maxRows], strconv.Itoa(from + maxRows)
}

func hashRows(r *request, p subject, after string) ([]row, string, error) {
	texts, next, err := r.scan("HSCAN", p, after)
	rows := rowsOf(texts, 2)
	if err != nil || len(rows) == 0 {
		return rows, next, err
	}
	ask := []any{p.Stream, "FIELDS", len(rows)}
	for i := range rows {
		ask = append(ask, texts[2*i])
	}
	left, err := r.do("HPTTL", ask...).Int64Slice()
	if redisconn.IsReply(err) {
		return rows, next, nil // the user may read the fields, but not their TTLs
	}
	for i := range min(len(left), len(rows)) {
		rows[i].Deadline = deadline(left[i])
	}
	return rows, next, err
}

func setRows(r *request, p subject, after string) ([]row, string, error) {
	members, next, err := r.scan("SSCAN", p, after)
	return rowsOf(members, 1), next, err
}

func (r *request) scan(command string, p subject, after string) (texts []string, next string, err error) {
	err = redisconn.Scan(r.do(command, p.Stream, after, "COUNT", maxRows), &next, &texts)
	return texts, next, err
}

// rowsOf groups a list of strings into rows of one or two columns.
func rowsOf(texts []string, columns int) (rows []row) {
	for ; len(texts) >= columns; texts = texts[columns:] {
		one := row{Name: cell{display.Text(texts[0]), maxOfRow}}
		if columns == 2 {
			one.Value = cell{display.Text(texts[1]), maxOfRow}
		}
		rows = append(rows, one)
	}
	return rows
}
