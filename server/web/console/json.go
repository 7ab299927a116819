package console

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/server/xq/records"
)

// maxJSON is the size of the largest value that is checked for being JSON.
const maxJSON = 1 << 20

// isJSON reports whether a value is a JSON object or array that is safe to display as it is. Formatted JSON bypasses Text.String,
// which would alter its \u escapes, so a value with raw characters that Text.String has to escape does not qualify.
func isJSON(value display.Text) bool {
	text := strings.TrimLeft(string(value), " \t\r\n")
	if text == "" || len(text) > maxJSON || text[0] != '{' && text[0] != '[' {
		return false
	}
	unsafe := func(r rune) bool {
		return r >= 0x7f && (unicode.IsControl(r) || unicode.In(r, unicode.Bidi_Control, unicode.Zl, unicode.Zp))
	}
	return json.Valid([]byte(text)) && utf8.ValidString(text) && !strings.ContainsFunc(text, unsafe)
}

// formatJSON changes only the whitespace of a value for which isJSON holds. With an empty indent, the result is one line. It is
// truncated at limit bytes. json.Indent has no such limit, and its output is quadratic in the nesting depth.
func formatJSON(value display.Text, indent string, limit int) string {
	var out strings.Builder
	depth, last := 0, byte(0)
	for i := 0; i < len(value) && out.Len() <= limit; i++ {
		c := value[i]
		if isSpace(c) {
			continue
		}
		opened, closes := last == '{' || last == '[', c == '}' || c == ']'
		if opened {
			depth++
		}
		if closes {
			depth--
		}
		if indent != "" && (last == ',' || opened != closes) {
			out.WriteString("\n" + strings.Repeat(indent, depth))
		} else if last == ',' || last == ':' {
			out.WriteByte(' ')
		}
		end := i
		if c == '"' {
			end = endOfString(value, i)
		}
		out.WriteString(string(value[i : min(end, i+limit)+1]))
		i, last = end, c
	}
	return string(abridge(display.Text(out.String()), limit))
}

// endOfString returns the index of the quote that closes the JSON string at start.
func endOfString(value display.Text, start int) int {
	i := start + 1
	for ; value[i] != '"'; i++ {
		if value[i] == '\\' {
			i++
		}
	}
	return i
}

// parseJSONFields returns the alternating names and values of a JSON object, as millrace produce reads it.
func parseJSONFields(text string) ([]string, error) {
	var line bytes.Buffer
	if err := json.Compact(&line, []byte(text)); err != nil {
		return nil, fmt.Errorf("invalid JSON (%w): enter one JSON object, or one name=value per line", err)
	}
	if text[0] != '{' {
		return nil, errors.New("enter one JSON object; millrace produce adds the elements of an array")
	}
	var fields []string
	err := records.Read(&line, records.Options{Notify: func(string) {}}, func(r records.Record) { fields = r.Fields })
	if bad, ok := errors.AsType[*records.BadRecord](err); ok {
		cause, _, _ := strings.Cut(bad.Err.Error(), ": pass --") // the console has no flags
		err = errors.New(cause)
	}
	return fields, err
}
