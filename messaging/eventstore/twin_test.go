package eventstore_test

import (
	"context"
	"errors"
	"flag"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/eventstore"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

var seedFlag = flag.Uint64("seed", 1, "seed of the random tests")

// history is a state that records all of its events.
type history struct{ Values []string }

func remember(h *history, e messaging.Event) error {
	h.Values = append(h.Values, string(e.Data))
	return nil
}

// twin is a naive model of a store: the event values per aggregate, and per topic.
type twin struct {
	events  map[string][]string
	topics  map[string][]string
	topicOf func(id string) string
}

func (tw *twin) append(id string, expected int, values []string) bool {
	if expected != len(tw.events[id]) {
		return false
	}
	tw.events[id] = append(tw.events[id], values...)
	topic := tw.topicOf(id)
	tw.topics[topic] = append(tw.topics[topic], values...)
	return true
}

func open(t testing.TB, url string) *millrace.Broker {
	t.Helper()
	b, err := millrace.Open(url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close() })
	return b
}

// For any sequence of appends and reads, and any snapshot corruption, a store returns the same as its twin.
func TestStoreIsAsItsTwin(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; TestWritersKeepTheirEvents runs the same goroutines")
	t.Parallel()
	t.Run("Millrace", func(t *testing.T) { play(t, open(t, millracetest.Run(t).URL()), 0) })
	t.Run("broken connections", func(t *testing.T) { play(t, breaking(t, millracetest.Run(t).URL(), *seedFlag), 0) })
	t.Run("Redis", func(t *testing.T) { play(t, open(t, redistest.StartURL(t)), 0) })
	t.Run("partitioned", func(t *testing.T) {
		play(t, breaking(t, millracetest.RunPartitioned(t, 4).URL(), *seedFlag), 4)
	})
	t.Run("partitioned on Redis", func(t *testing.T) { play(t, open(t, redistest.StartURL(t)), 4) })
}

func play(t *testing.T, b *millrace.Broker, partitions int) {
	t.Parallel()
	t.Logf("-seed %d", *seedFlag)
	rng := rand.New(rand.NewPCG(*seedFlag, 0))
	s := &eventstore.Store{Broker: b, Topic: "orders", Partitions: partitions}
	histories := eventstore.Aggregate[history]{Store: s, Apply: remember, Snapshots: "history"}
	w := twin{events: map[string][]string{}, topics: map[string][]string{}, topicOf: s.TopicOf}
	for n := range 300 {
		id := strconv.Itoa(rng.IntN(3))
		known := w.events[id]
		switch rng.IntN(4) {
		case 0, 1:
			expected := len(known)
			if rng.IntN(4) == 0 {
				expected = rng.IntN(len(known) + 3)
			}
			var events []messaging.Event
			var values []string
			for i := range 1 + rng.IntN(30) {
				values = append(values, strconv.Itoa(n)+"."+strconv.Itoa(i))
				events = append(events, messaging.Event{Type: "noted", Data: []byte(values[i])})
			}
			version, err := s.Append(t.Context(), id, int64(expected), events...)
			if w.append(id, expected, values) {
				if err != nil || int(version) != len(w.events[id]) {
					t.Fatalf("step %d: version %d, %v; want %d", n, version, err, len(w.events[id]))
				}
			} else if !errors.Is(err, eventstore.ErrConflict) {
				t.Fatalf("step %d: expected version %d of %d: %v", n, expected, len(known), err)
			}
		case 2:
			after := rng.IntN(len(known) + 1)
			var got []string
			for e, err := range s.Events(t.Context(), id, int64(after)) {
				got = append(got, string(e.Data))
				if err != nil || int(eventstore.Version(e)) != after+len(got) {
					t.Fatalf("step %d: event %+v, %v", n, e, err)
				}
			}
			if !slices.Equal(got, known[after:]) {
				t.Fatalf("step %d: events %v, want %v", n, got, known[after:])
			}
		case 3:
			corruptSnapshot(t, rng, &histories, id)
			h, version, err := histories.Load(t.Context(), id)
			if err != nil || int(version) != len(known) || !slices.Equal(h.Values, known) {
				t.Fatalf("step %d: version %d, %v, %v; want %v", n, version, err, h.Values, known)
			}
		}
	}
	for _, name := range s.Topics() {
		if got := messagesOf(t, b, name); !slices.Equal(got, w.topics[name]) {
			t.Errorf("%s has %v, want %v", name, got, w.topics[name])
		}
	}
}

// corruptSnapshot randomly corrupts the snapshot of an aggregate, or leaves it alone. Broken connections may prevent the change.
func corruptSnapshot(t *testing.T, rng *rand.Rand, a *eventstore.Aggregate[history], id string) {
	key, field, c := millrace.Tagged(a.Store.TopicOf(id))+".snapshots."+id, a.Snapshots, a.Store.Broker.Client()
	switch rng.IntN(6) {
	case 0:
		c.Del(t.Context(), key)
	case 1:
		a.Snapshots += "+"
	case 2:
		if text := []byte(c.HGet(t.Context(), key, field).Val()); len(text) > 0 {
			text[rng.IntN(len(text))] ^= 1
			c.HSet(t.Context(), key, field, text)
		}
	}
}

// topic returns the values of all messages in the topic of an unpartitioned store.
func topic(t *testing.T, s *eventstore.Store) []string { return messagesOf(t, s.Broker, s.Topic) }

// messagesOf returns the values of all messages in a topic.
func messagesOf(t *testing.T, b *millrace.Broker, topic string) (values []string) {
	err := messaging.Try(t.Context(), 0, func(ctx context.Context) error {
		entries, err := b.Client().XRange(ctx, topic, "-", "+").Result()
		for i := range entries {
			values = append(values, string(millrace.Message(topic, &entries[i]).Value))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return values
}
