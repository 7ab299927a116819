package workers

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/messaging/jobs"
)

// typedScenario has two drivers: the queue's runs the worker, and the other adds jobs.
type typedScenario struct {
	name       string
	run        func(q *queue, producer driver)
	streamOnly bool
	// fewPairs limits the gate to three pairs, in which each language has each role once.
	fewPairs bool
}

var typedScenarios = []typedScenario{
	{name: "data and results", run: typedData},
	{name: "data and results of a plain worker", run: func(q *queue, producer driver) {
		q.settings.Parses = true
		typedData(q, producer)
	}},
	{name: "keys in order", run: typedKeys},
	{name: "priorities", run: typedPriorities, streamOnly: true},
	{name: "keys before the first worker", run: typedEarlyKeys},
	{name: "priorities before the first worker", run: typedEarlyPriorities, streamOnly: true},
	{name: "keys and priorities in one backlog", run: typedMixedBacklog, streamOnly: true},
	{name: "order set by an operator", run: typedOperatorsOrder},
	{name: "unique", run: typedUnique, streamOnly: true},
	{name: "same ID", run: typedIDs},
	{name: "delay", run: typedDelay},
	{name: "repeated delay", run: typedRepeatedDelay},
}

// The gate runs each scenario with each pair of different languages, on one kind of queue and with
// one kind of Python driver.
func TestTypedJobsAcrossLanguages(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "the workers are other processes")
	suite.Heavy(t, suite.Gate, "starts several processes for each pair")
	t.Parallel()
	addr := node.Standalone(t, "--partitions", "2")
	all := []driver{goLibrary, nodeJS, pythonPlain, pythonAsync}
	for i, s := range slices.Concat(typedScenarios, workflowScenarios, sharingScenarios, wholeWorkflowScenarios) {
		inGate := []string{goLibrary.name, nodeJS.name, all[2+i%2].name}
		for j, producer := range all {
			for k, worker := range all {
				isGatePair := j != k && slices.Contains(inGate, producer.name) && slices.Contains(inGate, worker.name)
				if s.fewPairs {
					isGatePair = isGatePair && slices.Index(inGate, worker.name) == (slices.Index(inGate, producer.name)+1)%len(inGate)
				}
				for l, kind := range s.kinds() {
					t.Run(s.name+"/"+producer.name+" to "+worker.name+"/"+kind, func(t *testing.T) {
						if !isGatePair || (j+k)%len(s.kinds()) != l {
							suite.Heavy(t, suite.Trials, "the gate runs other combinations")
						}
						producer.program(t) // skips without its tools
						worker.program(t)
						t.Parallel()
						s.run(newQueue(t, worker, kind, addr).typed(), producer)
					})
				}
			}
		}
	}
}

func (s typedScenario) kinds() []string {
	if s.streamOnly {
		return kinds[:1]
	}
	return kinds
}

// typed prepares an ordered queue of typed jobs. The KEY of a topic is customer, which producers must fill.
func (q *queue) typed() *queue {
	q.settings.Typed, q.settings.Group = true, jobs.Group
	q.settings.HistoryMs, q.settings.MaxAttempts = neverMs, 2
	q.settings.OrderBy = map[string]string{"stream": "key", "topic": "customer"}[q.kind]
	return q
}

func typedAdd(kind, data string) request { return request{Op: "typed-add", Type: kind, Data: data} }

// step returns the request for a job that the worker runs like one of queue.add.
func (q *queue) step(n, do string) request {
	return typedAdd("step", jsonOf(q.t, map[string]string{"n": n, "do": do, "file": filepath.Join(q.dir, n)}))
}

// wantResults waits for the results of jobs, and compares them as JSON values.
func (q *queue) wantResults(d driver, ids, want []string) {
	q.t.Helper()
	var requests []request
	for _, id := range ids {
		requests = append(requests, request{Op: "typed-result", ID: id})
	}
	for i, got := range q.produce(d, requests...) {
		if !reflect.DeepEqual(exactValue(q.t, got), exactValue(q.t, want[i])) {
			q.t.Errorf("result %d is %s, want %s", i, got, want[i])
		}
	}
}

// exactValue decodes a driver's result, and keeps the digits of its numbers.
func exactValue(t *testing.T, result string) (value any) {
	if strings.HasPrefix(result, "!") {
		return fmt.Errorf("no result: %s", result)
	}
	decoder := json.NewDecoder(strings.NewReader(result))
	decoder.UseNumber()
	must.OK(t, decoder.Decode(&value))
	return value
}

func typedData(q *queue, producer driver) {
	var requests []request
	var want []string
	expect := func(r request, result string) {
		requests = append(requests, r)
		want = append(want, result)
	}
	for _, data := range []string{
		`null`, `true`, `false`, `0`, `-1.5`, `""`, `"text"`, `"null"`, `"123"`, `[]`, `{}`,
		`"Zoë 日本語 🙂 <b>&\"\\\n\u0000\u2028"`,
		`-9223372036854775808`,
		`{"a":[1,{"ü":null,"id":18446744073709551615,"text":"9007199254740993"}],"__proto__":{"b":[[]]}}`,
	} {
		expect(typedAdd("echo", data), data)
	}
	expect(typedAdd("increment", `41`), `42`)
	expect(typedAdd("increment", `9007199254740993`), `9007199254740994`)
	expect(typedAdd("increment", `18446744073709551616`), `18446744073709551617`)
	expect(typedAdd("step", `{"n":"html","do":"result","text":"<b>","times":"10000"}`), `"`+strings.Repeat("<b>", 10_000)+`"`)
	expect(q.step("none", "ok"), `null`)
	expect(q.step("failure", "permanent"), "!dead")
	expect(typedAdd("step", `{"n":"large","do":"result","text":"x","times":"70000"}`), "!dropped")
	ids := q.produce(producer, requests...)
	for _, foreign := range [][]any{{"n", "plain"}, {"type", "echo", "data", "not JSON"}} {
		ids = append(ids, q.do(append([]any{"XADD", q.settings.Stream, "*"}, foreign...)...).(string))
		want = append(want, "!dead")
	}
	q.start()
	q.wantResults(producer, ids, want)
	q.wantCounts(counts{"deliveries": len(ids)})
}

func typedKeys(q *queue, producer driver) {
	q.settings.Concurrency = 8
	var requests []request
	for _, key := range []string{"a", "b"} {
		for i, do := range []string{"wait", "fail-once", "ok"} {
			r := q.step(fmt.Sprint(key, i+1), do)
			r.Key = key
			requests = append(requests, r)
		}
	}
	q.start()
	q.awaitCounts(counts{"consumers": 1}) // so that the producer checks the worker's settings
	q.produce(producer, requests...)
	q.finish("b1")
	q.awaitEvent("START a1 1")
	q.awaitEvent("END b3") // one key does not wait for another
	q.wantEvents("a", "START a1 1")
	q.finish("a1")
	q.awaitDone(len(requests))
	q.wantEvents("a", "START a1 1", "END a1", "START a2 1", "START a2 2", "END a2", "START a3 1", "END a3")
}

func typedPriorities(q *queue, producer driver) {
	q.settings.OrderBy, q.settings.PriorityBy = "", "priority"
	var requests []request
	for _, priority := range []int{0, 9, 255, 10} {
		r := q.step(fmt.Sprint("p", priority), "ok")
		r.Priority = priority
		requests = append(requests, r)
	}
	q.produce(producer, requests...)
	q.start()
	if got, want := q.awaitStarts(len(requests)), []string{"p255", "p10", "p9", "p0"}; !slices.Equal(got, want) {
		q.t.Errorf("the jobs have run in the order %v, want %v", got, want)
	}
}

// wantRefusal starts a package's plain worker without an order or priorities. It must run no job, and end
// with an error that names an option. A typed worker sets the order itself.
func (q *queue) wantRefusal(fairBy, option string) {
	q.t.Helper()
	if q.driver.isGo() {
		return
	}
	s := q.settings
	s.OrderBy, s.PriorityBy, s.FairBy = "", "", fairBy
	s.Parses, s.PerShard = true, fairBy != ""
	w := q.startCommand(q.driver.command(q.t, "work", s))
	waittest.NoError(q.t, func() error {
		q.wantEvents("")
		if !w.hasExited() {
			return errors.New("the worker is still running")
		}
		return nil
	})
	w.awaitExit(1)
	if output := strings.ToLower(strings.ReplaceAll(q.output(), "_", "")); !strings.Contains(output, "set the option "+option) {
		q.t.Fatalf("the error does not ask for the option %s", option)
	}
}

func typedEarlyKeys(q *queue, producer driver) {
	q.settings.Concurrency = 8
	requests := []request{q.step("a1", "fail-once"), q.step("a2", "ok"), q.step("a3", "ok")}
	for i := range requests {
		requests[i].Key = "a"
	}
	q.produce(producer, requests...)
	q.wantRefusal("", fmt.Sprintf("orderby to %q", q.settings.OrderBy))
	q.wantRefusal("type", fmt.Sprintf("orderby to %q", q.settings.OrderBy))
	if !q.driver.isGo() {
		q.do("XQ.ALTER", q.settings.Stream, "GROUP", q.settings.Group, "UNSET", "FAIRBY")
	}
	q.start()
	q.awaitDone(len(requests))
	q.wantEvents("a", "START a1 1", "START a1 2", "END a1", "START a2 1", "END a2", "START a3 1", "END a3")
}

func typedEarlyPriorities(q *queue, producer driver) {
	q.settings.OrderBy, q.settings.PriorityBy = "", "priority"
	low, high := q.step("low", "ok"), q.step("high", "ok")
	low.Priority, high.Priority = 1, 9
	q.produce(producer, low, high)
	q.wantRefusal("", `priorityby to "priority"`)
	q.start()
	q.awaitDone(2)
	q.wantEvents("", "START high 1", "END high", "START low 1", "END low")
}

// No group can honor both, so an ordered one must run these jobs.
func typedMixedBacklog(q *queue, _ driver) {
	q.do("XADD", q.settings.Stream, "*", "type", "echo", "data", "1", "priority", "9")
	q.do("XADD", q.settings.Stream, "*", "type", "echo", "data", "2", "key", "a")
	q.start()
	q.awaitDone(2)
}

// The job arrives before the worker's periodic check has found the new order.
func typedOperatorsOrder(q *queue, _ driver) {
	orderBy := q.settings.OrderBy
	if !q.driver.isGo() {
		q.settings.Parses, q.settings.OrderBy = true, ""
	}
	q.start()
	q.awaitCounts(counts{"consumers": 1})
	q.do("XQ.ALTER", q.settings.Stream, "GROUP", q.settings.Group, "ORDERBY", orderBy)
	q.do("XADD", q.settings.Stream, "*", "type", "step", "data", q.step("a1", "ok").Data, "key", "a", "customer", "a")
	q.awaitDone(1)
	q.wantEvents("a", "START a1 1", "END a1")
}

// The packages have only the rights that the manual lists.
func typedUnique(q *queue, producer driver) {
	unique := func(kind, data, value string) request {
		r := typedAdd(kind, data)
		r.Unique = value
		return r
	}
	url := q.settings.URL
	if !producer.isGo() {
		logInAsTypedProducer(q)
	}
	first := q.produce(producer, unique("echo", "1", "Zoë 7"))[0]
	q.settings.URL = url
	ids := q.produce(q.driver, unique("echo", "2", "Zoë 7"), unique("echo", "3", "other"), unique("increment", "4", "Zoë 7"))
	if ids[0] != first {
		q.t.Errorf("job %s has not absorbed job %s", first, ids[0])
	}
	q.start()
	q.wantResults(producer, ids, []string{"1", "3", "5"})
	q.awaitDone(3)
}

func logInAsTypedProducer(q *queue) {
	worker := q.driver
	q.driver = nodeJS // logIn gives the Go library other rights
	logIn(q, "typed-producer")
	q.driver = worker
}

func typedIDs(q *queue, producer driver) {
	add := func(d driver, data string) []string {
		plain, keyed := typedAdd("echo", data), typedAdd("echo", data)
		plain.ID = "order 7"
		keyed.ID, keyed.Key = "order 8", "a"
		return q.produce(d, plain, keyed)
	}
	first, second := add(producer, "1"), add(q.driver, "2")
	if !slices.Equal(first, second) {
		q.t.Errorf("the same IDs have added the jobs %v and %v", first, second)
	}
	if n := q.do("XLEN", q.settings.Stream); n != int64(2) {
		q.t.Errorf("%v jobs are stored, want 2", n)
	}
}

func typedDelay(q *queue, producer driver) {
	delayed := func(id, data string, ms int) request {
		r := typedAdd("echo", data)
		r.ID, r.DelayMs, r.Key = id, ms, "a"
		return r
	}
	names := q.produce(producer, delayed("soon", `"a"`, 50), delayed("", `"b"`, 50), delayed("later", `"c"`, neverMs))
	again := q.produce(q.driver, delayed("later", `"d"`, 50))
	if names[0] != "soon" || names[2] != "later" || again[0] != "later" {
		q.t.Errorf("the schedules are named %q and %q", names, again)
	}
	q.start()
	q.wantResults(producer, names[:2], []string{`"a"`, `"b"`})
	q.awaitDone(2)
	if got := fmt.Sprint(q.do("XQ.SCHEDULED", q.settings.Stream, "-", "+")); !strings.Contains(got, `"c"`) {
		q.t.Errorf("the first job with the ID later is not scheduled: %s", got)
	}
}
