package rabbitmq

import (
	"crypto/sha256"
	"fmt"
	"maps"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/millrace-io/millrace/messaging"
)

// arrival is a received message, and the receipt for it. The server identifies a delivery only by its number on a channel. IDs
// can't replace that: other programs publish messages without an ID, or several with the same.
type arrival struct {
	amqp.Delivery
	channel *amqp.Channel
	topic   string
	id      string            // the ID of the message
	print   [sha256.Size]byte // hash of the whole message, as its handler may change the message
}

func newArrival(d amqp.Delivery, channel *amqp.Channel, topic string) *arrival {
	headers := maps.Clone(d.Headers)
	delete(headers, headerCount)
	delete(headers, headerTaken)
	about := fmt.Sprintf("%q %q %d %v %q ", topic, d.MessageId, d.Timestamp.Unix(), headers, propertyHeaders(&d))
	return &arrival{Delivery: d, channel: channel, topic: topic, print: sha256.Sum256(append([]byte(about), d.Body...))}
}

// take notes that this member holds a message. If it held the message on an earlier connection, the handler may still run: then
// its receipt becomes valid again. Equal messages can be exchanged for each other.
func (m *member) take(a *arrival) *messaging.Delivery {
	d := &messaging.Delivery{Message: message(a.topic, &a.Delivery), Receipt: a}
	if m.s.Group == "" {
		return d
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if former := m.former(a); former != nil {
		a.id = former.id
		*former = *a
		d.ID, d.Receipt = a.id, former
		return d
	}
	a.id = d.ID
	m.held[a] = true
	return d
}

// former returns the receipt that this member has for a message from an earlier connection, nil if there is none.
func (m *member) former(a *arrival) *arrival {
	if a.Redelivered {
		for former := range m.held {
			if former.print == a.print && former.channel != a.channel {
				return former
			}
		}
	}
	return nil
}
