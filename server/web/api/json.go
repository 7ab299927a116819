package api

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/reflect/protoreflect"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/internal/jsonbytes"
	"github.com/millrace-io/millrace/internal/textfile"
)

// The JSON encoding differs from protobuf's canonical one, to be easier to read and write by hand: names are as in the .proto files,
// integers are numbers, bytes are strings, and the fields of an entry are an object. Bytes that are not valid UTF-8 are encoded as
// {"base64": "..."}.

// fieldOf is the descriptor of an entry's field.
var fieldOf = (*millracev1.Field)(nil).ProtoReflect().Descriptor()

// appendMessage appends m as JSON. Unset optional fields are omitted; all other fields are written even if they are zero.
func appendMessage(b []byte, m protoreflect.Message) []byte {
	b = append(b, '{')
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		f := fields.Get(i)
		if f.HasPresence() && !m.Has(f) {
			continue
		}
		if b[len(b)-1] != '{' {
			b = append(b, ", "...)
		}
		b = jsonbytes.AppendText(b, string(f.Name()))
		b = appendValue(append(b, ": "...), f, m.Get(f))
	}
	return append(b, '}')
}

func appendValue(b []byte, f protoreflect.FieldDescriptor, v protoreflect.Value) []byte {
	if !f.IsList() {
		return appendOne(b, f, v)
	}
	list := v.List()
	if f.Message() == fieldOf {
		return appendFieldsOf(b, list)
	}
	b = append(b, '[')
	for i := range list.Len() {
		if i > 0 {
			b = append(b, ", "...)
		}
		b = appendOne(b, f, list.Get(i))
	}
	return append(b, ']')
}

func appendOne(b []byte, f protoreflect.FieldDescriptor, v protoreflect.Value) []byte {
	switch f.Kind() {
	case protoreflect.MessageKind:
		return appendMessage(b, v.Message())
	case protoreflect.StringKind:
		return jsonbytes.AppendText(b, v.String())
	case protoreflect.BytesKind:
		return jsonbytes.AppendText(b, v.Bytes())
	default:
		return fmt.Append(b, v.Interface()) // numbers and booleans
	}
}

// appendFieldsOf appends the fields of an entry.
func appendFieldsOf(b []byte, list protoreflect.List) []byte {
	fields := make([][]byte, 0, 2*list.Len())
	for i := range list.Len() {
		f := list.Get(i).Message().Interface().(*millracev1.Field)
		name := f.RawName
		if len(name) == 0 {
			name = []byte(f.Name)
		}
		fields = append(fields, name, f.Value)
	}
	return jsonbytes.AppendFields(b, fields)
}

// onlyValue returns the single JSON value of a request body in UTF-8, or nil if the body is blank.
func onlyValue(body []byte) (json.RawMessage, error) {
	if json.Valid(body) && utf8.Valid(body) { // the usual case needs no copy
		return bytes.TrimSpace(body), nil
	}
	body, err := textfile.Plain(body)
	if err != nil {
		return nil, err
	}
	body = bytes.TrimSpace(body)
	if len(body) == 0 {
		return nil, nil
	}
	if !utf8.Valid(body) {
		return nil, errors.New(`is not valid UTF-8: convert text to UTF-8, and send binary values as {"base64": "..."}`)
	}
	var value json.RawMessage
	if err := json.NewDecoder(bytes.NewReader(body)).Decode(&value); err != nil {
		return nil, fmt.Errorf("must be an object in valid JSON: %w", err)
	}
	if len(value) < len(body) {
		return nil, fmt.Errorf("has more data after the first JSON value, which ends at byte %d: send one value per request; "+
			"to append several entries, use POST /v1/streams/{stream}/batches", len(value))
	}
	return value, nil
}

var errNoObject = errors.New("must be an object")

// eachMember calls do for each member of a JSON object, in order, including repeated names.
func eachMember(text json.RawMessage, do func(name string, value json.RawMessage) error) error {
	dec := json.NewDecoder(bytes.NewReader(text))
	if begin, err := dec.Token(); err != nil || begin != json.Delim('{') {
		return errNoObject
	}
	for dec.More() {
		var value json.RawMessage
		name, err := dec.Token()
		if err != nil || dec.Decode(&value) != nil {
			return errNoObject
		}
		if err := do(name.(string), value); err != nil {
			return err
		}
	}
	return nil
}

var errRepeated = errors.New("is given more than once, with different values")

// readMessage decodes a JSON object into m.
func readMessage(text json.RawMessage, m protoreflect.Message) error {
	seen := map[string]json.RawMessage{}
	return eachMember(text, func(name string, value json.RawMessage) error {
		f := m.Descriptor().Fields().ByName(protoreflect.Name(name))
		switch {
		case f == nil:
			return fmt.Errorf("unknown field %q: expected one of %s", name, strings.Join(namesOf(m.Descriptor()), ", "))
		case bytes.Equal(seen[name], value):
			return nil
		case seen[name] != nil:
			return fmt.Errorf("%s %w", name, errRepeated)
		}
		seen[name] = value
		if err := readValue(value, f, m); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		return nil
	})
}

func namesOf(d protoreflect.MessageDescriptor) (names []string) {
	for i := range d.Fields().Len() {
		names = append(names, string(d.Fields().Get(i).Name()))
	}
	return names
}

func readValue(text json.RawMessage, f protoreflect.FieldDescriptor, m protoreflect.Message) error {
	if f.IsList() && f.Message() == fieldOf {
		fields, err := readFields(text)
		for _, one := range fields {
			m.Mutable(f).List().Append(protoreflect.ValueOfMessage(one.ProtoReflect()))
		}
		return err
	}
	if !f.IsList() {
		v, err := readOne(text, f, m.NewField(f))
		if err == nil {
			m.Set(f, v)
		}
		return err
	}
	var elements []json.RawMessage
	if err := json.Unmarshal(text, &elements); err != nil {
		return errors.New("must be an array")
	}
	list := m.Mutable(f).List()
	for _, one := range elements {
		v, err := readOne(one, f, list.NewElement())
		if err != nil {
			return err
		}
		list.Append(v)
	}
	return nil
}

// readOne decodes a single value. A message is decoded into empty.
func readOne(text json.RawMessage, f protoreflect.FieldDescriptor, empty protoreflect.Value) (v protoreflect.Value, err error) {
	switch f.Kind() {
	case protoreflect.MessageKind:
		return empty, readMessage(text, empty.Message())
	case protoreflect.StringKind:
		s, err := readText(text)
		return protoreflect.ValueOfString(string(s)), err
	case protoreflect.BytesKind:
		s, err := readPayload(text)
		return protoreflect.ValueOfBytes(s), err
	}
	return parseOne(string(text), f)
}

// parseOne parses a scalar, which has the same form in JSON and in a URL.
func parseOne(text string, f protoreflect.FieldDescriptor) (protoreflect.Value, error) {
	switch f.Kind() {
	case protoreflect.StringKind:
		return protoreflect.ValueOfString(text), nil
	case protoreflect.BytesKind:
		return protoreflect.ValueOfBytes([]byte(text)), nil
	case protoreflect.BoolKind:
		v, err := strconv.ParseBool(text)
		if err != nil {
			return protoreflect.Value{}, errors.New("must be true or false")
		}
		return protoreflect.ValueOfBool(v), nil
	case protoreflect.Int32Kind:
		n, err := strconv.ParseInt(text, 10, 32)
		if err != nil {
			return protoreflect.Value{}, errors.New("must be a 32-bit integer")
		}
		return protoreflect.ValueOfInt32(int32(n)), nil
	case protoreflect.Int64Kind:
		n, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return protoreflect.Value{}, errors.New("must be an integer")
		}
		return protoreflect.ValueOfInt64(n), nil
	}
	return protoreflect.Value{}, errors.New("cannot be set here")
}

// readText decodes a string or a base64 object. Numbers and booleans are accepted verbatim.
func readText(text json.RawMessage) ([]byte, error) {
	switch {
	case len(text) > 0 && text[0] == '"':
		var s jsonbytes.Text
		err := s.UnmarshalJSON(text)
		return s, err
	case len(text) > 0 && text[0] == '{':
		encoded := base64Of(text)
		var decoded []byte
		if json.Unmarshal(encoded, &decoded) != nil || decoded == nil {
			return nil, errors.New(`must be a string, or {"base64": "..."} with valid base64`)
		}
		return decoded, nil
	case len(text) > 0 && text[0] != '[' && string(text) != "null":
		return text, nil
	}
	return nil, errors.New("must be a string")
}

// base64Of returns the value of an object whose only member is "base64", and nil for any other JSON.
func base64Of(text json.RawMessage) (encoded json.RawMessage) {
	err := eachMember(text, func(name string, value json.RawMessage) error {
		if encoded != nil || !strings.EqualFold(name, "base64") {
			return errNoObject
		}
		encoded = value
		return nil
	})
	if err != nil {
		return nil
	}
	return encoded
}

// readPayload is like readText, but also accepts nested objects and arrays, which become JSON text.
func readPayload(text json.RawMessage) ([]byte, error) {
	nested := len(text) > 0 && (text[0] == '[' || text[0] == '{' && base64Of(text) == nil)
	if !nested {
		return readText(text)
	}
	var compact bytes.Buffer
	err := json.Compact(&compact, text)
	return compact.Bytes(), err
}

// readFields decodes the fields of an entry from an object, preserving its order, or from an array of pairs.
func readFields(text json.RawMessage) (fields []*millracev1.Field, err error) {
	add := func(name, value json.RawMessage) error {
		f := new(millracev1.Field)
		n, err := readText(name)
		if err != nil {
			return err
		}
		if string(value) == "null" { // as the worker packages store it
			f.Value = value
		} else if f.Value, err = readPayload(value); err != nil {
			return fmt.Errorf("%s %w", name, err)
		}
		f.Name = string(n)
		if !utf8.Valid(n) {
			f.Name, f.RawName = "", n
		}
		fields = append(fields, f)
		return nil
	}
	var pairs [][]json.RawMessage
	if json.Unmarshal(text, &pairs) == nil && !slices.ContainsFunc(pairs, func(p []json.RawMessage) bool { return len(p) != 2 }) {
		for _, p := range pairs {
			if err := add(p[0], p[1]); err != nil {
				return nil, err
			}
		}
		return fields, nil
	}
	err = eachMember(text, func(name string, value json.RawMessage) error { return add(jsonbytes.AppendText(nil, name), value) })
	if errors.Is(err, errNoObject) {
		return nil, errors.New(`must be an object of names and values, or an array of pairs [["name", "value"]]`)
	}
	return fields, err
}
