package interop

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/bridge/systems"
)

// nativeKafka is a cluster with a client that acts as another program.
type nativeKafka struct {
	*testing.T
	cluster *kfake.Cluster
	opts    []kgo.Opt
	admin   *kadm.Client
}

// startNativeKafka creates topics with one partition, which accept 4 MiB. The cluster's default is 1 MB.
func startNativeKafka(t *testing.T, topics ...string) nativeKafka {
	k := nativeKafka{T: t}
	k.cluster, k.opts = kafkaCluster(t)
	k.opts = append(k.opts, kafkaOptions...)
	k.admin = kadm.NewClient(must.Get(kgo.NewClient(k.opts...))(t))
	t.Cleanup(k.admin.Close)
	for _, topic := range topics {
		k.create(topic)
	}
	return k
}

func (k nativeKafka) create(topic string) {
	must.Get(k.admin.CreateTopic(k.Context(), 1, 1, map[string]*string{"max.message.bytes": new("4194304")}, topic))(k)
}

func (k nativeKafka) produce(records ...*kgo.Record) {
	c := must.Get(kgo.NewClient(append(k.opts, kgo.ProducerBatchMaxBytes(3<<20))...))(k)
	defer c.Close()
	must.OK(k, c.ProduceSync(k.Context(), records...).FirstErr())
}

// read returns the records of a topic, once it has n.
func (k nativeKafka) read(topic string, n int) (records []*kgo.Record) {
	k.Helper()
	c := must.Get(kgo.NewClient(append(k.opts, kgo.ConsumeTopics(topic))...))(k)
	defer c.Close()
	ctx, cancel := context.WithTimeout(k.Context(), patience)
	defer cancel()
	for len(records) < n {
		fetches := c.PollFetches(ctx)
		must.OK(k, fetches.Err())
		records = append(records, fetches.Records()...)
	}
	return records
}

func (k nativeKafka) expect(topic string, want ...string) {
	k.Helper()
	var got []string
	for _, r := range k.read(topic, len(want)) {
		got = append(got, string(r.Value))
	}
	if !slices.Equal(got, want) {
		k.Errorf("%s has %q, want %q", topic, got, want)
	}
}

func (k nativeKafka) startRoute(condition string) {
	startBridge(k.T, systems.Options{Kafka: kafkaOptions}, fmt.Sprintf(`{connections: {log: "kafka://%s"},
  routes: [{name: r, from: {connection: log, topics: [in]}, if: '%s', to: {connection: log, topic: '"out"'}}]}`, k.cluster.ListenAddrs()[0], condition))
}

func TestKafkaRecordsAreCopiedByteForByte(t *testing.T) {
	t.Parallel()
	k := startNativeKafka(t, "in", "out")
	records := []*kgo.Record{
		{Key: []byte{}, Value: []byte("empty key")},
		{Value: []byte(randomBytes(2 << 20))},
		{Value: []byte("null key"), Headers: []kgo.RecordHeader{{Key: "id", Value: []byte("customer 7")}}},
		{Value: []byte{}, Headers: []kgo.RecordHeader{{Key: "z"}, {Key: "ce-type", Value: []byte{}}, {Key: "id", Value: []byte("1")}, {Key: "id", Value: []byte("2")}}},
	}
	for _, r := range records {
		r.Topic = "in"
	}
	k.produce(records...)
	k.startRoute("true")
	for i, got := range k.read("out", len(records)) {
		want := records[i]
		own := got.Headers[:len(got.Headers)-2] // the bridge adds the ID and the deduplication key
		if !reflect.DeepEqual(got.Key, want.Key) || string(got.Value) != string(want.Value) || fmt.Sprintf("%#v", append([]kgo.RecordHeader(nil), own...)) != fmt.Sprintf("%#v", want.Headers) {
			t.Errorf("record %d has the key %#v, %d bytes, and the headers %q", i, got.Key, len(got.Value), got.Headers)
		}
	}
}

func TestKafkaKeepsTheDeadLetterOfAnOldLargeRecord(t *testing.T) {
	for _, existing := range []bool{false, true} {
		t.Run(fmt.Sprint("existing topic=", existing), func(t *testing.T) {
			t.Parallel()
			k := startNativeKafka(t, "in", "out")
			if existing {
				must.Get(k.admin.CreateTopic(t.Context(), 1, 1, nil, "in.dead"))(t)
			} else {
				k.cluster.ControlKey(kmsg.IncrementalAlterConfigs.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
					t.Error("the new topic was too small")
					return nil, nil, false
				})
			}
			began := time.Now().Truncate(time.Millisecond)
			k.produce(&kgo.Record{Topic: "in", Value: []byte(randomBytes(2 << 20)), Timestamp: began.AddDate(0, 0, -8)})
			k.startRoute("json > 0")
			if r := k.read("in.dead", 1)[0]; r.Timestamp.Before(began) || len(r.Value) != 2<<20 {
				t.Errorf("the dead letter has the time %v, and %d bytes", r.Timestamp, len(r.Value))
			}
		})
	}
}

func TestKafkaRouteResumesOnARecreatedTopic(t *testing.T) {
	for _, topic := range []string{"in", "out"} {
		t.Run(topic, func(t *testing.T) {
			t.Parallel()
			k := startNativeKafka(t, "in", "out")
			k.startRoute("true")
			k.produce(&kgo.Record{Topic: "in", Value: []byte("old")})
			waittest.Until(t, "the record is committed", func() bool {
				offsets, _ := k.admin.FetchOffsets(t.Context(), "bridge.r")
				return offsets["in"][0].At == 1
			})
			must.Get(k.admin.DeleteTopic(t.Context(), topic))(t)
			k.create(topic)
			k.produce(&kgo.Record{Topic: "in", Value: []byte("1")}, &kgo.Record{Topic: "in", Value: []byte("2")})
			k.expect("out", map[string][]string{"in": {"old", "1", "2"}, "out": {"1", "2"}}[topic]...)
		})
	}
}

// The broker receives a request, and is silent. A repetition of the call adds no duplicate.
func TestKafkaPublishEndsWithItsContext(t *testing.T) {
	t.Parallel()
	k := startNativeKafka(t, "out")
	b := openKafka(t, k.opts)
	defer b.Close()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	returned := make(chan struct{})
	k.cluster.ControlKey(kmsg.Produce.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		k.cluster.DropControl()
		cancel()
		k.cluster.SleepControl(func() { <-returned })
		return nil, nil, false
	})
	producer, msgs := &messaging.Producer{Broker: b}, []messaging.Message{{Topic: "out", Value: []byte("1")}}
	ended := make(chan error, 1)
	go func() { ended <- producer.Publish(ctx, msgs...) }()
	if err := next(t, ended); !errors.Is(err, messaging.ErrUnconfirmed) {
		t.Errorf("got %v, want ErrUnconfirmed", err)
	}
	close(returned)
	must.OK(t, producer.Publish(t.Context(), append(msgs, messaging.Message{Topic: "out", Value: []byte("2")})...))
	k.expect("out", "1", "2")
}
