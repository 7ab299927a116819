package console

import (
	"encoding/json"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/millrace-io/millrace/internal/display"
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
