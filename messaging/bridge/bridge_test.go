package bridge_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/bridge"
	"github.com/millrace-io/millrace/messaging/bridge/routes"
	"github.com/millrace-io/millrace/messaging/bridge/systems"
	"github.com/millrace-io/millrace/messaging/memory"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(node.Tests{M: m}) }

// bench is a test fixture with two systems and bridges between them. It runs in a synctest bubble.
type bench struct {
	*testing.T
	source, target memory.Broker
	down           atomic.Int64 // the system that is down: 1 for the source, 2 for the target

	mu     sync.Mutex // guards topics against the bridge's goroutines
	topics []string   // the source's topics, for patterns
}

var errDown = errors.New("it is down")

func newBench(t *testing.T) *bench {
	b := &bench{T: t}
	b.source.Fail, b.target.Fail = b.failure(1), b.failure(2)
	return b
}

func (b *bench) failure(system int64) func(string, messaging.Message) error {
	return func(string, messaging.Message) error {
		if b.down.Load() == system {
			return errDown
		}
		return nil
	}
}

func (b *bench) publish(topic string, values ...string) {
	b.Helper()
	for _, v := range values {
		must.OK(b, (&messaging.Producer{Broker: &b.source}).Publish(b.Context(), messaging.Message{ID: v, Topic: topic, Key: "k", Value: []byte(v)}))
	}
}

// routes parses routes. Each line has the name, the topics, the condition and the target topic.
func (b *bench) routes(lines ...string) []*routes.Route {
	b.Helper()
	text := "connections: {source: 'redis://source:1', target: 'redis://target:1'}\nroutes:\n"
	for _, line := range lines {
		f := strings.Split(line, " | ")
		text += fmt.Sprintf("- {name: %s, from: {connection: source, topics: [%s]}, if: '%s', to: {connection: target, topic: '%s'}}\n", f[0], f[1], f[2], f[3])
	}
	all, err := routes.Read("routes.yaml", []byte(text), nil)
	must.OK(b, err)
	return all
}

// running is a running bridge.
type running struct {
	*bridge.Bridge
	t       *testing.T
	changes chan []*routes.Route
	stop    context.CancelFunc
	ended   chan error
}

// start starts a bridge. wrap may decorate the brokers.
func (b *bench) start(wrap func(messaging.Broker) messaging.Broker, all []*routes.Route) *running {
	r := &running{t: b.T, changes: make(chan []*routes.Route), ended: make(chan error, 1)}
	r.Bridge = &bridge.Bridge{Logger: slog.New(slog.DiscardHandler), Open: func(a *systems.Address) (*systems.Connection, error) {
		system, broker := int64(1), &b.source
		if !a.Same(all[0].From.Address) {
			system, broker = 2, &b.target
		}
		return &systems.Connection{
			Broker: wrap(broker),
			Ping:   func(context.Context) error { return b.failure(system)("ping", messaging.Message{}) },
			Topics: func(_ context.Context, pattern string) ([]string, error) {
				b.mu.Lock()
				defer b.mu.Unlock()
				return slices.DeleteFunc(slices.Clone(b.topics), func(topic string) bool { return !messaging.Match(pattern, topic) }), nil
			},
		}, nil
	}}
	var ctx context.Context
	ctx, r.stop = context.WithCancel(b.Context())
	go func() { r.ended <- r.Run(ctx, all, r.changes) }()
	return r
}

func asItIs(b messaging.Broker) messaging.Broker { return b }

func (r *running) end() {
	r.t.Helper()
	r.stop()
	if err := <-r.ended; err != nil {
		r.t.Error(err)
	}
}

func (r *running) page(path string) string {
	w := httptest.NewRecorder()
	r.Handler().ServeHTTP(w, httptest.NewRequest("GET", path, nil))
	return strconv.Itoa(w.Code) + " " + w.Body.String()
}

func values(msgs []messaging.Message) (out []string) {
	for i := range msgs {
		out = append(out, string(msgs[i].Value))
	}
	return out
}

// crashingBroker simulates a bridge that is killed at a given step: before a call takes effect, or before the bridge sees its result.
type crashingBroker struct {
	messaging.Broker
	messaging.Source
	left *atomic.Int64 // steps until the crash
}

func (b crashingBroker) step(f func() error) error {
	if b.left.Add(-1) < 0 {
		return errDown
	}
	if err := f(); err != nil || b.left.Add(-1) >= 0 {
		return err
	}
	return errDown
}

func (b crashingBroker) Publish(ctx context.Context, msgs ...messaging.Message) error {
	return b.step(func() error { return b.Broker.Publish(ctx, msgs...) })
}

func (b crashingBroker) Subscribe(ctx context.Context, s messaging.Subscription) (messaging.Source, error) {
	err := b.step(func() (err error) {
		b.Source, err = b.Broker.Subscribe(ctx, s)
		return err
	})
	return b, err
}

func (b crashingBroker) Receive(ctx context.Context, limit int) (ds []*messaging.Delivery, err error) {
	err = b.step(func() (err error) {
		ds, err = b.Source.Receive(ctx, limit)
		return err
	})
	if err != nil {
		return nil, err
	}
	return ds, nil
}

func (b crashingBroker) Ack(ctx context.Context, ds ...*messaging.Delivery) error {
	return b.step(func() error { return b.Source.Ack(ctx, ds...) })
}

func (b crashingBroker) Bury(ctx context.Context, d *messaging.Delivery, cause error) error {
	return b.step(func() error { return b.Source.Bury(ctx, d, cause) })
}

func (b crashingBroker) Release(ctx context.Context, ds ...*messaging.Delivery) error {
	return b.step(func() error { return b.Source.Release(ctx, ds...) })
}

func (b crashingBroker) Close() error { return nil }

// Wherever a bridge is killed, the next one finishes its work: each message is in the target exactly once, in order.
func TestKilledBetweenAnyTwoSteps(t *testing.T) {
	for steps := int64(0); ; steps++ {
		left := new(atomic.Int64)
		left.Store(steps)
		synctest.Test(t, func(t *testing.T) {
			b := newBench(t)
			b.publish("orders", "1", "x", "2", "3")
			all := b.routes(`r | orders | json > 0 | "all"`)
			first := b.start(func(of messaging.Broker) messaging.Broker { return crashingBroker{Broker: of, left: left} }, all)
			time.Sleep(time.Minute)
			first.end()
			second := b.start(asItIs, all)
			time.Sleep(2 * time.Minute)
			second.end()
			if got := values(b.target.Published("all")); !slices.Equal(got, []string{"1", "2", "3"}) {
				t.Errorf("killed after %d steps: the target has %q", steps, got)
			}
			if got := values(b.source.Published("orders.dead")); !slices.Equal(got, []string{"x"}) {
				t.Errorf("killed after %d steps: dead letters: %q", steps, got)
			}
		})
		if left.Load() > 0 || t.Failed() {
			t.Logf("%d steps", steps)
			return
		}
	}
}

// While the target is down the source keeps the messages. Nothing becomes a dead letter, and /readyz reports the problem.
func TestTargetIsDownForLong(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; shorter tests run the same goroutines")
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		b.down.Store(2)
		var all []string
		for i := range 1000 {
			all = append(all, strconv.Itoa(i))
		}
		b.publish("orders", all...)
		r := b.start(asItIs, b.routes(`r | orders | true | "all"`))
		time.Sleep(6 * time.Hour)
		if got, want := r.page("/readyz"), "503 connection target is unavailable: it is down\nroute r cannot publish to target (pending messages: 512): "; !strings.HasPrefix(got, want) {
			t.Errorf("/readyz says %s", got)
		}
		if got := r.page("/metrics"); !strings.Contains(got, `millrace_bridge_received_total{route="r"} 512`+"\n") || !strings.Contains(got, `millrace_bridge_lag_seconds{route="r"} 21600`+"\n") {
			t.Errorf("the route holds more than it may, or its lag is wrong:\n%s", got)
		}
		b.down.Store(0)
		time.Sleep(time.Minute)
		if got := r.page("/readyz"); got != "200 ready\n" {
			t.Errorf("/readyz says %s", got)
		}
		r.end()
		if got := values(b.target.Published("all")); !slices.Equal(got, all) {
			t.Errorf("the target has %d messages: %q", len(got), got)
		}
	})
}
