package console

import (
	"strconv"

	"github.com/millrace-io/millrace/internal/clip"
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
	Name, Value string
	Deadline    string // expiration of a hash field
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
)

// truncateCell truncates text to maxOfRow bytes for display.
func truncateCell(text string) string { return display.Text(clip.Text(text, maxOfRow)).String() }

// listRows and sortedSetRows paginate by index; hashRows and setRows paginate by cursor.
func listRows(r *request, p subject, after string) ([]row, string, error) {
	from, _ := strconv.Atoi(after)
	elements, err := r.do("LRANGE", p.Stream, from, from+maxRows-1).StringSlice()
	return rowsOf(elements, 1), nextIndex(from, len(elements)), err
}

func sortedSetRows(r *request, p subject, after string) ([]row, string, error) {
	from, _ := strconv.Atoi(after)
	scored, err := r.do("ZRANGE", p.Stream, from, from+maxRows-1, "WITHSCORES").StringSlice()
	return rowsOf(scored, 2), nextIndex(from, len(scored)/2), err
}

func nextIndex(from, n int) string {
	if n < maxRows {
		return "0"
	}
	return strconv.Itoa(from + n)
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
		one := row{Name: truncateCell(texts[0])}
		if columns == 2 {
			one.Value = truncateCell(texts[1])
		}
		rows = append(rows, one)
	}
	return rows
}
