package rabbitmq

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"fmt"
	"maps"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/millrace-io/millrace/messaging"
)

// The AMQP headers that carry a message's key, ID and delivery count, rather than an entry of Message.Headers.
const (
	headerKey      = "key"
	headerID       = "Millrace-ID"      // an ID that is too long for the field MessageId
	headerCount    = "x-delivery-count" // set by quorum queues
	headerAcquired = "x-acquired-count" // like headerCount, from RabbitMQ 4 on
)

// maxName is the protocol's length limit for a header name and for an ID.
const maxName = 255

// mustPack reports whether the server can't carry a header, or would interpret it.
func mustPack(name, _ string) bool {
	switch name {
	case headerKey, headerID, messaging.HeaderPacked, headerCount, headerAcquired, "x-death", "CC", "BCC":
		return true
	}
	return len(name) > maxName
}

// properties returns the content properties of an AMQP message, keyed by the names of the headers that carry them through other
// systems.
func properties(p *amqp.Publishing) map[string]*string {
	return map[string]*string{
		"amqp-content-type": &p.ContentType, "amqp-content-encoding": &p.ContentEncoding, "amqp-correlation-id": &p.CorrelationId,
		"amqp-reply-to": &p.ReplyTo, "amqp-type": &p.Type, "amqp-app-id": &p.AppId,
	}
}

// headerRoutingKey carries the routing key of another program. A fanout exchange ignores it, but consumers may read it.
const headerRoutingKey = "amqp-routing-key"

func publishing(m *messaging.Message) amqp.Publishing {
	packed := messaging.PackMessage(m, func(name, value string) bool { return mustPack(name, value) || len(m.HeaderValues(name)) > 1 })
	headers := amqp.Table{messaging.HeaderPacked: packed}
	for name, value := range m.Headers {
		if !mustPack(name, value) {
			headers[name] = value
		}
	}
	if m.Key != "" {
		headers[headerKey] = m.Key
	}
	p := amqp.Publishing{Headers: headers, DeliveryMode: amqp.Persistent, MessageId: m.ID, Timestamp: m.Time, Body: m.Value}
	if len(m.ID) > maxName {
		p.MessageId, headers[headerID] = "", m.ID
	}
	for name, property := range properties(&p) {
		*property = short(m.Headers[name])
	}
	return p
}

// short returns value if it fits into a property, and "" otherwise. The header carries the value in either case.
func short(value string) string {
	if len(value) > maxName {
		return ""
	}
	return value
}

// message decodes a delivery. Nothing identifies a message from another program, not even its ID, which that program may reuse. Such a
// message therefore gets a new Origin on each delivery, and a new ID if it has none.
func message(topic string, d *amqp.Delivery) messaging.Message {
	headers := make(map[string][]string, len(d.Headers))
	for name, value := range d.Headers {
		headers[name] = []string{text(value)}
	}
	packed, origin, ours := messaging.UnpackMessage(headers)
	m := messaging.Message{ID: d.MessageId, Topic: topic, Key: text(d.Headers[headerKey]), Value: d.Body, Time: d.Timestamp, Attempt: 1, Origin: origin}
	if n, is := d.Headers[headerCount].(int64); is {
		m.Attempt += int(n)
	}
	delete(headers, headerCount)
	delete(headers, headerAcquired)
	if ours {
		m.ID = cmp.Or(m.ID, text(d.Headers[headerID]))
		delete(headers, headerID)
		delete(headers, headerKey)
	} else {
		m.Origin = rand.Text()
		for name, value := range propertyHeaders(d) {
			headers[name] = append(headers[name], value)
		}
	}
	if m.Time.IsZero() {
		m.Time = time.Now()
	}
	if m.ID == "" {
		m.ID = rand.Text()
	}
	maps.Copy(headers, packed)
	m.SetHeaders(headers)
	return m
}

// propertyHeaders returns the non-empty properties of a delivery, including its routing key.
func propertyHeaders(d *amqp.Delivery) map[string]string {
	all := properties(&amqp.Publishing{
		ContentType: d.ContentType, ContentEncoding: d.ContentEncoding, CorrelationId: d.CorrelationId, ReplyTo: d.ReplyTo, Type: d.Type, AppId: d.AppId,
	})
	all[headerRoutingKey] = &d.RoutingKey
	headers := map[string]string{}
	for name, value := range all {
		if *value != "" {
			headers[name] = *value
		}
	}
	return headers
}

// text formats a header value as a string. Other programs also use numbers, times and lists.
func text(value any) string {
	switch v := value.(type) {
	case nil:
		return ""
	case string:
		return v
	case []byte:
		return string(v)
	case time.Time:
		return v.UTC().Format(time.RFC3339)
	case amqp.Table, []any:
		out, err := messaging.EncodeJSON(v)
		if err != nil || bytes.Contains(out, []byte(`\ufffd`)) { // JSON has no NaN, and replaces bytes that are not UTF-8
			return fmt.Sprintf("%#v", v)
		}
		return string(out)
	default:
		return fmt.Sprint(v)
	}
}
