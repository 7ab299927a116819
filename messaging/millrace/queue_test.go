package millrace_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

func TestExclusiveDeadLettersAndPartialRedrive(t *testing.T) {
	t.Parallel()
	b := mustOpen(t, millracetest.Run(t).URL())
	do := func(args ...any) { must.OK(t, b.Client().Do(t.Context(), args...).Err()) }
	do("XQ.TOPIC", "jobs", "SHARDS", 1)
	for _, fails := range []string{"no", "yes", "no", "yes", "no"} {
		m := messaging.Message{Topic: "jobs", Headers: map[string]string{"fails": fails}}
		must.OK(t, (&messaging.Producer{Broker: b}).Publish(t.Context(), m))
	}
	worker := messaging.Managed{Run: (&messaging.Consumer{
		Broker: b, Topics: []string{"jobs"}, Group: "g", Concurrency: 1, Lease: time.Second, Rules: messaging.Rules{Exclusive: true},
		Handler: func(_ context.Context, m messaging.Message) error {
			if m.Headers["fails"] == "yes" {
				return messaging.Permanent(errors.New("poison"))
			}
			return nil
		},
	}).Run}
	must.OK(t, worker.Start(t.Context()))
	waittest.Until(t, "all messages are finished", func() bool {
		groups := b.Client().XInfoGroups(t.Context(), "jobs").Val()
		return len(groups) == 1 && groups[0].Lag+groups[0].Pending == 0
	})
	must.OK(t, worker.Stop(t.Context()))
	do("XTRIM", "jobs", "MAXLEN", 0)
	do("XQ.SET", "jobs", "MAXLEN", 1, "PERSHARD")
	do("XQ.SET", "jobs", "GROUP", "g") // retention would keep the jobs of a work queue
	moved, err := messaging.Redrive(t.Context(), b, "jobs", "g")
	if moved != 1 || err == nil || !strings.Contains(err.Error(), "FULL") || messaging.Classify(err) == messaging.Hopeless {
		t.Errorf("moved %d of 2 dead letters: %v", moved, err)
	}
}

// Without ORDERBY, the server releases a consumer's later messages when it gives one up. The member
// may be running them already, so they would run twice.
func TestExclusiveMemberKeepsItsOtherMessages(t *testing.T) {
	t.Parallel()
	b, ctx := mustOpen(t, millracetest.Run(t).URL()), t.Context()
	must.OK(t, b.Client().Do(ctx, "XQ.TOPIC", "keyless", "SHARDS", 1).Err())
	for _, topic := range []string{"plain", "keyless"} {
		must.OK(t, b.Publish(ctx, lettered(topic, "", "abcd")...))
		source, err := b.Subscribe(ctx, messaging.Subscription{
			Topics: []string{topic}, Group: "g", Lease: time.Hour, Rules: messaging.Rules{Exclusive: true},
		})
		must.OK(t, err)
		held, err := source.Receive(ctx, 4)
		must.OK(t, err)
		poison := messaging.Permanent(errors.New("poison"))
		must.OK(t, source.Bury(ctx, held[0], poison))
		must.OK(t, source.Bury(ctx, held[1], poison))
		must.OK(t, source.Release(ctx, held[2]))
		lost, err := source.Renew(ctx, held[3])
		must.OK(t, err)
		if dead := lettersIn(t, b, "{"+topic+"}.dead"); len(lost) > 0 || dead != "ab" {
			t.Fatalf("%s: %d leases are lost, and the dead letters are %s", topic, len(lost), dead)
		}
		must.OK(t, source.Ack(ctx, held[3]))
		again, err := source.Receive(ctx, 4)
		must.OK(t, err)
		if len(again) != 1 || again[0].ID != "c" || again[0].Attempt != 1 {
			t.Fatalf("%s: received again: %v", topic, again)
		}
		must.OK(t, source.Ack(ctx, again...))
		must.OK(t, source.Close())
		if left, err := b.Client().XInfoConsumers(ctx, topic, "g").Result(); len(left) > 0 || err != nil {
			t.Errorf("%s: consumers after Close: %v, %v", topic, left, err)
		}
	}
}

func TestWorkerJoinsWhileMemoryIsFull(t *testing.T) {
	t.Parallel()
	b, ctx := mustOpen(t, millracetest.Run(t).URL()), t.Context()
	must.OK(t, b.Client().XGroupCreateMkStream(ctx, "jobs", "g", "0").Err())
	must.OK(t, b.Client().ConfigSet(ctx, "maxmemory", "1mb").Err())
	waittest.Until(t, "memory is full", func() bool { return b.Client().Set(ctx, "k", "v", 0).Err() != nil })
	source, err := b.Subscribe(ctx, messaging.Subscription{Topics: []string{"jobs"}, Group: "g"})
	must.OK(t, err)
	must.OK(t, source.Close())
}
