package messaging

import (
	"context"
	"fmt"
	"reflect"
	"time"
)

// Message is what a Producer publishes and a Consumer processes.
type Message struct {
	ID      string // the same on every retry and in every system; Publish sets a random one if it is empty
	Topic   string
	Key     string // messages with the same key keep their order; if empty, the message is unordered
	Value   []byte
	Headers map[string]string
	Time    time.Time // publish time; Publish sets it if it is zero
	Attempt int       // set on delivery, starting at 1
	Shard   int       // set on delivery from a sharded Millrace topic, starting at 0; Publish ignores it

	// Repeated holds all values, in order, of each header that occurs more than once. Headers holds one of them. If a program changes
	// or deletes that value, the others are not published.
	Repeated map[string][]string
	// Origin distinguishes received messages that may share an ID, and is set on delivery only for such messages. It is the DedupKey
	// that the message was published with. For a message from another program it is the message's position in the system, or random if
	// the system has no positions. Publish ignores it.
	Origin string
	// DedupKey distinguishes messages that share an ID: a system drops a message as a duplicate only if both are equal. It is
	// empty on delivery.
	DedupKey string
	// Plain is set on delivery if the message is a stream entry without the field data, such as a job
	// from Node.js or Python. Value is then a JSON object of its fields, as strings. Publish ignores it.
	Plain bool
	// Native is set on delivery from Kafka, to the record. A Publish to Kafka takes from it what the other
	// fields cannot express, such as an empty key that is not null.
	Native any
}

// Handler processes a message. If it returns nil, the message is acknowledged. After an error,
// Classify decides what happens to the message. A Consumer treats a panic as an error that includes
// the stack trace.
type Handler func(ctx context.Context, m Message) error

// Middleware wraps a Handler.
type Middleware func(Handler) Handler

// Chain wraps h in middleware. The first one is the outermost.
func Chain(h Handler, outermostFirst ...Middleware) Handler {
	for i := len(outermostFirst) - 1; i >= 0; i-- {
		h = outermostFirst[i](h)
	}
	return h
}

// JSON returns a Handler for messages whose value is the JSON of a T. A message that can't be decoded becomes a dead letter at once.
//
// If the strings of a Plain message do not decode, the fields whose Go type is not a string are
// parsed as JSON. A []byte gets the stored bytes. Numbers are decoded as by DecodeJSON.
func JSON[T any](f func(ctx context.Context, m Message, v T) error) Handler {
	hasBytes := containsBytes(reflect.TypeFor[T](), map[reflect.Type]bool{})
	return decoding(func(m Message, v *T) error {
		if m.Plain {
			return decodePlain(&m, v, hasBytes)
		}
		return DecodeJSON(m.Value, v)
	}, f)
}

// Typed is like JSON, for another encoding. decode receives a *T.
func Typed[T any](decode func(data []byte, v any) error, f func(ctx context.Context, m Message, v T) error) Handler {
	return decoding(func(m Message, v *T) error { return decode(m.Value, v) }, f)
}

func decoding[T any](decode func(m Message, v *T) error, f func(ctx context.Context, m Message, v T) error) Handler {
	return func(ctx context.Context, m Message) error {
		var v T
		if err := decode(m, &v); err != nil {
			return Permanent(fmt.Errorf("decode the value: %w", err))
		}
		return f(ctx, m, v)
	}
}

// Timeout returns middleware that cancels the handler's context after d. Consumer.Timeout also
// covers a handler that ignores its context.
func Timeout(d time.Duration) Middleware {
	return func(next Handler) Handler {
		return func(ctx context.Context, m Message) error {
			ctx, cancel := context.WithTimeout(ctx, d)
			defer cancel()
			return next(ctx, m)
		}
	}
}

// Forward returns a Handler that publishes each message to another topic. It keeps the ID, so a redelivery adds no duplicate. Messages
// from other programs that share an ID are all published.
func Forward(p *Producer, topic string) Handler {
	return func(ctx context.Context, m Message) error {
		m.Topic, m.Time = topic, time.Time{}
		m.DedupKey = m.Origin
		return p.Publish(ctx, m)
	}
}
