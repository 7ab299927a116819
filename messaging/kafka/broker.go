package kafka

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/millrace-io/millrace/messaging"
)

// Broker is a Kafka cluster.
type Broker struct {
	opts   []kgo.Opt
	client *kgo.Client // publishes

	solo *kgo.Client   // publishes one record at a time; it connects only when that is needed
	turn chan struct{} // full while solo is in use
}

// Open returns a Broker. opts are the options of its clients, such as kgo.SeedBrokers. It connects when it is used.
func Open(opts ...kgo.Opt) (*Broker, error) {
	c, err := kgo.NewClient(opts...)
	if err != nil {
		return nil, err
	}
	solo, err := kgo.NewClient(opts...)
	if err != nil {
		c.Close()
		return nil, err
	}
	return &Broker{opts: opts, client: c, solo: solo, turn: make(chan struct{}, 1)}, nil
}

// Client returns the client that publishes, for what package messaging does not have.
func (b *Broker) Client() *kgo.Client { return b.client }

// Close implements messaging.Broker.
func (b *Broker) Close() error {
	b.client.Close()
	b.solo.Close()
	return nil
}

// Publish implements messaging.Broker. It returns when all replicas that are in sync have the messages.
func (b *Broker) Publish(ctx context.Context, msgs ...messaging.Message) error {
	records := make([]*kgo.Record, len(msgs))
	for i := range msgs {
		records[i] = record(&msgs[i])
	}
	suspects := map[*kgo.Record]bool{}
	for _, result := range b.client.ProduceSync(ctx, records...) {
		if rejectsBatch(result.Err) {
			suspects[result.Record] = true
		} else if result.Err != nil {
			return failure(result.Err)
		}
	}
	for i, r := range records {
		if !suspects[r] {
			continue
		}
		err := b.publishAlone(ctx, &msgs[i])
		if err != nil {
			return err
		}
	}
	return nil
}

// rejectsBatch reports whether an error is caused by one record, or by the size of its batch. The client then fails every record
// that it has buffered for the partition, including those of other calls of Publish.
func rejectsBatch(err error) bool {
	return isAny(err, kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.InvalidRecord, kerr.InvalidTimestamp)
}

// publishAlone publishes a message in a batch of its own, so that an error is about this message.
func (b *Broker) publishAlone(ctx context.Context, m *messaging.Message) error {
	select {
	case b.turn <- struct{}{}:
		defer func() { <-b.turn }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return publishOne(ctx, b.solo, m)
}

// publishOne publishes a message with a client that has no other records.
func publishOne(ctx context.Context, c *kgo.Client, m *messaging.Message) error {
	err := c.ProduceSync(ctx, record(m)).FirstErr()
	if rejectsBatch(err) {
		return messaging.Permanent(err)
	}
	return failure(err)
}

// maxLetter is the size limit for a dead letter. It is below the 100 MiB that clients and brokers allow for a request by default.
const maxLetter = 96 << 20

// publishLarge publishes a dead letter without the client's size limit, which is 1 MB by default. Other programs publish larger
// messages if the cluster allows it, and one that can't become a dead letter would block its partition.
func (b *Broker) publishLarge(ctx context.Context, letter *messaging.Message) error {
	c, err := kgo.NewClient(append([]kgo.Opt{kgo.ProducerBatchMaxBytes(maxLetter)}, b.opts...)...)
	if err != nil {
		return err
	}
	defer c.Close()
	return publishOne(ctx, c, letter)
}

// failure marks errors that a person must fix.
func failure(err error) error {
	if isAny(err, kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.ClusterAuthorizationFailed, kerr.SaslAuthenticationFailed,
		kerr.InvalidTopicException, kerr.PolicyViolation, kgo.ErrClientClosed) {
		return messaging.Permanent(err)
	}
	return err
}

func isAny(err error, targets ...error) bool {
	return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
}
