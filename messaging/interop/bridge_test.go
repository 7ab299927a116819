package interop

import (
	"context"
	"log/slog"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/bridge"
	"github.com/millrace-io/millrace/messaging/bridge/routes"
	"github.com/millrace-io/millrace/messaging/bridge/systems"
)

// startBridge runs the routes of a file until the test ends. It returns when the bridge is ready.
func startBridge(t *testing.T, o systems.Options, file string) *bridge.Bridge {
	t.Helper()
	all, err := routes.Read("routes.yaml", []byte(file), nil)
	if err != nil {
		t.Fatal(err)
	}
	b := &bridge.Bridge{Logger: slog.New(slog.DiscardHandler), Open: func(a *systems.Address) (*systems.Connection, error) { return a.Open(o) }}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- b.Run(ctx, all, nil) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	for deadline := time.Now().Add(30 * time.Second); ; time.Sleep(10 * time.Millisecond) {
		status, text := page(b, "/readyz")
		if status == 200 {
			return b
		}
		if time.Now().After(deadline) {
			t.Fatalf("the bridge is not ready: %s", text)
		}
	}
}

// roundTrip publishes messages to a topic, and expects them back unchanged from another topic.
func roundTrip(t *testing.T, b messaging.Broker, from, back string) {
	t.Helper()
	want := map[string]messaging.Message{}
	for _, m := range []messaging.Message{
		{ID: "1", Key: "ann", Value: []byte(`{"id": 9007199254740993}`), Headers: map[string]string{"region": "eu", "größe": "2\n3"}},
		{ID: "2", Value: []byte{0, 255, 10}, Headers: map[string]string{"region": "us"}},
		{ID: "3", Headers: map[string]string{"region": "eu"}},
	} {
		m.Topic, want[m.ID] = from, m
		if err := (&messaging.Producer{Broker: b}).Publish(t.Context(), m); err != nil {
			t.Fatal(err)
		}
	}
	source, err := b.Subscribe(t.Context(), messaging.Subscription{Topics: []string{back}, Group: "g", Lease: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer source.Close()
	for _, d := range receive(t, source, len(want)) {
		m := want[d.ID]
		if d.Key != m.Key || string(d.Value) != string(m.Value) || !maps.Equal(d.Headers, m.Headers) {
			t.Errorf("got  %+v\nwant %+v", d.Message, m)
		}
	}
}

// A message goes from Kafka to JetStream, from there to NATS, and back to Kafka.
func TestBridge(t *testing.T) {
	cluster, opts := kafkaCluster(t, kfake.AllowAutoTopicCreation())
	nc := natsServer(t)(t)
	defer nc.Close()
	at := strings.TrimPrefix(nc.ConnectedUrl(), "nats://")
	startBridge(t, systems.Options{Kafka: opts}, `
connections: {log: "kafka://`+cluster.ListenAddrs()[0]+`", stream: "jetstream://`+at+`/all?subjects=orders.>", live: "nats://`+at+`"}
routes:
  - {name: in, from: {connection: log, topics: [orders]}, to: {connection: stream, topic: '"orders." + headers["region"]'}}
  - {name: on, from: {connection: stream, topics: [orders.*]}, to: {connection: live, topic: '["live", "unheard"]'}}
  - {name: back, from: {connection: live, topics: [live]}, to: {connection: log, topic: '"back"'}}
`)
	b := openKafka(t, opts)
	defer b.Close()
	roundTrip(t, b, "orders", "back")
}
