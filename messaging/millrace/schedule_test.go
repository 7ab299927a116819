package millrace_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

func TestScheduledMessagesSurviveRestartsAndHaveTheirOwnIDs(t *testing.T) {
	t.Parallel()
	const year = 366 * 24 * time.Hour
	server, ctx := millracetest.Run(t), t.Context()
	b := mustOpen(t, server.URL())
	p := &messaging.Producer{Broker: b}
	must.OK(t, b.Client().Do(ctx, "XQ.TOPIC", "sharded", "SHARDS", 2, "KEY", "key").Err())
	timings := map[string]messaging.Timing{
		"plain": {Cron: "@yearly", Zone: "Europe/Berlin"}, "sharded": {Cron: "@yearly"}, "interval": {Every: year},
	}
	for round, value := range []string{"first", "second"} {
		for topic, when := range timings {
			must.OK(t, p.Schedule(ctx, "report", when, messaging.Message{Topic: topic, ID: "same", Key: "k", Value: []byte(value)}))
		}
		server.Advance(3 * year)
		server.Crash()
		for topic := range timings {
			waittest.Until(t, "one message for the missed occurrences of "+topic, func() bool { return b.Client().XLen(ctx, topic).Val() == int64(round+1) })
		}
	}
	for topic := range timings {
		entries := b.Client().XRange(ctx, topic, "-", "+").Val()
		first, second := millrace.Message(topic, &entries[0]), millrace.Message(topic, &entries[1])
		if first.ID == second.ID || string(first.Value) != "first" || string(second.Value) != "second" || second.Key != "k" {
			t.Errorf("%+v, then %+v", first, second)
		}
		must.OK(t, p.CancelSchedule(ctx, topic, "report"))
		if left, err := b.Client().Do(ctx, "XQ.SCHEDULED", topic, "-", "+").Slice(); len(left) > 0 || err != nil {
			t.Error(left, err)
		}
	}
	for want, when := range map[string]messaging.Timing{
		"never fires": {Cron: "0 0 30 2 *"}, "unknown time zone": {Cron: "@daily", Zone: "Berlin"}, "needs Cron": {},
		"combines": {Cron: "@daily", Every: time.Hour}, "no Cron": {Zone: "UTC", Every: time.Hour}, "shorter": {Every: time.Millisecond},
	} {
		err := p.Schedule(ctx, "a", when, messaging.Message{Topic: "plain"})
		if err == nil || !strings.Contains(err.Error(), want) || messaging.Classify(err) != messaging.Hopeless {
			t.Errorf("%+v: %v", when, err)
		}
	}
	p.Broker = struct{ messaging.Broker }{b}
	if err := p.CancelSchedule(ctx, "plain", "a"); !errors.Is(err, errors.ErrUnsupported) {
		t.Error(err)
	}
}
