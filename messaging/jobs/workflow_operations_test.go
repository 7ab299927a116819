package jobs_test

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/jobs"
	"github.com/millrace-io/millrace/server/nodetest"
)

func (s *fixture) wantEnd(w *jobs.Workflow, state messaging.WorkflowState, counts messaging.StepCounts) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), waittest.Patience)
	defer cancel()

	if status := must.Get(w.Wait(ctx))(s.t); status.State != state || status.Counts != counts {
		s.t.Fatalf("the workflow is %s with %+v, want %s with %+v", status.State, status.Counts, state, counts)
	}
}

// call is a command that is about to be sent.
type call struct {
	redis.Cmder
	err error // if set, it replaces the reply
}

// interceptor is a redis.Hook that changes the first command with a word, also in a pipeline.
type interceptor struct {
	word   string
	change func(*call)
	used   atomic.Bool
}

func (s *fixture) intercept(word string, change func(*call)) {
	s.Broker().Client().AddHook(&interceptor{word: word, change: change})
}

func (*interceptor) DialHook(next redis.DialHook) redis.DialHook { return next }

func (i *interceptor) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		return i.send([]redis.Cmder{cmd}, func() error { return next(ctx, cmd) })
	}
}

func (i *interceptor) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		return i.send(cmds, func() error { return next(ctx, cmds) })
	}
}

func (i *interceptor) send(cmds []redis.Cmder, next func() error) error {
	at := slices.IndexFunc(cmds, func(cmd redis.Cmder) bool { return slices.Contains(cmd.Args(), any(i.word)) })
	if at < 0 || i.used.Swap(true) {
		return next()
	}

	c := call{Cmder: cmds[at]}
	i.change(&c)
	err := next()
	if c.err == nil {
		return err
	}
	c.SetErr(c.err)
	return c.err
}

func losesReply(c *call) { c.err = io.ErrUnexpectedEOF }

func TestStepsYieldsEveryPage(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	w := s.Workflow("w")
	first := echo.Step(w, "")
	want := []string{first.ID()}
	for range 1000 {
		want = append(want, join.Step(w, "", first, first).ID())
	}
	slices.Sort(want)
	must.OK(t, w.Add(t.Context()))

	var names []string
	var last messaging.StepStatus
	for step, err := range s.Workflow("w").Steps(t.Context()) {
		must.OK(t, err)
		names = append(names, step.Name)
		last = step
	}
	if !slices.Equal(names, want) {
		t.Errorf("got %d steps, want %d in order", len(names), len(want))
	}
	if last.Type != "join" || last.State != messaging.JobScheduled || last.Added.IsZero() || !slices.Equal(last.After, want[:1]) {
		t.Errorf("the last step is %+v", last)
	}

	for range w.Steps(t.Context()) {
		break // an iterator that continued would panic
	}
}

func TestRetryRevivesDeadAndParkedSteps(t *testing.T) {
	t.Parallel()
	const usedGroup = "XQ.SET jobs GROUP workers ACKWAIT 90000 HISTORY 900000"
	for _, failed := range []messaging.StepCounts{{Dead: 2, Blocked: 1}, {Parked: 2, Blocked: 1}} {
		s := newFixture(t)
		if failed.Parked > 0 { // the worker gives such a group no dead-letter queue
			s.do("XGROUP CREATE jobs workers 0 MKSTREAM")
			s.do(usedGroup)
			s.useGroup()
		}

		var isFixed atomic.Bool
		s.work(join.Handle(joins), echo.Handle(func(_ context.Context, text string) (string, error) {
			if !isFixed.Load() {
				return "", messaging.Permanent(errBoom)
			}
			return text, nil
		}))
		w := s.Workflow("w")
		last := join.Step(w, "", echo.Step(w, "a"), echo.Step(w, "b"))
		must.OK(t, w.Add(t.Context()))
		s.wantEnd(w, messaging.WorkflowBlocked, failed)

		isFixed.Store(true)
		if revived := must.Get(w.Retry(t.Context()))(t); revived != 2 {
			t.Errorf("with %+v, Retry returns %d, want 2", failed, revived)
		}
		s.wantEnd(w, messaging.WorkflowDone, messaging.StepCounts{Done: 3})
		s.wantResult(last.ID(), "[a b] []")
	}
}

func TestCancelledHandlerAddsNothingAndPrecedesTheCleanup(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	started, added, release := make(chan struct{}), make(chan error), make(chan struct{})
	s.work(echo.Handle(echoes), mail.Handle(func(ctx context.Context, _ string) (string, error) {
		w, err := jobs.CurrentWorkflow(ctx)
		close(started)
		<-ctx.Done()
		if err == nil {
			echo.Step(w, "")
			err = w.Add(t.Context())
		}
		added <- err
		<-release
		return "", err
	}))

	w := s.Workflow("w")
	cleanup := echo.Step(w, "clean", mail.Step(w, ""))
	cleanup.Always = true
	must.OK(t, w.Add(t.Context()))
	<-started
	if !must.Get(w.Cancel(t.Context()))(t) {
		t.Error("Cancel returns false")
	}

	err := <-added
	wantPermanent(t, err, "call Forget")
	if !errors.Is(err, jobs.ErrWorkflowCancelled) {
		t.Errorf("got %v, want ErrWorkflowCancelled", err)
	}
	s.await(cleanup.ID(), messaging.JobScheduled, 0)
	if status := must.Get(w.Status(t.Context()))(t); status.State != messaging.WorkflowCancelling || status.Cancelled.IsZero() {
		t.Errorf("while the handler runs, the workflow is %+v", status)
	}
	wantPermanent(t, w.Forget(t.Context()), "has not ended")

	close(release)
	s.wantEnd(w, messaging.WorkflowCancelled, messaging.StepCounts{Done: 1, Cancelled: 1})
}

func TestWorkflowWithCancelledStepsIsAddedAgainOnlyAfterForget(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	w := s.Workflow("w")
	step := echo.Step(w, "a")
	must.OK(t, w.Add(t.Context()))
	s.await(step.ID(), messaging.JobWaiting, 0)
	must.Get(s.Abort(t.Context(), step.ID()))(t)
	s.work(echo.Handle(echoes))
	s.wantEnd(w, messaging.WorkflowIncomplete, messaging.StepCounts{Cancelled: 1})

	if err := w.Add(t.Context()); !errors.Is(err, jobs.ErrWorkflowCancelled) || errors.Is(err, messaging.ErrUnconfirmed) {
		t.Errorf("got %v, want only ErrWorkflowCancelled", err)
	}

	must.OK(t, w.Forget(t.Context()))
	must.OK(t, w.Add(t.Context()))
	s.wantResult(step.ID(), "a")
}

func TestOperationsOutlastLostReplies(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	s.intercept("XQ.SCHEDULE", func(c *call) { c.err = redisconn.Error("TRYAGAIN the workflow is being forgotten") })
	for _, word := range []string{"BLOCK", "STEPS", "FORGET"} {
		s.intercept(word, losesReply)
	}
	s.intercept("CANCEL", func(c *call) {
		must.Get(jobs.NewQueue(s.Broker(), "jobs").Workflow("w").Cancel(t.Context()))(t)
		s.wantEnd(s.Workflow("w"), messaging.WorkflowCancelled, messaging.StepCounts{Cancelled: 1})
		losesReply(c)
	})

	w := s.Workflow("w")
	echo.Step(w, "")
	must.OK(t, w.Add(t.Context()))
	must.Get(w.Retry(t.Context()))(t)
	if !must.Get(w.Cancel(t.Context()))(t) {
		t.Error("Cancel returns false, although its first try has cancelled the workflow")
	}
	must.OK(t, w.Forget(t.Context()))
}

func TestWaitForAWorkflowEndsWithItsContext(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	w := s.Workflow("w")
	echo.Step(w, "")
	must.OK(t, w.Add(t.Context()))

	ctx, cancel := context.WithCancel(t.Context())
	s.intercept("BLOCK", func(*call) { cancel() })
	if _, err := w.Wait(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want context.Canceled", err)
	}
}

// failuresOf returns the error of each operation.
func failuresOf(ctx context.Context, w *jobs.Workflow) map[string]error {
	failures := map[string]error{"Forget": w.Forget(ctx), "Steps": nil}
	_, failures["Status"] = w.Status(ctx)
	_, failures["Wait"] = w.Wait(ctx)
	_, failures["Retry"] = w.Retry(ctx)
	_, failures["Cancel"] = w.Cancel(ctx)
	for _, err := range w.Steps(ctx) {
		failures["Steps"] = err
	}
	return failures
}

func TestOperationsFailPermanentlyWithoutAWorkflow(t *testing.T) {
	t.Parallel()
	s := newFixture(t, "XQ.TOPIC topic")
	closed := s.open(s.server.URL())
	must.OK(t, closed.Close())

	for _, row := range []struct {
		queue *jobs.Queue
		is    error
		text  string
	}{
		{s.Queue, jobs.ErrUnknownWorkflow, `workflow "w" in "jobs"`},
		{jobs.NewQueue(s.Broker(), "topic"), errors.ErrUnsupported, "not supported on a topic"},
		{closed, redis.ErrClosed, "closed"},
	} {
		for name, err := range failuresOf(t.Context(), row.queue.Workflow("w")) {
			if !errors.Is(err, row.is) {
				t.Errorf("%s returns %v, want %v", name, err, row.is)
			}
			wantPermanent(t, err, row.text)
		}
	}
}

func TestOperationsNameTheVersionThatTheyNeed(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	s.Queue = s.open("redis://" + nodetest.UpgradedFrom(t, 9).Addr)
	_, err := s.Workflow("w").Cancel(t.Context())
	wantPermanent(t, err, "needs Millrace 0.10")

	s.intercept("XQ.WORKFLOW", func(c *call) { c.err = redisconn.Error("ERR unknown command 'XQ.WORKFLOW'") })
	_, err = s.Workflow("w").Wait(t.Context())
	wantPermanent(t, err, "needs Millrace 0.10")
}

func TestRepeatedAddNeedsNoWorkflowCommand(t *testing.T) {
	t.Parallel()
	s := newFixture(t, "ACL SETUSER default -xq.workflow")
	for _, q := range []*jobs.Queue{s.Queue, s.open("redis://" + nodetest.UpgradedFrom(t, 9).Addr)} {
		w := q.Workflow("w")
		echo.Step(w, "")
		must.OK(t, w.Add(t.Context()))
		must.OK(t, w.Add(t.Context()))
	}
}

func TestOnlyAnUnknownJobMayHaveSucceeded(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	s.work(withAttempts("echo", 1).Handle(fails))
	if _, err := s.result(s.add(echo, "")); err == nil || errors.Is(err, messaging.ErrJobUnknown) {
		t.Errorf("the error of a dead job is %v", err)
	}

	_, err := s.result("1-1")
	if !errors.Is(err, messaging.ErrJobUnknown) || !strings.Contains(err.Error(), "may have succeeded") {
		t.Errorf("the error of an unknown job is %v", err)
	}
	if _, is := errors.AsType[*messaging.JobError](err); !is {
		t.Errorf("%v is no JobError", err)
	}
}

func TestWorkflowIDCannotLookLikeTheAdditionsOfAnother(t *testing.T) {
	w := jobs.NewQueue(nil, "jobs").Workflow("doc-4/~0123456789abcdef")
	echo.Step(w, "")
	wantPermanent(t, w.Add(t.Context()), "would belong to another workflow")
}
