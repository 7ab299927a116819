package admin

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/charmbracelet/x/ansi"

	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/errtext"
	"github.com/millrace-io/millrace/internal/jsonbytes"
)

// table is rows of cells, which String aligns.
type table [][]string

func newTable(titles ...string) table { return table{titles} }

// add appends a row. Text from users must have the type display.Text, which escapes it.
func (t *table) add(cells ...any) {
	row := make([]string, len(cells))
	for i, cell := range cells {
		switch cell := cell.(type) {
		case int:
			row[i] = display.Number(int64(cell))
		default:
			row[i] = cmp.Or(fmt.Sprint(cell), "-")
		}
	}
	*t = append(*t, row)
}

func (t table) String() string {
	widths := map[int]int{}
	for _, row := range t {
		for i, cell := range row {
			widths[i] = max(widths[i], min(ansi.StringWidth(cell), 40))
		}
	}
	var b strings.Builder
	for _, row := range t {
		for i, cell := range row[:len(row)-1] {
			b.WriteString(cell + strings.Repeat(" ", max(widths[i]-ansi.StringWidth(cell), 0)+2))
		}
		b.WriteString(row[len(row)-1] + "\n")
	}
	return b.String()
}

// withoutEmptyValues removes the rows of a table of names and values that have no value.
func (t table) withoutEmptyValues() table {
	return slices.DeleteFunc(t, func(row []string) bool { return row[1] == "" })
}

// more returns the last line of a list that --limit has cut.
func more(truncated bool) string {
	if truncated {
		return "There are more: raise --limit.\n"
	}
	return ""
}

func formatMillis(ms int64) string { return display.Short(float64(ms) / 1000) }

// formatTime formats Unix milliseconds, and 0 as an empty cell.
func formatTime(ms int64) string {
	if ms == 0 {
		return ""
	}
	return time.UnixMilli(ms).Format(dueLayout)
}

func formatOptional[T any](value *T) string {
	if value == nil {
		return ""
	}
	return fmt.Sprint(*value)
}

// shortFields returns a cell for the output of jsonbytes.AppendFields.
func shortFields(encoded json.RawMessage) string {
	return ansi.Truncate(client.FormatFields(decodeFields(encoded)), 28, "…")
}

func decodeFields(encoded json.RawMessage) (all [][]byte) {
	var fields jsonbytes.Fields
	_ = fields.UnmarshalJSON(encoded) // this package has encoded them
	for _, text := range fields {
		all = append(all, []byte(text))
	}
	return all
}

// shortError returns a cell with the message of an error.
func shortError(text display.Text) string {
	return shortCell(display.Text(errtext.Message(string(text))))
}

func shortCell(text display.Text) string { return ansi.Truncate(text.String(), 38, "…") }
