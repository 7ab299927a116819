package nats

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/millrace-io/millrace/messaging"
)

// member is a member of a consumer group. All members share one durable JetStream consumer.
type member struct {
	b        *StreamBroker
	stream   jetstream.Stream
	s        messaging.Subscription
	consumer jetstream.Consumer

	mu   sync.Mutex
	held map[receipt]*held
}

// receipt identifies a message. Sequence numbers restart when a stream is recreated.
type receipt struct {
	sequence uint64
	stored   int64 // the Unix time in nanoseconds
}

// held is a message that this member holds until its lease expires. The lease begins when the server sends the message, and the server
// does not report a redelivery to another member. As a safety margin, this package treats the lease as expired after three quarters of
// its duration.
type held struct {
	jetstream.Msg
	until time.Time
}

// Receive implements messaging.Source.
func (m *member) Receive(ctx context.Context, limit int) ([]*messaging.Delivery, error) {
	out, err := m.track(m.consumer.FetchNoWait(limit))
	if len(out) == 0 && err == nil {
		out, err = m.track(m.consumer.Fetch(1, jetstream.FetchMaxWait(time.Second)))
	}
	if errors.Is(err, jetstream.ErrConsumerNotFound) || errors.Is(err, jetstream.ErrConsumerDeleted) || errors.Is(err, nats.ErrNoResponders) {
		if err := m.join(ctx); err != nil {
			return out, err
		}
		return out, fmt.Errorf("the consumer group was deleted and is being recreated: %s", err)
	}
	return out, err
}

func (m *member) track(batch jetstream.MessageBatch, err error) (out []*messaging.Delivery, _ error) {
	if err != nil {
		return nil, err
	}
	for msg := range batch.Messages() {
		about, err := msg.Metadata()
		if err != nil {
			return out, err
		}
		r := receipt{about.Sequence.Stream, about.Timestamp.UnixNano()}
		position := func() string {
			return fmt.Sprintf("%d/%s/%d", r.stored, about.Stream, r.sequence)
		}
		d := &messaging.Delivery{Message: fromNATS(msg.Subject(), msg.Headers(), msg.Data(), position), Receipt: r}
		d.Attempt = int(about.NumDelivered)
		if d.ID == "" { // published by another program
			d.ID = fmt.Sprintf("%s/%d", about.Stream, about.Sequence.Stream)
		}
		if d.Time.IsZero() {
			d.Time = about.Timestamp
		}
		m.mu.Lock()
		m.held[r] = &held{msg, time.Now().Add(m.s.Lease * 3 / 4)}
		m.mu.Unlock()
		out = append(out, d)
	}
	if err := batch.Error(); err != nil && !errors.Is(err, nats.ErrTimeout) {
		return out, err
	}
	return out, nil
}

// each calls f for the messages that this member holds. If done is set, it then forgets them.
func (m *member) each(ds []*messaging.Delivery, done bool, f func(*held) error) (err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, d := range ds {
		r := d.Receipt.(receipt)
		h := m.held[r]
		if h == nil {
			continue
		}
		err = errors.Join(err, f(h))
		if err == nil && done {
			delete(m.held, r)
		}
	}
	return err
}

// Ack implements messaging.Source.
func (m *member) Ack(_ context.Context, ds ...*messaging.Delivery) error {
	return m.each(ds, true, func(h *held) error { return h.Ack() })
}

// Renew implements messaging.Source. JetStream does not report which member holds a message, so messages whose leases have expired
// count as lost.
func (m *member) Renew(_ context.Context, ds ...*messaging.Delivery) (lost []*messaging.Delivery, err error) {
	now := time.Now()
	err = m.each(ds, false, func(h *held) error {
		if now.After(h.until) {
			return nil
		}
		h.until = now.Add(m.s.Lease * 3 / 4)
		return h.InProgress()
	})
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, d := range ds {
		if h := m.held[d.Receipt.(receipt)]; h == nil || now.After(h.until) {
			lost = append(lost, d)
		}
	}
	return lost, err
}

// Release implements messaging.Source. It uses up an attempt.
func (m *member) Release(_ context.Context, ds ...*messaging.Delivery) error {
	return m.each(ds, true, func(h *held) error { return h.Nak() })
}

// Bury implements messaging.Source.
func (m *member) Bury(ctx context.Context, d *messaging.Delivery, cause error) error {
	deadLetter := messaging.Letter(d, m.s, cause)
	deadLetter.ID += fmt.Sprintf(".%d", d.Receipt.(receipt).sequence) // two messages may have the same ID, and JetStream would drop the second dead letter
	if err := m.b.Publish(ctx, deadLetter); err != nil {
		return err
	}
	return m.Ack(ctx, d)
}

// Close implements messaging.Source.
func (m *member) Close() error { return nil }
