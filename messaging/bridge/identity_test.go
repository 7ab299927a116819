package bridge_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/bridge/routes"
	"github.com/millrace-io/millrace/messaging/memory"
)

const generatedID = "PXQ5BCMJ2DJ7WZ3LK6T4YHVAEN"

// Two different messages never share an identity at the target, but a redelivery of one message does.
func TestIdentityAtTheTarget(t *testing.T) {
	type received struct{ source, topic, id, origin, value, expression string }
	for _, row := range []struct {
		name          string
		first, second received
		want          int
	}{
		{"redelivered", received{"a", "orders", "7", "1-0", "x", ""}, received{"a", "orders", "7", "1-0", "x", ""}, 1},
		{"published twice", received{"a", "orders", generatedID, "", "x", ""}, received{"a", "orders", generatedID, "", "x", ""}, 1},
		{"equal entries", received{"a", "orders", "7", "1-0", "x", ""}, received{"a", "orders", "7", "2-0", "x", ""}, 2},
		{"a generated ID is reused", received{"a", "orders", generatedID, "", "x", ""}, received{"a", "orders", generatedID, "", "y", ""}, 2},
		{"two sources", received{"a", "orders", "7", "1-0", "x", ""}, received{"b", "orders", "7", "1-0", "x", ""}, 2},
		{"two topics", received{"a", "orders", "7", "", "x", ""}, received{"a", "bills", "7", "", "x", ""}, 2},
		{"two routes", received{"a", "orders", "7", "", "x", ""}, received{"a", "orders", "7", "", "x", "upper(text)"}, 2},
		{"made equal by the route", received{"a", "orders", "7", "", "x", "len(text)"}, received{"a", "orders", "7", "", "y", "len(text)"}, 2},
		{"a copied key", received{"a", "orders", "7", "bridge.x.y", "x", ""}, received{"a", "orders", "7", "bridge.x.y", "y", ""}, 2},
	} {
		var target memory.Broker
		for _, m := range []received{row.first, row.second} {
			value := ""
			if m.expression != "" {
				value = ", value: '" + m.expression + "'"
			}
			file := fmt.Sprintf(`{connections: {source: 'redis://%s:1', target: 'redis://target:1'},
  routes: [{name: r, from: {connection: source, topics: [%s]}, to: {connection: target, topic: '"orders"'%s}}]}`, m.source, m.topic, value)
			all, err := routes.Read("routes.yaml", []byte(file), nil)
			must.OK(t, err)
			out, err := all[0].Send(&messaging.Message{ID: m.id, Topic: m.topic, Origin: m.origin, Value: []byte(m.value)})
			if err != nil || out[0].ID != m.id {
				t.Fatalf("%s: sent %+v, %v", row.name, out, err)
			}
			_ = target.Publish(t.Context(), out...) // fails only if a failure is injected
		}
		if got := len(target.Published("orders")); got != row.want {
			t.Errorf("%s: the target has %d messages, want %d", row.name, got, row.want)
		}
	}
}

// With a route in each direction, both systems have each message once.
func TestRoutesInBothDirectionsMakeNoCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		all, err := routes.Read("routes.yaml", []byte(`
connections: {source: 'redis://source:1', target: 'redis://target:1'}
routes:
  - {name: there, from: {connection: source, topics: [orders]}, to: {connection: target, topic: topic}}
  - {name: back, from: {connection: target, topics: [orders]}, to: {connection: source, topic: topic}}
`), nil)
		must.OK(t, err)
		b.publish("orders", "7", generatedID)
		r := b.start(asItIs, all)
		time.Sleep(time.Minute)
		r.end()
		for _, system := range []*memory.Broker{&b.source, &b.target} {
			if got := values(system.Published("orders")); !slices.Equal(got, []string{"7", generatedID}) {
				t.Errorf("a system has %q", got)
			}
		}
	})
}

// Copies of one message that meet again in a topic are duplicates, unless a route has changed one.
func TestFanOutThenFanIn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t)
		all, err := routes.Read("routes.yaml", []byte(`
connections: {source: 'redis://source:1', target: 'redis://target:1'}
routes:
  - {name: out, from: {connection: source, topics: [orders]}, to: {connection: target, topic: '["a", "b"]'}}
  - {name: same, from: {connection: target, topics: [a, b]}, to: {connection: target, topic: '"same"'}}
  - {name: changed, from: {connection: target, topics: [a, b]}, to: {connection: target, topic: '"changed"', key: topic}}
`), nil)
		must.OK(t, err)
		b.publish("orders", "7")
		r := b.start(asItIs, all)
		time.Sleep(time.Minute)
		r.end()
		for topic, want := range map[string]int{"same": 1, "changed": 2} {
			got := len(b.target.Published(topic))
			if got != want {
				t.Errorf("%s has %d messages, want %d", topic, got, want)
			}
		}
	})
}
