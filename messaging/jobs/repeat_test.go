package jobs_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/messaging/jobs"
	"github.com/millrace-io/millrace/server/nodetest"
)

// scheduleRecorder is a redis.Hook that records each XQ.SCHEDULE.
type scheduleRecorder struct{ commands [][]any }

func (*scheduleRecorder) DialHook(next redis.DialHook) redis.DialHook { return next }

func (*scheduleRecorder) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

func (r *scheduleRecorder) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		if strings.EqualFold(cmd.Name(), "XQ.SCHEDULE") {
			r.commands = append(r.commands, cmd.Args())
		}
		return next(ctx, cmd)
	}
}

// onStreamAndTopic runs a test on each kind of queue.
func onStreamAndTopic(t *testing.T, test func(*testing.T, *fixture)) {
	t.Parallel()
	for name, setup := range map[string][]string{"stream": nil, "topic": {"XQ.TOPIC jobs SHARDS 4 KEY key"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, newFixture(t, setup...))
		})
	}
}

// A node that was frozen runs the commands in its socket buffers when it resumes.
func TestLateCopyOfADelayedJobIsIgnored(t *testing.T) {
	onStreamAndTopic(t, func(t *testing.T, s *fixture) {
		sent := new(scheduleRecorder)
		s.Broker().Client().AddHook(sent)
		s.work(echo.Handle(echoes))
		s.wantResult(s.add(echo, "first"), "first")
		id := s.add(echo, "later", jobs.Options{Delay: time.Minute})
		s.server.Advance(time.Minute)
		s.wantResult(id, "later")
		must.OK(t, s.Broker().Client().Do(t.Context(), sent.commands[0]...).Err())
		if counts := must.Get(s.Counts(t.Context()))(t); counts.Scheduled != 0 {
			t.Errorf("the job is scheduled again: %+v", counts)
		}
	})
}

func TestRepeatedAddOfADelayedJobRunsItOnce(t *testing.T) {
	onStreamAndTopic(t, func(t *testing.T, s *fixture) {
		s.work(echo.Handle(echoes))
		s.wantResult(s.add(echo, "first"), "first")
		options := jobs.Options{ID: "order-7", Delay: time.Minute}
		id := s.add(echo, "charge", options)
		s.server.Advance(time.Minute)
		s.wantResult(id, "charge")
		s.add(echo, "charge again", options)
		if counts := must.Get(s.Counts(t.Context()))(t); counts.Scheduled != 0 {
			t.Fatalf("the job is scheduled again: %+v", counts)
		}
		s.wantResult(id, "charge")
	})
}

func TestDelayedJobWithAnIDNeedsNoLevel9(t *testing.T) {
	t.Parallel()
	q := must.Get(jobs.Open("redis://"+nodetest.UpgradedFrom(t, 8).Addr, "jobs"))(t)
	defer q.Close()
	for range 2 {
		must.Get(echo.Add(t.Context(), q, "later", jobs.Options{ID: "a", Delay: time.Hour}))(t)
		must.Get(echo.Add(t.Context(), q, "passed", jobs.Options{ID: "b", Delay: -time.Hour}))(t)
	}
	if counts := must.Get(q.Counts(t.Context()))(t); counts.Scheduled != 1 || counts.Waiting != 1 {
		t.Errorf("got %+v, want a scheduled and a waiting job", counts)
	}
	err := q.Broker().Client().Do(t.Context(), "XQ.SCHEDULE", "jobs", "c", "DEDUP", "IN", 9, "*", "f", "v").Err()
	if !errcode.IsBelowLevel(err) {
		t.Errorf("the node has left level 8: %v", err)
	}
}
