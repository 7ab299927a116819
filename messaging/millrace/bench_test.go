package millrace_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

// full returns a broker filled with n messages of 100 bytes over the given number of keys. It uses MILLRACE_URL, or else an in-process
// server.
func full(b *testing.B, n, keys int) *millrace.Broker {
	url := os.Getenv("MILLRACE_URL")
	if url == "" {
		url = millracetest.Run(b).URL()
	}
	broker, err := millrace.Open(url)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = broker.Close() })
	broker.Client().Del(b.Context(), "orders")
	producer := messaging.Producer{Broker: broker}
	for left := n; left > 0; left -= 1000 {
		msgs := make([]messaging.Message, min(left, 1000))
		for i := range msgs {
			msgs[i] = messaging.Message{Topic: "orders", Value: make([]byte, 100)}
			if keys > 0 {
				msgs[i].Key = strconv.Itoa((left - i) % keys)
			}
		}
		if err := producer.Publish(b.Context(), msgs...); err != nil {
			b.Fatal(err)
		}
	}
	return broker
}

func count(b *testing.B) int {
	if testing.Short() {
		return 2000
	}
	return max(b.N, 100_000)
}

// A Consumer with an empty handler, to compare with BenchmarkLoop.
func BenchmarkConsumer(b *testing.B) { consume(b, count(b), 0, 0) }

// The same with keys, each of which is processed one message at a time.
func BenchmarkConsumerWithKeys(b *testing.B) {
	for _, keys := range []int{1, 100, 1000} {
		b.Run(fmt.Sprint("keys=", keys), func(b *testing.B) { consume(b, min(count(b), count(b)*keys/10), keys, 0) })
	}
	b.Run("keys=1/batch=500", func(b *testing.B) { consume(b, count(b), 1, 500) })
}

func consume(b *testing.B, n, keys, batch int) {
	broker := full(b, n, keys)
	ctx, stop := context.WithCancel(b.Context())
	var done atomic.Int64
	var took time.Duration
	began := time.Now()
	worker := messaging.Consumer{
		Broker: broker, Topics: []string{"orders"}, Group: "g", Prefetch: 1000, Rules: messaging.Rules{Batch: batch},
		Handler: func(context.Context, messaging.Message) error {
			if done.Add(1) == int64(n) {
				took = time.Since(began)
				stop()
			}
			return nil
		},
	}
	if err := worker.Run(ctx); err != nil {
		b.Fatal(err)
	}
	b.ReportMetric(float64(n)/took.Seconds(), "messages/s")
}

// The minimal loop without package messaging: XREADGROUP, then one XACK for all its entries.
func BenchmarkLoop(b *testing.B) {
	n := count(b)
	broker := full(b, n, 0)
	c := broker.Client()
	if err := c.XGroupCreate(b.Context(), "orders", "g", "0").Err(); err != nil {
		b.Fatal(err)
	}
	began := time.Now()
	for left := n; left > 0; {
		read, err := c.XReadGroup(b.Context(), &redis.XReadGroupArgs{Group: "g", Consumer: "w", Streams: []string{"orders", ">"}, Count: 500}).Result()
		if err != nil && !errors.Is(err, redis.Nil) {
			b.Fatal(err)
		}
		ids := make([]string, len(read[0].Messages))
		for i, m := range read[0].Messages {
			ids[i] = m.ID
		}
		if err := c.XAck(b.Context(), "orders", "g", ids...).Err(); err != nil {
			b.Fatal(err)
		}
		left -= len(ids)
	}
	b.ReportMetric(float64(n)/time.Since(began).Seconds(), "messages/s")
}

// The upper bound for one key: each message costs a synced write, which acknowledges it and delivers the next one.
func BenchmarkLoopOneByOne(b *testing.B) {
	n := count(b) / 10
	c := full(b, n, 0).Client()
	if err := c.XGroupCreate(b.Context(), "orders", "g", "0").Err(); err != nil {
		b.Fatal(err)
	}
	began, last := time.Now(), "0-0"
	for range n {
		both := c.Pipeline()
		both.XAck(b.Context(), "orders", "g", last)
		read := both.XReadGroup(b.Context(), &redis.XReadGroupArgs{Group: "g", Consumer: "w", Streams: []string{"orders", ">"}, Count: 1})
		if _, err := both.Exec(b.Context()); err != nil {
			b.Fatal(err)
		}
		last = read.Val()[0].Messages[0].ID
	}
	b.ReportMetric(float64(n)/time.Since(began).Seconds(), "messages/s")
}
