package bridge_test

import (
	"context"
	"fmt"
	"log/slog"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging/bridge"
	"github.com/millrace-io/millrace/messaging/bridge/routes"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

// A route between sharded topics with different layouts copies each entry once, in the order of its key, and makes dead letters.
func TestRouteBetweenShardedTopics(t *testing.T) {
	const keys, each = 8, 5
	url := millracetest.RunPartitioned(t, 4).URL()
	broker, err := millrace.Open(url)
	must.OK(t, err)
	defer broker.Close()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	c := broker.Client()
	p := c.Pipeline()
	p.Do(ctx, "XQ.TOPIC", "orders.eu", "SHARDS", 4, "KEY", "customer")
	p.Do(ctx, "XQ.TOPIC", "copy", "SHARDS", 8, "KEY", "account")
	p.Do(ctx, "XADD", "orders.eu", "*", "customer", 0, "data", "not JSON")
	for i := range keys * each {
		p.Do(ctx, "XADD", "orders.eu", "*", "customer", i%keys, "data", i/keys)
	}
	if _, err := p.Exec(ctx); err != nil {
		t.Fatal(err)
	}
	all, err := routes.Read("routes.yaml", []byte(`
connections: {shop: "`+url+`?remember=1h"}
routes: [{name: r, from: {connection: shop, topics: ["orders.*"]}, if: json >= 0, to: {connection: shop, topic: '"copy"'}}]
`), nil)
	must.OK(t, err)
	ended := make(chan error, 1)
	go func() { ended <- (&bridge.Bridge{Logger: slog.New(slog.DiscardHandler)}).Run(ctx, all, nil) }()
	waittest.Until(t, "each entry is copied or a dead letter", func() bool {
		return c.XLen(ctx, "copy").Val() >= keys*each && c.XLen(ctx, "{orders.eu}.dead").Val() == 1
	})
	stop()
	if err := <-ended; err != nil {
		t.Error(err)
	}
	copied := map[any]string{}
	for _, e := range c.XRange(t.Context(), "copy", "-", "+").Val() {
		copied[e.Values["account"]] += fmt.Sprint(e.Values["data"])
	}
	for key := range keys {
		if got := copied[fmt.Sprint(key)]; got != "01234" {
			t.Errorf("key %d has %q", key, got)
		}
	}
}
