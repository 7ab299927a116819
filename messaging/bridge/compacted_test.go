package bridge_test

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/goredis"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging/bridge"
	"github.com/millrace-io/millrace/messaging/bridge/routes"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

const compactPrices = "XQ.ALTER prices COMPACTBY sku TOMBSTONE deleted"

// priceFeed is a server with the stream prices, and its compacted copy.
type priceFeed struct {
	*testing.T
	goredis.Client
	url string
}

func newPriceFeed(t *testing.T, commands ...string) priceFeed {
	s := millracetest.RunPartitioned(t, 2)
	f := priceFeed{t, node.PlainClient(t, s.Addr), s.URL()}
	f.do("XQ.SET copy COMPACTBY key TOMBSTONE deleted")
	for _, command := range commands {
		f.do(command)
	}
	return f
}

func (f priceFeed) do(command string) string {
	f.Helper()
	var args []any
	for _, word := range strings.Fields(command) {
		args = append(args, word)
	}
	return fmt.Sprint(node.MustDo(f.T, f.Client, args...))
}

// copyWith runs a route until stop is called, which returns the log. options are added to its target.
func (f priceFeed) copyWith(options string) (stop func() string) {
	all := must.Get(routes.Read("routes.yaml", []byte(`
connections: {shop: "`+f.url+`"}
routes: [{name: r, from: {connection: shop, topics: [prices]}, to: {connection: shop, topic: '"copy"'`+options+`}}]
`), nil))(f.T)
	ctx, cancel := context.WithCancel(f.Context())
	var log strings.Builder
	ended := make(chan error, 1)
	go func() { ended <- (&bridge.Bridge{Logger: slog.New(slog.NewTextHandler(&log, nil))}).Run(ctx, all, nil) }()
	return func() string {
		cancel()
		must.OK(f, <-ended)
		return log.String()
	}
}

func (f priceFeed) awaitCopies(n int) {
	waittest.Until(f.T, "each entry is copied", func() bool { return f.XLen(f.Context(), "copy").Val() == int64(n) })
}

// latest returns the fields of a key's latest entry, or nil.
func (f priceFeed) latest(stream string, sku int) map[string]any {
	entry, _ := node.MustDo(f.T, f.Client, "XQ.LATEST", stream, sku).([]any)[0].([]any)
	if entry == nil {
		return nil
	}
	fields := map[string]any{}
	for texts := entry[1].([]any); len(texts) > 0; texts = texts[2:] {
		fields[texts[0].(string)] = texts[1]
	}
	return fields
}

func TestCopyOfACompactedStreamEndsWithItsKeysAndValues(t *testing.T) {
	const (
		keys, changes = 12, 300
		create        = "XGROUP CREATE prices bridge.r 0 MKSTREAM"
	)
	for _, row := range []struct {
		name, options string
		before        []string
		later         string // runs while the bridge does
	}{
		{"stream", ", key: json.sku", []string{create, compactPrices}, ""},
		{"default key", "", []string{create, compactPrices}, ""},
		{"operator's order", ", key: json.sku", []string{create, compactPrices, "XQ.ALTER prices GROUP bridge.r ACKWAIT 30000 ORDERBY sku"}, ""},
		{"topic", ", key: json.sku", []string{"XQ.TOPIC prices SHARDS 4 KEY sku", compactPrices}, ""},
		{"compacted later", ", key: json.sku", nil, compactPrices},
	} {
		t.Run(row.name, func(t *testing.T) {
			f := newPriceFeed(t, row.before...)
			defer f.copyWith(row.options)()
			f.do("XADD prices * sku first")
			f.awaitCopies(1)
			if row.later != "" {
				f.do(row.later)
			}
			r, burst := rand.New(rand.NewPCG(node.StartSeed(t), 0)), f.Pipeline()
			for i := range changes {
				burst.Do(t.Context(), "XADD", "prices", "*", "sku", r.IntN(keys), node.OneOf(r, "cents", "cents", "deleted"), i)
			}
			must.Get(burst.Exec(t.Context()))(t)
			f.awaitCopies(1 + changes)
			waittest.Until(t, "the source is indexed", func() bool { return f.Do(t.Context(), "XQ.LATEST", "prices", 0).Err() == nil })
			for sku := range keys {
				var want any
				if source := f.latest("prices", sku); source != nil {
					want = fmt.Sprintf(`{"cents":"%s","sku":"%d"}`, source["cents"], sku)
				}
				if got := f.latest("copy", sku)["data"]; got != want {
					t.Errorf("key %d is %v in the copy, want %v", sku, got, want)
				}
			}
			if info := f.do("XQ.INFO prices bridge.r"); !strings.Contains(info, "EXCLUSIVE") || strings.Contains(info, "ORDERBY") {
				t.Errorf("the group does not keep the order of the stream: %s", info)
			}
		})
	}
}

// The ID has the form of those that the library generates, which are otherwise taken to be unique.
func TestCopyGetsAChangeThatRepeatsAnEarlierOne(t *testing.T) {
	f := newPriceFeed(t, "XGROUP CREATE prices bridge.r 0 MKSTREAM", compactPrices)
	defer f.copyWith("")()
	for _, value := range []string{"on", "off", "on"} {
		f.do("XADD prices * id ABCDEFGHJKMNPQRSTVWXYZ2345 sku 1 data " + value)
	}
	f.do("XADD prices * sku 1 data last")
	waittest.Until(t, "the last change is copied", func() bool { return f.latest("copy", 1)["data"] == "last" })
	if n := f.XLen(t.Context(), "copy").Val(); n != 4 {
		t.Errorf("%d of 4 changes were copied", n)
	}
}

func TestNewRouteIsToldOfCompactedDeletions(t *testing.T) {
	const warning = "feed-deletions-missed"
	f := newPriceFeed(t, "XADD prices * sku 1", compactPrices+" COMPACTAFTER 0")
	copyUntil := func(copies int) (log string) {
		stop := f.copyWith("")
		f.awaitCopies(copies)
		return stop()
	}
	if log := copyUntil(1); strings.Contains(log, warning) {
		t.Errorf("a warning before any deletion:\n%s", log)
	}
	f.do("XGROUP DESTROY prices bridge.r")
	f.do("XADD prices * sku 1 deleted 1")
	f.do("XADD prices * sku 2")
	waittest.Until(t, "the tombstone is compacted", func() bool { return f.XLen(t.Context(), "prices").Val() == 1 })
	if log := copyUntil(2); !strings.Contains(log, warning) {
		t.Errorf("no warning, although the copy keeps a deleted key:\n%s", log)
	}
	f.do("XADD prices * sku 3")
	if log := copyUntil(3); strings.Contains(log, warning) {
		t.Errorf("a warning after a restart:\n%s", log)
	}
}
