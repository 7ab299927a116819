package jobs_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/jobs"
	"github.com/millrace-io/millrace/server/nodetest"
)

func (s *fixture) wantDeliveries(want int64) {
	s.t.Helper()
	reply := must.Get(s.Broker().Client().Do(s.t.Context(), "XQ.INFO", "jobs").Result())(s.t)
	if group, _ := xqreply.InfoOf(reply).Group(jobs.Group); group.Deliveries != want {
		s.t.Errorf("got %d deliveries, want %d", group.Deliveries, want)
	}
}

func TestWorkerReceivesOnlyItsTypes(t *testing.T) {
	onStreamAndTopic(t, func(t *testing.T, s *fixture) {
		began := time.Now().Add(-time.Minute)
		ordered := jobs.Options{Key: "k"}
		first, second := s.add(mail, "first", ordered), s.add(echo, "second", ordered)

		s.work(echo.Handle(echoes))
		s.wantResult(s.add(echo, "other"), "other")
		s.await(second, messaging.JobWaiting, 0)
		s.wantDeliveries(1)

		s.work(mail.Handle(echoes))
		s.wantResult(second, "second")
		s.wantDeliveries(3)

		job := s.await(first, messaging.JobDone, 1)
		if job.Type != "mail" || job.Started.Before(began) {
			t.Errorf("got the type %q and the start %v, want mail and now", job.Type, job.Started)
		}
	})
}

func TestWorkerWithTypesBeyondTheServersLimits(t *testing.T) {
	t.Parallel()
	long := jobs.Type[string, string]{Name: strings.Repeat("x", 257)}
	many := []jobs.Handler{long.Handle(echoes)}
	for i := range 1025 {
		many = append(many, jobs.Type[string, string]{Name: fmt.Sprint("type", i)}.Handle(echoes))
	}

	for _, handlers := range [][]jobs.Handler{many[:1], many[:2], many} {
		s := newFixture(t)
		s.work(handlers...)
		s.wantResult(s.add(long, "done"), "done")
	}
}

func TestTypedJobsNeedNoLevel10(t *testing.T) {
	t.Parallel()
	s := &fixture{t: t}
	s.Queue = s.open("redis://" + nodetest.UpgradedFrom(t, 9).Addr)
	foreign := s.add(mail, "mailed", jobs.Options{ID: "a", Delay: -1})
	s.add(mail, "", jobs.Options{ID: "b", Cron: "@yearly"})

	s.work(echo.Handle(echoes))
	s.awaitLog(`no handler for the job type \"mail\"`)
	s.work(mail.Handle(func(ctx context.Context, _ string) (string, error) { return fmt.Sprint(jobs.Current(ctx).Attempt), nil }))
	s.wantResult(foreign, "1")

	s.mu.Lock()
	defer s.mu.Unlock()
	if log := s.log.String(); strings.Contains(log, "unavailable") {
		t.Errorf("a worker has reported an outage: %s", log)
	}
}
