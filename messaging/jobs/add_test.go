package jobs_test

import (
	"context"
	"errors"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/redistest"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/jobs"
)

func TestFormatOfAJob(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	want := func(id, fields string) {
		t.Helper()
		if got := s.do("XRANGE jobs " + id + " " + id); got != "[["+id+" ["+fields+"]]]" {
			t.Errorf("got %s, want %s", got, fields)
		}
	}
	want(s.add(echo, "é"), `type echo data "é"`)
	want(s.add(echo, "", jobs.Options{Key: "k", Unique: "u"}), `type echo data "" key k unique echo u`)
	s.Prioritized = true
	want(s.add(echo, "", jobs.Options{Priority: 255}), `type echo data "" priority 255`)
	s.Prioritized, s.Fair = false, true
	want(s.add(echo, "", jobs.Options{Tenant: "acme"}), `type echo data "" tenant acme`)

	foreign := s.Broker().Client().Do(t.Context(), "XADD", "jobs", "IDMP", "jobs", "echo order-7", "*", "type", "echo", "data", 1).Val()
	if own := s.add(echo, "", jobs.Options{ID: "order-7"}); foreign != own {
		t.Errorf("the packages' job %s has the duplicate %s", foreign, own)
	}
}

func TestAddRejectsWhatTheServerWouldIgnore(t *testing.T) {
	t.Parallel()
	const group = "XGROUP CREATE jobs workers 0 MKSTREAM"
	for _, row := range []struct {
		setup       []string
		prioritized bool
		fair        bool
		options     jobs.Options
		want        string
	}{
		{options: jobs.Options{Priority: 1}, want: "needs a queue that is Prioritized"},
		{prioritized: true, options: jobs.Options{Priority: 256}, want: "the range is 0 to 255"},
		{prioritized: true, options: jobs.Options{Key: "k"}, want: "cannot keep the order"},
		{options: jobs.Options{Tenant: "a"}, want: "needs a queue that is Fair"},
		{fair: true, options: jobs.Options{Key: "k"}, want: "neither Key nor Priority"},
		{fair: true, options: jobs.Options{Tenant: "a", Priority: 1}, want: "neither Key nor Priority"},
		{fair: true, prioritized: true, want: "both Fair and Prioritized"},
		{setup: []string{"XQ.TOPIC jobs KEY key"}, fair: true, options: jobs.Options{Tenant: "a"}, want: "a topic with KEY tenant"},
		{setup: []string{group, "XQ.SET jobs GROUP workers ACKWAIT 100 ORDERBY key"}, fair: true, options: jobs.Options{Tenant: "a"}, want: "Tenant needs FAIRBY"},
		{setup: []string{group, "XQ.SET jobs GROUP workers ACKWAIT 100 FAIRBY tenant"}, options: jobs.Options{Key: "k"}, want: "has FAIRBY tenant"},
		{options: jobs.Options{Unique: "u", Delay: time.Hour}, want: "with a Delay"},
		{options: jobs.Options{Cron: "@daily"}, want: "needs the option ID"},
		{options: jobs.Options{ID: "i", Cron: "@daily", Delay: time.Hour}, want: "cannot be combined"},
		{options: jobs.Options{ID: "i", Cron: "61 * * * *"}, want: "61"},
		{options: jobs.Options{ID: "i", Every: time.Millisecond}, want: "the minimum is a second"},
		{options: jobs.Options{TimeZone: "UTC"}, want: "needs Cron"},
		{setup: []string{"XQ.TOPIC jobs KEY unique"}, options: jobs.Options{Unique: "u"}, want: "not a sharded topic"},
		{setup: []string{"XQ.TOPIC jobs"}, options: jobs.Options{Key: "k"}, want: "without a KEY"},
		{setup: []string{"XQ.TOPIC jobs KEY type"}, options: jobs.Options{Key: "k"}, want: "sharded by the field type"},
		{setup: []string{"XQ.SET jobs UNIQUEBY key"}, options: jobs.Options{Key: "k"}, want: "would drop jobs that share a Key"},
		{setup: []string{"XQ.SET jobs UNIQUEBY doc"}, options: jobs.Options{Unique: "u"}, want: "UNIQUEBY doc"},
		{setup: []string{"XQ.SET jobs COMPACTBY unique"}, options: jobs.Options{Unique: "u"}, want: "COMPACTBY unique"},
		{setup: []string{group, "XQ.SET jobs GROUP workers FILTER type echo"}, options: jobs.Options{Unique: "u"}, want: `filters on "type"`},
		{setup: []string{group, "XQ.SET jobs GROUP workers ACKWAIT 100 PRIORITYBY priority"}, options: jobs.Options{Key: "k"}, want: "has PRIORITYBY"},
		{setup: []string{group, "XQ.SET jobs GROUP workers ACKWAIT 100 ORDERBY key"}, prioritized: true, options: jobs.Options{Priority: 1}, want: "has ORDERBY"},
		{setup: []string{group, "XGROUP CREATECONSUMER jobs workers py"}, options: jobs.Options{Key: "k"}, want: "have not set it"},
	} {
		t.Run(row.want, func(t *testing.T) {
			t.Parallel()
			s := newFixture(t, row.setup...)
			s.Prioritized = row.prioritized
			s.Fair = row.fair
			_, err := echo.Add(t.Context(), s.Queue, "", row.options)
			if messaging.Classify(err) != messaging.Hopeless || !strings.Contains(err.Error(), row.want) {
				t.Errorf("%+v: %v", row.options, err)
			}
			if counts := must.Get(s.Counts(t.Context()))(t); counts != (messaging.Counts{}) {
				t.Errorf("the job was added: %+v", counts)
			}
		})
	}
}

func TestAddRejectsInvalidArguments(t *testing.T) {
	t.Parallel()
	s, ctx := newFixture(t), t.Context()
	_, unnamed := jobs.Type[int, int]{}.Add(ctx, s.Queue, 1)
	_, spaced := jobs.Type[int, int]{Name: "a b"}.Add(ctx, s.Queue, 1)
	_, noJSON := jobs.Type[float64, int]{Name: "a"}.Add(ctx, s.Queue, math.NaN())
	_, twice := echo.Add(ctx, s.Queue, "", jobs.Options{}, jobs.Options{})
	_, nowhere := echo.Add(ctx, jobs.NewQueue(s.Broker(), ""), "")
	_, noText := echo.Add(ctx, s.Queue, "\xff")
	_, noFields := jobs.Type[error, int]{Name: "a"}.Add(ctx, s.Queue, errBoom)
	flow := s.Workflow("")
	echo.Step(flow, "\xff")
	for i, err := range []error{unnamed, spaced, noJSON, noText, noFields, flow.Add(ctx), twice, nowhere} {
		if messaging.Classify(err) != messaging.Hopeless || s.do("EXISTS jobs") != "0" {
			t.Errorf("call %d: %v", i, err)
		}
	}
}

func TestAddThatWasRefusedIsNotUnconfirmed(t *testing.T) {
	t.Parallel()
	s := newFixture(t, "XQ.SET jobs REFUSE 1", "XADD jobs * type echo data 1")
	ctx, cancel := context.WithCancel(t.Context())
	s.Broker().Client().AddHook(cancelsAtFull(cancel))
	if _, err := echo.Add(ctx, s.Queue, ""); !errcode.Is(err, errcode.Full) || errors.Is(err, messaging.ErrUnconfirmed) {
		t.Errorf("got %v", err)
	}
}

// cancelsAtFull is a hook that is called after a FULL reply.
type cancelsAtFull func()

func (cancelsAtFull) DialHook(next redis.DialHook) redis.DialHook { return next }

func (cancelsAtFull) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

func (cancel cancelsAtFull) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		err := next(ctx, cmd)
		if errcode.Is(err, errcode.Full) {
			cancel()
		}
		return err
	}
}

func TestUniqueValueIncludesTheType(t *testing.T) {
	t.Parallel()
	s := newFixture(t, "XQ.SET jobs MAXLEN 9 ACKED")
	other, once := jobs.Type[string, string]{Name: "other"}, jobs.Options{Unique: "doc 7"}
	first := s.add(echo, "first", once)
	if second, third := s.add(echo, "second", once), s.add(other, "", once); second != first || third == first {
		t.Errorf("after %s, the same type got %s, and another %s", first, second, third)
	}
	if stream, _ := s.settings(); stream != "MAXLEN 9 ACKED UNIQUEBY unique" {
		t.Errorf("the stream has %s", stream)
	}
	s.do("DEL jobs")
	waittest.Until(t, "the index is set again", func() bool { return s.add(echo, "a", once) == s.add(echo, "b", once) })
}

func TestDelayedAndRecurringJobs(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	delayed := s.add(echo, "first", jobs.Options{ID: "reminder", Delay: time.Hour})
	s.add(echo, "second", jobs.Options{ID: "reminder", Delay: time.Minute})
	s.add(echo, "old", jobs.Options{ID: "digest", Cron: "@hourly", TimeZone: "Europe/Berlin"})
	s.add(echo, "new", jobs.Options{ID: "digest", Cron: "@hourly", TimeZone: "Europe/Berlin"})
	s.add(echo, "never", jobs.Options{ID: "sync", Every: time.Minute, Delay: 2 * time.Hour})
	aborted := s.add(echo, "never", jobs.Options{Delay: time.Minute})
	if !must.Get(s.Abort(t.Context(), aborted))(t) {
		t.Error("the delayed job was not cancelled")
	}
	s.work(echo.Handle(echoes))
	s.wantResult(s.add(echo, "now", jobs.Options{Delay: -time.Hour}), "now")
	s.server.Advance(time.Hour)
	s.wantResult(delayed, "first")
	s.wantResult("digest", "new")
	if counts := must.Get(s.Counts(t.Context()))(t); counts.Scheduled != 2 || s.await("sync", messaging.JobScheduled, 0).Due.IsZero() {
		t.Errorf("want only the recurring jobs to be scheduled: %+v", counts)
	}
}

func TestTypedJobsOnRedisNameTheVersion(t *testing.T) {
	t.Parallel()
	q := must.Get(jobs.Open(redistest.StartURL(t), "jobs"))(t)
	defer q.Close()
	ctx, cancel := context.WithTimeout(t.Context(), waittest.Patience)
	defer cancel()
	_, plain := echo.Add(ctx, q, "", jobs.Options{Key: "k"})
	_, unique := echo.Add(ctx, q, "", jobs.Options{Unique: "u"})
	for _, err := range []error{plain, unique, jobs.Worker(q, echo.Handle(echoes)).Run(ctx)} {
		if !errors.Is(err, errors.ErrUnsupported) || !strings.Contains(err.Error(), "needs Millrace 0.") {
			t.Error(err)
		}
	}
}
