package messaging

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// This file decodes plain stream entries. The Node and Python packages store strings and bytes as
// they are, and other values as JSON, so only the Go type shows whether 150 is a number or a string.
//
// Each field is decoded on trial, by itself. That costs more than reading the type with reflection,
// but leaves the rules for tags, case and embedding to encoding/json.

// decodeJSON decodes the value of a message.
func decodeJSON[T any](m Message, v *T) error {
	err := json.Unmarshal(m.Value, v)
	if err == nil || !m.Plain {
		return err
	}
	var fields map[string]json.RawMessage
	if json.Unmarshal(m.Value, &fields) != nil {
		return err
	}
	for name, quoted := range fields {
		fields[name] = plainField[T](name).convert(quoted, m.Headers)
	}
	*v = *new(T)
	return json.Unmarshal(objectOf(fields), v)
}

// objectOf returns a JSON object. Unlike json.Marshal, it does not reformat the values.
func objectOf(fields map[string]json.RawMessage) []byte {
	object := []byte{'{'}
	for i, name := range slices.Sorted(maps.Keys(fields)) {
		if i > 0 {
			object = append(object, ',')
		}
		quoted, _ := json.Marshal(name) // never fails
		object = fmt.Appendf(object, "%s:%s", quoted, fields[name])
	}
	return append(object, '}')
}

// plainField is the name of a field of an entry that is decoded into a T.
type plainField[T any] string

// convert returns the JSON that suits the field's type, given its text as a JSON string. headers has
// the exact bytes of the fields if one of them is binary.
func (f plainField[T]) convert(quoted json.RawMessage, headers map[string]string) json.RawMessage {
	var text string
	if json.Unmarshal(quoted, &text) != nil {
		return quoted
	}
	if exact, has := headers[string(f)]; has {
		text = exact
	}
	parsed := json.RawMessage(text)
	readings := []json.RawMessage{parsed, quoted}
	switch start := strings.TrimSpace(text); {
	case !json.Valid(parsed):
		readings = []json.RawMessage{quoted}
	case start[0] == '"', start == "null" && f.isString(): // a string would accept both
		readings = []json.RawMessage{quoted, parsed}
	}
	// All readings fail if T has an UnmarshalJSON that requires the other fields.
	var wellTyped json.RawMessage
	for _, reading := range readings {
		_, err := f.decode(reading)
		switch {
		case err == nil:
			return reading
		case errors.As(err, new(base64.CorruptInputError)):
			encoded, _ := json.Marshal([]byte(text)) // never fails
			return encoded
		case wellTyped == nil && !isTypeError(err):
			wellTyped = reading
		}
	}
	if wellTyped != nil {
		return wellTyped
	}
	return readings[0]
}

// isString reports whether the field accepts a string, and cannot distinguish null from an empty one.
func (f plainField[T]) isString() bool {
	null, _ := f.decode(json.RawMessage(`null`))
	empty, err := f.decode(json.RawMessage(`""`))
	return !isTypeError(err) && reflect.DeepEqual(null, empty)
}

// decode decodes an object that has only this field.
func (f plainField[T]) decode(value json.RawMessage) (v T, err error) {
	err = json.Unmarshal(objectOf(map[string]json.RawMessage{string(f): value}), &v)
	return v, err
}

func isTypeError(err error) bool { return errors.As(err, new(*json.UnmarshalTypeError)) }
