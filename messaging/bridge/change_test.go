package bridge_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/messaging"
)

// A pattern also matches topics that appear later, and reads them from the start. It does not match dead-letter topics.
func TestNewTopicsAppear(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		r := b.start(asItIs, b.routes(`r | "orders.*.paid" | true | topic`))
		time.Sleep(time.Minute)
		for _, topic := range []string{"orders.eu.paid", "orders.eu.open", "orders.eu.dead", "orders.us.paid"} {
			b.publish(topic, topic+" 1", topic+" 2")
			b.mu.Lock()
			b.topics = append(b.topics, topic)
			b.mu.Unlock()
			time.Sleep(11 * time.Second)
		}
		if got := r.page("/readyz"); got != "200 ready\n" {
			t.Errorf("/readyz says %s", got)
		}
		r.end()
		for _, topic := range b.topics {
			n := 0
			if strings.HasSuffix(topic, ".paid") {
				n = 2
			}
			if got := b.target.Published(topic); len(got) != n {
				t.Errorf("%s has %d messages, want %d", topic, len(got), n)
			}
		}
	})
}

// A reload replaces the modified routes. The others keep running, and no message is lost or duplicated.
func TestRoutesChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		r := b.start(asItIs, b.routes(`stays | a | true | "a"`, `changes | b | true | "b"`, `goes | c | true | "c"`))
		b.publish("a", "1")
		b.publish("b", "1")
		b.publish("c", "1")
		time.Sleep(time.Second)
		r.changes <- b.routes(`stays | a | true | "a"`, `changes | b | true | "new"`, `comes | d | true | "d"`)
		time.Sleep(time.Minute) // the old routes have ended
		for _, topic := range []string{"a", "b", "c", "d"} {
			b.publish(topic, "2")
		}
		time.Sleep(time.Minute)
		if got := r.page("/metrics"); !strings.Contains(got, `received_total{route="stays"} 2`) || !strings.Contains(got, `received_total{route="changes"} 1`) || strings.Contains(got, "goes") {
			t.Errorf("the metrics are:\n%s", got)
		}
		r.end()
		for topic, want := range map[string][]string{"a": {"1", "2"}, "b": {"1"}, "new": {"2"}, "c": {"1"}, "d": {"2"}} {
			if got := values(b.target.Published(topic)); !slices.Equal(got, want) {
				t.Errorf("%s has %q, want %q", topic, got, want)
			}
		}
	})
}

// /readyz reports problems from the start, and again after each change.
func TestReadyTellsTheTruth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		b.down.Store(1)
		r := b.start(asItIs, b.routes(`r | orders | true | text == "" ? "" : "all"`))
		for _, row := range []struct {
			down int64
			want string
		}{
			{1, "503 connection source is unavailable: it is down\nroute r cannot receive from source: it is down\n"},
			{0, "200 ready\n"},
			{2, "503 connection target is unavailable: it is down\n"},
			{0, "200 ready\n"},
		} {
			b.down.Store(row.down)
			time.Sleep(10 * time.Second)
			if got := r.page("/readyz"); got != row.want {
				t.Errorf("/readyz says %swant %s", got, row.want)
			}
		}
		r.end()
		if got := r.page("/readyz"); got != "503 no routes are running\n" {
			t.Errorf("after the end /readyz says %s", got)
		}
	})
}

// A dead letter that is redriven to its route reaches the groups of the target.
func TestDeadLetterIsGivenBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		b.publish("orders", "broken")
		r := b.start(asItIs, b.routes(`r | orders | json > 0 | "all"`))
		time.Sleep(time.Minute)
		r.end()
		r = b.start(asItIs, b.routes(`r | orders | true | "all"`))
		if moved, err := messaging.Redrive(t.Context(), &b.source, "orders", "bridge.r"); moved != 1 || err != nil {
			t.Fatalf("%d dead letters are given back: %v", moved, err)
		}
		time.Sleep(time.Minute)
		r.end()
		ctx, stop := context.WithTimeout(t.Context(), time.Minute)
		defer stop()
		read := 0
		reports := messaging.Consumer{Broker: &b.target, Topics: []string{"all"}, Group: "reports", Handler: func(context.Context, messaging.Message) error {
			read++
			return nil
		}}
		if err := reports.Run(ctx); err != nil || read != 1 {
			t.Errorf("the reports have %d messages, %v", read, err)
		}
	})
}

// A message whose dead letter the source rejects stays in the source, and the bridge is not ready.
func TestRefusedDeadLetterIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		var fixed atomic.Bool
		b.source.Fail = func(op string, _ messaging.Message) error {
			if op == "bury" && !fixed.Load() {
				return messaging.Permanent(errors.New("no permission"))
			}
			return nil
		}
		b.publish("orders", "broken")
		r := b.start(asItIs, b.routes(`r | orders | json > 0 | "all"`))
		r.checkReadyUntilFixed(&fixed, "503 route r: source rejected 1 dead letters: no permission\n")
		if got := values(b.source.Published("orders.dead")); !slices.Equal(got, []string{"broken"}) {
			t.Errorf("dead letters: %q", got)
		}
	})
}

// A source that rejects acknowledgements stalls the route, so the bridge is not ready.
func TestRefusedAcknowledgementIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		var fixed atomic.Bool
		b.source.Fail = func(op string, _ messaging.Message) error {
			if op == "ack" && !fixed.Load() {
				return messaging.Permanent(errors.New("no permission"))
			}
			return nil
		}
		b.publish("orders", "1")
		r := b.start(asItIs, b.routes(`r | orders | true | "all"`))
		r.checkReadyUntilFixed(&fixed, "503 route r cannot acknowledge messages in source: no permission\n")
	})
}

// checkReadyUntilFixed checks that /readyz reports a problem until fixed is set. It stops the bridge.
func (r *running) checkReadyUntilFixed(fixed *atomic.Bool, problem string) {
	r.t.Helper()
	for _, want := range []string{problem, "200 ready\n"} {
		time.Sleep(time.Minute)
		got := r.page("/readyz")
		if got != want {
			r.t.Errorf("/readyz says %swant %s", got, want)
		}
		fixed.Store(true)
	}
	r.end()
}

// /readyz also counts the messages that wait for an earlier one with the same key.
func TestReadyCountsAllPendingMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		var fixed atomic.Bool
		b.target.Fail = func(string, messaging.Message) error {
			if fixed.Load() {
				return nil
			}
			return context.DeadlineExceeded
		}
		b.publish("orders", "1", "2", "3")
		r := b.start(asItIs, b.routes(`r | orders | true | "all"`))
		r.checkReadyUntilFixed(&fixed, "503 route r cannot publish to target (pending messages: 3): not all messages were confirmed: context deadline exceeded\n")
	})
}
