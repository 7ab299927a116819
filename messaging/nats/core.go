package nats

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/millrace-io/millrace/messaging"
)

// Core returns a Broker that stores nothing: messages go to the current subscribers, at most once. A denied publish is visible only as
// the connection's last error, so do not share the connection with subscriptions that may fall behind and overwrite that error.
func Core(nc *nats.Conn) *CoreBroker { return &CoreBroker{nc: nc} }

// CoreBroker is NATS without JetStream.
type CoreBroker struct {
	nc *nats.Conn

	confirming sync.RWMutex // shared by calls of confirmed; locked exclusively once the server has denied a subject
}

// Publish implements messaging.Broker. It returns when the server has accepted the messages.
func (b *CoreBroker) Publish(ctx context.Context, msgs ...messaging.Message) error {
	err := checkSubjects(msgs)
	if err != nil {
		return err
	}
	topics := make([]string, len(msgs))
	all := make([]*nats.Msg, len(msgs))
	limit := int(b.nc.MaxPayload()) // 0 before the first connection
	// Check all before sending any, or the caller would publish the earlier ones again.
	for i := range msgs {
		topics[i], all[i] = msgs[i].Topic, toNATS(&msgs[i])
		if len(msgs) > 1 && limit > 0 && all[i].Size()-len(topics[i]) > limit {
			return failure(nats.ErrMaxPayload)
		}
	}
	return b.confirmed(ctx, "Publish", topics, func() error {
		for _, m := range all {
			err := b.nc.PublishMsg(m)
			if err != nil {
				return err
			}
		}
		return nil
	})
}

func failure(err error) error {
	for _, permanent := range []error{nats.ErrBadSubject, nats.ErrMaxPayload, nats.ErrAuthorization, nats.ErrPermissionViolation, nats.ErrConnectionClosed} {
		if errors.Is(err, permanent) {
			return messaging.Permanent(err)
		}
	}
	return err
}

// Subscribe implements messaging.Broker.
func (b *CoreBroker) Subscribe(ctx context.Context, s messaging.Subscription) (messaging.Source, error) {
	l := &listener{incoming: make(chan *nats.Msg, maxWaiting), b: b, s: s}
	err := b.confirmed(ctx, "Subscription", s.Topics, l.subscribe) // no message published after this is missed
	if err != nil {
		_ = l.Close()
		return nil, err
	}
	return l, nil
}

// maxWaiting is the size of a listener's buffer. NATS drops messages when it is full.
const maxWaiting = 64 << 10

// Close implements messaging.Broker.
func (b *CoreBroker) Close() error {
	b.nc.Close()
	return nil
}

// listener receives messages from Core NATS, which has no acknowledgements.
type listener struct {
	b        *CoreBroker
	s        messaging.Subscription
	incoming chan *nats.Msg
	subs     []*nats.Subscription
	n        int
}

func (l *listener) subscribe() error {
	for _, topic := range l.s.Topics {
		sub, err := l.b.nc.ChanQueueSubscribe(topic, l.s.Group, l.incoming) // without a group it is a plain subscription
		if err != nil {
			return err
		}
		l.subs = append(l.subs, sub)
	}
	return nil
}

// Receive implements messaging.Source.
func (l *listener) Receive(ctx context.Context, limit int) (out []*messaging.Delivery, err error) {
	for _, m := range messaging.Gather(ctx, l.incoming, limit) {
		l.n++
		d := &messaging.Delivery{Message: fromNATS(m.Subject, m.Header, m.Data, rand.Text), Receipt: l.n}
		d.ID = cmp.Or(d.ID, rand.Text())
		if d.Time.IsZero() {
			d.Time = time.Now()
		}
		out = append(out, d)
	}
	return out, nil
}

// Ack implements messaging.Source.
func (l *listener) Ack(context.Context, ...*messaging.Delivery) error { return nil }

// Renew implements messaging.Source.
func (l *listener) Renew(context.Context, ...*messaging.Delivery) ([]*messaging.Delivery, error) {
	return nil, nil
}

// Bury implements messaging.Source.
func (l *listener) Bury(ctx context.Context, d *messaging.Delivery, cause error) error {
	return l.b.Publish(ctx, messaging.Letter(d, l.s, cause))
}

// Release implements messaging.Source. It republishes the messages, so other members receive them as new ones.
func (l *listener) Release(ctx context.Context, ds ...*messaging.Delivery) error {
	if l.s.Group == "" {
		return nil
	}
	for _, d := range ds {
		m := d.Message
		m.DedupKey = m.Origin
		if err := l.b.Publish(ctx, m); err != nil {
			return err
		}
	}
	return nil
}

// Close implements messaging.Source.
func (l *listener) Close() (err error) {
	for _, s := range l.subs {
		err = errors.Join(err, s.Unsubscribe())
	}
	return err
}
