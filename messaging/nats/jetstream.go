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

// JetStream returns a Broker on a stream, which is created if it does not exist. An existing stream is not changed. Its subjects must
// include all topics and their dead-letter topics. The connection should use nats.MaxReconnects(-1), or it eventually stops
// reconnecting.
func JetStream(nc *nats.Conn, stream jetstream.StreamConfig) (*StreamBroker, error) {
	js, err := jetstream.New(nc, jetstream.WithPublishAsyncTimeout(ackWithin))
	if err != nil {
		return nil, err
	}
	return &StreamBroker{core: Core(nc), js: js, config: stream}, nil
}

// ackWithin is how long the client waits for an acknowledgement. A denied publish gets none. Without a timeout it would stay pending,
// and 4000 pending publishes block all further ones.
const ackWithin = 10 * time.Second

// StreamBroker is NATS with JetStream.
type StreamBroker struct {
	core   *CoreBroker
	js     jetstream.JetStream
	config jetstream.StreamConfig

	mu     sync.Mutex
	stream jetstream.Stream
}

func (b *StreamBroker) open(ctx context.Context) (jetstream.Stream, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.stream != nil {
		return b.stream, nil
	}
	s, err := b.js.Stream(ctx, b.config.Name)
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		s, err = b.js.CreateStream(ctx, b.config)
	}
	if errors.Is(err, jetstream.ErrStreamNameAlreadyInUse) { // another program created it concurrently
		s, err = b.js.Stream(ctx, b.config.Name)
	}
	if err != nil {
		return nil, streamFailure(err)
	}
	b.stream = s
	return s, nil
}

// JetStream error codes for which the client has no constants.
const (
	codeAccountFull        jetstream.ErrorCode = 10002
	codeDuplicateInProcess jetstream.ErrorCode = 10158 // the first publish with this ID is not stored yet
)

// streamFailure marks errors that a retry would not fix as permanent.
func streamFailure(err error) error {
	api := new(jetstream.APIError)
	switch {
	case !errors.As(err, &api):
		return failure(err)
	case api.ErrorCode == codeAccountFull, api.ErrorCode == codeDuplicateInProcess, api.Code == 408, api.Code == 429:
		return err
	case api.Code >= 400 && api.Code < 500:
		return messaging.Permanent(err)
	}
	return err
}

// Publish implements messaging.Broker. It returns once the stream has stored all messages.
func (b *StreamBroker) Publish(ctx context.Context, msgs ...messaging.Message) error {
	if err := checkSubjects(msgs); err != nil {
		return err
	}
	if _, err := b.open(ctx); err != nil {
		return err
	}
	acks := make([]jetstream.PubAckFuture, len(msgs))
	for i := range msgs {
		var err error
		if acks[i], err = b.js.PublishMsgAsync(toNATS(&msgs[i])); err != nil {
			return streamFailure(err)
		}
	}
	for _, a := range acks {
		select {
		case <-a.Ok():
		case err := <-a.Err():
			if errors.Is(err, jetstream.ErrNoStreamResponse) {
				err = fmt.Errorf("no stream matches subject %s: %w", a.Msg().Subject, err)
			}
			if errors.Is(err, jetstream.ErrAsyncPublishTimeout) {
				return b.unacknowledged(a.Msg().Subject, err)
			}
			return streamFailure(err)
		case <-ctx.Done():
			return b.unacknowledged(a.Msg().Subject, context.Cause(ctx))
		}
	}
	return nil
}

// unacknowledged explains why a publish got no reply. A denial is visible only as the connection's last error. That error may be from
// an earlier attempt, so the result is not marked permanent.
func (b *StreamBroker) unacknowledged(subject string, cause error) error {
	last := b.core.nc.LastError()
	if denies(last, "Publish", []string{subject}) {
		return fmt.Errorf("no acknowledgment from JetStream (last connection error: %s): %w", last, cause)
	}
	return fmt.Errorf("no acknowledgment from JetStream for %s: %w", subject, cause)
}

// Subscribe implements messaging.Broker.
func (b *StreamBroker) Subscribe(ctx context.Context, s messaging.Subscription) (messaging.Source, error) {
	stream, err := b.open(ctx)
	if err != nil {
		return nil, err
	}
	if s.Group == "" {
		return b.core.Subscribe(ctx, s)
	}
	m := &member{b: b, stream: stream, s: s, held: map[receipt]*held{}}
	if err := m.join(ctx); err != nil {
		return nil, err
	}
	return m, nil
}

// Close implements messaging.Broker.
func (b *StreamBroker) Close() error { return b.core.Close() }
