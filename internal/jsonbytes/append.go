package jsonbytes

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"unicode/utf8"
)

// AppendText appends a string, or {"base64": "..."} for bytes that are not valid UTF-8.
func AppendText[T string | []byte](b []byte, text T) []byte {
	if needsNoEscape(text) {
		return append(append(append(b, '"'), text...), '"')
	}
	if !utf8.ValidString(string(text)) {
		return append(base64.StdEncoding.AppendEncode(append(b, `{"base64": "`...), []byte(text)), `"}`...)
	}
	var out bytes.Buffer
	enc := json.NewEncoder(&out)
	enc.SetEscapeHTML(false) // the text is not part of an HTML page
	_ = enc.Encode(string(text))
	return append(b, bytes.TrimSuffix(out.Bytes(), []byte("\n"))...)
}

// AppendFields appends the fields of an entry, given as alternating names and values. It writes an object, or an array of pairs if a
// name is repeated or is not valid UTF-8.
func AppendFields(b []byte, fields [][]byte) []byte {
	names := make(map[string]bool, len(fields)/2)
	for i := 0; i < len(fields); i += 2 {
		if utf8.Valid(fields[i]) {
			names[string(fields[i])] = true
		}
	}
	begin, before, between, after, end := "{", "", ": ", "", "}"
	if len(names) < len(fields)/2 {
		begin, before, between, after, end = "[", "[", ", ", "]", "]"
	}
	b = append(b, begin...)
	for i := 0; i < len(fields); i += 2 {
		if i > 0 {
			b = append(b, ", "...)
		}
		b = AppendText(append(b, before...), fields[i])
		b = append(AppendText(append(b, between...), fields[i+1]), after...)
	}
	return append(b, end...)
}

func needsNoEscape[T string | []byte](text T) bool {
	for i := range len(text) {
		if c := text[i]; c < ' ' || c > '~' || c == '"' || c == '\\' {
			return false
		}
	}
	return true
}
