package millrace

import (
	"fmt"
	"unicode/utf8"

	"github.com/millrace-io/millrace/messaging"
)

// json returns the fields of an entry as a JSON object. lossless reports whether every decoder can read the object without loss.
// Otherwise the object repeats a name, or uses the escape \udcXX for an invalid UTF-8 byte XX, like Python's surrogateescape.
// encoding/json then keeps only the last value, and decodes the escape as U+FFFD.
func (e *entry) json() (object []byte, lossless bool) {
	if e.fields == nil {
		return []byte("null"), true
	}
	values := make(map[string]string, len(e.fields))
	lossless = true
	for _, f := range e.fields {
		values[f.name] = f.value
		lossless = lossless && utf8.ValidString(f.name) && utf8.ValidString(f.value)
	}
	if lossless && len(values) == len(e.fields) {
		object, _ = messaging.EncodeJSON(values) // encoding strings never fails
		return object, true
	}
	object = append(object, '{')
	for i, f := range e.fields {
		if i > 0 {
			object = append(object, ',')
		}
		object = appendString(object, f.name)
		object = append(object, ':')
		object = appendString(object, f.value)
	}
	return append(object, '}'), false
}

// appendString appends a JSON string that preserves every byte of s.
func appendString(out []byte, s string) []byte {
	out = append(out, '"')
	for s != "" {
		r, size := utf8.DecodeRuneInString(s)
		switch {
		case r == utf8.RuneError && size == 1:
			out = fmt.Appendf(out, `\udc%02x`, s[0])
		case r < ' ':
			out = fmt.Appendf(out, `\u%04x`, r)
		case r == '"' || r == '\\':
			out = append(out, '\\', s[0])
		default:
			out = append(out, s[:size]...)
		}
		s = s[size:]
	}
	return append(out, '"')
}
