package pubsub_test

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/millrace-io/millrace/internal/clients/pubsub"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// A hundred thousand subscriptions use little memory, however they are spread over clients and channels.
func TestMemoryPerSubscription(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race, and runs on one goroutine")
	const subscriptions = 100_000
	for _, row := range []struct {
		name              string
		clients, channels int // channels is per client
		limit             int // bytes per subscription
	}{
		{"one client, its own channels", 1, subscriptions, 250},
		{"100 clients, the same channels", 100, subscriptions / 100, 100},
		{"many clients, one channel", subscriptions, 1, 400},
	} {
		t.Run(row.name, func(t *testing.T) {
			r := pubsub.New()
			box := &inbox{}
			names := make([][]byte, row.channels)
			for i := range names {
				names[i] = fmt.Appendf(nil, "channel:%06d", i)
			}
			before := heapBytes()
			subs := make([]*pubsub.Subscriber, row.clients)
			for i := range subs {
				subs[i] = pubsub.NewSubscriber(box)
				for _, name := range names {
					r.Subscribe(subs[i], pubsub.Channel, name, func(pubsub.Counts) {})
				}
			}
			each := (heapBytes() - before) / subscriptions
			t.Logf("%d bytes for a subscription", each)
			if each > row.limit {
				t.Errorf("%d bytes for a subscription, more than %d", each, row.limit)
			}
			for _, s := range subs {
				r.Drop(s)
			}
			if r.Stats().Channels != 0 || r.Stats().Clients != 0 {
				t.Error("subscriptions are left")
			}
			runtime.KeepAlive(names)
		})
	}
}

func heapBytes() int {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

type counter int

func (c *counter) Receive(*pubsub.Message) bool {
	*c++
	return true
}

// BenchmarkPublish measures Publish without the work of the receivers.
func BenchmarkPublish(b *testing.B) {
	for _, subscribers := range []int{1, 100, 10_000} {
		b.Run(fmt.Sprintf("subscribers=%d", subscribers), func(b *testing.B) {
			r := pubsub.New()
			var c counter
			for range subscribers {
				r.Subscribe(pubsub.NewSubscriber(&c), pubsub.Channel, []byte("c"), func(pubsub.Counts) {})
			}
			b.ReportAllocs()
			for b.Loop() {
				r.Publish(pubsub.Channel, []byte("c"), []byte("m"), nil)
			}
		})
	}
}
