package systems

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/internal/subjects"
	"github.com/millrace-io/millrace/messaging/nats"
)

// jetStream wraps a JetStream broker, and rejects mistakes in a route's subjects that the server would silently accept.
type jetStream struct {
	*nats.StreamBroker
	js   jetstream.JetStream
	name string // stream name

	refuses atomic.Bool  // the stream rejects new messages while it is full
	checked atomic.Int64 // the Unix time at which refuses was read
}

// maxBatch implements Connection.MaxBatch. A full stream can have space again within a batch, so it gets one message at a time.
func (j *jetStream) maxBatch(ctx context.Context, msgs []messaging.Message) int {
	if now := time.Now().Unix(); len(msgs) > 1 && j.checked.Load() != now {
		stream, err := j.js.Stream(ctx, j.name)
		if err != nil { // Publish creates the stream, or reports the error
			return 1
		}
		j.refuses.Store(stream.CachedInfo().Config.Discard == jetstream.DiscardNew)
		j.checked.Store(now)
	}
	if j.refuses.Load() {
		return 1
	}
	return distinctKeys(ctx, msgs)
}

// Publish implements messaging.Broker.
func (j *jetStream) Publish(ctx context.Context, msgs ...messaging.Message) error {
	return publishLiteral(ctx, j.StreamBroker, msgs)
}

// Subscribe implements messaging.Broker.
func (j *jetStream) Subscribe(ctx context.Context, s messaging.Subscription) (messaging.Source, error) {
	source, err := j.StreamBroker.Subscribe(ctx, s) // before checkTopics, because Subscribe may create the stream
	if err != nil {
		return nil, err
	}
	err = j.checkTopics(ctx, s.Topics)
	if err != nil {
		_ = source.Close() // it holds no messages
		return nil, err
	}
	return source, nil
}

// checkTopics returns an error if the stream neither accepts nor stores messages for any of the topics.
func (j *jetStream) checkTopics(ctx context.Context, topics []string) error {
	stream, err := j.js.Stream(ctx, j.name)
	if err != nil {
		return err
	}
	config := stream.CachedInfo().Config
	if config.Mirror != nil || len(config.Sources) > 0 || config.SubjectTransform != nil {
		return nil // such a stream can hold messages with any subject
	}
	for _, topic := range topics {
		if slices.ContainsFunc(config.Subjects, func(subject string) bool { return subjects.Overlap(subject, topic) }) {
			return nil
		}
	}
	for _, topic := range topics { // the stream may have had other subjects before
		info, err := stream.Info(ctx, jetstream.WithSubjectFilter(topic))
		if err != nil || len(info.State.Subjects) > 0 {
			return err
		}
	}
	return messaging.Permanent(fmt.Errorf("topics %v match no subject of stream %s, whose subjects are %v", topics, j.name, config.Subjects))
}
