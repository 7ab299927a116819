package jobs_test

import (
	"context"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/jobs"
)

func tenantOfJob(ctx context.Context, _ string) (string, error) { return jobs.Current(ctx).Tenant, nil }

// On a topic, the tenant is the KEY, which must not order its jobs.
func TestTenantLimitLeavesSlotsToOtherTenants(t *testing.T) {
	t.Parallel()
	for _, shards := range []int{0, 4} {
		s := newFixture(t)
		s.Fair = true
		s.Broker().Shards = shards
		flood := jobs.Options{Tenant: "flood"}

		failing := withAttempts("failing", 5)
		retried := s.add(failing, "", flood)
		release := make(chan struct{})
		started := make(chan string, 3)
		w := jobs.Worker(s.Queue, failing.Handle(fails), echo.Handle(tenantOfJob), mail.Handle(func(_ context.Context, text string) (string, error) {
			started <- text
			<-release
			return text, nil
		}))
		w.TenantLimit = 2
		s.start(w)
		s.await(retried, messaging.JobRetrying, 1)

		s.add(mail, "first", flood)
		s.add(mail, "second", flood)
		third := s.add(mail, "third", flood)
		<-started
		<-started
		s.wantResult(s.add(echo, "", jobs.Options{Tenant: "small"}), "small")
		s.await(third, messaging.JobWaiting, 0)

		close(release)
		s.wantResult(third, "third")
	}
}

func TestFairWorkerKeepsTheLimitOfItsGroup(t *testing.T) {
	t.Parallel()
	s := newFixture(t, "XGROUP CREATE jobs workers 0 MKSTREAM", "XQ.SET jobs GROUP workers ACKWAIT 9000 FAIRBY tenant KEYLIMIT 3")
	s.Fair = true
	s.work(echo.Handle(tenantOfJob))
	s.wantResult(s.add(echo, ""), "")

	if _, group := s.settings(); !strings.Contains(group, "FAIRBY tenant KEYLIMIT 3") {
		t.Errorf("the group has %s", group)
	}
}

func TestFairWorkerConvertsNoQueue(t *testing.T) {
	t.Parallel()
	const group = "XGROUP CREATE jobs workers 0 MKSTREAM"
	for want, setup := range map[string][]string{
		"millrace group set jobs workers --unset order-by,batch": {group, "XQ.SET jobs GROUP workers ACKWAIT 100 ORDERBY key BATCH 2"},
		"millrace group set jobs workers --unset priority-by":    {group, "XQ.SET jobs GROUP workers ACKWAIT 100 PRIORITYBY priority"},
		"needs KEY tenant": {"XQ.TOPIC jobs KEY key"},
	} {
		s := newFixture(t, setup...)
		s.Fair = true
		wantPermanent(t, jobs.Worker(s.Queue, echo.Handle(echoes)).Run(t.Context()), want)
	}

	w := jobs.Worker(newFixture(t).Queue, echo.Handle(echoes))
	w.TenantLimit = 1
	if err := w.Run(t.Context()); err == nil {
		t.Error("a worker that is not fair has accepted a TenantLimit")
	}
}

func TestStepsInheritTheTenantOnAFairQueue(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	s.Fair = true
	undeclared, ordered := jobs.NewQueue(s.Broker(), "jobs"), jobs.NewQueue(s.Broker(), "ordered")
	s.start(jobs.Worker(ordered, echo.Handle(tenantOfJob)))

	s.work(echo.Handle(tenantOfJob), mail.Handle(func(ctx context.Context, _ string) (string, error) {
		for id, q := range map[string]*jobs.Queue{"declared": s.Queue, "undeclared": undeclared, "ordered": ordered} {
			flow := q.Workflow(id)
			first := echo.Step(flow, "")
			if q.Fair {
				echo.Step(flow, "", first).Tenant = "own"
			}
			if err := flow.Add(ctx); err != nil {
				return "", messaging.Permanent(err)
			}
		}
		return "added", nil
	}))

	s.wantResult(s.add(mail, "", jobs.Options{Tenant: "acme"}), "added")
	s.wantResult("declared/echo/0", "acme")
	s.wantResult("declared/echo/1", "own")
	s.wantResult("undeclared/echo/0", "acme")
	if got := must.Get(echo.Result(t.Context(), ordered, "ordered/echo/0"))(t); got != "" {
		t.Errorf("a step on an ordered queue has the tenant %q", got)
	}
}

func TestMiddlewareSuppliesOnlyAMissingTenant(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	s.Fair = true
	s.SetMiddleware(func(next messaging.Handler) messaging.Handler {
		return func(ctx context.Context, m messaging.Message) error {
			m.Headers["tenant"] = "default"
			return next(ctx, m)
		}
	})

	s.work(echo.Handle(tenantOfJob))
	s.wantResult(s.add(echo, ""), "default")
	s.wantResult(s.add(echo, "", jobs.Options{Tenant: "own"}), "own")
}
