package api

import (
	"bytes"
	"encoding/json"
	"iter"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// A request of many tiny elements needs far more memory than its size suggests. So the elements of a
// large request are counted before it is decoded, without allocating. The unit is a command's argument.
// Decoding reports malformed input.

const (
	// argumentMemory is the memory that decoding an argument and running its command take.
	argumentMemory = 256
	// An entry's field counts as two arguments, and another message in a list as four besides its content.
	fieldArguments   = 2
	messageArguments = 4
)

// reserveArguments reserves the memory for the arguments of a request, and returns its size.
func reserveArguments(node Node, arguments int) (held int, _ error) {
	if limit := node.MaxRequestSize(); arguments > limit/argumentOverhead {
		return 0, &tooLarge{limit}
	}
	held = arguments * argumentMemory
	if held <= smallBody {
		return 0, nil
	}
	if !node.Reserve(held) {
		return 0, errNoMemory
	}
	return held, nil
}

// protoArguments counts the arguments in an encoded message.
func protoArguments(b []byte, d protoreflect.MessageDescriptor) (n int) {
	fields := d.Fields()
	for len(b) > 0 {
		number, kind, tag := protowire.ConsumeTag(b)
		if tag < 0 {
			break
		}
		size := protowire.ConsumeFieldValue(number, kind, b[tag:])
		if size < 0 {
			break
		}
		value := b[tag : tag+size]
		b = b[tag+size:]
		switch f := fields.ByNumber(number); {
		case f == nil || kind != protowire.BytesType:
		case f.Message() == fieldOf:
			n += fieldArguments
		case f.Message() != nil:
			content, _ := protowire.ConsumeBytes(value)
			n += messageArguments + protoArguments(content, f.Message())
		default:
			n++
		}
	}
	return n
}

// jsonArguments counts the arguments in a JSON object, which readMessage would decode.
func jsonArguments(text []byte, d protoreflect.MessageDescriptor) (n int) {
	var f protoreflect.FieldDescriptor
	for i, part := range jsonParts(text) {
		if i%2 == 0 {
			f = d.Fields().ByName(memberName(part))
		} else if f != nil {
			n += max(1, jsonValueArguments(part, f))
		}
		if f == nil {
			break // decoding fails here
		}
	}
	return n
}

func memberName(text []byte) protoreflect.Name {
	if !bytes.Contains(text, []byte(`\`)) {
		return protoreflect.Name(bytes.Trim(text, `"`))
	}
	var name protoreflect.Name
	_ = json.Unmarshal(text, &name) // no field has an empty name
	return name
}

// jsonValueArguments counts the arguments in a field's value. JSON that is stored as text is one.
func jsonValueArguments(text []byte, f protoreflect.FieldDescriptor) (n int) {
	if !f.IsList() {
		if f.Message() == nil {
			return 1
		}
		return jsonArguments(text, f.Message())
	}
	for _, element := range jsonParts(text) {
		switch {
		case f.Message() == fieldOf && text[0] == '[': // a pair, if it is valid
			parts := 0
			for range jsonParts(element) {
				parts++
			}
			n += max(parts, fieldArguments)
		case f.Message() != nil && f.Message() != fieldOf:
			n += messageArguments + jsonArguments(element, f.Message())
		default:
			n++
		}
	}
	return n
}

// jsonParts yields the elements of an array, or the names and values of an object, with their indexes.
// It yields nothing for another value. text must be valid JSON without surrounding space.
func jsonParts(text []byte) iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		if len(text) == 0 || (text[0] != '[' && text[0] != '{') {
			return
		}
		index, start, depth, quoted := 0, 1, 0, false
		for i := 1; i < len(text); i++ {
			switch c := text[i]; {
			case c == '\\':
				i++
			case c == '"':
				quoted = !quoted
			case quoted:
			case c == '[', c == '{':
				depth++
			case depth > 0:
				if c == ']' || c == '}' {
					depth--
				}
			case c == ',', c == ':', c == ']', c == '}':
				part := bytes.TrimSpace(text[start:i])
				if len(part) == 0 || !yield(index, part) {
					return
				}
				index, start = index+1, i+1
			}
		}
	}
}
