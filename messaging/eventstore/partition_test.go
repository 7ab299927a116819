package eventstore_test

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/eventstore"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

// The file describes stored data, so it must never change.
func TestPartitionedFormatIsGolden(t *testing.T) {
	t.Parallel()
	b := open(t, millracetest.Run(t).URL())
	var got strings.Builder
	for _, s := range []*eventstore.Store{
		{Broker: b, Topic: "orders", Partitions: 1},
		{Broker: b, Topic: "orders", Partitions: 4},
		{Broker: b, Topic: "shop:trips", Partitions: 7},
		{Broker: b, Topic: "orders", Partitions: 256},
	} {
		do(t, b, "FLUSHALL")
		for _, id := range []string{"1", "2", "ann", "bob", "order-1000", "{x}", "zoë"} {
			must.Get(s.Append(t.Context(), id, 0, notes("a")...))(t)
		}
		must.Get(s.Append(t.Context(), "ann", 1, notes(make([]string, 99)...)...))(t)
		_, _, err := eventstore.Aggregate[history]{Store: s, Apply: remember, Snapshots: "h"}.Load(t.Context(), "ann")
		must.OK(t, err)
		fmt.Fprintf(&got, "%s = %s\n", s.Topic, must.Get(b.Client().Get(t.Context(), s.Topic).Result())(t))
		for _, key := range keysOf(t, b)[1:] {
			fmt.Fprintf(&got, "\t%s\n", key)
		}
	}
	if want := string(must.Get(os.ReadFile("testdata/partitioned-1.golden"))(t)); got.String() != want {
		t.Errorf("got\n%swant\n%s", got.String(), want)
	}
}

func TestTopicsSpreadEvenlyOverTheSlots(t *testing.T) {
	for _, name := range []string{"orders", "accounts", "a}b"} {
		for _, count := range []int{2, 4, 16, 256} {
			topics := make([]int, count) // per partition of a server
			for _, topic := range (&eventstore.Store{Topic: name, Partitions: count}).Topics() {
				_, tag, _ := strings.Cut(strings.TrimSuffix(topic, "}"), "{")
				topics[int(hashslot.OfTag([]byte(tag)))*count/hashslot.Slots]++
			}
			if slices.Max(topics) != 1 {
				t.Errorf("%s: the partitions of a server get %v topics, want one each", name, topics)
			}
		}
	}
}

func TestConsumerOfTopicsReceivesEveryEventInOrder(t *testing.T) {
	onEachServer(t, func(t *testing.T, b *millrace.Broker) {
		const aggregates = 20
		s := &eventstore.Store{Broker: b, Topic: "orders", Partitions: 8}
		must.OK(t, s.Check(t.Context()))
		ctx, stop := context.WithTimeout(t.Context(), waittest.Patience)
		defer stop()
		var mu sync.Mutex
		versions := map[string][]int64{}
		received := 0
		c := messaging.Consumer{Broker: b, Topics: s.Topics(), Group: "projection"}
		c.Handler = func(_ context.Context, m messaging.Message) error {
			e, err := m.Event()
			if m.Topic != s.TopicOf(m.Key) || e.Source != "orders" {
				t.Errorf("an event of %s is in %s, from %q", m.Key, m.Topic, e.Source)
			}
			mu.Lock()
			defer mu.Unlock()
			versions[m.Key] = append(versions[m.Key], eventstore.Version(e))
			received++
			if received == 3*aggregates {
				stop()
			}
			return err
		}
		ended := make(chan error, 1)
		go func() { ended <- c.Run(ctx) }()
		for i := range aggregates {
			must.Get(s.Append(t.Context(), strconv.Itoa(i), 0, notes("a", "b")...))(t)
			must.Get(s.Append(t.Context(), strconv.Itoa(i), 2, notes("c")...))(t)
		}
		must.OK(t, <-ended)
		for i := range aggregates {
			if got := versions[strconv.Itoa(i)]; !slices.Equal(got, []int64{1, 2, 3}) {
				t.Errorf("aggregate %d: versions %v, want 1 to 3", i, got)
			}
		}
	})
}

// The rules are those of messaging/README.md.
func TestRestrictedUserUsesAPartitionedStore(t *testing.T) {
	t.Parallel()
	const rules = "+@stream +@transaction +@connection -@dangerous +eval +evalsha +pexpire +get +set ~orders ~orders.*"
	url := millracetest.RunPartitioned(t, 4).URL()
	s := &eventstore.Store{Broker: openAs(t, url, rules), Topic: "orders", Partitions: 4}
	must.OK(t, s.Check(t.Context()))
	must.Get(s.Append(t.Context(), "7", 0, notes("a")...))(t)
	must.OK(t, s.Expire(t.Context(), "7", 0))
	if got, want := keysOf(t, open(t, url)), []string{"orders", s.TopicOf("7")}; !slices.Equal(got, want) {
		t.Errorf("keys %q, want %q", got, want)
	}
}

func TestSettingsApplyToEachPartition(t *testing.T) {
	t.Parallel()
	s := &eventstore.Store{Broker: open(t, millracetest.RunPartitioned(t, 4).URL()), Topic: "orders", Partitions: 4}
	must.Get(s.Append(t.Context(), "1", 0, notes("a")...))(t)
	do(t, s.Broker, "XQ.SET "+s.TopicOf("1")+" REFUSE 1")
	if _, err := s.Append(withOneRetry(t, s.Broker), "1", 1, notes("b")...); !isFull(err) {
		t.Errorf("Append to the full partition returned %v", err)
	}
	must.Get(s.Append(t.Context(), "2", 0, notes("a")...))(t)
	do(t, s.Broker, "XQ.SET "+s.Topics()[3]+" UNIQUEBY key")
	if err := s.Check(t.Context()); !isUnsupported(err) {
		t.Errorf("Check returned %v", err)
	}
}
