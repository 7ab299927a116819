package millrace_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/internal/marks"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

var errBoom = errors.New("boom")

// failBad fails the messages with the value "bad", and echoes the others.
func failBad(ctx context.Context, m messaging.Message) error {
	if string(m.Value) == "bad" {
		return errBoom
	}
	return echo(ctx, m)
}

func isIn(state messaging.JobState, attempts int) func(messaging.Job) bool {
	return func(job messaging.Job) bool {
		return job.State == state && job.Attempts == attempts && strings.Contains(job.Error, "boom")
	}
}

// retryNow ends the backoff of a job after the given attempt.
func (j *jobs) retryNow(id string, attempts int) {
	j.t.Helper()
	j.await(id, isIn(messaging.JobRetrying, attempts))
	j.do("XQ.RETRY", j.Topic, j.Group, id)
}

func TestFailingJobsDoNotStallAConsumer(t *testing.T) {
	t.Parallel()
	url := millracetest.RunPartitioned(t, 2).URL()
	for _, shards := range []int{0, 4} {
		b := mustOpen(t, url)
		b.Shards = shards
		j := newJobs(t, b, fmt.Sprint("jobs", shards))
		j.worker.Retry = messaging.Retry{Min: time.Hour}
		for i := range 200 {
			j.add(fmt.Sprint("key", i), "bad")
		}
		j.run(failBad)
		waittest.NoError(t, func() error {
			counts, err := j.Counts(t.Context())
			if counts.Retrying != 200 {
				return fmt.Errorf("%d shards: %+v, %v", shards, counts, err)
			}
			return nil
		})
		j.wantResult(j.add("other", "good"), "good")
	}
}

func TestBackoffSurvivesDeployments(t *testing.T) {
	t.Parallel()
	s := millracetest.Run(t)
	j := newJobs(t, mustOpen(t, s.URL()), "jobs")
	j.worker.Retry = messaging.Retry{Attempts: 3, Min: time.Hour, Max: 10 * time.Hour}
	var runs atomic.Int64
	j.worker.Handler = func(ctx context.Context, m messaging.Message) error {
		if string(m.Value) == "bad" {
			runs.Add(1)
		}
		return failBad(ctx, m)
	}
	deploy := func(until func()) {
		w := messaging.Managed{Run: j.worker.Run}
		must.OK(t, w.Start(t.Context()))
		until()
		must.OK(t, w.Stop(t.Context()))
	}
	id := j.add("k", "bad")
	later := j.add("k", "later")
	for attempt, backoff := range []time.Duration{time.Hour, 2 * time.Hour} {
		deploy(func() { j.await(id, isIn(messaging.JobRetrying, attempt+1)) })
		for range 3 {
			deploy(func() { j.wantResult(j.add("", "good"), "good") })
		}
		job := must.Get(j.Job(t.Context(), id))(t)
		if wait := time.Until(job.Due); runs.Load() != int64(attempt+1) || wait < backoff*7/10 || wait > backoff {
			t.Fatalf("after attempt %d: %d runs, and the next is in %v", attempt+1, runs.Load(), wait)
		}
		j.await(later, func(job messaging.Job) bool { return job.State == messaging.JobWaiting })
		j.retryNow(id, attempt+1)
	}
	deploy(func() { j.wantResult(later, "later") })
	j.await(id, isIn(messaging.JobDead, 3))
	if letter := j.do("XRANGE", "{jobs}.dead", "-", "+"); !strings.Contains(letter, "dead-deliveries 3") || !strings.Contains(letter, "dead-reason deliveries") {
		t.Errorf("the dead letter is %s", letter)
	}
	if info := j.do("XQ.INFO", "jobs"); strings.Contains(info, "BACKOFF") {
		t.Errorf("BACKOFF has changed: %s", info)
	}
}

func TestAttemptThatFailsDuringShutdownKeepsItsBackoff(t *testing.T) {
	t.Parallel()
	j := newJobs(t, mustOpen(t, millracetest.Run(t).URL()), "jobs")
	j.worker.Retry = messaging.Retry{Min: time.Hour}
	ctx, stop := context.WithCancel(t.Context())
	j.worker.Handler = func(context.Context, messaging.Message) error {
		stop()
		return errBoom
	}
	id := j.add("", "")
	must.OK(t, j.worker.Run(ctx))
	if job := must.Get(j.Job(t.Context(), id))(t); !isIn(messaging.JobRetrying, 1)(job) || time.Until(job.Due) < time.Minute {
		t.Errorf("%+v", job)
	}
}

func TestServerCountsTheAttemptsInTheProcess(t *testing.T) {
	t.Parallel()
	j := newJobs(t, mustOpen(t, millracetest.Run(t).URL()), "jobs")
	j.worker.Retry = messaging.Retry{Attempts: 5, Min: time.Millisecond}
	var mu sync.Mutex
	var attempts []int
	j.run(func(_ context.Context, m messaging.Message) error {
		mu.Lock()
		defer mu.Unlock()
		attempts = append(attempts, m.Attempt)
		switch len(attempts) {
		case 3:
			return messaging.RetryAfter(errBoom, time.Hour)
		case 4:
			return messaging.RetryAfter(messaging.Unavailable(errors.New("not yet: boom")), time.Hour)
		}
		return errBoom
	})
	id := j.add("k", "")
	j.retryNow(id, 3)
	j.await(id, func(job messaging.Job) bool { return strings.HasPrefix(job.Error, "not yet") })
	j.retryNow(id, 3)
	j.await(id, isIn(messaging.JobDead, 5))
	mu.Lock()
	defer mu.Unlock()
	if want := []int{1, 2, 3, 4, 4, 5}; !slices.Equal(attempts, want) {
		t.Errorf("the attempts are %v, want %v", attempts, want)
	}
}

func TestWhereARetryWaits(t *testing.T) {
	t.Parallel()
	const server, process = "the server", "the process"
	url := millracetest.Run(t).URL()
	rate := messaging.Rate{Count: 100, Per: time.Second}
	for name, row := range map[string]struct {
		want      string
		rules     messaging.Rules
		key, acl  string
		group     string // its settings
		topic     []any
		headers   map[string]string
		err       error
		inProcess bool
	}{
		"key":                  {want: server, key: "k"},
		"batch":                {want: server, key: "k", rules: messaging.Rules{Batch: 4}},
		"priority":             {want: server, rules: messaging.Rules{PriorityBy: "p"}},
		"exclusive":            {want: server, key: "k", rules: messaging.Rules{Exclusive: true}},
		"other KEY":            {want: server, key: "k", topic: []any{"KEY", "customer"}},
		"user of the manual":   {want: server, key: "k", acl: "~* +@stream +@transaction +@connection -@dangerous"},
		"InProcess":            {want: process, inProcess: true},
		"outage":               {want: process, err: messaging.Unavailable(errBoom)},
		"key with priority":    {want: process, key: "k", rules: messaging.Rules{PriorityBy: "p"}},
		"key with fairness":    {want: process, key: "k", rules: messaging.Rules{FairBy: "key"}},
		"key without KEY":      {want: process, key: "k", topic: []any{}},
		"the group's order":    {want: process, key: "k", group: "PRIORITYBY p"},
		"the group's rate":     {want: process, group: "RATE 100 1000"},
		"key differs from KEY": {want: process, key: "k", topic: []any{"KEY", "customer"}, headers: map[string]string{"customer": "c"}},
		"one order":            {want: process, topic: []any{}, rules: messaging.Rules{Exclusive: true}},
		"Expire":               {want: process, rules: messaging.Rules{Expire: time.Hour}},
		"Rate":                 {want: process, rules: messaging.Rules{Rate: rate}},
		"KeyRate":              {want: process, rules: messaging.Rules{KeyRate: rate}},
		"no XQ.NACK":           {want: process, acl: "~* +@all -xq.nack"},
		"no XQ.JOB":            {want: process, acl: "~* +@all -xq.job"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url := url
			if row.acl != "" {
				url = millracetest.Run(t).URL()
			}
			j := newJobs(t, mustOpen(t, url), name)
			j.worker.History = 0
			if row.acl != "" {
				j.worker.Broker = openAs(t, url, row.acl)
			}
			if row.topic != nil {
				j.do(append([]any{"XQ.TOPIC", name, "SHARDS", 1}, row.topic...)...)
			}
			if row.group != "" {
				j.createGroup("ACKWAIT 90000 " + row.group)
			}
			j.worker.Rules, j.worker.Retry = row.rules, messaging.Retry{Min: time.Second, Max: time.Second, Attempts: 1000, InProcess: row.inProcess}
			// Only a retry in the process runs again without another delivery.
			var runs atomic.Int64
			j.run(func(ctx context.Context, _ messaging.Message) error {
				if runs.Add(1) == 2 {
					<-t.Context().Done()
				}
				if row.err != nil {
					return row.err
				}
				return errBoom
			})
			relayed := marks.WithRelay(t.Context(), marks.Relay{}) // so that a topic without a KEY accepts it
			id := must.Get(j.Add(relayed, messaging.Message{Key: row.key, Headers: row.headers}))(t)
			waittest.Until(t, "the second attempt", func() bool { return runs.Load() == 2 })
			got := server
			if must.Get(j.Job(t.Context(), id))(t).Attempts == 1 {
				got = process
			}
			if got != row.want {
				t.Errorf("the job waited in %s, want %s", got, row.want)
			}
		})
	}
}

func TestPostponedBatchKeepsItsOrder(t *testing.T) {
	t.Parallel()
	j := newJobs(t, mustOpen(t, millracetest.Run(t).URL()), "jobs")
	j.worker.Rules.Batch, j.worker.Retry = 4, messaging.Retry{Min: time.Hour}
	var ids []string
	for _, value := range []string{"a", "b", "c", "d"} {
		ids = append(ids, j.add("k", value))
	}
	runs := make(chan string, 20)
	j.run(func(ctx context.Context, m messaging.Message) error {
		runs <- fmt.Sprintf("%s%d", m.Value, m.Attempt)
		if string(m.Value) == "b" && m.Attempt == 1 {
			return errBoom
		}
		return echo(ctx, m)
	})
	j.retryNow(ids[1], 1)
	j.wantResult(ids[3], "d")
	var got []string
	for range len(runs) {
		got = append(got, <-runs)
	}
	if want := []string{"a1", "b1", "b2", "c1", "d1"}; !slices.Equal(got, want) {
		t.Errorf("the runs are %v, want %v", got, want)
	}
}

// A last attempt that follows an ordinary failure must not wait for the other handlers.
func TestPostponedLastAttemptIsNoSuspect(t *testing.T) {
	t.Parallel()
	j := newJobs(t, mustOpen(t, millracetest.Run(t).URL()), "jobs")
	id, source := j.add("", ""), j.subscribe()
	d := j.receive(source)[0]
	d.Attempt++
	kept, err := source.(messaging.RetrySource).Postpone(t.Context(), messaging.Postponement{Delivery: d, Received: 1, Err: errBoom})
	if err != nil || kept != nil {
		t.Fatalf("kept %v: %v", kept, err)
	}
	if d := j.receive(source)[0]; d.JobID != id || d.Attempt != 2 || d.Suspect {
		t.Errorf("%+v", d)
	}
}

// lostReply breaks the first pipeline that contains a command, after the server has run it.
type lostReply struct {
	command string
	then    func()
	used    atomic.Bool
}

func (*lostReply) DialHook(next redis.DialHook) redis.DialHook          { return next }
func (*lostReply) ProcessHook(next redis.ProcessHook) redis.ProcessHook { return next }

func (l *lostReply) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		err := next(ctx, cmds)
		if len(cmds) == 0 || cmds[0].Name() != l.command || l.used.Swap(true) {
			return err
		}
		l.then()
		for _, c := range cmds {
			c.(*redis.Cmd).SetVal(nil)
		}
		return errors.New("the reply was lost")
	}
}

func TestRetryRunsIfItArrivesBeforeItsPostponementIsConfirmed(t *testing.T) {
	t.Parallel()
	j := newJobs(t, mustOpen(t, millracetest.Run(t).URL()), "jobs")
	j.worker.Retry = messaging.Retry{Min: time.Second}
	retried := make(chan struct{})
	j.broker.Client().AddHook(&lostReply{command: "xq.nack", then: func() {
		select {
		case <-retried:
		case <-t.Context().Done():
		}
	}})
	j.run(func(ctx context.Context, m messaging.Message) error {
		if m.Attempt == 1 {
			return errBoom
		}
		close(retried)
		return echo(ctx, m)
	})
	id := j.add("k", "done")
	j.wantResult(id, "done")
	j.await(id, func(job messaging.Job) bool { return job.Attempts == 2 })
}

func TestAbortEndsAPostponedJob(t *testing.T) {
	t.Parallel()
	j := newJobs(t, mustOpen(t, millracetest.Run(t).URL()), "jobs")
	j.worker.Retry = messaging.Retry{Min: time.Hour}
	j.run(failBad)
	id, later := j.add("k", "bad"), j.add("k", "later")
	j.await(id, isIn(messaging.JobRetrying, 1))
	must.Get(j.Abort(t.Context(), id))(t)
	j.wantResult(later, "later")
}
