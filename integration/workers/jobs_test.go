package workers

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
)

var jobScenarios = []scenario{
	{name: "status, progress and result", run: statusAndResult, packagesOnly: true},
	{name: "result is too large", run: resultTooLarge, packagesOnly: true},
	{name: "result is not permitted", run: resultNotPermitted, packagesOnly: true},
	{name: "abort", run: abortJobs, packagesOnly: true},
	{name: "abort after a redrive", run: abortRedriven, packagesOnly: true},
	{name: "timeout", run: func(q *queue) { timeOut(q, "wait") }},
	{name: "timeout is ignored", run: func(q *queue) { timeOut(q, "stubborn") }},
	{name: "add many, every and counts", run: addManyAndCount, packagesOnly: true},
	{name: "options for rules and retention", run: ruleOptions, packagesOnly: true, notInGo: "its producers set the retention"},
}

// call returns the result of one request.
func (q *queue) call(r request) string {
	q.t.Helper()
	return q.produce(q.driver, r)[0]
}

// wantCalls takes triples of an op, an ID and the expected result.
func (q *queue) wantCalls(calls ...string) {
	q.t.Helper()
	var requests []request
	var want []string
	for call := range slices.Chunk(calls, 3) {
		requests, want = append(requests, request{Op: call[0], ID: call[1]}), append(want, call[2])
	}
	if got := q.produce(q.driver, requests...); !slices.Equal(got, want) {
		q.t.Errorf("the results are %q, want those in %q", got, calls)
	}
}

// awaitJob waits until a field of XQ.JOB has a value.
func (q *queue) awaitJob(id, field string, want any) {
	q.t.Helper()
	q.await(func() error {
		if j := pairs(q.do("XQ.JOB", q.settings.Stream, q.settings.Group, id)); j[field] != want {
			return fmt.Errorf("%s is not %v: %.500v", field, want, fmt.Sprint(j))
		}
		return nil
	})
}

func statusAndResult(q *queue) {
	const text = `Zoë <b>\n"`
	q.settings.HistoryMs, q.settings.MaxAttempts, q.settings.Concurrency = neverMs, 1, 4
	slow, good, bad := q.add("a", "progress"), q.add("b", "result", "text", text), q.add("c", "fail")
	logIn(q, "producer")
	early := q.startProducer(q.driver) // the group does not exist yet
	early.send(request{Op: "result", ID: good}, request{Op: "result", ID: bad})
	logIn(q, "worker")
	q.start()
	if got := early.results(); !slices.Equal(got, []string{text, "!dead"}) {
		q.t.Errorf("the results are %q", got)
	}
	q.awaitEvent("START a 1")
	q.awaitJob(slow, "progress", "half")
	logIn(q, "producer")
	q.call(request{Fields: map[string]any{"n": "d", "customer": "d", "do": "result", "text": "late"}, ID: "later", DelayMs: 1000})
	q.wantCalls("result", "later", "late", "job", slow, "running", "job", good, "done", "job", bad, "dead", "result", "1-1", "!unknown")
}

func resultTooLarge(q *queue) {
	q.settings.HistoryMs, q.settings.Concurrency = neverMs, 4
	large, small := q.add("a", "result", "text", "x", "times", 70_000), q.add("b", "result", "text", "kept")
	q.start()
	q.awaitDone(2)
	q.wantCounts(counts{"deliveries": 2})
	q.awaitJob(large, "state", "done")
	q.awaitJob(small, "result", "kept")
}

func resultNotPermitted(q *queue) {
	q.settings.HistoryMs = neverMs
	logInAsReleasedWorker(q)
	q.do("ACL", "SETUSER", "worker-"+q.settings.Stream, "-xq.ack") // the Go library has all of @stream
	q.add("a", "result", "text", "x")
	q.add("b", "result", "text", "x")
	w := q.start()
	q.awaitDone(2)
	w.stop()
	q.wantCounts(counts{"deliveries": 2})
	if !strings.Contains(q.output(), "NOPERM") {
		q.t.Error("the lost result was not reported")
	}
}

func abortJobs(q *queue) {
	q.settings.HistoryMs, q.settings.MaxAttempts, q.settings.OrderBy = neverMs, 1, "customer"
	running, waiting := q.add("a1", "wait"), q.add("a2", "ok")
	last := q.add("a3", "ok")
	q.start()
	q.awaitEvent("START a1 1")
	logIn(q, "producer")
	q.call(request{Fields: job("b"), ID: "later", DelayMs: neverMs})
	q.wantCalls("abort", waiting, "true", "abort", running, "true", "abort", "later", "true", "result", running, "!cancelled")
	q.awaitJob(last, "state", "done") // the worker has let go of the ORDERBY value
	q.wantCalls("abort", last, "false", "abort", "later", "false")
	q.wantEvents("", "START a1 1", "CANCELLED a1", "START a3 1", "END a3")
	q.wantCounts(counts{"dead": 0, "pending": 0})
}

func abortRedriven(q *queue) {
	stream := q.settings.Stream
	q.settings.HistoryMs, q.settings.MaxAttempts = neverMs, 1
	id := q.add("a", "fail")
	w := q.start()
	q.awaitDone(0)
	w.stop()
	q.do("XDEL", stream, id) // so the job gets a new ID
	q.do("XQ.REDRIVE", "{"+stream+"}.dead", stream, group, "-", "+")
	q.wantCalls("abort", id, "true", "counts", "", "0 0 0")
}

func timeOut(q *queue, do string) {
	q.settings.TimeoutMs, q.settings.MaxAttempts, q.settings.Concurrency = shortMs, 1, 2
	q.add("a", do)
	q.start()
	q.awaitDone(0)
	q.wantDeadLetter(map[string]string{"n": "a", "dead-error": "timed out after"})
	q.finish("a") // a late success changes nothing
	q.add("b", "ok")
	q.awaitEvent("END b")
	q.awaitDone(1)
}

func addManyAndCount(q *queue) {
	const n = 5000
	q.do("XGROUP", "CREATE", q.settings.Stream, group, 0, "MKSTREAM")
	q.do("XQ.SET", q.settings.Stream, "GROUP", group, "ACKWAIT", neverMs)
	logIn(q, "producer")
	added := q.call(request{Op: "many", Count: n})
	var want []string
	for i := range n {
		want = append(want, fmt.Sprint(i))
	}
	if got := q.storedNames(); added != fmt.Sprint(n) || !slices.Equal(got, want) {
		q.t.Errorf("%s jobs are reported, and %d stored; want %d in order", added, len(got), n)
	}
	nextDue := func() any {
		q.call(request{Fields: job("a"), ID: "hourly", EveryMs: neverMs})
		return pairs(q.do("XQ.INFO", q.settings.Stream))["next-scheduled"]
	}
	if first, second := nextDue(), nextDue(); first != second {
		q.t.Errorf("a restart has moved a recurring job from %v to %v", first, second)
	}
	q.do("XREADGROUP", "GROUP", group, "other", "COUNT", 2, "STREAMS", q.settings.Stream, ">")
	q.wantCalls("counts", "", fmt.Sprint(n-2, 2, 1))
}

func ruleOptions(q *queue) {
	q.settings.PriorityBy, q.settings.PerShard = "priority", true
	q.settings.Rate, q.settings.RetentionMaxAgeMs = []int{1000, 2000}, neverMs
	logIn(q, "worker")
	q.add("a1", "ok", "priority", 0)
	q.add("a2", "ok", "priority", 9)
	q.start()
	q.awaitDone(2)
	q.wantEvents("", "START a2 1", "END a2", "START a1 1", "END a1")
	got := fmt.Sprint(q.do("XQ.INFO", q.settings.Stream))
	for _, want := range []string{"RATE 1000 2000", fmt.Sprint("MAXAGE ", neverMs), "ACKED"} {
		if !strings.Contains(got, want) {
			q.t.Errorf("the settings lack %s: %s", want, got)
		}
	}
}

func TestOneTraceAcrossThePackages(t *testing.T) {
	nodeDriver(t)
	pythonDriver(t)
	t.Parallel()
	addr := node.Standalone(t)
	for _, pair := range [][2]driver{{pythonPlain, nodeJS}, {nodeJS, pythonAsync}} {
		q := newQueue(t, pair[1], "stream", addr)
		q.settings.Telemetry = true
		p := q.startProducer(pair[0])
		p.send(request{Fields: job("a")})
		p.results()
		w := q.start()
		q.awaitDone(1)
		w.stop()
		sent := regexp.MustCompile(`SPAN send (0*[1-9a-f][0-9a-f]+)`).FindStringSubmatch(p.out.String())
		if sent == nil || !strings.Contains(q.output(), "SPAN process "+sent[1]) {
			t.Errorf("%s does not continue the trace of %s:\n%s", pair[1].name, pair[0].name, &p.out)
		}
	}
}
