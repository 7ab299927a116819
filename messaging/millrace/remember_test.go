package millrace_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

func TestRememberNeverShortensAWindow(t *testing.T) {
	t.Parallel()
	url, ctx := millracetest.Run(t).URL(), t.Context()
	admin := mustOpen(t, url).Client()
	for _, shards := range []int{0, 2} {
		topic := fmt.Sprint("orders", shards)
		publish := func(b *millrace.Broker, remember, want time.Duration) {
			t.Helper()
			b.Shards, b.Remember = shards, remember
			must.OK(t, b.Publish(ctx, messaging.Message{Topic: topic, Key: "k", ID: "1"}))
			info := redisconn.FieldsOf(must.Get(admin.Do(ctx, "XINFO", "STREAM", topic).Result())(t))
			if got := time.Duration(info.Int("idmp-duration")) * time.Second; got != want {
				t.Errorf("%s has a window of %v after Remember %v, want %v", topic, got, remember, want)
			}
			if got := info.Int("idmp-maxsize"); got != 1_000_000 {
				t.Errorf("%s remembers %d IDs after Remember %v, want the maximum", topic, got, remember)
			}
		}
		publish(mustOpen(t, url), 2*time.Hour, 2*time.Hour)
		publish(mustOpen(t, url), time.Hour, 2*time.Hour)
		if n := admin.XLen(ctx, topic).Val(); n != 1 {
			t.Errorf("%s has %d copies of a message, want 1", topic, n)
		}
		must.OK(t, admin.Do(ctx, "XCFGSET", topic, "IDMP-MAXSIZE", 100).Err())
		publish(mustOpen(t, url), time.Hour, 2*time.Hour)
		publish(mustOpen(t, url), 3*time.Hour, 3*time.Hour)
		publish(openAs(t, url, "~* +@all -xinfo"), 4*time.Hour, 4*time.Hour)
	}
}
