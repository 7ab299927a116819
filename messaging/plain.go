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

// decodePlain decodes the value of a Plain message. hasBytes is the result of containsBytes for T.
func decodePlain[T any](m *Message, v *T, hasBytes bool) error {
	if !hasBytes && json.Unmarshal(m.Value, v) == nil {
		return nil
	}
	var fields map[string]json.RawMessage
	if json.Unmarshal(m.Value, &fields) != nil || fields == nil {
		return DecodeJSON(m.Value, v)
	}
	texts := map[string]string{} // of the fields that are not bytes
	for name, quoted := range fields {
		var text string
		if json.Unmarshal(quoted, &text) != nil {
			continue
		}
		if exact, has := m.Headers[name]; has { // one of the fields is binary
			text = exact
		}
		switch {
		case !plainField[T](name).isBytes():
			texts[name] = text
		case text == "null":
			fields[name] = json.RawMessage(text)
		default:
			fields[name], _ = json.Marshal([]byte(text)) // never fails
		}
	}
	if hasBytes && json.Unmarshal(objectOf(fields), v) == nil {
		return nil
	}
	for name, text := range texts {
		fields[name] = plainField[T](name).convert(fields[name], text)
	}
	*v = *new(T)
	return DecodeJSON(objectOf(fields), v)
}

// containsBytes reports whether a value of type t may have a field or a map value of type []byte.
func containsBytes(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] {
		return false
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Slice:
		return t.Elem().Kind() == reflect.Uint8
	case reflect.Pointer, reflect.Map:
		return containsBytes(t.Elem(), seen)
	case reflect.Struct:
		for f := range t.Fields() {
			if containsBytes(f.Type, seen) {
				return true
			}
		}
	}
	return false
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

// isBytes reports whether encoding/json decodes the field from base64.
func (f plainField[T]) isBytes() bool {
	_, err := f.decode(json.RawMessage(`"!"`))
	return errors.As(err, new(base64.CorruptInputError))
}

// convert returns the JSON that suits the field's type, given its text and that text as a JSON string.
func (f plainField[T]) convert(quoted json.RawMessage, text string) json.RawMessage {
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
	err = DecodeJSON(objectOf(map[string]json.RawMessage{string(f): value}), &v)
	return v, err
}

func isTypeError(err error) bool { return errors.As(err, new(*json.UnmarshalTypeError)) }
