package messaging

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"time"
)

// Event is a CloudEvents 1.0 event. In a message its attributes are headers and its data is the value (binary mode), so a program that
// needs only the data reads events and plain JSON in the same way. MarshalJSON and UnmarshalJSON use the structured mode.
type Event struct {
	ID, Source, Type string
	Subject          string // used as the message key
	Time             time.Time
	SchemaVersion    int    // version of this Type's data, from 1; 0 if unset. Raise it when old readers can't read the data
	TraceParent      string // W3C trace context
	ContentType      string // default application/json
	Extensions       map[string]string
	Data             []byte
}

const (
	specVersion      = "1.0"
	jsonType         = "application/json"
	structuredType   = "application/cloudevents+json"
	headerType       = "content-type"
	headerTrace      = "traceparent"
	attributeVersion = "schemaversion"
)

// TraceID returns the trace ID in TraceParent, or "" if there is none.
func (e Event) TraceID() string {
	parts := strings.Split(e.TraceParent, "-")
	if len(parts) < 4 {
		return ""
	}
	return parts[1]
}

func (e Event) check() error {
	for name, value := range map[string]string{"id": e.ID, "source": e.Source, "type": e.Type} {
		if value == "" {
			return fmt.Errorf("the event has no %s", name)
		}
	}
	for name := range e.Extensions {
		if strings.ToLower(name) != name || strings.ContainsFunc(name, func(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') }) {
			return fmt.Errorf("event extension name %q may contain only lowercase letters and digits", name)
		}
	}
	return nil
}

// attributes returns all attributes except the content type and the trace context, which have their own headers.
func (e Event) attributes() map[string]string {
	out := maps.Clone(e.Extensions)
	if out == nil {
		out = map[string]string{}
	}
	out["specversion"], out["id"], out["source"], out["type"] = specVersion, e.ID, e.Source, e.Type
	if e.Subject != "" {
		out["subject"] = e.Subject
	}
	if !e.Time.IsZero() {
		out["time"] = e.Time.UTC().Format(time.RFC3339Nano)
	}
	if e.SchemaVersion != 0 {
		out[attributeVersion] = strconv.Itoa(e.SchemaVersion)
	}
	return out
}

// setAttribute sets an attribute by name.
func (e *Event) setAttribute(name, value string) (err error) {
	switch name {
	case "specversion":
		if value != specVersion {
			err = fmt.Errorf("CloudEvents %s, not %s", value, specVersion)
		}
	case "id":
		e.ID = value
	case "source":
		e.Source = value
	case "type":
		e.Type = value
	case "subject":
		e.Subject = value
	case "time":
		e.Time, err = time.Parse(time.RFC3339, value)
	case attributeVersion:
		e.SchemaVersion, err = strconv.Atoi(value)
	case headerTrace:
		e.TraceParent = value
	case "datacontenttype":
		e.ContentType = value
	default:
		if e.Extensions == nil {
			e.Extensions = map[string]string{}
		}
		e.Extensions[name] = value
	}
	if err != nil {
		return fmt.Errorf("%w: %s: %w", ErrNoEvent, name, err)
	}
	return nil
}

// Message returns the event as a message.
func (e Event) Message(topic string) Message {
	m := Message{ID: e.ID, Topic: topic, Key: e.Subject, Value: e.Data, Time: e.Time, Headers: map[string]string{headerType: e.contentType()}}
	for name, value := range e.attributes() {
		m.Headers["ce-"+name] = value
	}
	if e.TraceParent != "" {
		m.Headers[headerTrace] = e.TraceParent
	}
	return m
}

func (e Event) contentType() string {
	if e.ContentType == "" {
		return jsonType
	}
	return e.ContentType
}

// Event decodes a message as an event, in binary or structured mode. It returns ErrNoEvent if the message is not an event.
func (m Message) Event() (Event, error) {
	if strings.HasPrefix(m.Headers[headerType], structuredType) {
		var e Event
		return e, json.Unmarshal(m.Value, &e)
	}
	e := Event{Data: m.Value, ContentType: m.Headers[headerType], TraceParent: m.Headers[headerTrace]}
	for header, value := range m.Headers {
		name, is := strings.CutPrefix(header, "ce-")
		if !is {
			name, is = strings.CutPrefix(header, "ce_") // the prefix in Kafka
		}
		if is {
			if err := e.setAttribute(name, value); err != nil {
				return Event{}, err
			}
		}
	}
	if err := e.check(); err != nil {
		return Event{}, fmt.Errorf("%w: %w", ErrNoEvent, err)
	}
	return e, nil
}

func isJSON(contentType string) bool {
	kind, _, _ := strings.Cut(contentType, ";")
	return kind == jsonType || strings.HasSuffix(kind, "+json")
}

// MarshalJSON encodes the event in structured mode.
func (e Event) MarshalJSON() ([]byte, error) {
	if err := e.check(); err != nil {
		return nil, err
	}
	out := map[string]any{"datacontenttype": e.contentType()}
	for name, value := range e.attributes() {
		out[name] = value
	}
	if e.SchemaVersion != 0 {
		out[attributeVersion] = e.SchemaVersion
	}
	if e.TraceParent != "" {
		out[headerTrace] = e.TraceParent
	}
	switch {
	case len(e.Data) == 0:
	case isJSON(e.contentType()):
		out["data"] = json.RawMessage(e.Data)
	default:
		out["data_base64"] = e.Data
	}
	return EncodeJSON(out)
}

// UnmarshalJSON decodes an event in structured mode.
func (e *Event) UnmarshalJSON(b []byte) error {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(b, &fields); err != nil {
		return fmt.Errorf("%w: %w", ErrNoEvent, err)
	}
	*e = Event{}
	for name, raw := range fields {
		text := string(raw) // numbers and booleans are used verbatim
		if len(raw) > 0 && raw[0] == '"' {
			if err := json.Unmarshal(raw, &text); err != nil {
				return fmt.Errorf("%w: %s: %w", ErrNoEvent, name, err)
			}
		}
		var err error
		switch name {
		case "data":
			e.Data = raw
		case "data_base64":
			e.Data, err = base64.StdEncoding.DecodeString(text)
		default:
			err = e.setAttribute(name, text)
		}
		if err != nil {
			return errors.Join(ErrNoEvent, err)
		}
	}
	if data, is := fields["data"]; is && !isJSON(e.contentType()) {
		var text string // non-JSON data is encoded as a string
		if json.Unmarshal(data, &text) == nil {
			e.Data = []byte(text)
		}
	}
	if err := e.check(); err != nil {
		return fmt.Errorf("%w: %w", ErrNoEvent, err)
	}
	return nil
}
