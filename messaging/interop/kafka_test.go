package interop

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/brokertest"
	"github.com/millrace-io/millrace/messaging/kafka"
)

// kafkaCluster starts a cluster, and returns it with the client options for it.
func kafkaCluster(t *testing.T, opts ...kfake.Opt) (*kfake.Cluster, []kgo.Opt) {
	t.Helper()
	cluster, err := kfake.NewCluster(append(opts, kfake.NumBrokers(1), kfake.DefaultNumPartitions(3))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	return cluster, []kgo.Opt{kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.AllowAutoTopicCreation()}
}

func openKafka(t testing.TB, opts []kgo.Opt) messaging.Broker {
	t.Helper()
	b, err := kafka.Open(opts...)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestKafka(t *testing.T) {
	_, opts := kafkaCluster(t, kfake.AllowAutoTopicCreation())
	open := func(t testing.TB) messaging.Broker { return openKafka(t, opts) }
	lacks := brokertest.Lacks{Attempts: true, Remembers: true, HashTags: true, Leases: true}
	brokertest.Run(t, open, lacks)

	foreign, err := kgo.NewClient(opts...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(foreign.Close)
	brokertest.RunForeign(t, open, map[string]string{"id": "customer 7", "ce_type": "paid", "größe": "2"}, func(t testing.TB, topic, _ string, value []byte) {
		r := &kgo.Record{Topic: topic, Value: value, Headers: []kgo.RecordHeader{
			{Key: "id", Value: []byte("customer 7")}, {Key: "ce_type", Value: []byte("paid")}, {Key: "größe", Value: []byte("2")},
		}}
		if err := foreign.ProduceSync(t.Context(), r).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}, lacks)
}

// If the cluster does not create topics automatically, a group creates the topic for its dead letters, or fails at once.
func TestKafkaHasATopicForDeadLetters(t *testing.T) {
	cluster, opts := kafkaCluster(t, kfake.SeedTopics(1, "orders", "bills"))
	b := openKafka(t, opts)
	defer b.Close()
	if err := (&messaging.Producer{Broker: b}).Publish(t.Context(), messaging.Message{Topic: "orders"}); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	died := make(chan struct{})
	letters := messaging.Consumer{Broker: b, Topics: []string{"orders.dead"}, Group: "watch", DeadLetter: "orders.dead", Handler: func(context.Context, messaging.Message) error {
		close(died)
		return nil
	}}
	c := messaging.Consumer{Broker: b, Topics: []string{"orders"}, Group: "g", Handler: func(context.Context, messaging.Message) error {
		return messaging.Permanent(errors.New("no such address"))
	}}
	ended := make(chan error, 2)
	go func() { ended <- c.Run(ctx) }()
	go func() { ended <- letters.Run(ctx) }()
	next(t, died)
	cancel()
	if err := errors.Join(next(t, ended), next(t, ended)); err != nil {
		t.Error(err)
	}

	cluster.ControlKey(kmsg.CreateTopics.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		out := r.ResponseKind().(*kmsg.CreateTopicsResponse)
		for _, topic := range r.(*kmsg.CreateTopicsRequest).Topics {
			refused := kmsg.NewCreateTopicsResponseTopic()
			refused.Topic, refused.ErrorCode = topic.Topic, kerr.TopicAuthorizationFailed.Code
			out.Topics = append(out.Topics, refused)
		}
		return out, nil, true
	})
	c.Topics = []string{"bills"}
	if err := c.Run(t.Context()); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		t.Errorf("without the right to make bills.dead: %v", err)
	}
}

func TestKafkaSkipsAbortedTransactions(t *testing.T) {
	_, opts := kafkaCluster(t, kfake.SeedTopics(1, "orders"))
	b := openKafka(t, opts)
	defer b.Close()
	producer, err := kgo.NewClient(append(opts, kgo.TransactionalID("shop"))...)
	must.OK(t, err)
	defer producer.Close()
	for _, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		must.OK(t, producer.BeginTransaction())
		must.OK(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: fmt.Append(nil, "committed: ", end)}).FirstErr())
		must.OK(t, producer.EndTransaction(t.Context(), end))
	}
	source, err := b.Subscribe(t.Context(), messaging.Subscription{Topics: []string{"orders"}, Group: "g"})
	must.OK(t, err)
	defer source.Close()
	if got := string(receive(t, source, 1)[0].Value); got != "committed: true" {
		t.Errorf("received %q", got)
	}
}

// A broker rejects a whole batch for its size. Each message that fits is published nevertheless.
func TestKafkaPublishesMessagesOfARejectedBatch(t *testing.T) {
	_, opts := kafkaCluster(t, kfake.SeedTopics(1, "orders"), kfake.BrokerConfigs(map[string]string{"message.max.bytes": "2000"}))
	b := openKafka(t, append(opts, kgo.ProducerLinger(50*time.Millisecond)))
	defer b.Close()
	var wg sync.WaitGroup
	for _, size := range []int{900, 900, 3000, 900} {
		wg.Go(func() {
			err := b.Publish(t.Context(), messaging.Message{ID: "1", Topic: "orders", Value: []byte(randomBytes(size))})
			if (err != nil) != (size > 2000) {
				t.Errorf("a message of %d bytes: %v", size, err)
			}
		})
	}
	wg.Wait()
}

// A record that exceeds the client's default limit can become a dead letter. Otherwise it would block its partition.
func TestKafkaBuriesALargeRecord(t *testing.T) {
	s := startKafka(t, asSource)
	s.foreign(t, "orders", 0, sample{value: randomBytes(2 << 20)})
	source, err := s.broker.Subscribe(t.Context(), messaging.Subscription{Topics: []string{"orders"}, Group: "g"})
	must.OK(t, err)
	defer source.Close()
	must.OK(t, source.Bury(t.Context(), receive(t, source, 1)[0], errors.New("too large for the target")))
}
