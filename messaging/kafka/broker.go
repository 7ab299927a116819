package kafka

import (
	"errors"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/messaging"
)

// Broker is a Kafka cluster.
type Broker struct {
	opts   []kgo.Opt
	client *kgo.Client // for all requests except produce and fetch

	batches  producer
	solo     producer // publishes one record at a time, of any size
	soloLock syncx.Mutex

	mu        sync.Mutex
	abandoned map[recordID]outcome // the messages of the calls that have returned at their deadlines
}

// maxRecord is the size limit for a record. It is below the 100 MiB that clients and brokers allow for a request by default.
const maxRecord = 96 << 20

// Open returns a Broker, which connects lazily. opts are the options for its clients, such as kgo.SeedBrokers.
func Open(opts ...kgo.Opt) (*Broker, error) {
	c, err := kgo.NewClient(opts...)
	if err != nil {
		return nil, err
	}
	b := &Broker{opts: slices.Clone(opts), client: c, soloLock: syncx.NewMutex(), abandoned: map[recordID]outcome{}}
	b.batches.opts = b.opts
	b.solo.opts = b.opts
	if limit, _ := c.OptValue(kgo.BrokerMaxWriteBytes).(int32); limit >= maxRecord {
		b.solo.opts = append([]kgo.Opt{kgo.ProducerBatchMaxBytes(maxRecord)}, opts...)
	}
	return b, nil
}

// Client returns a client, for features that package messaging does not cover.
func (b *Broker) Client() *kgo.Client { return b.client }

// Close implements messaging.Broker.
func (b *Broker) Close() error {
	b.client.Close()
	b.batches.close()
	b.solo.close()
	return nil
}

// failure marks errors that an operator must fix as permanent.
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
