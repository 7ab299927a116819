package interop

import (
	"context"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging/bridge/systems"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

// Kafka's null value deletes a key in Millrace, and is null again in Kafka. An empty value stays a value.
func TestBridgeKeepsNullAndEmptyValuesApart(t *testing.T) {
	const field = "Millrace-Null"
	cluster, opts := kafkaCluster(t, kfake.SeedTopics(1, "prices", "back", "direct", "cents", "relayed"), kfake.AllowAutoTopicCreation())
	ctx, cancel := context.WithTimeout(t.Context(), waittest.Patience)
	defer cancel()
	url := millracetest.Run(t).URL()
	server := must.Get(millrace.Open(url))(t)
	defer server.Close()
	must.OK(t, server.Client().Do(ctx, "XQ.SET", "prices", "COMPACTBY", "key", "TOMBSTONE", field).Err())
	nc := natsServer(t)(t)
	defer nc.Close()
	startBridge(t, systems.Options{Kafka: opts}, `
connections: {log: "kafka://`+cluster.ListenAddrs()[0]+`", shop: "`+url+`", js: "jetstream://`+nc.ConnectedAddr()+`/all?subjects=prices,prices.dead"}
routes:
  - {name: in, from: {connection: log, topics: [prices]}, to: {connection: shop, topic: topic}}
  - {name: back, from: {connection: shop, topics: [prices]}, to: {connection: log, topic: '"back"'}}
  - {name: direct, from: {connection: log, topics: [prices]}, to: {connection: log, topic: '"direct"'}}
  - {name: cents, from: {connection: log, topics: [prices]}, if: key == "null", to: {connection: log, topic: '"cents"', value: json.cents}}
  - {name: out, from: {connection: log, topics: [prices]}, to: {connection: js, topic: topic}}
  - {name: relay, from: {connection: js, topics: [prices]}, to: {connection: log, topic: '"relayed"'}}
`)
	client := must.Get(kgo.NewClient(append(opts, kgo.ConsumeTopics("back", "direct", "cents", "relayed"))...))(t)
	defer client.Close()
	records := []*kgo.Record{
		{Topic: "prices", Key: []byte("null"), Value: []byte(`{"cents": 40}`)},
		{Topic: "prices", Key: []byte("null")},
		{Topic: "prices", Key: []byte("empty"), Value: []byte{}},
		{Topic: "prices", Key: []byte("forged"), Value: []byte{}, Headers: []kgo.RecordHeader{{Key: field, Value: []byte("1")}}},
	}
	must.OK(t, client.ProduceSync(ctx, records...).FirstErr())

	last := map[string]*kgo.Record{}
	for missing := 3*len(records) + 2; missing > 0; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("%d records are missing: %v", missing, err)
		}
		for _, r := range fetches.Records() {
			missing--
			last[r.Topic+"/"+string(r.Key)] = r
		}
	}
	for name, r := range last {
		if got, want := r.Value == nil, string(r.Key) == "null"; got != want || len(r.Value) > 0 {
			t.Errorf("%s ends with the value %#v", name, r.Value)
		}
		for _, h := range r.Headers {
			if h.Key == field {
				t.Errorf("%s has the bridge's header in Kafka", name)
			}
		}
	}
	for key, want := range map[string]bool{"null": false, "empty": true, "forged": true} {
		reply := fmt.Sprint(must.Get(server.Client().Do(ctx, "XQ.LATEST", "prices", key).Result())(t))
		if got := reply != "[<nil>]"; got != want {
			t.Errorf("the latest entry of the key %s is %s", key, reply)
		}
	}
}
