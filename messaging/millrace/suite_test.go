package millrace_test

import (
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/brokertest"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

func TestSuite(t *testing.T) {
	t.Parallel()
	runSuite(t, millracetest.Run(t), 0)
}

func TestSuiteOnShardedTopics(t *testing.T) {
	t.Parallel()
	runSuite(t, millracetest.RunPartitioned(t, 4), 8)
}

func runSuite(t *testing.T, s *millracetest.Server, shards int) {
	open := func(t testing.TB) messaging.Broker {
		b, err := millrace.Open(s.URL())
		if err != nil {
			t.Fatal(err)
		}
		b.Shards = shards
		return b
	}
	brokertest.Run(t, open, brokertest.Lacks{})

	foreign := open(t).(*millrace.Broker).Client()
	t.Cleanup(func() { _ = foreign.Close() })
	brokertest.RunForeign(t, open, map[string]string{"h": "1"}, func(t testing.TB, topic, _ string, value []byte) {
		if shards > 0 {
			if err := foreign.Do(t.Context(), "XQ.TOPIC", topic, "SHARDS", 4).Err(); err != nil {
				t.Fatal(err)
			}
		}
		if err := foreign.XAdd(t.Context(), &redis.XAddArgs{Stream: topic, Values: []any{"data", value, "h", "1"}}).Err(); err != nil {
			t.Fatal(err)
		}
	}, brokertest.Lacks{})
}

func TestSuiteOnPubSub(t *testing.T) {
	t.Parallel()
	s := millracetest.Run(t)
	brokertest.Run(t, func(t testing.TB) messaging.Broker {
		b, err := millrace.Open(s.URL())
		if err != nil {
			t.Fatal(err)
		}
		return millrace.PubSub(b.Client())
	}, brokertest.Lacks{Groups: true, History: true, Attempts: true, KeyOrder: true, Remembers: true, Bytes: true})
}
