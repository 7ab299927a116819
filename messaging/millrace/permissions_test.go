package millrace_test

import (
	"errors"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

// openAs returns a broker for a user with these ACL rules.
func openAs(t *testing.T, url, rules string) *millrace.Broker {
	owner, err := millrace.Open(url)
	must.OK(t, err)
	defer owner.Close()
	must.OK(t, owner.Client().ACLSetUser(t.Context(), "shop", strings.Fields("reset on >sesame "+rules)...).Err())
	b, err := millrace.Open(strings.Replace(url, "//", "//shop:sesame@", 1))
	must.OK(t, err)
	t.Cleanup(func() { b.Close() })
	return b
}

func TestUserOfTheManualPublishesAndConsumes(t *testing.T) {
	page, err := os.ReadFile("../../docs/run/security.md")
	must.OK(t, err)
	rules := regexp.MustCompile(`ACL SETUSER shop (.*)`).FindStringSubmatch(string(page))[1]
	for name, shards := range map[string]int{"stream": 0, "topic": 2, "redis": 0} {
		t.Run(name, func(t *testing.T) {
			var url string
			if name == "redis" {
				url = redistest.StartURL(t)
			} else {
				url = millracetest.Run(t).URL()
			}
			const topic = "orders:new"
			b, ctx := openAs(t, url, rules), t.Context()
			b.Shards, b.Remember = shards, time.Hour
			m := messaging.Message{Topic: topic, Key: "k"}
			must.OK(t, (&messaging.Producer{Broker: b}).Publish(ctx, m, m))
			source, err := b.Subscribe(ctx, messaging.Subscription{Topics: []string{topic}, Group: "g", Lease: time.Minute})
			must.OK(t, err)
			defer source.Close()
			got, err := source.Receive(ctx, 2)
			must.OK(t, err)
			if name != "redis" && len(got) != 1 {
				t.Fatalf("received %d messages of one key at once", len(got))
			}
			must.OK(t, source.Bury(ctx, got[0], messaging.Permanent(errors.New("no"))))
			if n, err := b.Client().XLen(ctx, "{orders:new}.dead").Result(); n != 1 {
				t.Errorf("%d dead letters, %v", n, err)
			}
		})
	}
}

func TestWorkerWithoutNackReportsNoFailureAsSuccess(t *testing.T) {
	url, ctx := millracetest.Run(t).URL(), t.Context()
	b := openAs(t, url, "~* +@all -xq.nack")
	for topic, hasHistory := range map[string]bool{"plain": false, "recorded": true} {
		must.OK(t, b.Publish(ctx, messaging.Message{Topic: topic, ID: "1"}))
		source, err := b.Subscribe(ctx, messaging.Subscription{Topics: []string{topic}, Group: "g", DeadLetter: "failures", Lease: time.Minute})
		must.OK(t, err)
		defer source.Close()
		if hasHistory {
			must.OK(t, b.Client().Do(ctx, "XQ.ALTER", topic, "GROUP", "g", "HISTORY", 60_000).Err())
		}
		got, err := source.Receive(ctx, 1)
		must.OK(t, err)
		err = source.Bury(ctx, got[0], messaging.Permanent(errors.New("no")))
		if refused := err != nil && strings.Contains(err.Error(), "+xq.nack"); refused != hasHistory {
			t.Errorf("%s: Bury returned %v", topic, err)
		}
		if pending := b.Client().XPending(ctx, topic, "g").Val().Count == 1; pending != hasHistory {
			t.Errorf("%s: the message is pending: %t", topic, pending)
		}
	}
	if n := b.Client().XLen(ctx, "failures").Val(); n != 1 {
		t.Errorf("got %d dead letters, want 1", n)
	}
}

func TestDeniedTransactionWritesNothing(t *testing.T) {
	url, ctx := millracetest.Run(t).URL(), t.Context()
	for _, rule := range []string{"-multi", "-exec"} {
		b := openAs(t, url, "~* +@all "+rule)
		must.OK(t, b.Client().Do(ctx, "XQ.TOPIC", "topic", "SHARDS", 2, "KEY", "key").Err())
		publish := func(topic string) error {
			return b.Publish(ctx, messaging.Message{Topic: topic, ID: "1", Key: "k"}, messaging.Message{Topic: topic, ID: "2", Key: "k"})
		}
		once := b.Once(ctx, "once", messaging.Message{ID: "1"}, time.Hour, func(p redis.Pipeliner) error {
			return p.Do(ctx, "XADD", "once", "*", "f", "v").Err()
		})
		for key, err := range map[string]error{"stream": publish("stream"), "topic": publish("topic"), "once": once} {
			if n := b.Client().XLen(ctx, key).Val(); n != 0 || messaging.Classify(err) != messaging.Hopeless {
				t.Errorf("%s: %s has %d entries after %v", rule, key, n, err)
			}
		}
	}
}
