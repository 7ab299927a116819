package jsonbytes

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/tidwall/gjson"
)

// Text decodes the output of AppendText. It accepts a number or a boolean as its literal text. It is nil only for null.
type Text []byte

var (
	errText      = errors.New(`expected a string or {"base64": "..."}`)
	errSurrogate = fmt.Errorf(`%w: a \u escape is half of a character`, errText)
	errFields    = errors.New(`expected fields as an object or as pairs, [["name", "value"]]`)
)

// UnmarshalJSON implements json.Unmarshaler.
func (t *Text) UnmarshalJSON(b []byte) error {
	switch b[0] {
	case 'n':
		*t = nil
	case '[':
		return errText
	case '{':
		var object map[string][]byte
		err := json.Unmarshal(b, &object)
		if err != nil || len(object) != 1 || object["base64"] == nil {
			return errText
		}
		*t = object["base64"]
	case '"':
		var s string
		err := json.Unmarshal(b, &s)
		if HasLoneSurrogate(b, s) {
			return errSurrogate
		}
		*t = append(Text{}, s...)
		return err
	default:
		*t = bytes.Clone(b)
	}
	return nil
}

// Fields decodes the output of AppendFields into alternating names and values, in their original order.
// A value of null becomes that text.
type Fields [][]byte

// UnmarshalJSON implements json.Unmarshaler.
func (f *Fields) UnmarshalJSON(b []byte) error {
	all := gjson.ParseBytes(b)
	*f = nil
	switch all.Type {
	case gjson.Null:
		return nil
	case gjson.JSON:
	default:
		return errFields
	}
	var err error
	all.ForEach(func(name, value gjson.Result) bool {
		if all.IsArray() {
			name, value = pairOf(value)
		}
		err = f.add(name, value)
		return err == nil
	})
	return err
}

func (f *Fields) add(name, value gjson.Result) error {
	if name.Type == gjson.Null {
		return errFields
	}
	for _, encoded := range []gjson.Result{name, value} {
		text := Text(encoded.Raw)
		switch {
		case encoded.Type == gjson.String && !strings.Contains(encoded.Raw, `\`) && utf8.Valid(text):
			text = text[1 : len(text)-1]
		case encoded.Type != gjson.Null:
			if err := text.UnmarshalJSON(text); err != nil {
				return err
			}
		}
		*f = append(*f, text)
	}
	return nil
}

// pairOf returns the two elements of an array, or nulls for any other value.
func pairOf(array gjson.Result) (name, value gjson.Result) {
	n := 0
	array.ForEach(func(_, element gjson.Result) bool {
		name, value = value, element
		n++
		return n <= 2
	})
	if n != 2 || !array.IsArray() {
		return gjson.Result{}, gjson.Result{}
	}
	return name, value
}

// HasLoneSurrogate reports whether decoding a JSON string has replaced a part of it.
func HasLoneSurrogate[T string | []byte](encoded T, decoded string) bool {
	const replacement = "\ufffd"
	n := strings.Count(decoded, replacement)
	return n > 0 && n > strings.Count(string(encoded), replacement)+strings.Count(strings.ToLower(string(encoded)), `\ufffd`)
}
