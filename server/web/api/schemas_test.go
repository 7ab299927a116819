package api_test

import (
	"maps"
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// schemas describes messages in the JSON encoding of json.go.
type schemas struct {
	named    map[string]object
	complete bool // all non-optional fields are present, as in responses
}

func ref(name string) object { return object{{"$ref", "#/components/schemas/" + name}} }

// all returns the schemas of all messages, and those of fields and their values.
func (s schemas) all() (all object) {
	s.named["Value"] = object{
		{"description", "A string, or base64 for bytes that are not valid UTF-8. In requests, numbers, booleans, arrays and other objects are stored as JSON text."},
		{"anyOf", []object{{{"type", "string"}}, {
			{"type", "object"}, {"properties", object{{"base64", object{{"type", "string"}, {"contentEncoding", "base64"}}}}},
			{"required", []string{"base64"}}, {"additionalProperties", false},
		}}},
	}
	s.named["Fields"] = object{
		{"description", "The fields of an entry: an object, or an array of pairs if a name is repeated or is not valid UTF-8."},
		{"anyOf", []object{{{"type", "object"}, {"additionalProperties", ref("Value")}}, {
			{"type", "array"}, {"items", object{{"type", "array"}, {"prefixItems", []object{ref("Value"), ref("Value")}}, {"minItems", 2}, {"maxItems", 2}}},
		}}},
	}
	for _, name := range slices.Sorted(maps.Keys(s.named)) {
		all = append(all, member{name, s.named[name]})
	}
	return all
}

// message returns a reference to the schema of a message.
func (s schemas) message(m protoreflect.MessageDescriptor) object {
	name := string(m.Name())
	if s.named[name] == nil {
		s.named[name] = described(m, s.object(fieldsOf(m)))
	}
	return ref(name)
}

// described prepends a declaration's comment to its schema.
func described(d protoreflect.Descriptor, schema object) object {
	if text := commentOf(d); text != "" {
		return append(object{{"description", text}}, schema...)
	}
	return schema
}

func (s schemas) object(fields []protoreflect.FieldDescriptor) object {
	properties := object{}
	var required []protoreflect.Name
	for _, f := range fields {
		properties = append(properties, member{string(f.Name()), described(f, s.field(f))})
		if s.complete && !f.HasPresence() {
			required = append(required, f.Name())
		}
	}
	o := object{{"type", "object"}, {"properties", properties}}
	if required != nil {
		o = append(o, member{"required", required})
	}
	return o
}

func (s schemas) field(f protoreflect.FieldDescriptor) object {
	switch {
	case f.Message() != nil && f.Message().Name() == "Field":
		return ref("Fields")
	case f.IsList():
		return object{{"type", "array"}, {"items", s.one(f)}}
	}
	return s.one(f)
}

// parameter describes a field in a URL. A path holds only one element of a list.
func (s schemas) parameter(f protoreflect.FieldDescriptor, where string) object {
	switch {
	case f.Kind() == protoreflect.BytesKind:
		return object{{"type", "string"}}
	case f.IsList() && where == "path":
		return s.one(f)
	}
	return s.field(f)
}

func (s schemas) one(f protoreflect.FieldDescriptor) object {
	switch f.Kind() {
	case protoreflect.MessageKind:
		return s.message(f.Message())
	case protoreflect.BytesKind:
		return ref("Value")
	case protoreflect.BoolKind:
		return object{{"type", "boolean"}}
	case protoreflect.Int32Kind, protoreflect.Int64Kind:
		return object{{"type", "integer"}, {"format", f.Kind().String()}}
	}
	return object{{"type", "string"}}
}
