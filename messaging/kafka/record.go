package kafka

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/millrace-io/millrace/messaging"
)

// headerID holds the ID of a message that this package has published. Other programs may use a header of this name for something else.
const headerID = "id"

// headerOtherID holds the ID instead if the message has a header id of its own.
const headerOtherID = "Millrace-ID"

// The header prefixes for CloudEvents attributes in Kafka and in package messaging.
const (
	eventInKafka = "ce_"
	eventPrefix  = "ce-"
)

// record returns a record that shares no memory with the caller, as it can outlast Publish.
func record(m *messaging.Message) *kgo.Record {
	r := &kgo.Record{Topic: m.Topic, Value: bytes.Clone(m.Value), Timestamp: m.Time}
	received, _ := m.Native.(*kgo.Record)
	if m.Key != "" || (received != nil && received.Key != nil && len(received.Key) == 0) {
		r.Key = []byte(m.Key)
	}
	add := func(name, value string) {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: name, Value: []byte(value)})
	}
	if received != nil && hasHeadersOf(m, received) { // with their order, their names and their null values
		r.Headers = slices.Clone(received.Headers)
	} else {
		for name := range m.Headers {
			if isReserved(name) {
				continue
			}
			for _, value := range m.HeaderValues(name) {
				add(inKafka(name), value)
			}
		}
	}
	if _, taken := m.Headers[headerID]; taken {
		add(headerOtherID, m.ID)
	} else {
		add(headerID, m.ID)
	}
	add(messaging.HeaderPacked, messaging.PackMessage(m, func(name, _ string) bool { return ambiguous(m, name) }))
	return r
}

func isReserved(name string) bool { return name == headerOtherID || name == messaging.HeaderPacked }

func headersOf(r *kgo.Record) map[string][]string {
	headers := make(map[string][]string, len(r.Headers))
	for _, h := range r.Headers {
		headers[h.Key] = append(headers[h.Key], string(h.Value))
	}
	return headers
}

// hasHeadersOf reports whether a message has exactly the headers of a record, and none is reserved.
func hasHeadersOf(m *messaging.Message, r *kgo.Record) bool {
	headers := headersOf(r)
	for name, values := range headers {
		if isReserved(name) || !slices.Equal(values, m.HeaderValues(name)) {
			return false
		}
	}
	return len(headers) == len(m.Headers)
}

// inKafka returns the name that a header has in Kafka.
func inKafka(name string) string {
	if attribute, is := strings.CutPrefix(name, eventPrefix); is {
		return eventInKafka + attribute
	}
	return name
}

// ambiguous reports whether a header's name in Kafka collides with another name that this package uses. For example, ce-type is sent
// as ce_type, and so collides if the message also has a header ce_type.
func ambiguous(m *messaging.Message, name string) bool {
	name = inKafka(name)
	_, has := m.Headers[name]
	return name == headerID || isReserved(name) || (has && strings.HasPrefix(name, eventInKafka))
}

func message(r *kgo.Record) messaging.Message {
	headers := headersOf(r)
	packed, origin, ours := messaging.UnpackMessage(headers)
	m := messaging.Message{Topic: r.Topic, Key: string(r.Key), Value: r.Value, Time: r.Timestamp, Attempt: 1, Origin: origin, Native: r}
	if r.Timestamp.UnixMilli() < 0 { // the record has no time
		m.Time = time.Now()
	}
	idHeader := headerID
	if packed[headerID] != nil && headers[headerOtherID] != nil {
		idHeader = headerOtherID
	}
	if !ours {
		m.ID = fmt.Sprintf("%s/%d/%d", r.Topic, r.Partition, r.Offset)
		m.Origin = fmt.Sprintf("%d/%s", r.Timestamp.UnixMilli(), m.ID) // offsets restart when a topic is recreated
	}
	// Version 0.2.0 did not mark the messages that it published.
	if ids := headers[idHeader]; (ours && ids != nil) || (len(ids) == 1 && messaging.IsGeneratedID(ids[0])) {
		m.ID = ids[len(ids)-1]
		delete(headers, idHeader)
	}
	for name, values := range headers {
		attribute, is := strings.CutPrefix(name, eventInKafka)
		if ours && is && packed[name] == nil {
			delete(headers, name)
			headers[eventPrefix+attribute] = values
		}
	}
	maps.Copy(headers, packed)
	m.SetHeaders(headers)
	return m
}
