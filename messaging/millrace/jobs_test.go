package millrace_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
	"github.com/millrace-io/millrace/messaging/millracetest"
	"github.com/millrace-io/millrace/messaging/telemetry"
)

// jobs is a queue with a history, and its worker.
type jobs struct {
	messaging.Queue
	t      *testing.T
	broker *millrace.Broker
	worker messaging.Consumer
}

func newJobs(t *testing.T, b *millrace.Broker, topic string) *jobs {
	return &jobs{messaging.Queue{Broker: b, Topic: topic, Group: "g"}, t, b, messaging.Consumer{
		Broker: b, Topics: []string{topic}, Group: "g", Lease: time.Hour, History: time.Hour,
		Retry: messaging.Retry{Attempts: 2, Min: time.Millisecond},
	}}
}

func (j *jobs) add(key, value string) string {
	id, err := j.Add(j.t.Context(), messaging.Message{Key: key, Value: []byte(value)})
	must.OK(j.t, err)
	return id
}

func (j *jobs) run(h messaging.Handler) {
	j.worker.Handler = h
	ended := make(chan error)
	go func() { ended <- j.worker.Run(j.t.Context()) }()
	j.t.Cleanup(func() { must.OK(j.t, <-ended) })
}

func (j *jobs) await(id string, ok func(messaging.Job) bool) {
	j.t.Helper()
	waittest.NoError(j.t, func() error {
		job, err := j.Job(j.t.Context(), id)
		if err == nil && !ok(job) {
			return fmt.Errorf("%s: %+v", j.Topic, job)
		}
		return err
	})
}

func (j *jobs) wantResult(id, want string) {
	j.t.Helper()
	ctx, cancel := context.WithTimeout(j.t.Context(), waittest.Patience)
	defer cancel()
	got, err := j.Result(ctx, id)
	if err != nil {
		got = []byte(err.Error())
	}
	if string(got) != want {
		j.t.Errorf("%s: the result of %s is %.200q, want %q", j.Topic, id, got, want)
	}
}

func (j *jobs) do(args ...any) string {
	j.t.Helper()
	reply, err := j.broker.Client().Do(j.t.Context(), args...).Result()
	must.OK(j.t, err)
	return fmt.Sprint(reply)
}

func (j *jobs) subscribe() messaging.Source {
	s, err := j.broker.Subscribe(j.t.Context(), messaging.Subscription{Topics: []string{j.Topic}, Group: "g", Lease: time.Hour, Attempts: 2})
	must.OK(j.t, err)
	return s
}

func (j *jobs) receive(s messaging.Source) (ds []*messaging.Delivery) {
	waittest.Until(j.t, "a delivery", func() bool {
		var err error
		ds, err = s.Receive(j.t.Context(), 10)
		must.OK(j.t, err)
		return len(ds) > 0
	})
	return ds
}

func echo(ctx context.Context, m messaging.Message) error {
	messaging.SetResult(ctx, m.Value)
	return nil
}

func TestJobShowsRetriesAndDeadLetters(t *testing.T) {
	t.Parallel()
	url := millracetest.RunPartitioned(t, 2).URL() + "?pool_size=40"
	for _, shards := range []int{0, 2} {
		b := mustOpen(t, url)
		b.Shards = shards
		for i, row := range []struct {
			deadLetter string
			rules      messaging.Rules
		}{{}, {deadLetter: "failed"}, {"failed", messaging.Rules{Batch: 2}}, {"failed", messaging.Rules{Exclusive: true}}} {
			j := newJobs(t, b, fmt.Sprint("jobs", shards, "-", i))
			j.worker.DeadLetter, j.worker.Rules = row.deadLetter, row.rules
			bad, good := j.add("k", "bad"), j.add("k", "good")
			seen, proceed := context.WithCancel(t.Context())
			j.run(func(ctx context.Context, m messaging.Message) error {
				if messaging.JobID(ctx) == good {
					return echo(ctx, m)
				}
				err := messaging.SetProgress(ctx, fmt.Sprint("try ", m.Attempt))
				if m.Attempt == 2 {
					<-seen.Done()
				}
				return errors.Join(err, fmt.Errorf("boom %d", m.Attempt))
			})
			j.await(bad, func(job messaging.Job) bool { return job.Error == "boom 1" && job.Progress == "try 2" })
			proceed()
			j.wantResult(bad, "the job is dead: boom 2")
			j.wantResult(good, "good")
			j.await(bad, func(job messaging.Job) bool { return job.Attempts == 2 && job.DeadID != "" })
			if counts, err := j.Counts(t.Context()); counts != (messaging.Counts{Done: 1, Dead: 1}) {
				t.Errorf("%s: %+v, %v", j.Topic, counts, err)
			}
		}
	}
}

func TestManyWaitsShareASmallPoolThroughARestart(t *testing.T) {
	t.Parallel()
	server := millracetest.Run(t)
	j := newJobs(t, mustOpen(t, server.URL()+"?pool_size=4&protocol=2"), "jobs")
	j.Broker = telemetry.Telemetry{}.Publish(j.broker)
	var waits sync.WaitGroup
	defer waits.Wait()
	for i := range 100 {
		id := j.add("", fmt.Sprint(i))
		waits.Go(func() { j.wantResult(id, fmt.Sprint(i)) })
	}
	server.Restart()
	j.run(echo)
	waits.Wait()

	const name = "2030-12" // looks like an entry ID
	producer := messaging.Producer{Broker: j.Broker}
	must.OK(t, producer.Schedule(t.Context(), name, messaging.Timing{At: time.Now().Add(time.Minute)}, messaging.Message{Topic: "jobs", Value: []byte("late")}))
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	if _, err := j.Result(ctx, name); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a wait with a deadline: %v", err)
	}
	server.Advance(time.Minute)
	j.wantResult(name, "late")
}

func TestNameWithANumberBeyond64BitsIsNoEntryID(t *testing.T) {
	t.Parallel()
	j := newJobs(t, mustOpen(t, millracetest.Run(t).URL()), "jobs")
	j.subscribe()
	const name = "99999999999999999999-1"
	producer := messaging.Producer{Broker: j.Broker}
	must.OK(t, producer.Schedule(t.Context(), name, messaging.Timing{At: time.Now().Add(time.Hour)}, messaging.Message{Topic: "jobs"}))
	if aborted, err := j.broker.AbortJob(t.Context(), "jobs", "g", name); !aborted || err != nil {
		t.Errorf("got %v, %v", aborted, err)
	}
}

func TestRestrictedUserWaitsForAJobOfATopic(t *testing.T) {
	t.Parallel()
	b := openAs(t, millracetest.Run(t).URL(), "~jobs ~{jobs}.dead +@stream +@connection")
	b.Shards = 2
	j := newJobs(t, b, "jobs")
	j.subscribe()
	j.do("XQ.JOB", "jobs", "g", j.add("", ""), "BLOCK", 20)
}

func TestRejectedResultsAreDropped(t *testing.T) {
	t.Parallel()
	j := newJobs(t, mustOpen(t, millracetest.Run(t).URL()), "jobs")
	j.worker.HistoryBytes = 4096
	huge, large, small := j.add("", strings.Repeat("x", 70_000)), j.add("", strings.Repeat("x", 5000)), j.add("", "kept")
	j.run(echo)
	j.wantResult(huge, messaging.ErrResultDropped.Error())
	j.wantResult(large, messaging.ErrResultDropped.Error())
	j.wantResult(small, "kept")
}

func TestAbortReachesAWorkerWithoutAFreeSlot(t *testing.T) {
	t.Parallel()
	j := newJobs(t, mustOpen(t, millracetest.Run(t).URL()), "jobs")
	j.worker.Concurrency, j.worker.Prefetch = 1, 1
	first, next := j.add("k", ""), j.add("k", "")
	var cause error
	j.run(func(ctx context.Context, _ messaging.Message) error {
		if messaging.JobID(ctx) == next {
			j.broker.Client().XDel(ctx, "jobs", next) // a deleted job still finishes
			messaging.SetResult(ctx, fmt.Append(nil, cause))
			return nil
		}
		<-ctx.Done()
		cause = context.Cause(ctx)
		return messaging.Permanent(cause)
	})
	j.await(first, func(job messaging.Job) bool { return job.State == messaging.JobRunning })
	for _, want := range []bool{true, false} {
		if aborted, err := j.Abort(t.Context(), first); aborted != want || err != nil {
			t.Errorf("aborted: %v, %v", aborted, err)
		}
	}
	j.wantResult(first, "the job is cancelled")
	j.wantResult(next, messaging.ErrCancelled.Error())
}

func TestReleaseLeavesTheMessageOfAnotherMember(t *testing.T) {
	t.Parallel()
	j := newJobs(t, mustOpen(t, millracetest.Run(t).URL()), "jobs")
	id, source := j.add("", ""), j.subscribe()
	held := j.receive(source)
	j.do("XCLAIM", "jobs", "g", "other", 0, id)
	must.OK(t, source.Release(t.Context(), held...))
	j.await(id, func(job messaging.Job) bool { return job.Consumer == "other" })
	j.do("XGROUP", "DESTROY", "jobs", "g")
	must.OK(t, source.Bury(t.Context(), held[0], errors.New("boom"))) // an error would be retried for ever
}

func TestOnlyAnUnreportedFailureMakesASuspect(t *testing.T) {
	t.Parallel()
	j := newJobs(t, mustOpen(t, millracetest.Run(t).URL()), "jobs")
	source := j.subscribe()
	for _, crashes := range []bool{false, true} {
		id := j.add("", "")
		j.do("XREADGROUP", "GROUP", "g", "other", "STREAMS", "jobs", ">")
		if crashes {
			j.do("XGROUP", "DELCONSUMER", "jobs", "g", "other")
		} else {
			j.do("XQ.NACK", "jobs", "g", "other", "FAIL", "IDS", 1, id, "DELAY", 0, "ERROR", "timed out after 1s")
		}
		if d := j.receive(source)[0]; d.Suspect != crashes {
			t.Errorf("crashed: %v, delivered: %+v", crashes, d)
		}
	}
}

func TestLimitsAndConsumerIdleSurviveASecondMember(t *testing.T) {
	t.Parallel()
	url := millracetest.Run(t).URL()
	for _, shards := range []int{0, 2} {
		b := mustOpen(t, url)
		b.Shards, b.Remember = shards, time.Millisecond
		j := newJobs(t, b, fmt.Sprint("jobs", shards))
		must.OK(t, b.Configure(t.Context(), j.Topic, millrace.TopicSettings{MaxAge: time.Microsecond, MaxBytes: 7000, Refuse: 8, RefuseBytes: 9000}))
		j.subscribe()
		j.subscribe()
		j.add("", "")
		for _, want := range []string{"CONSUMERIDLE 3600000", "MAXAGE 1 ", "MAXBYTES 7000", "ACKED", "REFUSE 8", "REFUSEBYTES 9000"} {
			if got := j.do("XQ.INFO", j.Topic); !strings.Contains(got, want) {
				t.Errorf("%s lacks %s", got, want)
			}
		}
	}
}

func TestJobsOnRedisNameTheVersion(t *testing.T) {
	t.Parallel()
	j := newJobs(t, mustOpen(t, redistest.StartURL(t)), "jobs")
	j.worker.Handler = echo
	_, waited := j.Result(t.Context(), j.add("", ""))
	for _, err := range []error{waited, j.worker.Run(t.Context())} {
		if !errors.Is(err, errors.ErrUnsupported) || !strings.Contains(err.Error(), "needs Millrace 0.8") {
			t.Error(err)
		}
	}
}

func TestDeadLetterOfARestrictedWorkerIsNotDone(t *testing.T) {
	t.Parallel()
	j := newJobs(t, openAs(t, millracetest.Run(t).URL(), "~* +@all -xq.info -info"), "jobs")
	j.subscribe()
	j.do("XQ.ALTER", "jobs", "GROUP", "g", "HISTORY", 3600_000)
	j.worker.History, j.worker.DeadLetter = 0, "failed"
	j.run(func(context.Context, messaging.Message) error { return errors.New("boom") })
	j.wantResult(j.add("", ""), "the job is dead: boom")
}

func TestResultDistinguishesWhyASuccessHasNone(t *testing.T) {
	t.Parallel()
	b := mustOpen(t, millracetest.Run(t).URL())
	for want, history := range map[error]time.Duration{messaging.ErrResultDropped: time.Hour, messaging.ErrNoHistory: 0} {
		j := newJobs(t, b, fmt.Sprint("jobs", history))
		j.worker.History = history
		j.run(echo)
		id := j.add("", strings.Repeat("x", 1<<17))
		waittest.Until(t, "the job is acknowledged", func() bool { return must.Get(j.Counts(t.Context()))(t).Done == 1 })
		if _, err := j.Result(t.Context(), id); !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
}
