package jobs_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/jobs"
)

func withAttempts(name string, attempts int) jobs.Type[string, string] {
	return jobs.Type[string, string]{Name: name, Retry: messaging.Retry{Attempts: attempts, Min: time.Hour}}
}

func TestWorkerChangesOnlyWhatItNames(t *testing.T) {
	t.Parallel()
	const (
		group     = "XGROUP CREATE jobs workers 0 MKSTREAM"
		set       = "XQ.SET jobs GROUP workers ACKWAIT 9000 "
		defaults  = "ACKWAIT 30000 DEADLETTER 7 {jobs}.dead ORDERBY key CONSUMERIDLE 3600000 HISTORY 86400000"
		retention = "MAXLEN 0 ACKED"
		add       = "XADD jobs * type few data null"
	)
	for name, row := range map[string]struct {
		setup         []string
		lease         time.Duration
		used          bool
		stream, group string
	}{
		"new":              {stream: retention, group: defaults},
		"half created":     {setup: []string{group}, stream: retention, group: defaults},
		"topic":            {setup: []string{"XQ.TOPIC jobs KEY key"}, stream: retention, group: defaults},
		"unique":           {setup: []string{"XQ.SET jobs UNIQUEBY unique"}, stream: retention + " UNIQUEBY unique", group: defaults},
		"another group":    {setup: []string{"XGROUP CREATE jobs audit 0 MKSTREAM"}, group: defaults},
		"limit":            {setup: []string{"XQ.SET jobs MAXLEN 9"}, stream: "MAXLEN 9", group: defaults},
		"backpressure":     {setup: []string{"XQ.SET jobs REFUSE 9"}, stream: "REFUSE 9", group: defaults},
		"compaction":       {setup: []string{"XQ.SET jobs COMPACTBY key COMPACTAFTER 5"}, stream: "COMPACTBY key COMPACTAFTER 5", group: defaults},
		"lease only":       {setup: []string{group, set}, group: strings.Replace(defaults, "30000", "9000", 1)},
		"skipped entries":  {setup: []string{add, "XGROUP CREATE jobs workers $"}, group: defaults},
		"waiting entries":  {setup: []string{add, group}, stream: retention, group: defaults},
		"existing":         {setup: []string{group, set + "MAXINFLIGHT 3 RATE 50 1000"}, used: true, group: "ACKWAIT 9000 ORDERBY key MAXINFLIGHT 3 RATE 50 1000"},
		"fewer attempts":   {setup: []string{group, set + "DEADLETTER 2 {jobs}.x"}, used: true, group: "ACKWAIT 9000 DEADLETTER 7 {jobs}.x ORDERBY key"},
		"more attempts":    {setup: []string{group, set + "DEADLETTER 50 {jobs}.x"}, used: true, group: "ACKWAIT 9000 DEADLETTER 50 {jobs}.x ORDERBY key"},
		"a lease is named": {setup: []string{group, set}, lease: time.Minute, used: true, group: "ACKWAIT 60000 ORDERBY key"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newFixture(t, row.setup...)
			if row.used {
				s.useGroup()
			}
			ran := make(chan bool)
			w := jobs.Worker(s.Queue, withAttempts("few", 3).Handle(echoes), withAttempts("echo", 7).Handle(func(context.Context, string) (string, error) {
				close(ran)
				return "", nil
			}))
			w.Lease = row.lease
			s.start(w)
			s.add(echo, "")
			<-ran
			if stream, group := s.settings(); stream != row.stream || group != row.group {
				t.Errorf("the stream has %q, want %q\nthe group has %q, want %q", stream, row.stream, group, row.group)
			}
		})
	}
}

func TestWorkerRejectsWhatItCannotServe(t *testing.T) {
	t.Parallel()
	const group = "XGROUP CREATE jobs workers 0 MKSTREAM"
	one := []jobs.Handler{echo.Handle(echoes)}
	for want, row := range map[string]struct {
		setup    []string
		handlers []jobs.Handler
	}{
		"no handlers":            {},
		"two handlers":           {handlers: slices.Repeat(one, 2)},
		"needs a Name":           {handlers: []jobs.Handler{{}}},
		"has PRIORITYBY p":       {[]string{group, "XQ.SET jobs GROUP workers ACKWAIT 100 PRIORITYBY p"}, one},
		"has ORDERBY customer":   {[]string{group, "XQ.SET jobs GROUP workers ACKWAIT 100 ORDERBY customer"}, one},
		"the queue is fair":      {[]string{group, "XQ.SET jobs GROUP workers ACKWAIT 100 FAIRBY tenant"}, one},
		"a plain consumer group": {[]string{group, "XADD jobs * f v", "XREADGROUP GROUP workers c STREAMS jobs >"}, one},
	} {
		s := newFixture(t, row.setup...)
		ctx, cancel := context.WithTimeout(t.Context(), waittest.Patience)
		if err := jobs.Worker(s.Queue, row.handlers...).Run(ctx); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
		cancel()
	}
}

func TestAttemptsBelongToAType(t *testing.T) {
	t.Parallel()
	for _, setup := range [][]string{nil, {"XQ.TOPIC jobs KEY key"}} {
		s := newFixture(t, setup...)
		few, many := withAttempts("few", 2), withAttempts("many", 3)
		s.work(few.Handle(fails), many.Handle(fails), echo.Handle(echoes))
		for _, kind := range []jobs.Type[string, string]{few, many} {
			id, next := s.add(kind, "", jobs.Options{Key: "k"}), s.add(echo, "next", jobs.Options{Key: "k"})
			for attempt := 1; attempt < kind.Retry.Attempts; attempt++ {
				s.await(id, messaging.JobRetrying, attempt)
				s.await(next, messaging.JobWaiting, 0)
				s.do("XQ.RETRY jobs workers " + id)
			}
			s.await(id, messaging.JobDead, kind.Retry.Attempts)
			s.wantResult(id, "the job is dead: boom")
			s.wantResult(next, "next")
			s.awaitLog(`level=WARN msg="attempt failed; retrying" topic=jobs id=` + id + " type=" + kind.Name + " attempt=1")
			s.awaitLog(`dead-letter queue" topic=jobs id=` + id + " type=" + kind.Name)
		}
		if moved := must.Get(messaging.Redrive(t.Context(), s.Broker(), "jobs", jobs.Group))(t); moved != 2 {
			t.Errorf("redrove %d dead letters, want 2", moved)
		}
	}
}

func TestFailedJobIsParkedWithoutADeadLetterQueue(t *testing.T) {
	t.Parallel()
	s := newFixture(t, "XGROUP CREATE jobs workers 0 MKSTREAM", "XQ.SET jobs GROUP workers ACKWAIT 9000")
	s.useGroup()
	s.work(withAttempts("echo", 1).Handle(fails))
	s.wantResult(s.add(echo, ""), "the job is parked: boom")
}

func TestJobThatCrashesItsWorkersEndsAtItsOwnLimit(t *testing.T) {
	t.Parallel()
	s := newFixture(t, "XGROUP CREATE jobs workers 0 MKSTREAM", "XQ.SET jobs GROUP workers ACKWAIT 9000 DEADLETTER 9 {jobs}.dead HISTORY 900000")
	id := s.add(echo, "")
	s.do("XREADGROUP GROUP workers killed STREAMS jobs >")
	s.do("XCLAIM jobs workers killed 0 " + id + " RETRYCOUNT 2 JUSTID")
	s.do("XGROUP DELCONSUMER jobs workers killed")
	s.work(withAttempts("echo", 2).Handle(echoes))
	s.wantResult(id, "the job is dead: "+messaging.ErrDeliveries.Error())
}

func TestJobKeepsItsErrorIfItsAttemptsAreLowered(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	stop := s.work(withAttempts("echo", 5).Handle(fails))
	id := s.add(echo, "")
	s.await(id, messaging.JobRetrying, 1)
	stop()
	s.do("XQ.RETRY jobs workers " + id)
	s.work(withAttempts("echo", 1).Handle(echoes))
	s.wantResult(id, "the job is dead: boom")
}

func TestBriefRetriesObeyTheOperator(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	hasty := jobs.Type[string, string]{Name: "echo", Retry: messaging.Retry{Min: time.Millisecond, Max: time.Millisecond}}
	s.work(hasty.Handle(func(ctx context.Context, text string) (string, error) {
		if jobs.Current(ctx).Attempt == 3 {
			s.do("XQ.PAUSE jobs workers")
		}
		if jobs.Current(ctx).Attempt <= 3 {
			return "", errBoom
		}
		return text, nil
	}))
	id := s.add(hasty, "resumed", jobs.Options{Key: "k"})
	s.await(id, messaging.JobRetrying, 3)
	s.do("XQ.RESUME jobs workers")
	s.wantResult(id, "resumed")
	s.await(id, messaging.JobDone, 4)
}

func TestRecreatedGroupRunsNoFinishedJobAgain(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	var runs atomic.Int64
	s.work(echo.Handle(func(context.Context, string) (string, error) { return fmt.Sprint(runs.Add(1)), nil }))
	ordered := jobs.Options{Key: "k"}
	s.wantResult(s.add(echo, "", ordered), "1")
	s.do("XGROUP DESTROY jobs workers")
	waittest.Until(t, "the group is recreated", func() bool {
		_, group := s.settings()
		return group != ""
	})
	s.wantResult(s.add(echo, "", ordered), "2")
}

// An EXCLUSIVE group ignores TYPES, as does a server below feature level 10.
func TestUnknownTypeWaitsForItsWorker(t *testing.T) {
	t.Parallel()
	s := newFixture(t, "XGROUP CREATE jobs workers 0 MKSTREAM", "XQ.SET jobs GROUP workers ACKWAIT 30000 ORDERBY key EXCLUSIVE")
	newer := withAttempts("newer", 5)
	stop := s.work(newer.Handle(fails))
	id := s.add(newer, "done")
	for attempt := range 2 { // more than the older worker allows its own type
		s.await(id, messaging.JobRetrying, attempt+1)
		if attempt == 1 {
			stop()
		}
		s.do("XQ.RETRY jobs workers " + id)
	}
	older := jobs.Worker(s.Queue, withAttempts("echo", 1).Handle(echoes))
	older.Concurrency = 1
	stop = s.start(older)
	s.awaitLog(`no handler for the job type \"newer\"`)
	s.wantResult(s.add(echo, "known"), "known")
	stop()
	if job := must.Get(s.Job(t.Context(), id))(t); job.Attempts != 2 { // its random delay may have ended
		t.Errorf("the returned job is %+v, want 2 attempts", job)
	}
	s.work(newer.Handle(echoes))
	s.wantResult(id, "done")
	s.await(id, messaging.JobDone, 3)
}

func TestMalformedJobsBecomeDeadLetters(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	s.work(echo.Handle(echoes))
	for fields, want := range map[string]string{"to eve": "not a typed job", "type echo": "not a typed job", "type echo data {": "decode"} {
		_, err := s.result(s.do("XADD jobs * " + fields))
		if failed, is := errors.AsType[*messaging.JobError](err); !is || failed.Job.Attempts != 1 || !strings.Contains(failed.Job.Error, want) {
			t.Errorf("%s: %v", fields, err)
		}
	}
}

func TestOnlyUnavailablePausesAWorker(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	var calls atomic.Int64
	w := jobs.Worker(s.Queue, echo.Handle(func(_ context.Context, text string) (string, error) {
		switch text {
		case "refused":
			return "", syscall.ECONNREFUSED
		case "unavailable":
			calls.Add(1)
			return "", messaging.Unavailable(errBoom)
		}
		return text, nil
	}))
	w.Concurrency = 1
	refused := s.add(echo, "refused")
	s.start(w)
	s.wantResult(s.add(echo, "healthy"), "healthy")
	waittest.Until(t, "the refused job uses a second attempt", func() bool { return must.Get(s.Job(t.Context(), refused))(t).Attempts > 1 })
	unavailable, later := s.add(echo, "unavailable"), s.add(echo, "later")
	waittest.Until(t, "a retry", func() bool { return calls.Load() > 1 })
	s.await(unavailable, messaging.JobRunning, 1)
	s.await(later, messaging.JobWaiting, 0)
}

func TestDefaultRetriesSpanAboutADay(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	s.work(echo.Handle(fails))
	id := s.add(echo, "")
	var total time.Duration
	waittest.Until(t, "the job is dead", func() bool {
		job := must.Get(s.Job(t.Context(), id))(t)
		if job.State == messaging.JobRetrying && !job.Due.IsZero() {
			total += time.Until(job.Due)
			s.do("XQ.RETRY jobs workers " + id)
		}
		return job.State == messaging.JobDead
	})
	if total < 18*time.Hour || total > 30*time.Hour {
		t.Errorf("the retries span %v", total)
	}
}

func TestTimeoutBelongsToAType(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	hasty := jobs.Type[string, string]{Name: "hasty", Timeout: time.Millisecond, Retry: messaging.Retry{Attempts: 1}}
	handle := func(ctx context.Context, _ string) (string, error) {
		if _, limited := ctx.Deadline(); !limited {
			return "unlimited", nil
		}
		<-ctx.Done()
		return "", context.Cause(ctx)
	}
	s.work(hasty.Handle(handle), echo.Handle(handle))
	s.wantResult(s.add(hasty, ""), "the job is dead: timed out after 1ms")
	s.wantResult(s.add(echo, ""), "unlimited")
}

func TestResultThatCannotBeStoredIsAnError(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	export := jobs.Type[string, any]{Name: "export"}
	s.work(export.Handle(func(_ context.Context, kind string) (any, error) {
		return map[string]any{"large": strings.Repeat("x", 1<<17), "NaN": math.NaN(), "number": 7}[kind], nil
	}))
	for _, kind := range []string{"large", "NaN"} {
		id := must.Get(export.Add(t.Context(), s.Queue, kind))(t)
		if _, err := s.result(id); !errors.Is(err, jobs.ErrResultDropped) {
			t.Errorf("%s: %v", kind, err)
		}
		s.await(id, messaging.JobDone, 1)
	}
	if text, err := s.result(must.Get(export.Add(t.Context(), s.Queue, "number"))(t)); err == nil {
		t.Errorf("a number was decoded as %q", text)
	}
}

func TestHighestPriorityRunsFirst(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	s.Prioritized = true
	var ids []string
	for _, priority := range []int{0, 200, 9} {
		ids = append(ids, s.add(echo, "", jobs.Options{Priority: priority}))
	}
	var runs atomic.Int64
	w := jobs.Worker(s.Queue, echo.Handle(func(context.Context, string) (string, error) { return fmt.Sprint(runs.Add(1)), nil }))
	w.Concurrency = 1
	s.start(w)
	for i, want := range []string{"3", "1", "2"} {
		s.wantResult(ids[i], want)
	}
}

func TestProgressMiddlewareAndAbort(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	ended := make(chan string, 1)
	w := jobs.Worker(s.Queue, echo.Handle(func(ctx context.Context, _ string) (string, error) {
		must.OK(t, messaging.SetProgress(ctx, fmt.Sprint(jobs.Current(ctx))))
		<-ctx.Done()
		return "", context.Cause(ctx)
	}))
	w.Middleware = []messaging.Middleware{func(next messaging.Handler) messaging.Handler {
		return func(ctx context.Context, m messaging.Message) error {
			err := next(ctx, m)
			ended <- fmt.Sprintf("%s: %v", m.Headers["type"], err)
			return err
		}
	}}
	s.start(w)
	id := s.add(echo, "", jobs.Options{Key: "k"})
	waittest.Until(t, "the progress", func() bool { return must.Get(s.Job(t.Context(), id))(t).Progress == "{"+id+" echo k  1}" })
	must.Get(s.Abort(t.Context(), id))(t)
	if got := <-ended; got != "echo: the job was cancelled" {
		t.Errorf("the middleware saw %q", got)
	}
}

func TestWorkerFollowsTheOperatorsBatch(t *testing.T) {
	t.Parallel()
	s := newFixture(t, "XGROUP CREATE jobs workers 0 MKSTREAM", "XQ.SET jobs GROUP workers ACKWAIT 90000 ORDERBY key BATCH 5 HISTORY 900000")
	s.useGroup()
	ordered := jobs.Options{Key: "k"}
	bad, later := s.add(echo, "bad", ordered), s.add(echo, "later", ordered)
	s.work(withAttempts("echo", 2).Handle(func(_ context.Context, text string) (string, error) {
		if text == "bad" {
			return "", errBoom
		}
		return text, nil
	}))
	s.await(bad, messaging.JobRetrying, 1)
	s.await(later, messaging.JobWaiting, 0)
	s.do("XQ.RETRY jobs workers " + bad)
	s.wantResult(bad, "the job is parked: boom")
	s.await(later, messaging.JobDone, 1)
}

func TestUserOfTheManualRunsTypedJobs(t *testing.T) {
	t.Parallel()
	s := newFixture(t, "ACL SETUSER shop on >sesame ~jobs ~{jobs}.dead +@stream +@transaction +@connection -@dangerous")
	s.Queue = s.open(strings.Replace(s.server.URL(), "//", "//shop:sesame@", 1))
	kind := jobs.Type[string, string]{Name: "echo", Retry: messaging.Retry{Attempts: 2, Min: time.Hour}}
	id := s.add(kind, "", jobs.Options{Unique: "u", Key: "k"})
	s.work(kind.Handle(fails))
	s.await(id, messaging.JobRetrying, 1)
	s.do("XQ.RETRY jobs workers " + id)
	s.wantResult(id, "the job is dead: boom")
}

func TestRateCountsRetriesInTheServer(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	w := jobs.Worker(s.Queue, withAttempts("echo", 5).Handle(fails))
	w.Rate = messaging.Rate{Count: 1, Per: time.Hour}
	first, second := s.add(echo, ""), s.add(echo, "")
	s.start(w)
	s.await(first, messaging.JobRetrying, 1)
	s.await(second, messaging.JobWaiting, 0)
	if _, group := s.settings(); !strings.Contains(group, "RATE 1 3600000") {
		t.Errorf("the group has %s", group)
	}
}

func TestLargeNumbersAndHTMLSurvive(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	type invoice struct {
		Wei  big.Int
		Page string
	}
	bill := jobs.Type[invoice, invoice]{Name: "bill"}
	s.work(bill.Handle(func(_ context.Context, i invoice) (invoice, error) { return i, nil }))
	want := invoice{*new(big.Int).Lsh(big.NewInt(1), 100), strings.Repeat("<>", 15_000)}
	got := must.Get(bill.Result(t.Context(), s.Queue, must.Get(bill.Add(t.Context(), s.Queue, want))(t)))(t)
	if got.Wei.Cmp(&want.Wei) != 0 || got.Page != want.Page {
		t.Errorf("got %v, and a page of %d bytes", &got.Wei, len(got.Page))
	}
}
