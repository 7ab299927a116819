package bridge_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/bridge"
	"github.com/millrace-io/millrace/messaging/bridge/routes"
	"github.com/millrace-io/millrace/messaging/millrace"
)

// Compares a route, which is plain or has a condition and a new value, with the minimal copy loop: XREADGROUP, a pipelined XADD per entry,
// one XACK. Both run on the same server, one after the other.
func BenchmarkBridge(b *testing.B) {
	const plain = `to: {connection: shop, topic: '"large"'}`
	b.Run("route=plain/fsync=always", func(b *testing.B) { benchmarkRoute(b, plain, "always") })
	b.Run("route=plain/fsync=no", func(b *testing.B) { benchmarkRoute(b, plain, "no") })
	b.Run("route=transform/fsync=no", func(b *testing.B) {
		benchmarkRoute(b, `if: json.total > 10, to: {connection: shop, topic: '"large"', value: '{"id": json.id, "cents": json.total * 100}'}`, "no")
	})
}

func benchmarkRoute(b *testing.B, route, fsync string) {
	n := max(b.N, 100_000)
	if testing.Short() {
		n = 2000
	}
	url := "redis://" + node.Standalone(b, "--fsync", fsync)
	broker, err := millrace.Open(url)
	must.OK(b, err)
	defer broker.Close()
	for left := n; left > 0; left -= 1000 {
		msgs := make([]messaging.Message, min(left, 1000))
		for i := range msgs {
			msgs[i] = messaging.Message{Topic: "orders", Value: []byte(`{"id": 9007199254740993, "total": 19.99, "customer": "ann", "items": [{"price": 5}]}`)}
		}
		must.OK(b, (&messaging.Producer{Broker: broker}).Publish(b.Context(), msgs...))
	}

	began := time.Now()
	copyAll(b, broker.Client(), n)
	loop := float64(n) / time.Since(began).Seconds()

	all, err := routes.Read("routes.yaml", []byte(`
connections: {shop: "`+url+`"}
routes: [{name: r, from: {connection: shop, topics: [orders]}, `+route+`}]
`), nil)
	must.OK(b, err)
	ctx, stop := context.WithCancel(b.Context())
	ended := make(chan error, 1)
	began = time.Now()
	go func() { ended <- (&bridge.Bridge{Logger: slog.New(slog.DiscardHandler)}).Run(ctx, all, nil) }()
	for broker.Client().XLen(b.Context(), "large").Val() < int64(n) {
		time.Sleep(time.Millisecond)
	}
	through := float64(n) / time.Since(began).Seconds()
	stop()
	must.OK(b, <-ended)
	b.ReportMetric(through, "messages/s")
	b.ReportMetric(loop, "loop/s")
	b.ReportMetric(through/loop, "ratio")
}

func copyAll(b *testing.B, c redis.UniversalClient, n int) {
	must.OK(b, c.XGroupCreate(b.Context(), "orders", "loop", "0").Err())
	for left := n; left > 0; {
		read, err := c.XReadGroup(b.Context(), &redis.XReadGroupArgs{Group: "loop", Consumer: "c", Streams: []string{"orders", ">"}, Count: 500}).Result()
		must.OK(b, err)
		var ids []string
		if _, err := c.Pipelined(b.Context(), func(p redis.Pipeliner) error {
			for _, e := range read[0].Messages {
				ids = append(ids, e.ID)
				p.XAdd(b.Context(), &redis.XAddArgs{Stream: "copy", Values: e.Values})
			}
			return nil
		}); err != nil {
			b.Fatal(err)
		}
		must.OK(b, c.XAck(b.Context(), "orders", "loop", ids...).Err())
		left -= len(ids)
	}
}
