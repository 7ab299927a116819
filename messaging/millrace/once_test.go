package millrace_test

import (
	"context"
	"errors"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

// onceFixture has a broker with the documented permissions, on Millrace or Redis.
type onceFixture struct {
	*testing.T
	broker *millrace.Broker
	admin  redis.UniversalClient
}

func eachOnceServer(t *testing.T, test func(onceFixture)) {
	t.Parallel()
	for name, start := range map[string]func(*testing.T) string{
		"millrace": func(t *testing.T) string { return millracetest.Run(t).URL() },
		"redis":    func(t *testing.T) string { return redistest.StartURL(t) },
	} {
		t.Run(name, func(t *testing.T) {
			url := start(t)
			user := openAs(t, url, "~* +@stream +@transaction +@connection -@dangerous +exists +set +incr +lpop")
			test(onceFixture{t, user, mustOpen(t, url).Client()})
		})
	}
}

// incr increments keys once for a message.
func (f onceFixture) incr(ctx context.Context, m messaging.Message, keys ...string) error {
	return f.broker.Once(ctx, keys[0], m, time.Hour, func(tx redis.Pipeliner) error {
		for _, key := range keys {
			tx.Incr(ctx, key)
		}
		tx.LPop(ctx, "{s}.empty") // a null is no failure
		return nil
	})
}

func (f onceFixture) want(key, want string) {
	f.Helper()
	if got := f.admin.Get(f.Context(), key).Val(); got != want {
		f.Errorf("%s is %q, want %q", key, got, want)
	}
}

func (f onceFixture) wantRejected(err error, text string) {
	f.Helper()
	if messaging.Classify(err) != messaging.Hopeless || !strings.Contains(err.Error(), text) {
		f.Fatalf("got %v, want a permanent error with %q", err, text)
	}
}

var order = messaging.Message{Topic: "orders", ID: "7", Value: []byte("tea")}

func TestOnceAppliesAMessageInEachGroup(t *testing.T) {
	eachOnceServer(t, func(f onceFixture) {
		must.OK(f, f.broker.Publish(f.Context(), order))
		for _, group := range []string{"plain", "batched"} {
			ctx, stop := context.WithTimeout(f.Context(), waittest.Patience)
			handler := func(ctx context.Context, m messaging.Message) error {
				defer stop()
				return errors.Join(f.incr(ctx, m, "{s}.total"), f.incr(ctx, m, "{s}.total"))
			}
			c := messaging.Consumer{Broker: f.broker, Topics: []string{"orders"}, Group: group, Handler: handler}
			if group == "batched" {
				c.Handler = messaging.Batch(1, 0, func(ctx context.Context, ms []messaging.Message) error { return handler(ctx, ms[0]) })
			}
			must.OK(f, c.Run(ctx))
		}
		f.want("{s}.total", "2")
		for _, key := range []string{"{s}.a", "{s}.b", "{s}.a"} { // without a handler's context
			must.OK(f, f.incr(f.Context(), order, key))
			f.want(key, "1")
		}
	})
}

func TestOnceRejectsAnIDWithOtherContent(t *testing.T) {
	eachOnceServer(t, func(f onceFixture) {
		repeated, otherValue, otherField := order, order, order
		repeated.Origin, repeated.Headers = "2-0/orders", map[string]string{"traceparent": "other"}
		otherValue.Value, otherField.Headers = []byte("milk"), map[string]string{"cents": "5"}
		must.OK(f, f.incr(f.Context(), order, "{s}.n"))
		must.OK(f, f.incr(f.Context(), repeated, "{s}.n"))
		f.wantRejected(f.incr(f.Context(), otherValue, "{s}.n"), "other content")
		f.wantRejected(f.incr(f.Context(), otherField, "{s}.n"), "other content")
		f.want("{s}.n", "1")
	})
}

func TestOnceNeitherRepeatsNorHidesAPartialTransaction(t *testing.T) {
	eachOnceServer(t, func(f onceFixture) {
		ctx, redriven := f.Context(), order
		redriven.ID += ".g.1-0.1700000000000" // by RedriveFrom
		must.OK(f, f.admin.Set(ctx, "{s}.bad", "text", 0).Err())
		err := f.incr(ctx, order, "{s}.n", "{s}.bad")
		f.wantRejected(err, "not an integer")
		must.OK(f, f.admin.Del(ctx, "{s}.bad").Err())
		for _, m := range []messaging.Message{order, redriven} {
			f.wantRejected(f.incr(ctx, m, "{s}.n", "{s}.bad"), "applied in part")
		}
		f.want("{s}.n", "1")
		f.want("{s}.done.orders.7", "1") // so that version 0.8.0 does not repeat it either

		marker := regexp.MustCompile(`\{s\}\.done\.\S+`).FindString(err.Error())
		if ttl := f.admin.TTL(ctx, marker).Val(); ttl != -1 {
			f.Errorf("%s has the TTL %v", marker, ttl)
		}
		must.OK(f, f.admin.Del(ctx, "{s}.n", marker).Err())
		must.OK(f, f.incr(ctx, order, "{s}.n", "{s}.bad"))
		f.want("{s}.bad", "1")
	})
}

func TestOnceRetriesATransactionWithoutEffect(t *testing.T) {
	eachOnceServer(t, func(f onceFixture) {
		ctx := f.Context()
		incr := func() error {
			return f.broker.Once(ctx, "n", order, time.Hour, func(tx redis.Pipeliner) error { return tx.Incr(ctx, "n").Err() })
		}
		must.OK(f, f.admin.Set(ctx, "n", "text", 0).Err())
		for range 2 {
			if err := incr(); err == nil || messaging.Classify(err) != messaging.Failed {
				f.Errorf("got %v, want an ordinary failure", err)
			}
		}
		must.OK(f, f.admin.Del(ctx, "n").Err())
		must.OK(f, errors.Join(incr(), incr()))
		f.want("n", "1")
	})
}

func TestOnceSharesItsMarkersWithEarlierVersions(t *testing.T) {
	eachOnceServer(t, func(f onceFixture) {
		ctx := f.Context()
		must.OK(f, f.admin.Set(ctx, "{s}.done.orders.7", "1", time.Hour).Err())
		must.OK(f, f.incr(ctx, order, "{s}.n"))
		f.want("{s}.n", "")

		must.OK(f, f.admin.Del(ctx, "{s}.done.orders.7").Err())
		must.OK(f, f.incr(ctx, order, "{s}.n"))
		partial := order
		partial.ID = "8"
		must.OK(f, f.admin.Set(ctx, "{s}.bad", "text", 0).Err())
		f.wantRejected(f.incr(ctx, partial, "{s}.n", "{s}.bad"), "applied in part")
		var keys []string
		for _, key := range f.admin.Keys(ctx, "{s}.done.*").Val() {
			keys = append(keys, key+"\n")
		}
		slices.Sort(keys)
		if got, want := strings.Join(keys, ""), string(must.Get(os.ReadFile("testdata/once-2.golden"))(f)); got != want {
			f.Errorf("the markers are\n%swant\n%s", got, want)
		}
	})
}
