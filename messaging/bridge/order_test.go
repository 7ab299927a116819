package bridge_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/bridge"
	"github.com/millrace-io/millrace/messaging/bridge/routes"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/millracetest"
	"github.com/millrace-io/millrace/server/nodetest"
)

// server is a Millrace or a Redis with the stream in, which a route copies to out.
type server struct {
	*testing.T
	*millrace.Broker
}

func openServer(t *testing.T, url string) server {
	b := must.Get(millrace.Open(url))(t)
	t.Cleanup(func() { must.OK(t, b.Close()) })
	return server{t, b}
}

func (s server) do(command string) string {
	s.Helper()
	var args []any
	for word := range strings.FieldsSeq(command) {
		args = append(args, word)
	}
	return fmt.Sprint(must.Get(s.Client().Do(s.Context(), args...).Result())(s))
}

// add adds entries with the values from first to before end, and returns the values. Two thirds have one of two keys.
func (s server) add(first, end int) (values []string) {
	p := s.Client().Pipeline()
	for i := first; i < end; i++ {
		values = append(values, strconv.Itoa(i))
		p.Do(s.Context(), "XADD", "in", "*", "data", i, []string{"key", "key", "other"}[i%3], i/30%2)
	}
	must.Get(p.Exec(s.Context()))(s)
	return values
}

// await returns the values in a stream, once it has n.
func (s server) await(stream string, n int) (values []string) {
	s.Helper()
	waittest.Until(s.T, fmt.Sprintf("%s has %d entries", stream, n), func() bool { return s.Client().XLen(s.Context(), stream).Val() >= int64(n) })
	for _, e := range must.Get(s.Client().XRange(s.Context(), stream, "-", "+").Result())(s) {
		values = append(values, fmt.Sprint(e.Values["data"]))
	}
	return values
}

func (s server) expect(stream string, want []string) {
	s.Helper()
	if got := s.await(stream, len(want)); !slices.Equal(got, want) {
		s.Errorf("%s has %v, want %v", stream, got, want)
	}
}

// run runs the routes of a file until the test ends, or end is called.
func run(t *testing.T, file string) *running {
	all := must.Get(routes.Read("routes.yaml", []byte(file), nil))(t)
	r := &running{Bridge: &bridge.Bridge{Logger: slog.New(slog.NewTextHandler(t.Output(), nil))}, t: t, ended: make(chan error, 1)}
	var ctx context.Context
	ctx, r.stop = context.WithCancel(t.Context())
	go func() {
		defer close(r.ended)
		r.ended <- r.Run(ctx, all, nil)
	}()
	t.Cleanup(r.end)
	return r
}

func copyRoute(t *testing.T, from, to string) *running {
	return run(t, fmt.Sprintf(`{connections: {from: %q, to: %q},
  routes: [{name: r, from: {connection: from, topics: [in]}, if: 'text != "bad" || json > 0', to: {connection: to, topic: '"out"'}}]}`, from, to))
}

func (r *running) awaitPage(path, part string) {
	r.t.Helper()
	waittest.NoError(r.t, func() error {
		if page := r.page(path); !strings.Contains(page, part) {
			return fmt.Errorf("%s lacks %q: %s", path, part, page)
		}
		return nil
	})
}

// The order holds for entries with and without keys, across a dead letter, a full target and a restart.
func TestRouteKeepsTheOrderOfAStream(t *testing.T) {
	url := millracetest.Run(t).URL()
	s := openServer(t, url)
	want := s.add(0, 300)
	s.do("XADD in * data bad")
	want = append(want, s.add(300, 2000)...)
	s.do("XQ.SET out REFUSE 700")
	r := copyRoute(t, url, url)
	s.await("out", 700)
	s.do("XQ.SET out REFUSE 1100")
	s.await("out", 1100)
	r.stop()
	s.do("XQ.SET out")
	r.end()
	copyRoute(t, url, url)
	s.expect("out", want)
	s.expect("{in}.dead", []string{"bad"})
}

// Version 0.8.0 has left a group that is ordered by key, with entries that wait for their keys.
func TestExistingGroupKeepsItsPosition(t *testing.T) {
	t.Run("current level", func(t *testing.T) { resumeOldGroup(t, millracetest.Run(t).URL()) })
	t.Run("level 8", func(t *testing.T) { resumeOldGroup(t, "redis://"+nodetest.UpgradedFrom(t, 8).Addr) })
}

func resumeOldGroup(t *testing.T, url string) {
	s := openServer(t, url)
	all := s.add(0, 100)
	s.do("XGROUP CREATE in bridge.r 0")
	s.do("XQ.SET in GROUP bridge.r ACKWAIT 30000 DEADLETTER 1000000 {in}.dead ORDERBY key")
	old := must.Get(s.Subscribe(t.Context(), messaging.Subscription{Topics: []string{"in"}, Group: "bridge.r", Lease: 30 * time.Second, Attempts: -1}))(t)
	ds := must.Get(old.Receive(t.Context(), 20))(t)
	must.OK(t, old.Ack(t.Context(), ds[:5]...))
	must.OK(t, old.Release(t.Context(), ds[5:]...))
	must.OK(t, old.Close())
	for _, d := range ds[:5] {
		all = slices.DeleteFunc(all, func(value string) bool { return value == string(d.Value) })
	}
	copyRoute(t, url, url)
	s.expect("out", all)
}

// A topic that the target rejects for a while delays no other, and a rejected message only itself.
func TestEachTargetTopicKeepsItsOrderAcrossFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		var fixed atomic.Bool
		b.target.Fail = func(_ string, m messaging.Message) error {
			switch {
			case string(m.Value) == "100":
				return messaging.Permanent(errors.New("too large"))
			case m.Topic == "1" && !fixed.Load(), rand.IntN(500) == 0:
				return errDown
			}
			return nil
		}
		want := map[string][]string{}
		for i := range 400 {
			value, topic := strconv.Itoa(i), strconv.Itoa(i%2)
			must.OK(t, b.source.Publish(t.Context(), messaging.Message{ID: value, Topic: "orders", Value: []byte(value)}))
			if i != 100 {
				want[topic] = append(want[topic], value)
			}
		}
		r := b.start(asItIs, b.routes(`r | orders | true | string(json % 2)`))
		for _, topic := range []string{"0", "1"} {
			time.Sleep(5 * time.Minute)
			if got := values(b.target.Published(topic)); !slices.Equal(got, want[topic]) {
				t.Errorf("topic %s has %v", topic, got)
			}
			fixed.Store(true)
		}
		r.end()
		if got := values(b.source.Published("orders.dead")); !slices.Equal(got, []string{"100"}) {
			t.Errorf("dead letters: %q", got)
		}
	})
}
