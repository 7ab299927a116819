package workers

import (
	"encoding/json"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
)

// typedWorkerScenarios check that the workers of typed jobs behave alike. They need no producer.
var typedWorkerScenarios = []scenario{
	{name: "typed worker sets up a new group", run: typedNewGroup, packagesOnly: true},
	{name: "typed worker completes an unused group", run: typedUnusedGroup, packagesOnly: true},
	{name: "typed worker keeps skipped entries", run: typedSkippedEntries, packagesOnly: true},
	{name: "typed worker keeps the settings of a group in use", run: typedUsedGroup, packagesOnly: true},
	{name: "typed worker raises the attempts of the group", run: typedRaisedLimit, packagesOnly: true},
	{name: "typed worker rejects another order", run: typedOtherOrder, packagesOnly: true},
	{name: "unknown type uses no attempt below level 10", run: typedUnknownType, packagesOnly: true},
	{name: "jobs of an unknown type do not return together below level 10", run: typedUnknownSpread, packagesOnly: true},
	{name: "typed worker rejects a fair queue", run: typedFairGroup, packagesOnly: true},
	{name: "each type has its attempts", run: typedAttempts, packagesOnly: true},
	{name: "job without an attempt left does not run", run: typedUsedUp, packagesOnly: true},
	{name: "each type has its timeout", run: typedTimeout, packagesOnly: true},
	{name: "cancelled job keeps its slot", run: typedHungHandler, packagesOnly: true},
	{name: "bytes, times and integers", run: typedNativeValues, packagesOnly: true},
}

// withDefaults prepares a queue whose typed worker names no setting.
func (q *queue) withDefaults() *queue {
	s := &q.typed().settings
	s.AckWaitMs, s.HistoryMs, s.MaxAttempts, s.BackoffMs = 0, 0, 0, nil
	return q
}

// addTyped adds a job whose data is that of the type step. Its name is also its key.
func (q *queue) addTyped(kind, n, do string) (id string) {
	return q.do("XADD", q.settings.Stream, "*", "type", kind, "data", q.step(n, do).Data, "key", n, "customer", n).(string)
}

// wantSettings compares the words of the group's settings in any order, and those of the stream's.
func (q *queue) wantSettings(group, stream string) {
	q.t.Helper()
	group = strings.NewReplacer("$dead", "{"+q.settings.Stream+"}.dead", "$key", q.settings.OrderBy).Replace(group)
	got := strings.TrimSuffix(strings.Trim(q.groupSettings(), "[]"), " PERSHARD") // of a topic
	if !slices.Equal(slices.Sorted(strings.FieldsSeq(got)), slices.Sorted(strings.FieldsSeq(group))) {
		q.t.Errorf("the group has %s, want %s", got, group)
	}
	if got := fmt.Sprint(pairs(q.do("XQ.INFO", q.settings.Stream))["settings"]); got != "["+stream+"]" {
		q.t.Errorf("the stream has %s, want [%s]", got, stream)
	}
}

const typedDefaults = "DEADLETTER 25 $dead ORDERBY $key CONSUMERIDLE 3600000 HISTORY 86400000"

func typedNewGroup(q *queue) {
	id := q.withDefaults().addTyped("step", "a", "ok")
	logIn(q, "worker")
	q.start()
	q.awaitDone(1)
	q.awaitJob(id, "state", "done")
	q.wantSettings("ACKWAIT 30000 "+typedDefaults, "MAXLEN 0 ACKED")
}

func typedUnusedGroup(q *queue) {
	id := q.withDefaults().withGroup().addTyped("step", "a", "ok")
	q.start()
	q.awaitDone(1)
	q.awaitJob(id, "state", "done")
	q.wantSettings(fmt.Sprint("ACKWAIT ", neverMs, " ", typedDefaults), "")
}

func typedSkippedEntries(q *queue) {
	q.withDefaults().addTyped("step", "a", "ok")
	q.do("XGROUP", "CREATE", q.settings.Stream, q.settings.Group, "$")
	q.addTyped("step", "b", "ok")
	q.start()
	q.awaitDone(1)
	q.wantSettings("ACKWAIT 30000 "+typedDefaults, "")
}

// useGroup sets up a group that has finished a job.
func (q *queue) useGroup(settings string) {
	var options []any
	for word := range strings.FieldsSeq(strings.ReplaceAll(settings, "$dead", "{"+q.settings.Stream+"}.dead")) {
		options = append(options, word)
	}
	id := q.withGroup(options...).addTyped("step", "earlier", "ok")
	q.do("XREADGROUP", "GROUP", q.settings.Group, "earlier", "STREAMS", q.settings.Stream, ">")
	q.do("XACK", q.settings.Stream, q.settings.Group, id)
}

func typedUsedGroup(q *queue) {
	const kept = "DEADLETTER 50 $dead HISTORY 604800000 RATE 1000 1000 FILTER type step"
	q.withDefaults().useGroup(kept + " PERSHARD")
	q.addTyped("step", "a", "ok")
	q.start()
	q.awaitDone(2)
	q.wantSettings(fmt.Sprint("ACKWAIT ", neverMs, " ORDERBY $key ", kept), "")
}

func typedRaisedLimit(q *queue) {
	q.withDefaults().useGroup("DEADLETTER 3 $dead")
	q.addTyped("step", "a", "ok")
	q.start()
	q.awaitDone(2)
	q.wantSettings(fmt.Sprint("ACKWAIT ", neverMs, " ORDERBY $key DEADLETTER 25 $dead"), "")
}

func typedOtherOrder(q *queue) {
	q.withDefaults().withGroup("PRIORITYBY", "priority").addTyped("step", "a", "ok")
	q.start().awaitExit(1)
	q.wantEvents("")
	q.wantSettings(fmt.Sprint("ACKWAIT ", neverMs, " PRIORITYBY priority"), "")
	if !strings.Contains(q.output(), "has PRIORITYBY priority, but this worker needs ORDERBY") {
		q.t.Error("the error does not name both orders")
	}
}

func typedFairGroup(q *queue) {
	q.withDefaults().withGroup("FAIRBY", "customer")
	q.start().awaitExit(1)
	if !strings.Contains(q.output(), "is fair") {
		q.t.Error("the error does not say that the queue is fair")
	}
}

func typedUnknownType(q *queue) {
	l := &link{lacksOption: "TYPES"}
	q.connectThrough(l)
	id := q.typed().addTyped("newer", "a", "ok")
	q.addTyped("step", "b", "ok")
	w := q.start()
	q.await(func() error {
		if info, err := q.info(); err != nil || info["deliveries"].(int64) < int64(q.settings.MaxAttempts)+2 {
			return fmt.Errorf("the job has not been delivered more often than it has attempts: %v, %v", info, err)
		}
		return nil
	})
	w.stop()
	q.wantEvents("", "START b 1", "END b")
	job := pairs(q.do("XQ.JOB", q.settings.Stream, q.settings.Group, id))
	if job["state"] != "waiting" || job["attempts"] != int64(0) || !strings.Contains(fmt.Sprint(job["error"]), "no handler") {
		q.t.Errorf("the job is %v", job)
	}
	q.wantLogged(id, "newer")

	// The worker tries again each minute, and has made several reads.
	if n := l.rejections.Load(); n == 0 || n > 2 {
		q.t.Errorf("the worker has sent TYPES %d times, want once a minute", n)
	}
	if strings.Contains(q.output(), "syntax error") {
		q.t.Error("the worker has reported the rejection of TYPES")
	}
}

func typedUnknownSpread(q *queue) {
	const n = 20
	q.connectThrough(&link{lacksOption: "TYPES"})
	q.typed().settings.Stream += "-old" // a topic would reject explicit IDs
	q.settings.OrderBy = "key"
	var ids []string
	added := time.Now().Add(-20 * time.Minute).UnixMilli() // for delays of 30 s to 5 minutes
	for i := range n {
		id := fmt.Sprintf("%d-%d", added, i)
		ids = append(ids, q.do("XADD", q.settings.Stream, id, "type", "newer", "data", "1", "key", i).(string))
	}
	q.start()
	var due []int64
	for _, id := range ids {
		q.await(func() error {
			job, err := q.try("XQ.JOB", q.settings.Stream, q.settings.Group, id)
			if err != nil || pairs(job)["due"] == nil {
				return fmt.Errorf("job %s is not delayed: %v, %v", id, job, err)
			}
			due = append(due, pairs(job)["due"].(int64))
			return nil
		})
	}
	if spread := slices.Max(due) - slices.Min(due); spread < 60_000 {
		q.t.Errorf("the jobs come due within %d ms, want over a minute", spread)
	}
}

// wantLogged checks that a line of the workers' log has a job's ID and its type.
func (q *queue) wantLogged(id, kind string) {
	q.t.Helper()
	if !regexp.MustCompile(id + `\b.*\b` + kind + `\b|\b` + kind + `\b.*` + id).MatchString(q.output()) {
		q.t.Errorf("no line of the log has the ID %s and the type %s", id, kind)
	}
}

func typedAttempts(q *queue) {
	q.typed().settings.MaxAttempts = 4
	strict, lenient := q.addTyped("strict", "a", "fail"), q.addTyped("step", "b", "fail")
	w := q.start()
	q.awaitDone(0)
	w.stop()
	q.wantEvents("a", "START a 1", "START a 2")
	q.wantEvents("b", "START b 1", "START b 2", "START b 3", "START b 4")
	q.wantLogged(strict, "strict")
	q.wantLogged(lenient, "step")
	reasons := map[any]any{}
	for _, letter := range q.do("XRANGE", "{"+q.settings.Stream+"}.dead", "-", "+").([]any) {
		fields := pairs(letter.([]any)[1])
		reasons[fields["type"]] = fields["dead-reason"]
	}
	if want := (map[any]any{"strict": "fatal", "step": "deliveries"}); !reflect.DeepEqual(reasons, want) {
		q.t.Errorf("the dead letters are %v, want %v", reasons, want)
	}
}

// An earlier version of the program has allowed the type more attempts.
func typedUsedUp(q *queue) {
	s := &q.typed().settings
	s.MaxAttempts = 4
	id := q.withGroup("DEADLETTER", 4, "{"+s.Stream+"}.dead", "ORDERBY", s.OrderBy).addTyped("strict", "a", "ok")
	for range 2 {
		q.do("XREADGROUP", "GROUP", s.Group, "earlier", "STREAMS", s.Stream, ">")
		q.do("XQ.NACK", s.Stream, s.Group, "earlier", "FAIL", "IDS", 1, id, "DELAY", 0, "ERROR", "boom")
	}
	q.start()
	q.awaitDone(0)
	q.wantEvents("")
	q.wantDeadLetter(map[string]string{"dead-error": "boom"})
}

func typedTimeout(q *queue) {
	q.typed().settings.TimeoutMs, q.settings.Concurrency = 200, 2
	q.addTyped("step", "a", "wait")
	q.start()
	q.awaitEvent("START a 1")
	q.addTyped("strict", "b", "wait")
	q.awaitCounts(counts{"dead": 1})
	q.wantDeadLetter(map[string]string{"type": "strict", "dead-error": "timed out after"})
	q.finish("a")
	q.awaitDone(1)
	q.wantEvents("a", "START a 1", "END a")
}

// A worker without a free slot must leave the waiting jobs to other workers.
func typedHungHandler(q *queue) {
	q.typed().settings.AckWaitMs = shortMs
	hung := q.addTyped("step", "a", "stubborn")
	q.start()
	q.awaitEvent("START a 1")
	q.addTyped("step", "b", "ok")
	q.do("XQ.ABORT", q.settings.Stream, hung)
	q.outlast(shortMs) // several heartbeats
	q.wantCounts(counts{"deliveries": 1, "lag": 1})
	q.finish("a")
	q.awaitEvent("END b")
}

func typedNativeValues(q *queue) {
	id := q.typed().addTyped("native", "a", "ok")
	q.start()
	q.awaitDone(1)
	result := fmt.Sprint(pairs(q.do("XQ.JOB", q.settings.Stream, q.settings.Group, id))["result"])
	var got nativeValues
	must.OK(q.t, json.Unmarshal([]byte(result), &got))
	got.Time = got.Time.UTC()
	if want := must.Get(native(q.t.Context(), nil))(q.t); !reflect.DeepEqual(got, want) {
		q.t.Errorf("the result is %s, want %v", result, want)
	}
}
