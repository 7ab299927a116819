package millrace_test

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

const generatedID = "PXQ5BCMJ2DJ7WZ3LK6T4YHVAEN"

type headers = map[string][]string

// entryRows are the fields of entries, and the messages that they decode to. An empty id stands for one derived from the position.
var entryRows = []struct {
	name           string
	fields         []any
	id, key, value string
	headers        headers
}{
	{"written by 0.3.0", []any{"id", generatedID, "key", "ann", "data", "x", "h", "1", "Millrace-Headers", "data=2"}, generatedID, "ann", "x", headers{"h": {"1"}, "data": {"2"}}},
	{"with an ID of its own", []any{"id", "7", "data", "paid"}, "7", "", "paid", nil},
	{"with the same ID again", []any{"id", "7", "data", "paid"}, "7", "", "paid", nil},
	{"text fields", []any{"to", "<ann>", "id", "7"}, "", "", `{"id":"7","to":"<ann>"}`, nil},
	{"binary field", []any{"blob", "\xff\x00\"é"}, "", "", `{"blob":"\udcff\u0000\"é"}`, headers{"blob": {"\xff\x00\"é"}}},
	{"binary name", []any{"\xfe", "1"}, "", "", `{"\udcfe":"1"}`, headers{"\xfe": {"1"}}},
	{"repeated field", []any{"tag", "a", "key", "k", "tag", "b"}, "", "k", `{"tag":"a","key":"k","tag":"b"}`, headers{"tag": {"a", "b"}, "key": {"k"}}},
	{"repeated header", []any{"tag", "a", "data", "x", "tag", "\xff"}, "", "", "x", headers{"tag": {"a", "\xff"}}},
	{"foreign Millrace-Headers", []any{"data", "x", "Millrace-Headers", "junk"}, "", "", "x", headers{"Millrace-Headers": {"junk"}}},
	{"repeated data", []any{"data", "1", "data", "2"}, "", "", "2", headers{"data": {"1"}}},
}

// Every way of reading entries preserves all their bytes, and gives each entry a unique identity.
func TestEntriesAreReadWhole(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(testing.TB) string{
		"Millrace":       func(t testing.TB) string { return millracetest.Run(t).URL() },
		"Millrace RESP2": func(t testing.TB) string { return millracetest.Run(t).URL() + "?protocol=2" },
		"Redis":          redistest.StartURL,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := mustOpen(t, start(t))
			group := messaging.Subscription{Topics: []string{"orders"}, Group: "g", Lease: 100 * time.Millisecond}
			readers := []messaging.Source{subscribe(t, b, messaging.Subscription{Topics: group.Topics}), subscribe(t, b, group), subscribe(t, b, group)}
			for _, row := range entryRows {
				err := b.Client().XAdd(t.Context(), &redis.XAddArgs{Stream: "orders", Values: row.fields}).Err()
				if err != nil {
					t.Fatal(err)
				}
			}
			for _, reader := range readers { // the last reader claims what the previous one left pending
				checkEntries(t, receive(t, reader, len(entryRows)))
			}
		})
	}
}

func checkEntries(t *testing.T, ds []*messaging.Delivery) {
	t.Helper()
	identities := map[[2]string]bool{}
	for _, row := range entryRows {
		i := max(slices.IndexFunc(ds, func(d *messaging.Delivery) bool { return d.Key == row.key }), 0) // keys are served in turn
		d := ds[i]
		ds = slices.Delete(ds, i, i+1)
		var got headers
		for name := range d.Headers {
			if got == nil {
				got = headers{}
			}
			got[name] = d.HeaderValues(name)
		}
		if row.id != "" && d.ID != row.id || d.Key != row.key || string(d.Value) != row.value || !reflect.DeepEqual(got, row.headers) {
			t.Errorf("%s: ID %q, key %q, value %q, headers %q", row.name, d.ID, d.Key, d.Value, got)
		}
		identities[[2]string{d.ID, d.Origin}] = true
	}
	if len(identities) != len(entryRows) {
		t.Errorf("%d entries have %d identities", len(entryRows), len(identities))
	}
}

// The JSON of another program is the value of its message, even if it has a member id.
func TestPubSubKeepsForeignJSON(t *testing.T) {
	t.Parallel()
	b := mustOpen(t, millracetest.Run(t).URL())
	source := subscribe(t, millrace.PubSub(b.Client()), messaging.Subscription{Topics: []string{"orders"}})
	const released = `{"id":"7","key":"ann","time":"2026-12-23T07:00:00Z","headers":{"h":"1"},"data":"dGVh"}`
	foreign := []string{`{"id":"7"}`, `{"id":"7","total":5}`, `{"id":"7","data":"paid"}`, `{"id":"7","time":"2026-12-23T07:00:00Z","data":"paid","total":5}`}
	for _, payload := range append([]string{released}, foreign...) {
		err := b.Client().Publish(t.Context(), "orders", payload).Err()
		if err != nil {
			t.Fatal(err)
		}
	}
	ds := receive(t, source, 1+len(foreign))
	if d := ds[0]; d.ID != "7" || d.Key != "ann" || string(d.Value) != "tea" || d.Headers["h"] != "1" {
		t.Errorf("the message of version 0.3.0 is read as %+v", d.Message)
	}
	for i, want := range foreign {
		if got := string(ds[1+i].Value); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// mustOpen returns a broker that is closed when the test ends.
func mustOpen(t *testing.T, url string) *millrace.Broker {
	t.Helper()
	b, err := millrace.Open(url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close() })
	return b
}

func subscribe(t *testing.T, b messaging.Broker, s messaging.Subscription) messaging.Source {
	t.Helper()
	source, err := b.Subscribe(t.Context(), s)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = source.Close() })
	return source
}

// receive returns at least the next n messages.
func receive(t *testing.T, source messaging.Source, n int) (all []*messaging.Delivery) {
	t.Helper()
	waittest.Until(t, "all messages have come", func() bool {
		ds, err := source.Receive(t.Context(), 100)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, ds...)
		return len(all) >= n
	})
	return all
}
