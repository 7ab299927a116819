package millrace

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/messaging"
)

// The fields of an entry that are not headers.
const (
	fieldID   = "id"
	fieldKey  = "key"
	fieldData = "data"
)

// Fields returns the stream entry for a message, for programs that add it in their own transaction or script.
func Fields(m *messaging.Message) []any {
	out := make([]any, 0, 6+2*len(m.Headers))
	out = append(out, fieldID, m.ID)
	if m.Key != "" {
		out = append(out, fieldKey, m.Key)
	}
	out = append(out, fieldData, m.Value)
	for name := range m.Headers {
		if isReserved(name, "") {
			continue
		}
		for _, value := range m.HeaderValues(name) {
			out = append(out, name, value)
		}
	}
	if packed := messaging.PackMessage(m, isReserved); packed != "" {
		out = append(out, messaging.HeaderPacked, packed)
	}
	return out
}

// isReserved reports whether a header name collides with a field that is not a header.
func isReserved(name, _ string) bool {
	return name == fieldID || name == fieldKey || name == fieldData || name == messaging.HeaderPacked
}

// entry is a stream entry. Unlike a redis.XMessage, it keeps every value of a repeated field.
type entry struct {
	id         string
	fields     []field // nil if the entry was deleted
	deliveries int64   // number of earlier deliveries
}

type field struct{ name, value string }

// Message converts an entry to a message. go-redis keeps only the last value of a repeated field; a Consumer receives all of them.
func Message(topic string, e *redis.XMessage) messaging.Message {
	read := entry{id: e.ID, deliveries: e.DeliveredCount}
	for _, name := range slices.Sorted(maps.Keys(e.Values)) {
		value, _ := e.Values[name].(string)
		read.fields = append(read.fields, field{name, value})
	}
	return read.message(topic)
}

func (e *entry) message(topic string) messaging.Message {
	m := messaging.Message{Topic: topic, Time: timeOf(e.id), Attempt: int(e.deliveries) + 1}
	id, key, data := e.last(fieldID), e.last(fieldKey), e.last(fieldData)
	if key >= 0 {
		m.Key = e.fields[key].value
	}
	if data < 0 { // written by another program
		var lossless bool
		m.Value, lossless = e.json()
		m.Plain = true
		if !lossless {
			m.SetHeaders(e.without())
		}
	} else {
		if id >= 0 {
			m.ID = e.fields[id].value
		}
		m.Value = []byte(e.fields[data].value)
		if headers := e.without(id, key, data); headers != nil {
			var packed map[string][]string
			packed, m.Origin, _ = messaging.UnpackMessage(headers)
			maps.Copy(headers, packed)
			m.SetHeaders(headers)
		}
	}
	// Entries do not record which program wrote them. An ID that a Producer did not generate may be another program's field, such as
	// an order number, and need not be unique, so Origin is set.
	if m.Origin == "" && !messaging.IsGeneratedID(m.ID) {
		m.Origin = e.origin(topic)
	}
	if m.ID == "" {
		m.ID = topic + "/" + e.id
	}
	return m
}

// origin returns the entry's position, for Message.Origin.
func (e *entry) origin(topic string) string { return e.id + "/" + topic }

// last returns the index of the last field with the given name, or -1.
func (e *entry) last(name string) int {
	for i, f := range slices.Backward(e.fields) {
		if f.name == name {
			return i
		}
	}
	return -1
}

// without returns the values of all fields except those at the given indexes, or nil if none remain.
func (e *entry) without(indexes ...int) (values map[string][]string) {
	for i, f := range e.fields {
		if slices.Contains(indexes, i) {
			continue
		}
		if values == nil {
			values = make(map[string][]string, len(e.fields))
		}
		values[f.name] = append(values[f.name], f.value)
	}
	return values
}

// timeOf returns the time in an entry's ID.
func timeOf(id string) time.Time {
	ms, _, _ := strings.Cut(id, "-")
	n, err := strconv.ParseInt(ms, 10, 64)
	if err != nil {
		return time.Time{}
	}
	return time.UnixMilli(n)
}
