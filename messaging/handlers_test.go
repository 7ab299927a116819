package messaging_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/memory"
)

func TestRouterTakesTheMostLiteralPattern(t *testing.T) {
	r := &messaging.Router{}
	var took string
	for _, pattern := range []string{"orders.*", "orders.>", "orders.eu", ">", "*.eu.paid", "orders.*.paid"} {
		r.Handle(pattern, func(context.Context, messaging.Message) error { took = pattern; return nil })
	}
	for topic, want := range map[string]string{
		"orders.eu": "orders.eu", "orders.us": "orders.*", "orders.eu.new": "orders.>", "orders.eu.paid": "orders.*.paid", "carts.eu.paid": "*.eu.paid", "orders": ">",
	} {
		if err := r.Process(t.Context(), messaging.Message{Topic: topic}); err != nil || took != want {
			t.Errorf("%s: %s, %v; want %s", topic, took, err, want)
		}
	}
	by := &messaging.Router{By: func(m messaging.Message) string { return m.Headers["kind"] }}
	by.Handle("a", func(context.Context, messaging.Message) error { return nil })
	if err := by.Process(t.Context(), messaging.Message{Headers: map[string]string{"kind": "b"}}); !errors.Is(err, messaging.ErrNoRoute) || messaging.Classify(err) != messaging.Hopeless {
		t.Errorf("%v", err)
	}
	for _, pattern := range []string{"a", "a.>.b"} {
		func() {
			defer func() {
				if recover() == nil {
					t.Errorf("%s is taken", pattern)
				}
			}()
			by.Handle(pattern, nil)
		}()
	}
}

func TestEventsInBothForms(t *testing.T) {
	e := messaging.Event{
		ID: "1", Source: "/shop", Type: "paid", Subject: "ann", Time: time.Date(2026, 1, 2, 3, 4, 5, 6000, time.UTC), SchemaVersion: 2,
		TraceParent: "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", ContentType: "application/json", Extensions: map[string]string{"region": "eu"}, Data: []byte(`{"cents":5}`),
	}
	m := e.Message("orders")
	if m.Key != "ann" || m.Headers["ce-type"] != "paid" || m.Headers["traceparent"] != e.TraceParent || string(m.Value) != `{"cents":5}` {
		t.Errorf("%+v", m)
	}
	text, err := json.Marshal(e)
	if err != nil {
		t.Fatal(err)
	}
	kafka := messaging.Message{Headers: map[string]string{"content-type": "application/json", "traceparent": e.TraceParent}, Value: m.Value}
	for name, value := range m.Headers {
		if of, is := strings.CutPrefix(name, "ce-"); is {
			kafka.Headers["ce_"+of] = value
		}
	}
	for form, m := range map[string]messaging.Message{
		"binary": m, "as Kafka has it": kafka, "structured": {Headers: map[string]string{"content-type": "application/cloudevents+json; charset=utf-8"}, Value: text},
	} {
		if got, err := m.Event(); err != nil || !reflect.DeepEqual(got, e) {
			t.Errorf("%s: %+v, %v", form, got, err)
		}
	}
	if e.TraceID() != "0af7651916cd43dd8448eb211c80319c" {
		t.Error(e.TraceID())
	}
	raw := messaging.Event{ID: "1", Source: "/s", Type: "t", ContentType: "image/png", Data: []byte{0, 255}}
	text, err = json.Marshal(raw)
	var back messaging.Event
	err = errors.Join(err, json.Unmarshal(text, &back))
	if err != nil || !reflect.DeepEqual(back, raw) {
		t.Errorf("%s: %+v, %v", text, back, err)
	}
	for _, m := range []messaging.Message{{}, {Headers: map[string]string{"ce-id": "1"}}, {Headers: map[string]string{"ce-id": "1", "ce-source": "s", "ce-type": "t", "ce-specversion": "0.3"}}} {
		if _, err := m.Event(); !errors.Is(err, messaging.ErrNoEvent) {
			t.Errorf("%v: %v", m.Headers, err)
		}
	}
}

func TestBatchProducerReportsEachOutcome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broker := &memory.Broker{Fail: func(op string, m messaging.Message) error {
			if op == "publish" && m.Topic == "forbidden" {
				return messaging.Permanent(errors.New("no permission"))
			}
			return nil
		}}
		b := messaging.BatchProducer{Producer: &messaging.Producer{Broker: broker}, MaxCount: 4}
		var mu sync.Mutex
		outcomes := map[string]error{}
		send := func(id, topic string) {
			if err := b.Send(t.Context(), messaging.Message{ID: id, Topic: topic}, func(err error) {
				mu.Lock()
				defer mu.Unlock()
				outcomes[id] = err
			}); err != nil {
				t.Error(err)
			}
		}
		for i := range 10 {
			send(fmt.Sprint(i), "orders")
		}
		time.Sleep(5 * time.Millisecond) // the last batch is published after MaxWait
		synctest.Wait()
		var order string
		for _, m := range broker.Published("orders") {
			order += m.ID
		}
		if order != "0123456789" {
			t.Errorf("published %s", order)
		}
		send("x", "forbidden")
		if err := b.Flush(t.Context()); err == nil || err.Error() != "no permission" {
			t.Errorf("%v", err)
		}
		send("before", "orders")
		send("y", "forbidden")
		send("after", "orders")
		synctest.Wait() // the batch is not full, so it waits for Flush
		if err := b.Flush(t.Context()); err == nil {
			t.Error("no error")
		}
		if len(outcomes) != 14 || outcomes["9"] != nil || outcomes["x"] == nil || outcomes["before"] != nil || outcomes["y"] == nil || outcomes["after"] != nil {
			t.Errorf("%v", outcomes)
		}
		if n := len(broker.Published("orders")); n != 12 {
			t.Errorf("%d messages are published", n)
		}
	})
}

func TestBatchNeverExceedsItsSize(t *testing.T) {
	const size = 2
	handle := messaging.Batch(size, time.Millisecond, func(_ context.Context, msgs []messaging.Message) error {
		if len(msgs) > size {
			t.Errorf("a batch has %d messages", len(msgs))
		}
		return nil
	})
	var callers sync.WaitGroup
	for range 64 {
		callers.Go(func() {
			for range 500 {
				_ = handle(t.Context(), messaging.Message{}) // f never fails
			}
		})
	}
	callers.Wait()
}

// A batch handler receives several messages together, and its error applies to each of them.
func TestBatchOfMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, messaging.Message{ID: "a"}, messaging.Message{ID: "b"}, messaging.Message{ID: "c"})
		var sizes []int
		b.Handler = messaging.Batch(2, time.Second, func(_ context.Context, msgs []messaging.Message) error {
			sizes = append(sizes, len(msgs))
			if len(sizes) == 1 {
				return errors.New("the database is busy")
			}
			return nil
		})
		b.start()
		b.broker.AwaitAcked(t, "orders", "billing")
		b.end()
		all := 0
		for _, n := range sizes {
			all += n
		}
		if sizes[0] != 2 || all != 5 { // the first two are retried
			t.Error(sizes)
		}
	})
}

// A message that fails again at once is not redriven a second time, which would never end.
func TestRedriveEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, messaging.Message{ID: "a"}, messaging.Message{ID: "b"})
		b.Handler = func(context.Context, messaging.Message) error { return messaging.Permanent(errors.New("no")) }
		b.start()
		b.broker.Await(t, "orders.dead", 2)
		for range 2 {
			if moved, err := messaging.Redrive(t.Context(), b.broker, "orders", "billing"); moved != 2 || err != nil {
				t.Errorf("%d given back, %v", moved, err)
			}
			synctest.Wait()
		}
		b.end()
	})
}

func TestManaged(t *testing.T) {
	m := messaging.Managed{Run: func(ctx context.Context) error { <-ctx.Done(); return errors.New("bye") }}
	if err := m.Stop(t.Context()); err != nil || m.Running() {
		t.Error(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	if err := m.Start(ctx); err != nil {
		t.Fatal(err)
	}
	cancel()
	if err := m.Start(t.Context()); !errors.Is(err, messaging.ErrRunning) || !m.Running() {
		t.Error(err)
	}
	if err := m.Stop(t.Context()); err == nil || err.Error() != "bye" || m.Running() {
		t.Error(err)
	}
}
