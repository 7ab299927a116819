package millrace

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/messaging"
)

// PubSub returns a Broker that uses PUBLISH and SUBSCRIBE. Messages are not stored: they go to the current subscribers, at most
// once. There are no groups.
func PubSub(c redis.UniversalClient) messaging.Broker { return &channels{New(c)} }

type channels struct{ *Broker }

// wire is the JSON form of a published message.
type wire struct {
	ID      string            `json:"id"`
	Key     string            `json:"key,omitempty"`
	Time    time.Time         `json:"time"`
	Headers map[string]string `json:"headers,omitempty"`
	Data    []byte            `json:"data"`
	Packed  string            `json:"packed,omitempty"` // repeated headers and the DedupKey, as in messaging.HeaderPacked
}

// isText reports whether the ID, key and headers of a message are valid UTF-8. JSON would replace invalid bytes.
func isText(m *messaging.Message) bool {
	for name, value := range m.Headers {
		if !utf8.ValidString(name) || !utf8.ValidString(value) {
			return false
		}
	}
	return utf8.ValidString(m.ID) && utf8.ValidString(m.Key)
}

// Publish implements messaging.Broker.
func (c *channels) Publish(ctx context.Context, msgs ...messaging.Message) error {
	for i := range msgs {
		if !isText(&msgs[i]) {
			return messaging.Permanent(errors.New("in channels the ID, key and headers of a message must be UTF-8"))
		}
	}
	_, err := c.client.Pipelined(ctx, func(p redis.Pipeliner) error {
		for _, m := range msgs {
			packed := messaging.PackMessage(&m, func(name, _ string) bool { return len(m.HeaderValues(name)) > 1 })
			text, err := messaging.EncodeJSON(wire{m.ID, m.Key, m.Time, m.Headers, m.Value, packed})
			if err != nil {
				return messaging.Permanent(err)
			}
			p.Publish(ctx, m.Topic, text)
		}
		return nil
	})
	return c.Failure(err)
}

// Subscribe implements messaging.Broker.
func (c *channels) Subscribe(ctx context.Context, s messaging.Subscription) (messaging.Source, error) {
	sub := c.client.Subscribe(ctx, s.Topics...)
	if _, err := sub.Receive(ctx); err != nil {
		_ = sub.Close()
		return nil, c.Failure(err)
	}
	return &subscriber{listener: listener{Broker: c.Broker}, sub: sub, incoming: sub.Channel()}, nil
}

// subscriber receives the messages of Pub/Sub channels. It acknowledges nothing.
type subscriber struct {
	listener
	sub      *redis.PubSub
	incoming <-chan *redis.Message
	n        int
}

// Receive implements messaging.Source.
func (s *subscriber) Receive(ctx context.Context, limit int) (out []*messaging.Delivery, err error) {
	for _, m := range messaging.Gather(ctx, s.incoming, limit) {
		s.n++
		out = append(out, &messaging.Delivery{Message: published(m), Receipt: strconv.Itoa(s.n)})
	}
	return out, nil
}

// published decodes a Pub/Sub message. The payload of another program becomes the message's value.
func published(m *redis.Message) messaging.Message {
	w, ours := parseWire(m.Payload)
	if !ours {
		return messaging.Message{ID: rand.Text(), Topic: m.Channel, Value: []byte(m.Payload), Time: time.Now(), Attempt: 1}
	}
	out := messaging.Message{ID: w.ID, Topic: m.Channel, Key: w.Key, Value: w.Data, Headers: w.Headers, Time: w.Time, Attempt: 1}
	out.Repeated, out.Origin, _ = messaging.UnpackMessage(map[string][]string{messaging.HeaderPacked: {w.Packed}})
	if len(out.Repeated) == 0 {
		out.Repeated = nil
	}
	return out
}

// parseWire decodes a payload, and reports whether this package published it. Another program's JSON may have an id too, but has other
// members.
func parseWire(payload string) (w wire, ours bool) {
	var members map[string]json.RawMessage
	if json.Unmarshal([]byte(payload), &members) != nil || members["time"] == nil || members["data"] == nil {
		return w, false
	}
	for _, name := range []string{"id", "key", "time", "headers", "data", "packed"} {
		delete(members, name)
	}
	err := json.Unmarshal([]byte(payload), &w)
	return w, err == nil && len(members) == 0 && w.ID != ""
}

// Close implements messaging.Source.
func (s *subscriber) Close() error { return s.sub.Close() }
