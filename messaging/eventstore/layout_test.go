package eventstore_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/messaging/eventstore"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

// onEachServer runs a test on a Millrace with several partitions, and on Redis.
func onEachServer(t *testing.T, test func(t *testing.T, b *millrace.Broker)) {
	t.Parallel()
	t.Run("Millrace", func(t *testing.T) { test(t, open(t, millracetest.RunPartitioned(t, 4).URL())) })
	t.Run("Redis", func(t *testing.T) { test(t, open(t, redistest.StartURL(t))) })
}

func keysOf(t *testing.T, b *millrace.Broker) []string {
	t.Helper()
	return slices.Sorted(slices.Values(must.Get(b.Client().Keys(t.Context(), "*").Result())(t)))
}

// errorsOf calls each method that uses the server.
func errorsOf(ctx context.Context, s *eventstore.Store) map[string]error {
	errs := map[string]error{}
	_, _, errs["Load"] = eventstore.Aggregate[history]{Store: s, Apply: remember, Snapshots: "h"}.Load(ctx, "7")
	_, errs["Append of a first event"] = s.Append(ctx, "8", 0, notes("other")...)
	_, errs["Append of a later event"] = s.Append(ctx, "7", 1, notes("other")...)
	errs["Expire"] = s.Expire(ctx, "7", 0)
	errs["Check"] = s.Check(ctx)
	return errs
}

func TestAnotherLayoutIsRejected(t *testing.T) {
	onEachServer(t, func(t *testing.T, b *millrace.Broker) {
		for _, row := range []struct{ own, other int }{{0, 4}, {4, 0}, {4, 8}, {8, 4}, {0, 1}, {1, 0}} {
			name := fmt.Sprintf("%d-as-%d", row.own, row.other)
			own := &eventstore.Store{Broker: b, Topic: name, Partitions: row.own}
			must.Get(own.Append(t.Context(), "7", 0, notes("own")...))(t)
			before := keysOf(t, b)
			for method, err := range errorsOf(t.Context(), &eventstore.Store{Broker: b, Topic: name, Partitions: row.other}) {
				if !errors.Is(err, eventstore.ErrLayout) || !isPermanent(err) {
					t.Errorf("%s: %s returned %v", name, method, err)
				}
			}
			if after := keysOf(t, b); !slices.Equal(after, before) {
				t.Errorf("%s: the keys changed from %q to %q", name, before, after)
			}
			if got := valuesOf(t, own, "7"); !slices.Equal(got, []string{"own"}) {
				t.Errorf("%s: the aggregate has %q", name, got)
			}
		}
	})
}

func TestPartitionedStoreLeavesOtherDataAlone(t *testing.T) {
	t.Parallel()
	b := open(t, millracetest.RunPartitioned(t, 4).URL())
	for topic, command := range map[string]string{
		"string": "SET string text", "sharded": "XQ.TOPIC sharded SHARDS 2", "empty": "XGROUP CREATE empty g 0 MKSTREAM",
	} {
		do(t, b, command)
		for method, err := range errorsOf(t.Context(), &eventstore.Store{Broker: b, Topic: topic, Partitions: 4}) {
			if !errors.Is(err, eventstore.ErrLayout) {
				t.Errorf("%s: %s returned %v", topic, method, err)
			}
		}
	}
	if got, want := keysOf(t, b), []string{"empty", "sharded", "string"}; !slices.Equal(got, want) {
		t.Errorf("keys %q, want %q", got, want)
	}
}

func TestInvalidLayoutIsRejected(t *testing.T) {
	t.Parallel()
	b := open(t, millracetest.Run(t).URL())
	for topic, partitions := range map[string]int{"negative": -1, "many": eventstore.MaxPartitions + 1, "{shop}.orders": 2} {
		for method, err := range errorsOf(t.Context(), &eventstore.Store{Broker: b, Topic: topic, Partitions: partitions}) {
			if !isPermanent(err) {
				t.Errorf("%s: %s returned %v", topic, method, err)
			}
		}
	}
	if keys := keysOf(t, b); len(keys) != 0 {
		t.Errorf("keys %q", keys)
	}
}

// Check stores the layout, so that a consumer that starts first cannot end up on unused topics.
// Reading stores nothing.
func TestCheckStoresTheLayout(t *testing.T) {
	t.Parallel()
	b := open(t, millracetest.Run(t).URL())
	reader := &eventstore.Store{Broker: b, Topic: "orders", Partitions: 2}
	if got := valuesOf(t, reader, "7"); got != nil {
		t.Errorf("a new store has the events %q", got)
	}
	must.OK(t, (&eventstore.Store{Broker: b, Topic: "orders", Partitions: 4}).Check(t.Context()))
	if _, err := reader.Append(t.Context(), "7", 0, notes("a")...); !errors.Is(err, eventstore.ErrLayout) {
		t.Errorf("Append returned %v", err)
	}
}

func TestLayoutIsStoredAgainAfterAFlush(t *testing.T) {
	t.Parallel()
	s := &eventstore.Store{Broker: open(t, millracetest.Run(t).URL()), Topic: "orders", Partitions: 4}
	must.Get(s.Append(t.Context(), "7", 0, notes("a")...))(t)
	do(t, s.Broker, "FLUSHALL")
	must.Get(s.Append(t.Context(), "7", 0, notes("a")...))(t)
	plain := &eventstore.Store{Broker: s.Broker, Topic: "orders"}
	if err := plain.Check(t.Context()); !errors.Is(err, eventstore.ErrLayout) {
		t.Errorf("Check returned %v", err)
	}
}

// beforeSet is a hook that calls a function before SET is sent.
type beforeSet struct {
	retryLimit
	call func()
}

func (h beforeSet) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, c redis.Cmder) error {
		if c.Name() == "set" {
			h.call()
		}
		return next(ctx, c)
	}
}

// A rival creates the store after the first user has found none.
func TestFirstUserIsOvertaken(t *testing.T) {
	t.Parallel()
	url := millracetest.RunPartitioned(t, 4).URL()
	for partitions, want := range map[int]error{0: eventstore.ErrLayout, 2: eventstore.ErrLayout, 4: nil} {
		name := "orders" + strconv.Itoa(partitions)
		rival := &eventstore.Store{Broker: open(t, url), Topic: name, Partitions: partitions}
		s := &eventstore.Store{Broker: open(t, url), Topic: name, Partitions: 4}
		s.Broker.Client().AddHook(beforeSet{call: func() {
			must.Get(rival.Append(t.Context(), "8", 0, notes("rival")...))(t)
		}})
		if _, err := s.Append(t.Context(), "7", 0, notes("late")...); !errors.Is(err, want) {
			t.Errorf("after a rival with %d partitions: %v, want %v", partitions, err, want)
		}
		must.OK(t, rival.Check(t.Context()))
	}
}

func TestOneOfSeveralFirstUsersWins(t *testing.T) {
	onEachServer(t, func(t *testing.T, b *millrace.Broker) {
		for round := range 20 {
			layouts := []int{2, 3, 4, 0}[:2+round%3]
			errs := make([]error, len(layouts))
			var wg sync.WaitGroup
			for i, partitions := range layouts {
				s := &eventstore.Store{Broker: b, Topic: "orders" + strconv.Itoa(round), Partitions: partitions}
				wg.Go(func() { _, errs[i] = s.Append(t.Context(), "7", 0, notes("a")...) })
			}
			wg.Wait()
			others := slices.DeleteFunc(slices.Clone(errs), func(err error) bool { return errors.Is(err, eventstore.ErrLayout) })
			if !slices.Equal(others, []error{nil}) {
				t.Errorf("the layouts %v got %v, want one success", layouts, errs)
			}
		}
	})
}
