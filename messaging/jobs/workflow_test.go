package jobs_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/jobs"
)

var (
	length = jobs.Type[string, int]{Name: "text/length%"}
	join   = jobs.Type[string, string]{Name: "join"}
)

func measures(_ context.Context, text string) (int, error) { return len(text), nil }

func joins(ctx context.Context, _ string) (string, error) {
	texts, textErr := echo.Results(ctx)
	lengths, lengthErr := length.Results(ctx)
	return fmt.Sprint(texts, lengths), errors.Join(textErr, lengthErr)
}

func TestAStepGetsTheTypedResultsOfItsDependencies(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	w := s.Workflow("order/7")
	after := []*jobs.Step{length.Step(w, "four")}
	for i := range 12 {
		after = append(after, echo.Step(w, fmt.Sprint(i)))
	}
	last := join.Step(w, "", after...)
	next := echo.Step(w, "next", last)
	must.OK(t, w.Add(t.Context()))
	if job := s.await(last.ID(), messaging.JobScheduled, 0); job.Remaining != 13 || after[0].ID() != "order/7/text%2Flength%25/0" {
		t.Errorf("%+v waits for %s", job, after[0].ID())
	}
	s.work(echo.Handle(echoes), length.Handle(measures), join.Handle(joins))
	s.wantResult(next.ID(), "next")
	s.wantResult(last.ID(), "[0 1 2 3 4 5 6 7 8 9 10 11] [4]")

	must.OK(t, w.Add(t.Context()))
	if counts := must.Get(s.Counts(t.Context()))(t); counts != (messaging.Counts{Done: 15}) {
		t.Errorf("after a second Add: %+v", counts)
	}
}

func TestARetriedHandlerFansOutOnce(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	var parts atomic.Int32
	s.work(join.Handle(joins), echo.Handle(func(_ context.Context, text string) (string, error) {
		parts.Add(1)
		return text, nil
	}), split.Handle(func(ctx context.Context, text string) (string, error) {
		w, words := s.Workflow(jobs.Current(ctx).ID), []*jobs.Step(nil)
		for word := range strings.FieldsSeq(text) {
			words = append(words, echo.Step(w, word))
		}
		last := join.Step(w, "", words...)
		if err := w.Add(ctx); err != nil || jobs.Current(ctx).Attempt == 1 {
			return "", errors.Join(err, errBoom)
		}
		return last.ID(), nil
	}))
	s.wantResult(must.Get(s.result(s.add(split, "a b c")))(t), "[a b c] []")
	if parts.Load() != 3 {
		t.Errorf("%d parts have run", parts.Load())
	}
}

func TestAFailedStepEndsTheWaitAndReachesAnAlwaysStep(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	report := jobs.Type[string, string]{Name: "report"}
	s.work(join.Handle(joins), echo.Handle(func(_ context.Context, text string) (string, error) {
		if text == "bad" {
			return "", messaging.Permanent(errBoom)
		}
		return text, nil
	}), report.Handle(func(ctx context.Context, _ string) (text string, _ error) {
		for _, d := range echo.Dependencies(ctx) {
			text += fmt.Sprintf("%s %q %v; ", d.ID, d.Result, d.Err)
		}
		return text, nil
	}))
	w := s.Workflow("w")
	good, bad, large := echo.Step(w, "good"), echo.Step(w, "bad"), echo.Step(w, strings.Repeat("x", 70_000))
	blocked := join.Step(w, "", good, bad)
	always := report.Step(w, "", good, bad, large)
	always.Always = true
	must.OK(t, w.Add(t.Context()))
	s.wantResult(blocked.ID(), "the job is blocked: its dependency w/echo/1 has failed")
	s.wantResult(always.ID(), fmt.Sprintf(`w/echo/0 "good" <nil>; w/echo/1 "" the job is dead; w/echo/2 "" %v; `, jobs.ErrResultDropped))

	s.do("XQ.RETRY jobs workers NAME " + blocked.ID())
	if job := s.await(blocked.ID(), messaging.JobDead, 1); !strings.Contains(job.Error, "result of step w/echo/1: the job is dead") {
		t.Errorf("%+v", job)
	}
}

func TestAbortingAStepCancelsItsDependentsBeforeTheFirstWorker(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	w := s.Workflow("")
	first := echo.Step(w, "")
	last := echo.Step(w, "", echo.Step(w, "", first))
	must.OK(t, w.Add(t.Context()))
	s.await(first.ID(), messaging.JobWaiting, 0)
	if !must.Get(s.Abort(t.Context(), first.ID()))(t) {
		t.Error("nothing was aborted")
	}
	s.wantResult(last.ID(), "the job is cancelled")
}

func TestInvalidWorkflowsAddNothing(t *testing.T) {
	t.Parallel()
	for want, row := range map[string]struct {
		setup []string
		build func(w, other *jobs.Workflow)
	}{
		"its own workflow":    {build: func(w, other *jobs.Workflow) { echo.Step(w, "", echo.Step(other, "")) }},
		"that is Prioritized": {build: func(w, _ *jobs.Workflow) { echo.Step(w, "").Priority = 3 }},
		"unsupported type":    {build: func(w, _ *jobs.Workflow) { jobs.Type[func(), int]{Name: "f"}.Step(w, nil) }},
		"not a sharded topic": {setup: []string{"XQ.TOPIC jobs KEY key"}},
		"requires HISTORY":    {setup: []string{"XGROUP CREATE jobs workers 0 MKSTREAM", "XQ.SET jobs GROUP workers ACKWAIT 1000"}},
		"needs +@transaction": {setup: []string{"ACL SETUSER default -multi"}},
		"200500 dependencies in all; the limit is 200000": {build: func(w, _ *jobs.Workflow) {
			var stage []*jobs.Step
			for range 500 {
				stage = append(stage, echo.Step(w, ""))
			}
			for range 401 {
				join.Step(w, "", append(stage, stage[0])...)
			}
		}},
		"the limit is 10000": {build: func(w, _ *jobs.Workflow) {
			many := make([]*jobs.Step, 10_001)
			for i := range many {
				many[i] = echo.Step(w, "")
			}
			join.Step(w, "", many...)
		}},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			s := newFixture(t, row.setup...)
			w := s.Workflow("w")
			echo.Step(w, "")
			if row.build != nil {
				row.build(w, s.Workflow("other"))
			}
			err := w.Add(t.Context())
			counts := must.Get(s.Counts(t.Context()))(t)
			if messaging.Classify(err) != messaging.Hopeless || errors.Is(err, messaging.ErrUnconfirmed) || !strings.Contains(err.Error(), want) || counts != (messaging.Counts{}) {
				t.Errorf("%v, and the queue has %+v", err, counts)
			}
		})
	}
}
