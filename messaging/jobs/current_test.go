package jobs_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/jobs"
	"github.com/millrace-io/millrace/server/nodetest"
)

var split = jobs.Type[string, string]{Name: "split", Retry: messaging.Retry{Min: 1, Max: 1}}

// splits adds a step for each word, one Add at a time, and then a step that joins them.
// The first attempt returns an error after all steps are added.
func splits(ctx context.Context, text string) (string, error) {
	var words []*jobs.Step
	for word := range strings.FieldsSeq(text) {
		w, err := jobs.CurrentWorkflow(ctx)
		if err != nil {
			return "", err
		}

		words = append(words, echo.Step(w, word))
		if err := w.Add(ctx); err != nil {
			return "", err
		}
	}

	w, _ := jobs.CurrentWorkflow(ctx) // it has succeeded above
	last := join.Step(w, "", words...)
	if err := w.Add(ctx); err != nil {
		return "", err
	}
	if jobs.Current(ctx).Attempt == 1 {
		return "", errBoom
	}
	return last.ID(), nil
}

func TestStepsContinueTheirWorkflowOnce(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	var parts atomic.Int32
	s.work(split.Handle(splits), join.Handle(joins), echo.Handle(func(ctx context.Context, text string) (string, error) {
		parts.Add(1)
		return echoes(ctx, text)
	}))

	w := s.Workflow("doc-4")
	first, second := split.Step(w, "a b c"), split.Step(w, "d")
	must.OK(t, w.Add(t.Context()))
	s.wantEnd(w, messaging.WorkflowDone, messaging.StepCounts{Done: 8})

	const firstJoin = "doc-4/~1060e09bd8f1386e/join/0"
	s.wantResult(first.ID(), firstJoin)
	s.wantResult(firstJoin, "[a b c] []")
	s.wantResult(must.Get(s.result(second.ID()))(t), "[d] []")
	if parts.Load() != 4 {
		t.Errorf("%d parts have run, want 4", parts.Load())
	}

	job := must.Get(s.Job(t.Context(), s.await(firstJoin, messaging.JobDone, 1).ID))(t)
	if job.Name != firstJoin || job.Workflow != "doc-4" {
		t.Errorf("the step has the name %q and the workflow %q", job.Name, job.Workflow)
	}
}

func TestJobThatIsNoStepBeginsAWorkflow(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	s.Queue = jobs.NewQueue(s.Broker(), "a:b%")
	s.work(split.Handle(splits), join.Handle(joins), echo.Handle(echoes))

	id := s.add(split, "a b")
	s.wantResult(id, "a%3Ab%25:workers:"+id+"/join/0")
	s.wantEnd(s.Workflow("a%3Ab%25:workers:"+id), messaging.WorkflowDone, messaging.StepCounts{Done: 3})
}

func TestContinuedStepsHaveTheTenantAndTheHeaders(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	s.Fair = true
	id := s.add(mail, "", jobs.Options{Tenant: "acme"})
	s.SetMiddleware(func(next messaging.Handler) messaging.Handler {
		return func(ctx context.Context, m messaging.Message) error {
			m.Headers["traceparent"] = "trace"
			return next(ctx, m)
		}
	})

	s.work(mail.Handle(func(ctx context.Context, _ string) (string, error) {
		w, err := jobs.CurrentWorkflow(ctx)
		if err != nil {
			return "", err
		}
		return echo.Step(w, "").ID(), w.Add(t.Context()) // not the handler's context
	}))
	step := s.await(must.Get(s.result(id))(t), messaging.JobWaiting, 0)

	if entry := s.do("XRANGE jobs " + step.ID + " +"); !strings.Contains(entry, "tenant acme traceparent trace") {
		t.Errorf("the step is %s", entry)
	}
}

func TestCurrentWorkflowNeverGuesses(t *testing.T) {
	t.Parallel()
	_, err := jobs.CurrentWorkflow(t.Context())
	wantPermanent(t, err, "needs the context of a typed job's handler")

	for want, prepare := range map[string]func(*fixture){
		"NOPERM": func(s *fixture) { s.do("ACL SETUSER default -xq.job") },
		"needs Millrace 0.10": func(s *fixture) {
			s.Queue = s.open("redis://" + nodetest.UpgradedFrom(t, 9).Addr)
		},
		"no longer knows the job": func(s *fixture) {
			s.intercept("XQ.JOB", func(c *call) { c.Args()[3] = "1-1" })
		},
	} {
		s := newFixture(t)
		prepare(s)
		failures := make(chan error, 1)
		s.add(echo, "")
		s.work(echo.Handle(func(ctx context.Context, _ string) (string, error) {
			_, err := jobs.CurrentWorkflow(ctx)
			failures <- err
			return "", nil
		}))

		if err := <-failures; !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestParentsWithEqualIDsFanOutIntoAnotherQueue(t *testing.T) {
	t.Parallel()
	s := newFixture(t, "XADD a 1-1 type mail data \"a\"", "XADD jobs 1-1 type mail data \"own\"")
	added := make(chan string, 3)
	fanOut := func(ctx context.Context, text string) (string, error) {
		w := s.Workflow(messaging.JobID(ctx))
		step := echo.Step(w, text)
		addErr := w.Add(ctx)
		status, err := s.Workflow(messaging.JobID(ctx)).Status(ctx)
		added <- fmt.Sprint(w.ID(), " ", status.ID, " ", step.ID(), " ", errors.Join(addErr, err))
		return "", nil
	}

	s.work(mail.Handle(fanOut), echo.Handle(echoes))
	s.start(jobs.Worker(jobs.NewQueue(s.Broker(), "a"), mail.Handle(fanOut)))
	s.do("XADD b 1-1 data b")
	plain := messaging.Consumer{Broker: s.Broker(), Topics: []string{"b"}, Group: "c:d"}
	plain.Handler = func(ctx context.Context, m messaging.Message) error {
		_, err := fanOut(ctx, string(m.Value))
		return err
	}
	s.run(plain.Run)

	got := []string{<-added, <-added, <-added}
	slices.Sort(got)
	for i, id := range []string{"1-1", "a:workers:1-1", "b:c%3Ad:1-1"} {
		if want := fmt.Sprintf("%[1]s %[1]s %[1]s/echo/0 <nil>", id); got[i] != want {
			t.Errorf("got %s, want %s", got[i], want)
		}
		s.wantResult(id+"/echo/0", []string{"own", "a", "b"}[i])
	}
}
