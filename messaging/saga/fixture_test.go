package saga_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/eventstore"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/saga"
)

// trip is the state of a saga: the steps that are done.
type trip struct {
	Done []string
	Why  string
}

// service is a fake of the service that steps call. It is idempotent per key, and never redoes what was undone.
type service struct {
	mu     sync.Mutex
	calls  []string // "do a" and so on
	tries  map[string]int
	booked map[string]bool
	undone map[string]bool
	// acts are extra actions for a call, keyed by the call's text, or by "do" or "undo" with its key. n is 1 at the first such call.
	acts acts
}

type acts = map[string]func(ctx context.Context, n int) error

func newService(acts acts) *service {
	return &service{tries: map[string]int{}, booked: map[string]bool{}, undone: map[string]bool{}, acts: acts}
}

// act records a call, and runs its action from acts.
func (s *service) act(ctx context.Context, verb, name, key string) error {
	s.mu.Lock()
	s.calls = append(s.calls, verb+name)
	s.tries[verb+key]++
	n := s.tries[verb+key]
	s.mu.Unlock()
	for _, of := range []string{name, key} {
		if f := s.acts[verb+of]; f != nil {
			return f(ctx, n)
		}
	}
	return nil
}

func (s *service) book(key string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.undone[key] {
		return messaging.Permanent(fmt.Errorf("%s is cancelled already", key))
	}
	s.booked[key] = true
	return nil
}

func (s *service) cancel(key string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.undone[key] = true
	delete(s.booked, key)
}

// step returns a step that books something, and cancels it.
func (s *service) step(name string) saga.Step[trip] {
	return saga.Step[trip]{
		Name: name,
		Do: func(ctx context.Context, key string, t *trip) error {
			err := s.act(ctx, "do ", name, key)
			if err == nil {
				err = s.book(key)
			}
			if err != nil {
				t.Why = err.Error()
				return err
			}
			t.Done = append(t.Done, name)
			return nil
		},
		Undo: func(ctx context.Context, key string, t *trip) error {
			if err := s.act(ctx, "undo ", name, key); err != nil {
				return err
			}
			s.cancel(key)
			if last := len(t.Done) - 1; last >= 0 && t.Done[last] == name {
				t.Done = t.Done[:last]
			}
			return nil
		},
	}
}

func (s *service) steps(names ...string) (out []saga.Step[trip]) {
	for _, name := range names {
		out = append(out, s.step(name))
	}
	return out
}

// called returns all calls, in order.
func (s *service) called() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.calls)
}

// books returns the keys of all current bookings.
func (s *service) books() (keys []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for key := range s.booked {
		keys = append(keys, key)
	}
	slices.Sort(keys)
	return keys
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

// trips returns a saga definition with three attempts and a short backoff.
func trips(b *millrace.Broker, topic string, steps []saga.Step[trip]) *saga.Saga[trip] {
	return &saga.Saga[trip]{
		Store: &eventstore.Store{Broker: b, Topic: topic}, Steps: steps,
		Worker: messaging.Consumer{Retry: messaging.Retry{Attempts: 3, Min: time.Millisecond, Max: time.Millisecond}},
	}
}

// startWorker runs a worker until ctx is done or the test ends. ended waits for the worker. A shutdown can take a second, so stop
// several workers at once.
func startWorker(ctx context.Context, t *testing.T, g *saga.Saga[trip]) (ended func()) {
	t.Helper()
	ctx, stop := context.WithCancel(ctx)
	outcome := make(chan error, 1)
	go func() { outcome <- g.Run(ctx) }()
	ended = sync.OnceFunc(func() {
		if err := <-outcome; err != nil && !errors.Is(err, messaging.ErrDrain) {
			t.Error(err)
		}
	})
	t.Cleanup(func() {
		stop()
		ended()
	})
	return ended
}

func start(t *testing.T, g *saga.Saga[trip], id string) {
	t.Helper()
	if err := g.Start(t.Context(), id, trip{}); err != nil {
		t.Fatal(err)
	}
}

// await waits until a saga has one of the statuses, and returns the types of all its events until then.
func await(t *testing.T, g *saga.Saga[trip], id string, statuses ...saga.Status) (events []string) {
	t.Helper()
	for last := "0"; ; {
		for _, e := range next(t, g.Store.Broker, millrace.Tagged(g.Store.TopicOf(id))+".events."+id, last) {
			last = e.ID
			status := strings.TrimPrefix(e.Values["ce-type"].(string), "saga.")
			events = append(events, status)
			if slices.Contains(statuses, saga.Status(status)) {
				return events
			}
		}
	}
}

// next returns the entries of a stream after an ID, and blocks until there are some.
func next(t *testing.T, b *millrace.Broker, stream, after string) (entries []redis.XMessage) {
	t.Helper()
	err := messaging.Try(t.Context(), waittest.Patience, func(ctx context.Context) error {
		read, err := b.Client().XRead(ctx, &redis.XReadArgs{Streams: []string{stream, after}, Block: time.Second}).Result()
		if err == nil {
			entries = read[0].Messages
		}
		return err
	})
	if err != nil {
		t.Fatalf("%s has nothing after %s: %v", stream, after, err)
	}
	return entries
}
