package rabbitmq

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/millrace-io/millrace/messaging"
)

// Broker is a RabbitMQ server.
type Broker struct {
	url     string
	config  amqp.Config
	timeout time.Duration // handshake timeout

	publishLock chan struct{} // held (full) while a Publish uses the fields below
	link        *link
	returned    chan amqp.Return
	closed      chan *amqp.Error // receives the reason why the AMQP channel was closed, and is then closed by the client
	declared    map[string]bool
}

// Open returns a Broker for the server at url, such as "amqp://guest:guest@127.0.0.1:5672/". It connects lazily.
func Open(url string, c amqp.Config) (*Broker, error) {
	uri, err := amqp.ParseURI(url)
	if err != nil {
		return nil, err
	}
	c.Recovery = nil // no automatic recovery: package messaging reconnects, and must see each disconnect
	timeout := cmp.Or(time.Duration(uri.ConnectionTimeout)*time.Millisecond, handshakeTimeout)
	return &Broker{url: url, config: c, timeout: timeout, publishLock: make(chan struct{}, 1)}, nil
}

// failure marks errors that an operator must fix as permanent.
func failure(err error) error {
	if e := new(amqp.Error); errors.As(err, &e) {
		switch e.Code {
		case amqp.AccessRefused, amqp.NotAllowed, amqp.PreconditionFailed, amqp.NotImplemented:
			return messaging.Permanent(err)
		}
	}
	return err
}

// open connects for publishing, unless the current connection still works.
func (b *Broker) open(ctx context.Context) error {
	if b.link != nil {
		if !b.link.channel.IsClosed() {
			return nil
		}
		_ = b.link.socket.Close()
	}
	l, err := b.connect(ctx)
	if err != nil {
		return err
	}
	defer l.closeOnCancel(ctx)()
	returned := l.channel.NotifyReturn(make(chan amqp.Return, maxReturned))
	if err := l.channel.Confirm(false); err != nil {
		return errors.Join(failure(err), l.socket.Close())
	}
	b.closed = l.channel.NotifyClose(make(chan *amqp.Error, 1))
	b.link, b.returned, b.declared = l, returned, map[string]bool{}
	return nil
}

// maxReturned is how many messages Publish sends at a time, because the server may return each of them.
const maxReturned = 1000

// Publish implements messaging.Broker. It returns once the queues of all groups have the messages. It fails if there is no group.
func (b *Broker) Publish(ctx context.Context, msgs ...messaging.Message) error {
	select {
	case b.publishLock <- struct{}{}:
		defer func() { <-b.publishLock }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if err := b.open(ctx); err != nil {
		return err
	}
	defer b.link.closeOnCancel(ctx)()
	stored := make([]bool, len(msgs))
	for at := 0; at < len(msgs); at += maxReturned {
		end := min(len(msgs), at+maxReturned)
		err := b.publish(ctx, msgs[at:end], stored[at:end])
		if err != nil && slices.Contains(stored, true) {
			return &messaging.PartialError{Broker: b, Stored: stored, Err: err}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// publish sets stored[i] if the queues have confirmed message i.
func (b *Broker) publish(ctx context.Context, msgs []messaging.Message, stored []bool) error {
	all := make([]amqp.Publishing, len(msgs))
	for i := range msgs { // check all before sending any, or the caller would publish the earlier ones again
		all[i] = publishing(&msgs[i])
		err := checkHeaderSize(&all[i], b.link.Config.FrameSize)
		if err != nil {
			return err
		}
	}
	confirms := make([]*amqp.DeferredConfirmation, len(msgs))
	for i := range msgs {
		topic := msgs[i].Topic
		if !b.declared[topic] {
			if err := declare(b.link.channel, topic); err != nil {
				return err
			}
			b.declared[topic] = true
		}
		var err error
		confirms[i], err = b.link.channel.PublishWithDeferredConfirmWithContext(ctx, topic, short(msgs[i].Headers[headerRoutingKey]), true, false, all[i])
		if err != nil {
			return b.cause(ctx, err)
		}
	}
	for i, c := range confirms {
		var err error
		if stored[i], err = c.WaitContext(ctx); err != nil {
			clear(stored)
			return err
		}
	}
	select { // an unroutable message is returned before it is confirmed
	case r, open := <-b.returned:
		if open {
			clear(stored)
			for len(b.returned) > 0 {
				<-b.returned
			}
			return fmt.Errorf("no group has subscribed to %s: %s", r.Exchange, r.ReplyText)
		}
	default:
	}
	if slices.Contains(stored, false) {
		return b.cause(ctx, errors.New("the server did not accept the message"))
	}
	return nil
}

// cause returns the server's reason for closing the channel, if any, and otherwise err. The server closes the channel to reject an
// oversized message or a user without permission; the client's calls then report only a closed channel, or a negative confirmation.
func (b *Broker) cause(ctx context.Context, err error) error {
	if !b.link.channel.IsClosed() {
		return failure(err)
	}
	select {
	case reason := <-b.closed:
		if reason != nil {
			return failure(reason)
		}
	case <-ctx.Done():
	}
	return failure(err)
}

// Close implements messaging.Broker.
func (b *Broker) Close() error {
	b.publishLock <- struct{}{}
	defer func() { <-b.publishLock }()
	return b.link.end()
}
