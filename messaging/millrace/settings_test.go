package millrace_test

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millracetest"
)

// logBuffer is the output of a logger.
type logBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *logBuffer) has(text string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Contains(l.text.String(), text)
}

func (l *logBuffer) logger() *slog.Logger { return slog.New(slog.NewTextHandler(l, nil)) }

// createGroup creates the group with settings, whose words are separated by spaces.
func (j *jobs) createGroup(settings string) {
	j.t.Helper()
	j.do("XGROUP", "CREATE", j.Topic, "g", "0", "MKSTREAM")
	args := []any{"XQ.SET", j.Topic, "GROUP", "g"}
	for _, word := range strings.Fields(settings) {
		args = append(args, word)
	}
	j.do(args...)
}

func (j *jobs) groupSettings() string {
	group, _ := xqreply.InfoOf(must.Get(j.broker.Client().Do(j.t.Context(), "XQ.INFO", j.Topic).Result())(j.t)).Group("g")
	return strings.Join(group.Settings, " ")
}

func TestConsumerKeepsTheSettingsThatItDoesNotName(t *testing.T) {
	t.Parallel()
	b := mustOpen(t, millracetest.Run(t).URL())
	const (
		own  = "ACKWAIT 9000 DEADLETTER 4 {jobs}.dead "
		idle = "CONSUMERIDLE 3600000"
	)
	type rules = messaging.Rules
	for _, row := range []struct {
		has, want, deadLetter string
		rules                 rules
		shards                int
	}{
		{has: "ORDERBY customer RATE 5 1000", want: own + "ORDERBY customer " + idle + " RATE 5 1000"},
		{has: "MAXINFLIGHT 3 RATE 5 1000 PERSHARD", shards: 2, want: own + "ORDERBY key MAXINFLIGHT 3 " + idle + " RATE 5 1000 PERSHARD"},
		{has: "PRIORITYBY p", want: own + idle + " PRIORITYBY p"},
		{has: "DEADLETTER 9 {jobs}.x EXPIRE 5000", want: "ACKWAIT 9000 DEADLETTER 4 {jobs}.x ORDERBY key " + idle + " EXPIRE 5000"},
		{has: "DEADLETTER 9 {jobs}.x", deadLetter: "{jobs}.dead", want: own + "ORDERBY key " + idle},
		{has: "DEADLETTER 2 {jobs}.x", deadLetter: "elsewhere", want: "ACKWAIT 9000 DEADLETTER 5 {jobs}.x ORDERBY key " + idle},
		{has: "ORDERBY key BATCH 5", rules: rules{FairBy: "tenant"}, want: own + idle + " FAIRBY tenant"},
		{has: "FAIRBY tenant KEYLIMIT 2", rules: rules{OrderBy: "key"}, want: own + "ORDERBY key " + idle},
		{has: "FAIRBY tenant", rules: rules{Unset: []string{"fairby"}}, want: own + "ORDERBY key " + idle},
		{has: "ORDERBY key", rules: rules{Unset: []string{"ORDERBY"}}, want: own + idle},
		{has: "EXCLUSIVE", rules: rules{FairBy: "tenant"}, want: "EXCLUSIVE, unless Rules.Unset"},
		{has: "FILTER n 1", want: "has FILTER n 1, so this consumer would miss messages"},
		{has: "FILTER n 1", rules: rules{KeepFilter: true}, want: own + "ORDERBY key " + idle + " FILTER n 1"},
		{has: "FILTER n 1", rules: rules{Unset: []string{"FILTER"}}, want: own + "ORDERBY key " + idle},
		{has: "FILTER n 1", rules: rules{Filter: map[string][]string{"n": {"2"}}}, want: own + "ORDERBY key " + idle + " FILTER n 2"},
	} {
		j := newJobs(t, b, "jobs")
		j.do("DEL", "jobs")
		j.do("DEL", "{jobs}.dead")
		if row.shards > 0 {
			j.do("XQ.TOPIC", "jobs", "SHARDS", row.shards, "KEY", "key")
		}
		j.createGroup("ACKWAIT 9000 " + row.has)
		before := j.groupSettings()
		source, err := b.Subscribe(t.Context(), messaging.Subscription{
			Topics: []string{"jobs"}, Group: "g", Lease: time.Minute, KeepLease: true, Attempts: 4, Rules: row.rules, DeadLetter: row.deadLetter,
		})
		got := j.groupSettings()
		if err == nil {
			must.OK(t, source.Close())
		}
		rejected := messaging.Classify(err) == messaging.Hopeless && strings.Contains(err.Error(), row.want) && got == before
		if got != row.want && !rejected {
			t.Errorf("%s with %+v:\ngot  %s, %v\nwant %s", row.has, row.rules, got, err, row.want)
		}
	}
}

// opaqueBroker hides the optional methods of its sources.
type opaqueBroker struct{ messaging.Broker }

func (b opaqueBroker) Subscribe(ctx context.Context, s messaging.Subscription) (messaging.Source, error) {
	source, err := b.Broker.Subscribe(ctx, s)
	return struct{ messaging.Source }{source}, err
}

func TestConsumerBehindAWrapperRenewsByTheGroupsLease(t *testing.T) {
	t.Parallel()
	j := newJobs(t, mustOpen(t, millracetest.Run(t).URL()), "jobs")
	j.createGroup("ACKWAIT 9000")
	var log logBuffer
	j.worker.Broker, j.worker.Lease, j.worker.History, j.worker.Logger = opaqueBroker{j.broker}, 0, 0, log.logger()
	j.add("", "")
	renewed := make(chan struct{})
	j.broker.Client().AddHook(afterFirst{"xq.touch", func() { close(renewed) }})
	j.run(func(context.Context, messaging.Message) error {
		<-renewed
		return nil
	})
	<-renewed
	if info := j.do("XQ.INFO", "jobs"); !strings.Contains(info, "redeliveries:0") || !strings.Contains(info, "ACKWAIT 9000") {
		t.Errorf("the lease was replaced, or has expired: %s", info)
	}
	if !log.has(`msg="keeping settings of the group that the consumer does not name" topic=jobs group=g settings="ACKWAIT 9000"`) {
		t.Error("the log lacks the kept settings")
	}
}

func TestConsumerFollowsTheGroupsOrderAndBatches(t *testing.T) {
	t.Parallel()
	j := newJobs(t, mustOpen(t, millracetest.Run(t).URL()), "jobs")
	j.createGroup("ACKWAIT 90000 ORDERBY customer BATCH 4")
	j.worker.Retry = messaging.Retry{Min: time.Hour}
	var ids []string
	for _, value := range []string{"a", "b", "c", "d"} {
		m := messaging.Message{Key: value, Value: []byte(value), Headers: map[string]string{"customer": "ann"}}
		ids = append(ids, must.Get(j.Add(t.Context(), m))(t))
	}
	var runs logBuffer
	j.run(func(ctx context.Context, m messaging.Message) error {
		fmt.Fprintf(&runs, "%s%d ", m.Value, m.Attempt)
		if string(m.Value) == "b" && m.Attempt == 1 {
			return errBoom
		}
		return echo(ctx, m)
	})
	j.retryNow(ids[1], 1)
	j.wantResult(ids[3], "d")
	if !runs.has("a1 b1 b2 c1 d1 ") {
		t.Errorf("the runs are %s", &runs.text)
	}
}

func TestRedriveFindsTheGroupsDeadLetterTopic(t *testing.T) {
	t.Parallel()
	j := newJobs(t, mustOpen(t, millracetest.Run(t).URL()), "jobs")
	j.createGroup("ACKWAIT 90000 DEADLETTER 9 {jobs}.failed")
	var fixed atomic.Bool
	j.run(func(ctx context.Context, m messaging.Message) error {
		if !fixed.Load() {
			return errBoom
		}
		return echo(ctx, m)
	})
	id := j.add("", "done")
	j.wantResult(id, "the job is dead: boom")
	fixed.Store(true)
	if moved := must.Get(messaging.Redrive(t.Context(), j.broker, "jobs", "g"))(t); moved != 1 {
		t.Fatalf("redrove %d dead letters", moved)
	}
	j.wantResult(id, "done")
}

func TestLogNamesTheJobAndARecreatedGroup(t *testing.T) {
	t.Parallel()
	j := newJobs(t, mustOpen(t, millracetest.Run(t).URL()), "jobs")
	var log logBuffer
	j.worker.Logger = log.logger()
	j.run(func(context.Context, messaging.Message) error { return errBoom })
	id := j.add("", "")
	j.wantResult(id, "the job is dead: boom")
	if !log.has("topic=jobs id=" + id + " message_id=") {
		t.Errorf("the log lacks the job's ID %s", id)
	}
	prefix := fmt.Sprintf("%s-%d-", must.Get(os.Hostname())(t), os.Getpid())
	if consumers := j.do("XINFO", "CONSUMERS", "jobs", "g"); !strings.Contains(consumers, prefix) {
		t.Errorf("no consumer is named %s...: %s", prefix, consumers)
	}
	j.do("XGROUP", "DESTROY", "jobs", "g")
	waittest.Until(t, "the error is logged", func() bool { return log.has(`level=ERROR msg="recreated the group`) })
}
