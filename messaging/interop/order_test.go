package interop

import (
	"fmt"
	"slices"
	"strconv"
	"testing"

	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/bridge/systems"
)

// Messages go from each system to each system in order, and once, although the target rejects one of them.
func TestOrderBetweenAllSystems(t *testing.T) {
	keepOrder(t, startSystems(t, asSource), startSystems(t, asTarget))
}

func keepOrder(t *testing.T, sources, targets []*system) {
	const each = 600
	onePartition := append(slices.Clone(kafkaOptions), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	eachAtOnce(t, targets, func(t *testing.T, target *system) {
		run := runs.Add(1)
		in, out := fmt.Sprintf("in.run%d", run), fmt.Sprintf("out.run%d", run)
		arrivals := target.watch(t, out)
		for i, source := range sources {
			startBridge(t, systems.Options{Kafka: onePartition}, fmt.Sprintf(`{connections: {source: %q, target: %q}, routes: [{name: run%d-%d,
  from: {connection: source, topics: [%s]}, to: {connection: target, topic: '%q', key: '""'}}]}`, source.url, target.url, run, i, in, out))
			var msgs []messaging.Message
			for n := range each {
				msgs = append(msgs, messaging.Message{Topic: in, Key: "one partition", Value: []byte(strconv.Itoa(n)), Headers: map[string]string{"from": source.name}})
			}
			if target.name == "Kafka" || target.name == "NATS" { // they would not drop the duplicates of a repeated batch
				large := messaging.Message{Topic: in, Key: msgs[0].Key, Value: []byte(randomBytes(asTarget.maxSize / 2))}
				if target.name == "NATS" {
					large.Headers = map[string]string{"padding": string(slices.Repeat([]byte("x"), 50<<10))}
					large.Value = []byte(randomBytes(asTarget.maxSize - 40<<10))
				}
				msgs = slices.Insert(msgs, each/2, large)
			}
			must.OK(t, (&messaging.Producer{Broker: source.broker}).Publish(t.Context(), msgs...))
		}
		due := map[string]int{}
		for source, missing := arrivals(), each*len(sources); missing > 0; {
			ds := receiveSome(t, source)
			for _, d := range ds {
				from := d.Headers["from"]
				if string(d.Value) != strconv.Itoa(due[from]) {
					t.Fatalf("message %d from %s is %.20q", due[from], from, d.Value)
				}
				due[from]++
			}
			missing -= len(ds)
			must.OK(t, source.Ack(t.Context(), ds...))
		}
	})
}

// The stream is full again and again, while a consumer empties it.
func TestOrderIntoAFullJetStream(t *testing.T) {
	const n = 60
	t.Parallel()
	source, nc := startMillrace(t), natsServer(t)(t)
	b := openStream(t, nc, jetstream.StreamConfig{
		Name: "all", Subjects: []string{"out"}, Storage: jetstream.MemoryStorage, Retention: jetstream.WorkQueuePolicy, MaxMsgs: 5, Discard: jetstream.DiscardNew,
	})
	defer b.Close()
	arrivals := must.Get(b.Subscribe(t.Context(), messaging.Subscription{Topics: []string{"out"}, Group: "g", Lease: patience}))(t)
	for i := range n {
		source.foreign(t, "in", i+1, sample{value: strconv.Itoa(i)})
	}
	startBridge(t, systems.Options{}, fmt.Sprintf(`{connections: {source: %q, target: "jetstream://%s/all"},
  routes: [{name: r, from: {connection: source, topics: [in]}, to: {connection: target, topic: '"out"'}}]}`, source.url, nc.ConnectedAddr()))
	for due := 0; due < n; {
		for _, d := range receiveSome(t, arrivals) {
			if string(d.Value) != strconv.Itoa(due) {
				t.Fatalf("message %d is %s", due, d.Value)
			}
			due++
			must.OK(t, arrivals.Ack(t.Context(), d))
		}
	}
}
