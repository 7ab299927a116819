package jsonbytes

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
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
	var pairs []pair
	var err error
	if b[0] == '{' {
		pairs, err = pairsOfObject(b)
	} else {
		err = json.Unmarshal(b, &pairs)
	}
	if errors.Is(err, errText) {
		return err
	}
	if err != nil {
		return errFields
	}
	*f = nil
	for _, pair := range pairs {
		if pair[0] == nil {
			return errFields
		}
		if pair[1] == nil {
			pair[1] = Text("null")
		}
		*f = append(*f, pair[0], pair[1])
	}
	return nil
}

// pair is a name and a value. Decoding stops at the first invalid one, before a long array is built.
type pair [2]Text

// UnmarshalJSON implements json.Unmarshaler.
func (p *pair) UnmarshalJSON(b []byte) error {
	var elements [3]json.RawMessage
	if json.Unmarshal(b, &elements) != nil || elements[1] == nil || elements[2] != nil {
		return errFields
	}
	return cmp.Or(p[0].UnmarshalJSON(elements[0]), p[1].UnmarshalJSON(elements[1]))
}

// pairsOfObject decodes an object into pairs, preserving the member order that a map would lose.
func pairsOfObject(b []byte) (pairs []pair, err error) {
	d := json.NewDecoder(bytes.NewReader(b))
	_, err = d.Token() // the opening brace
	for err == nil && d.More() {
		var token json.Token
		token, err = d.Token()
		name, _ := token.(string)
		pair := pair{append(Text{}, name...), nil}
		if err == nil {
			err = d.Decode(&pair[1])
		}
		pairs = append(pairs, pair)
	}
	return pairs, err
}

// HasLoneSurrogate reports whether decoding a JSON string has replaced a part of it.
func HasLoneSurrogate[T string | []byte](encoded T, decoded string) bool {
	const replacement = "\ufffd"
	n := strings.Count(decoded, replacement)
	return n > 0 && n > strings.Count(string(encoded), replacement)+strings.Count(strings.ToLower(string(encoded)), `\ufffd`)
}
