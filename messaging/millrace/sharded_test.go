package millrace_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

// sharded is a test with a broker, and a topic that is named after the test.
type sharded struct {
	*testing.T
	broker *millrace.Broker
	addr   string
}

func TestShardedTopics(t *testing.T) {
	t.Parallel()
	server := millracetest.RunPartitioned(t, 4)
	for name, test := range map[string]func(sharded){
		"CreatedAndRecreated":    sharded.createdAndRecreated,
		"ForeignKey":             sharded.foreignKey,
		"ReplacesAStream":        sharded.replacesAStream,
		"RateNeedsConsent":       sharded.rateNeedsConsent,
		"FullShardFailsTheBatch": sharded.fullShardFailsTheBatch,
		"KeyNeedsAKEY":           sharded.keyNeedsAKEY,
		"ClusterClient":          sharded.clusterClient,
	} {
		t.Run(name, func(t *testing.T) { test(sharded{t, mustOpen(t, server.URL()), server.Addr}) })
	}
}

// do runs a command on the topic.
func (s sharded) do(command string, args ...any) string {
	s.Helper()
	reply, err := s.broker.Client().Do(s.Context(), append([]any{command, s.Name()}, args...)...).Result()
	if err != nil {
		s.Fatal(err)
	}
	return fmt.Sprint(reply)
}

// batch returns a message for each digit, with the digit as its key.
func (s sharded) batch(keys string) (msgs []messaging.Message) {
	for i, key := range keys {
		msgs = append(msgs, messaging.Message{Topic: s.Name(), ID: fmt.Sprint(i), Key: string(key)})
	}
	return msgs
}

func (s sharded) publish(keys string) {
	s.Helper()
	if err := (&messaging.Producer{Broker: s.broker}).Publish(s.Context(), s.batch(keys)...); err != nil {
		s.Fatal(err)
	}
}

func (s sharded) want(shards int, length string) {
	s.Helper()
	n, err := s.broker.ShardsOf(s.Context(), s.Name())
	if got := s.do("XLEN"); n != shards || got != length || err != nil {
		s.Errorf("%d shards and %s entries, want %d and %s: %v", n, got, shards, length, err)
	}
}

func (s sharded) createdAndRecreated() {
	s.broker.Shards, s.broker.Remember = 4, time.Hour
	for _, keys := range []string{"01230", "00111", "01234"} {
		s.publish(keys)
		s.publish(keys) // duplicates
		s.want(4, "5")
		s.do("DEL")
	}
}

func (s sharded) foreignKey() {
	listener := subscribe(s.T, s.broker, messaging.Subscription{Topics: []string{s.Name()}})
	s.do("XQ.TOPIC", "SHARDS", 4, "KEY", "customer")
	subscribe(s.T, s.broker, messaging.Subscription{Topics: []string{millrace.Tagged(s.Name()) + ".dead"}, Group: "first"})
	member := subscribe(s.T, s.broker, messaging.Subscription{Topics: []string{s.Name()}, Group: "g", Lease: time.Hour})
	s.publish("123")
	s.do("XADD", "*", "customer", "0")
	for _, source := range []messaging.Source{listener, member} {
		shards := map[string]int{}
		waittest.Until(s, "each key has arrived", func() bool {
			ds, err := source.Receive(s.Context(), 10)
			if err != nil {
				s.Fatal(err)
			}
			for _, d := range ds {
				shards[d.Key] = d.Shard
			}
			return len(shards) == 4
		})
		if got := fmt.Sprint(shards); got != "map[0:3 1:2 2:1 3:0]" {
			s.Errorf("shards by key: %s", got)
		}
	}
	if info := s.do("XQ.INFO"); !strings.Contains(info, "ORDERBY customer") {
		s.Errorf("no order in %s", info)
	}
}

func (s sharded) replacesAStream() {
	s.broker.Shards = 8
	s.do("XADD", "*", "f", "v")
	s.publish("0123")
	s.want(0, "5")
	s.do("DEL")
	s.do("XQ.TOPIC", "SHARDS", 4, "KEY", "key")
	s.publish("0123")
	s.want(4, "4")
}

func (s sharded) rateNeedsConsent() {
	s.broker.Shards = 4
	of := messaging.Subscription{Topics: []string{s.Name()}, Group: "g", Rules: messaging.Rules{Rate: messaging.Rate{Count: 5, Per: time.Second}}}
	if _, err := s.broker.Subscribe(s.Context(), of); !errors.Is(err, errors.ErrUnsupported) || messaging.Classify(err) != messaging.Hopeless {
		s.Errorf("without RatePerShard: %v", err)
	}
	of.Rules.RatePerShard = true
	subscribe(s.T, s.broker, of)
	if info := s.do("XQ.INFO"); !strings.Contains(info, "RATE 5 1000") {
		s.Errorf("no rate in %s", info)
	}
}

func (s sharded) fullShardFailsTheBatch() {
	s.do("XQ.TOPIC", "SHARDS", 4, "KEY", "key")
	s.do("XQ.SET", "REFUSE", 2, "PERSHARD")
	if err := s.broker.Publish(s.Context(), s.batch("01110")...); !redis.HasErrorPrefix(err, "FULL") {
		s.Errorf("published with %v", err)
	}
	s.do("XQ.SET")
	s.publish("01110")
	s.want(4, "5")
}

func (s sharded) clusterClient() {
	slots := func(context.Context) ([]redis.ClusterSlot, error) {
		return []redis.ClusterSlot{{End: 16383, Nodes: []redis.ClusterNode{{Addr: s.addr}}}}, nil
	}
	s.broker = millrace.New(redis.NewClusterClient(&redis.ClusterOptions{ClusterSlots: slots}))
	defer s.broker.Close()
	s.broker.Shards = 4
	s.publish("01230123")
	s.want(4, "8")
}

func (s sharded) keyNeedsAKEY() {
	ctx, producer, m := s.Context(), messaging.Producer{Broker: s.broker}, s.batch("0")[0]
	s.do("XQ.TOPIC", "SHARDS", 4)
	for call, err := range map[string]error{
		"Publish":  producer.Publish(ctx, messaging.Message{Topic: s.Name()}, m),
		"Schedule": producer.Schedule(ctx, "n", messaging.Timing{Every: time.Hour}, m),
	} {
		if !errors.Is(err, messaging.ErrUnordered) || messaging.Classify(err) != messaging.Hopeless || errors.Is(err, messaging.ErrUnconfirmed) {
			s.Errorf("%s: %v", call, err)
		}
	}
	s.want(4, "0")

	// Dead letters and redrives pass.
	dead := "failed." + s.Name()
	must.OK(s, s.broker.Client().Do(ctx, "XQ.TOPIC", dead, "SHARDS", 2).Err())
	s.do("XADD", "*", "key", "0", "data", "")
	member := subscribe(s.T, s.broker, messaging.Subscription{Topics: []string{s.Name()}, Group: "g", DeadLetter: dead})
	must.OK(s, member.Bury(ctx, receive(s.T, member, 1)[0], errBoom))
	if moved, err := messaging.RedriveFrom(ctx, opaqueBroker{s.broker}, dead, s.Name(), "g"); moved != 1 || err != nil {
		s.Errorf("redrove %d dead letters: %v", moved, err)
	}

	s.do("DEL")
	s.do("XQ.TOPIC", "SHARDS", 4, "KEY", "key")
	s.publish("0")
}
