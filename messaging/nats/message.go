package nats

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/millrace-io/millrace/messaging"
)

// The headers in NATS that are not headers of a message.
const (
	headerID   = "Millrace-ID"
	headerOnce = nats.MsgIdHdr // JetStream drops a second message with it. Other programs have the ID there
	headerKey  = "Millrace-Key"
	headerTime = "Millrace-Time"
)

// maxSubject leaves room for the rest of a control line, which servers limit to 4096 bytes by default. A server answers a longer
// line with an error on which the client closes the connection for good.
const maxSubject = 4000

// checkSubjects rejects the topics that the client would send, but a server would not deliver, such as "orders." with its empty token.
func checkSubjects(msgs []messaging.Message) error {
	for i := range msgs {
		topic := msgs[i].Topic
		if len(topic) > maxSubject || strings.Contains("."+topic+".", "..") {
			return messaging.Permanent(fmt.Errorf("%w: %.100q", nats.ErrBadSubject, topic))
		}
	}
	return nil
}

func toNATS(m *messaging.Message) *nats.Msg {
	out := &nats.Msg{Subject: m.Topic, Data: m.Value, Header: nats.Header{}}
	for name := range m.Headers {
		values := m.HeaderValues(name)
		if !slices.ContainsFunc(values, func(value string) bool { return mustPack(name, value) }) {
			out.Header[name] = values
		}
	}
	out.Header[headerID] = []string{escape(m.ID)}
	// JetStream looks for duplicates in all subjects of a stream. A message with the same ID in another topic is none.
	out.Header[headerOnce] = []string{escape(m.Identity()) + " " + m.Topic}
	out.Header[headerTime] = []string{m.Time.UTC().Format(time.RFC3339Nano)}
	out.Header[messaging.HeaderPacked] = []string{messaging.PackMessage(m, mustPack)}
	if m.Key != "" {
		out.Header[headerKey] = []string{escape(m.Key)}
	}
	return out
}

// nameLetters are the characters that the name of a header may have. The client silently drops
// headers with others.
const nameLetters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789!#$%&'*+-.^_`|~"

// mustPack reports whether NATS can't carry a header, or gives it a meaning.
func mustPack(name, value string) bool {
	return name == "" || strings.Trim(name, nameLetters) != "" || changes(value) ||
		strings.HasPrefix(name, "Nats-") || strings.HasPrefix(name, "Millrace-") || name == "Status"
}

// changes reports whether the client would change a value.
func changes(value string) bool {
	return strings.ContainsAny(value, "\r\n") || strings.Trim(value, " \t") != value
}

// escape returns an ID or a key in a form that NATS can carry. Most stay as they are.
func escape(s string) string {
	if changes(s) || strings.Contains(s, "%") {
		return url.PathEscape(s)
	}
	return s
}

// fromNATS reads a message. A message of another program may have no ID and no time, and gets position as its Origin.
func fromNATS(topic string, header nats.Header, data []byte, position func() string) messaging.Message {
	headers := make(map[string][]string, len(header))
	maps.Copy(headers, header)
	packed, origin, ours := messaging.UnpackMessage(headers)
	m := messaging.Message{ID: cmp.Or(header.Get(headerID), header.Get(headerOnce)), Topic: topic, Key: header.Get(headerKey), Value: data, Attempt: 1, Origin: origin}
	m.Time, _ = time.Parse(time.RFC3339Nano, header.Get(headerTime)) // the zero time if it is missing
	if ours {
		m.ID, _ = url.PathUnescape(m.ID)
		m.Key, _ = url.PathUnescape(m.Key)
	} else {
		m.Origin = position()
	}
	for _, name := range []string{headerID, headerOnce, headerKey, headerTime} {
		delete(headers, name)
	}
	maps.Copy(headers, packed)
	m.SetHeaders(headers)
	for name, values := range m.Repeated {
		m.Headers[name] = values[0] // as in the NATS clients
	}
	return m
}
