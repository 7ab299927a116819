package millrace_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

// A dead letter records the number of attempts, and whether that was the reason, although the server delivered the message only once.
// It can be redriven.
func TestDeadLetterHasTheAttempts(t *testing.T) {
	t.Parallel()
	b, err := millrace.Open(millracetest.Run(t).URL())
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	second := func(attempt int) error {
		if attempt < 2 {
			return errors.New("no")
		}
		return messaging.Permanent(errors.New("never"))
	}
	for _, row := range []struct {
		topic    string
		limit    int
		result   func(attempt int) error
		attempts string
		reason   string
	}{
		{"tried", 3, func(int) error { return errors.New("no") }, "3", "deliveries"},
		{"hopeless", 3, second, "2", "fatal"},
		{"endless", -1, second, "2", "fatal"},
	} {
		if err := (&messaging.Producer{Broker: b}).Publish(t.Context(), messaging.Message{Topic: row.topic}); err != nil {
			t.Fatal(err)
		}
		var worker messaging.Managed
		worker.Run = (&messaging.Consumer{
			Broker: b, Topics: []string{row.topic}, Group: "g", Retry: messaging.Retry{Attempts: row.limit, Min: time.Millisecond},
			Handler: func(_ context.Context, m messaging.Message) error { return row.result(m.Attempt) },
		}).Run
		if err := worker.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		reply, err := b.Client().XRead(t.Context(), &redis.XReadArgs{Streams: []string{"{" + row.topic + "}.dead", "0"}, Block: 30 * time.Second}).Result()
		if err != nil {
			t.Fatal(err)
		}
		if deadLetter := reply[0].Messages[0].Values; deadLetter["dead-deliveries"] != row.attempts || deadLetter["dead-reason"] != row.reason {
			t.Errorf("%s: got %v", row.topic, deadLetter)
		}
		if err := worker.Stop(t.Context()); err != nil {
			t.Error(err)
		}
		if moved, err := messaging.Redrive(t.Context(), b, row.topic, "g"); moved != 1 || err != nil {
			t.Errorf("%s: %d given back, %v", row.topic, moved, err)
		}
	}
}

func TestRedriveFromEndsIfAMessageFailsAgain(t *testing.T) {
	t.Parallel()
	b := mustOpen(t, millracetest.Run(t).URL())
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	must.OK(t, b.Publish(ctx, lettered("jobs", "", "a")...))
	runs := 0
	worker := messaging.Managed{Run: (&messaging.Consumer{
		Broker: b, Topics: []string{"jobs"}, Group: "g", Concurrency: 1,
		Handler: func(context.Context, messaging.Message) error {
			runs++
			if runs == 4 {
				stop()
			}
			return messaging.Permanent(errors.New("never"))
		},
	}).Run}
	must.OK(t, worker.Start(t.Context()))
	waittest.Until(t, "the message has failed", func() bool { return b.Client().XLen(ctx, "{jobs}.dead").Val() == 1 })
	if moved, err := messaging.RedriveFrom(ctx, b, "{jobs}.dead", "jobs", "g"); moved != 1 || err != nil {
		t.Errorf("moved %d, %v", moved, err)
	}
	must.OK(t, worker.Stop(t.Context()))
}

func TestRedriveFromStripsTheAttempts(t *testing.T) {
	t.Parallel()
	j := newJobs(t, mustOpen(t, millracetest.Run(t).URL()), "jobs")
	j.do("XADD", "failed", "*", "data", "a", "dead-attempts", "[]", "dead-stream", "jobs", "dead-group", "g")
	must.Get(messaging.RedriveFrom(t.Context(), j.broker, "failed", "jobs", "g"))(t)
	if entries := j.do("XRANGE", "jobs", "-", "+"); !strings.Contains(entries, "data a") || strings.Contains(entries, "dead-") {
		t.Errorf("the topic has %s", entries)
	}
}
