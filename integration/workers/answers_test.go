package workers

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/integration/node"
)

// answerScenarios check that what programs and operators learn about a job is true.
var answerScenarios = []scenario{
	{name: "due job is found and cancelled", run: func(q *queue) { abortDueJob(q.withGroup()) }, packagesOnly: true},
	{name: "due job is cancelled before the first worker", run: abortDueJob, packagesOnly: true},
	{name: "result of a job that was due before the first worker", run: resultOfDueJob, packagesOnly: true},
	{name: "abort keeps a job that another group has run", run: abortInOtherGroup, packagesOnly: true},
	{name: "result waits for its group while another runs the job", run: resultOfSecondGroup, packagesOnly: true},
	{name: "stream is deleted during result", run: func(q *queue) { deleteDuringResult(q, "DEL", q.settings.Stream) }, packagesOnly: true},
	{name: "group is deleted during result", run: func(q *queue) {
		deleteDuringResult(q.withGroup(), "XGROUP", "DESTROY", q.settings.Stream, group)
	}, packagesOnly: true},
	{name: "waits for delayed jobs are spaced", run: manyWaits, packagesOnly: true},
	{name: "only the operator has set a history", run: operatorHistory, packagesOnly: true, notInGo: "SetResult is a request"},
	{name: "progress and results reach the server", run: reports, quick: true},
	{name: "lists show the message of an error", run: errorMessage},
	{name: "own failure needs no isolation", run: ownFailure},
	{name: "limits of the operator are kept", run: operatorLimits},
	{name: "result without a history", run: resultWithoutHistory, packagesOnly: true},
}

// withGroup sets up the queue as an operator would.
func (q *queue) withGroup(options ...any) *queue {
	q.do("XGROUP", "CREATE", q.settings.Stream, q.settings.Group, 0, "MKSTREAM")
	q.do(append([]any{"XQ.SET", q.settings.Stream, "GROUP", q.settings.Group, "ACKWAIT", neverMs}, options...)...)
	return q
}

// addDue adds a delayed job, waits until it is due, and returns what add has returned.
func (q *queue) addDue(fields map[string]any) string {
	name := q.call(request{Fields: fields, DelayMs: 50})
	q.await(func() error {
		if n := pairs(q.do("XQ.INFO", q.settings.Stream))["scheduled"]; n != int64(0) {
			return fmt.Errorf("%v jobs are scheduled", n)
		}
		return nil
	})
	return name
}

func abortDueJob(q *queue) {
	logIn(q, "producer")
	name, id := q.addDue(job("a")), q.add("b", "ok")
	q.wantCalls("job", name, "waiting", "abort", name, "true", "abort", name, "false", "job", id, "waiting", "abort", id, "true")
	q.add("c", "ok")
	logIn(q, "worker")
	q.start()
	q.awaitDone(1)
	q.wantEvents("", "START c 1", "END c")
}

func resultOfDueJob(q *queue) {
	name := q.addDue(map[string]any{"n": "a", "customer": "a", "do": "result", "text": "late"})
	q.settings.HistoryMs = neverMs
	q.start()
	q.awaitDone(1)
	q.wantCalls("result", name, "late")
}

// awaitLookups waits until a link has passed some commands that look up jobs.
func (q *queue) awaitLookups(l *link, n int64) {
	q.await(func() error {
		if l.lookups.Load() < n {
			return fmt.Errorf("%d lookups, want %d", l.lookups.Load(), n)
		}
		return nil
	})
}

// receiveInOtherGroup delivers all jobs in a work queue that the driver does not name.
func (q *queue) receiveInOtherGroup() {
	q.do("XGROUP", "CREATE", q.settings.Stream, "mailers", 0)
	q.do("XQ.SET", q.settings.Stream, "GROUP", "mailers", "ACKWAIT", neverMs)
	q.do("XREADGROUP", "GROUP", "mailers", "other", "STREAMS", q.settings.Stream, ">")
}

func abortInOtherGroup(q *queue) {
	done, running := q.add("a", "ok"), q.addDue(job("b"))
	q.receiveInOtherGroup()
	q.do("XACK", q.settings.Stream, "mailers", done)
	logIn(q, "producer")
	q.wantCalls("job", done, "unknown", "abort", done, "false", "abort", running, "true")
	if got := q.storedNames(); !slices.Equal(got, []string{"a"}) {
		q.t.Errorf("the stream has %q, want the job that is done", got)
	}
}

func resultOfSecondGroup(q *queue) {
	q.settings.HistoryMs = neverMs
	id := q.add("a", "result", "text", "second")
	l := new(link)
	q.connectThrough(l)
	p := q.startProducer(q.driver)
	p.send(request{Op: "result", ID: id})
	q.awaitLookups(l, 3) // the driver has seen the job waiting
	q.receiveInOtherGroup()
	q.do("XACK", q.settings.Stream, "mailers", id)
	q.awaitLookups(l, l.lookups.Load()+2)
	q.start()
	if got := p.results(); got[0] != "second" {
		q.t.Errorf("the result is %q", got)
	}
}

func deleteDuringResult(q *queue, command ...any) {
	id := q.add("a", "ok")
	l := new(link)
	q.connectThrough(l)
	p := q.startProducer(q.driver)
	p.send(request{Op: "result", ID: id})
	q.awaitLookups(l, 3) // the driver has seen the job
	q.do(command...)
	if got := p.results(); got[0] != "!unknown" {
		q.t.Errorf("the result is %q", got)
	}
}

// A slow machine only sends fewer commands.
func manyWaits(q *queue) {
	const waits, perSecond = 1000, 200
	cancel := []any{"XQ.CANCEL", q.withGroup().settings.Stream}
	for n := range waits {
		q.do("XQ.SCHEDULE", q.settings.Stream, n, "IN", neverMs, "*", "customer", n)
		cancel = append(cancel, n)
	}
	l := new(link)
	q.connectThrough(l)
	p, began := q.startProducer(q.driver), time.Now()
	p.send(request{Op: "results", Count: waits})
	q.awaitLookups(l, waits+3*perSecond)
	if n, took := l.lookups.Load(), time.Since(began); float64(n-waits) > perSecond*took.Seconds() {
		q.t.Errorf("%d waits have sent %d commands in %v", waits, n, took)
	}
	q.do(cancel...)
	if got := p.results(); got[0] != fmt.Sprint(waits) {
		q.t.Errorf("%s of %d waits have noticed the cancellation", got[0], waits)
	}
}

func operatorHistory(q *queue) {
	q.withGroup("HISTORY", neverMs)
	id := q.add("a", "result", "text", "secret")
	q.add("b", "result", "text", "secret")
	w := q.start()
	q.awaitDone(2)
	w.stop()
	q.wantCalls("job", id, "done, result dropped", "result", id, "!dropped")
	q.awaitJob(id, "result", nil)
	if n := strings.Count(q.output(), "stores no results"); n != 1 {
		q.t.Errorf("the worker has explained itself %d times", n)
	}
}

func resultWithoutHistory(q *queue) {
	id := q.add("a", "result", "text", "lost")
	q.start()
	q.awaitDone(1)
	logIn(q, "producer")
	q.wantCalls("result", id, "!no history")
}

func reports(q *queue) {
	q.settings.HistoryMs, q.settings.Concurrency, q.settings.Reports = neverMs, 4, true
	slow, silent := q.withGroup().add("a", "progress"), q.add("b", "result", "text", "")
	small, large := q.add("c", "result", "text", "kept"), q.add("d", "result", "text", "x", "times", 70_000)
	q.start()
	q.awaitJob(slow, "progress", "half")
	q.awaitJob(small, "result", "kept")
	q.awaitJob(large, "result-dropped", int64(1))
	q.awaitJob(large, "result", nil)
	q.awaitJob(silent, "state", "done")
	q.awaitJob(silent, "result-dropped", nil)
	if q.driver.isPackage() {
		q.wantCalls("job", large, "done, result dropped", "job", small, "done", "result", large, "!dropped")
	}
	q.finish("a")
	q.awaitDone(4)
}

func errorMessage(q *queue) {
	q.settings.MaxAttempts = 1
	q.add("a", "cause")
	q.start()
	q.awaitDone(0)
	listed := mustRun(q.t, ".", node.Program(q.t), "dlq", "list", q.settings.Stream, "--addr", q.addr)
	if row := strings.TrimSpace(listed); !strings.HasSuffix(row, "boom") && !strings.HasSuffix(row, "boom: root cause") {
		q.t.Errorf("the error is not its message:\n%s", listed)
	}
}

// Without XQ.JOB, a worker would release the last attempt, to run it after the other job.
func ownFailure(q *queue) {
	q.settings.MaxAttempts, q.settings.Concurrency = 2, 4
	if q.driver.isGo() { // a shorter retry waits in its process
		q.settings.BackoffMs = []int{1000, 1000}
	}
	logInAsReleasedWorker(q)
	q.add("a", "wait")
	q.start()
	q.awaitEvent("START a 1")
	q.add("b", "fail-once")
	q.awaitEvent("END b")
	q.wantCounts(counts{"deliveries": 3})
}

func operatorLimits(q *queue) {
	limits := []string{"BACKOFF 7 9", "MAXINFLIGHT 5"}
	q.withGroup("BACKOFF", 7, 9, "MAXINFLIGHT", 5, "PERSHARD")
	if _, err := q.try("XQ.ALTER", q.settings.Stream, "GROUP", group, "GROUPIDLE", 2*neverMs); err == nil { // a topic has none
		limits = append(limits, fmt.Sprint("GROUPIDLE ", 2*neverMs))
	}
	q.settings.BackoffMs, q.settings.MaxAttempts = nil, 4
	q.add("a", "ok")
	q.start()
	q.awaitDone(1)
	got := fmt.Sprint(q.do("XQ.INFO", q.settings.Stream))
	for _, want := range append(limits, "DEADLETTER 4") {
		if !strings.Contains(got, want) {
			q.t.Errorf("the settings lack %s: %s", want, got)
		}
	}
}
