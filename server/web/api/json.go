package api

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/reflect/protoreflect"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/internal/jsonbytes"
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

// readMessage decodes a JSON object into m.
func readMessage(text json.RawMessage, m protoreflect.Message) error {
	var values map[string]json.RawMessage
	if err := json.Unmarshal(text, &values); err != nil || values == nil {
		return errors.New("must be an object")
	}
	for name, value := range values {
		f := m.Descriptor().Fields().ByName(protoreflect.Name(name))
		if f == nil {
			return fmt.Errorf("unknown field %q: expected one of %s", name, strings.Join(namesOf(m.Descriptor()), ", "))
		}
		if err := readValue(value, f, m); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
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
		s, err := readText(text)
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
		var s string
		err := json.Unmarshal(text, &s)
		return []byte(s), err
	case len(text) > 0 && text[0] == '{':
		var in struct {
			Base64 *[]byte `json:"base64"`
		}
		dec := json.NewDecoder(bytes.NewReader(text))
		dec.DisallowUnknownFields()
		if err := dec.Decode(&in); err != nil || in.Base64 == nil {
			return nil, errors.New(`must be a string or {"base64": "..."}; encode nested JSON as a string`)
		}
		return *in.Base64, nil
	case len(text) > 0 && text[0] != '[' && string(text) != "null":
		return text, nil
	}
	return nil, errors.New("must be a string")
}

// readFields decodes the fields of an entry from an object, preserving its order, or from an array of pairs.
func readFields(text json.RawMessage) (fields []*millracev1.Field, err error) {
	add := func(name, value json.RawMessage) error {
		f := new(millracev1.Field)
		n, err := readText(name)
		if err != nil {
			return err
		}
		if f.Value, err = readText(value); err != nil {
			return fmt.Errorf("%s %w", name, err)
		}
		f.Name = string(n)
		if !utf8.Valid(n) {
			f.Name, f.RawName = "", n
		}
		fields = append(fields, f)
		return nil
	}
	var pairs [][2]json.RawMessage
	if json.Unmarshal(text, &pairs) == nil && !slices.ContainsFunc(pairs, func(p [2]json.RawMessage) bool { return p[1] == nil }) {
		for _, p := range pairs {
			if err := add(p[0], p[1]); err != nil {
				return nil, err
			}
		}
		return fields, nil
	}
	dec := json.NewDecoder(bytes.NewReader(text))
	if begin, err := dec.Token(); err != nil || begin != json.Delim('{') {
		return nil, errors.New(`must be an object of names and values, or an array of pairs [["name", "value"]]`)
	}
	for dec.More() {
		name, err := dec.Token()
		if err != nil {
			return nil, err
		}
		var value json.RawMessage
		if err := dec.Decode(&value); err != nil {
			return nil, err
		}
		if err := add(jsonbytes.AppendText(nil, name.(string)), value); err != nil {
			return nil, err
		}
	}
	if _, err := dec.Token(); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return fields, nil
}
