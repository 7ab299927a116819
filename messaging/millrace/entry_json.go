package millrace

import (
	"encoding/json"
	"fmt"
	"unicode/utf8"
)

// json returns the fields of an entry as a JSON object. plain reports whether every decoder gets all of the entry from it.
// Otherwise the object repeats a name, or has the escape \udcXX for a byte XX that is not UTF-8, as in Python's surrogateescape.
// encoding/json then keeps the last value, and reads U+FFFD.
func (e *entry) json() (object []byte, plain bool) {
	if e.fields == nil {
		return []byte("null"), true
	}
	values := make(map[string]string, len(e.fields))
	plain = true
	for _, f := range e.fields {
		values[f.name] = f.value
		plain = plain && utf8.ValidString(f.name) && utf8.ValidString(f.value)
	}
	if plain && len(values) == len(e.fields) {
		object, _ = json.Marshal(values) // texts always have a JSON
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

// appendString appends a JSON string that keeps every byte of s.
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
