package api

import (
	"encoding/json"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"pgregory.net/rapid"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
)

// An entry in a response can be sent back in a request, whatever its names and values are.
func TestFieldsAreReadAsTheyAreWritten(t *testing.T) {
	names := rapid.SampledFrom([]string{"", "a", "b", "ü", "\xff", `"`, "\u2028", "\x00", "base64", "<script>"})
	rapid.Check(t, func(t *rapid.T) {
		entry := &millracev1.NewEntry{}
		for range rapid.IntRange(0, 5).Draw(t, "fields") {
			f := &millracev1.Field{Name: names.Draw(t, "name"), Value: []byte(rapid.OneOf(names, rapid.String()).Draw(t, "value"))}
			if f.Name == "\xff" {
				f.Name, f.RawName = "", []byte(f.Name)
			}
			entry.Fields = append(entry.Fields, f)
		}
		text := appendMessage(nil, entry.ProtoReflect())
		if !json.Valid(text) {
			t.Fatalf("no JSON: %s", text)
		}
		back := &millracev1.NewEntry{}
		if err := readMessage(text, back.ProtoReflect()); err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		if !proto.Equal(entry, back) {
			t.Fatalf("%v became %v by way of %s", entry, back, text)
		}
	})
}

func TestRequestsInJSON(t *testing.T) {
	for _, row := range []struct{ name, text, want string }{
		{"an object", `{"fields": {"b": 1.50, "a": true}}`, `{"fields": {"b": "1.50", "a": "true"}, "idempotency_key": ""}`},
		{"pairs", `{"fields": [["a", "1"], ["a", "2"]]}`, `{"fields": [["a", "1"], ["a", "2"]], "idempotency_key": ""}`},
		{"a name that comes twice in an object", `{"fields": {"a": "1", "a": "2"}}`, `{"fields": [["a", "1"], ["a", "2"]], "idempotency_key": ""}`},
		{"bytes that are a text", `{"fields": {"a": {"base64": "YQ=="}}}`, `{"fields": {"a": "a"}, "idempotency_key": ""}`},
		{"JSON as a value", `{"fields": {"a": {"b": 1}}}`, `{"fields": {"a": "{\"b\":1}"}, "idempotency_key": ""}`},
		{"an array as a value", `{"fields": {"a": [1.50, null]}}`, `{"fields": {"a": "[1.50,null]"}, "idempotency_key": ""}`},
		{"base64 among other members", `{"fields": {"a": {"base64": 1, "b": 2}}}`, `{"fields": {"a": "{\"base64\":1,\"b\":2}"}, "idempotency_key": ""}`},
		{"invalid base64", `{"fields": {"a": {"base64": "?"}}}`, `fields: "a" must be a string, or {"base64": "..."} with valid base64`},
		{"three in a pair", `{"fields": [["a", "1", "2"]]}`, `fields: must be an object of names and values, or an array of pairs [["name", "value"]]`},
		{"a repeated member", `{"fields": {"a": 1}, "fields": {"b": 2}}`, `fields is given more than once, with different values`},
		{"nothing as a value", `{"fields": {"a": null}}`, `{"fields": {"a": "null"}, "idempotency_key": ""}`},
		{"one half of a pair", `{"fields": [["a"]]}`, `fields: must be an object of names and values, or an array of pairs [["name", "value"]]`},
		{"an unknown name", `{"field": {}}`, `unknown field "field": expected one of fields, idempotency_key`},
		{"no object", `[]`, `must be an object`},
		{"half a text", `{"fields": {"a"`, `must be an object`},
	} {
		m := (&millracev1.NewEntry{}).ProtoReflect()
		err := readMessage(json.RawMessage(row.text), m)
		got := string(appendMessage(nil, m))
		if err != nil {
			got = err.Error()
		}
		if got != row.want {
			t.Errorf("%s: %s became %s, want %s", row.name, row.text, got, row.want)
		}
	}
}

// FuzzRequest checks that the parser never panics, and that a parsed body survives a round trip.
func FuzzRequest(f *testing.F) {
	for _, text := range []string{`{"stream": "s", "fields": {"a": "b"}}`, `{"ids": ["1-0"], "count": 3}`, `{"entries": [{"fields": [["a", {"base64": "/w=="}]]}]}`, `{"max_length": 1e3}`} {
		f.Add(text)
	}
	requests := requestTypes()
	f.Fuzz(func(t *testing.T, text string) {
		for _, kind := range requests {
			m := kind.New()
			jsonArguments([]byte(text), m.Descriptor())
			protoArguments([]byte(text), m.Descriptor())
			if readMessage(json.RawMessage(text), m) != nil {
				continue
			}
			written := appendMessage(nil, m)
			again := kind.New()
			if err := readMessage(written, again); err != nil || !proto.Equal(m.Interface(), again.Interface()) {
				t.Errorf("%s: %s is not read as it was written: %v", kind.Descriptor().Name(), written, err)
			}
		}
	})
}

func requestTypes() (kinds []protoreflect.MessageType) {
	protoregistry.GlobalTypes.RangeMessages(func(kind protoreflect.MessageType) bool {
		if name := kind.Descriptor().FullName(); strings.HasPrefix(string(name), "millrace.v1.") && strings.HasSuffix(string(name), "Request") {
			kinds = append(kinds, kind)
		}
		return true
	})
	return kinds
}

func TestSpellingsOfATime(t *testing.T) {
	for _, text := range []string{
		"1798135200000", "2026-12-24T18:00:00Z", "2026-12-24 18:00:00Z", "2026-12-24t18:00z", "2026-12-24 18:00:00.000 UTC",
		"2026-12-24 19:00:00+01", "2026-12-24T19:00:00 01:00", "2026-12-24 19:00:00 +0100 CET", "2026-12-24 12:30:00-05:30",
	} {
		if got, err := readAfter(text); got != "1798135199999-18446744073709551615" {
			t.Errorf("%s: %s, %v", text, got, err)
		}
	}
	for _, text := range []string{"2026-12-24 18:00:00", "2026-12-24", "12/11/2026", "2026-12-24 18:00 EST", "2026-02-30 18:00Z"} {
		if got, err := readAfter(text); err == nil || !strings.Contains(err.Error(), "time zone") {
			t.Errorf("%s: %s, %v", text, got, err)
		}
	}
}

func TestHalfOfACharacterIsRejected(t *testing.T) {
	if fields, err := readFields([]byte(`{"a": "\ud800"}`)); err == nil {
		t.Errorf("stored %v", fields)
	}
}

func TestArgumentsAreCountedWithoutDecoding(t *testing.T) {
	for _, row := range []struct {
		text string
		into proto.Message
		want int
	}{
		{`{"fields": {"a": 1, "b,": "\\\":", "c": [1, {"d": 2}]}}`, &millracev1.AppendRequest{}, 6},
		{`{"stream": "s", "\u0066ields": [["a", 1], ["b", [1, 2, 3]]]}`, &millracev1.AppendRequest{}, 5},
		{`{"entries": [{"fields": {"a": 1}}, {}]}`, &millracev1.AppendBatchRequest{}, 10},
		{`{"channels": ["a", "b"], "patterns": ["c"]}`, &millracev1.SubscribeRequest{}, 3},
	} {
		m := row.into.ProtoReflect()
		if got := jsonArguments([]byte(row.text), m.Descriptor()); got != row.want {
			t.Errorf("%s has %d arguments, want %d", row.text, got, row.want)
		}
		if err := readMessage([]byte(row.text), m); err != nil {
			t.Fatal(err)
		}
		encoded, _ := proto.Marshal(row.into)
		if got := protoArguments(encoded, m.Descriptor()); got != row.want {
			t.Errorf("%s has %d arguments in gRPC, want %d", row.text, got, row.want)
		}
	}
}
