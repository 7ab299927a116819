package workers

import (
	"crypto/sha256"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// wholeWorkflowScenarios treat a workflow as one thing, to which handlers add steps.
var wholeWorkflowScenarios = []typedScenario{
	{name: "handlers continue a workflow", run: workflowContinuation, streamOnly: true, fewPairs: true},
	{name: "parents in two queues have one ID", run: workflowEqualParents, streamOnly: true, fewPairs: true},
	{name: "workflow is cancelled, forgotten and reused", run: workflowCancellation, streamOnly: true, fewPairs: true},
	{name: "workflow is retried", run: workflowRetry, streamOnly: true, fewPairs: true},
}

// workflowSummary is the answer to the actions status and wait.
type workflowSummary struct {
	ID        string `json:"id"`
	State     string `json:"state"`
	Steps     int64  `json:"steps"`
	Done      int64  `json:"done"`
	Cancelled int64  `json:"cancelled"`
}

// stepSummary is an item in the answer to the action steps.
type stepSummary struct {
	Name  string   `json:"name"`
	Type  string   `json:"type"`
	State string   `json:"state"`
	After []string `json:"after"`
}

// exchange is a request and its answer: a string as the driver prints it, or a value to compare as JSON.
type exchange struct {
	request request
	want    any
}

// operation returns the request for an action on the workflow of workflowOf.
func operation(action string) request {
	return request{Op: "workflow-op", ID: workflowID, Action: action}
}

// wantAnswers makes the requests in order, in one process.
func (q *queue) wantAnswers(d driver, exchanges ...exchange) {
	q.t.Helper()
	var requests []request
	for _, e := range exchanges {
		requests = append(requests, e.request)
	}

	for i, got := range q.produce(d, requests...) {
		want, isText := exchanges[i].want.(string)
		matches := got == want
		if !isText {
			want = jsonOf(q.t, exchanges[i].want)
			matches = reflect.DeepEqual(exactValue(q.t, got), exactValue(q.t, want))
		}
		if !matches {
			q.t.Errorf("request %d, %s %s: got %s, want %s", i, requests[i].Op, requests[i].Action, got, want)
		}
	}
}

// continuation returns a finished step of the type continue, and the steps that it has added.
func continuation(name string, n int) []stepSummary {
	hash := sha256.Sum256([]byte(name))
	prefix := fmt.Sprintf("%s/~%x/echo/", workflowID, hash[:8])

	steps := []stepSummary{{name, "continue", "done", []string{}}}
	parts := []string{}
	for i := range n {
		parts = append(parts, fmt.Sprint(prefix, i))
		steps = append(steps, stepSummary{parts[i], "echo", "done", []string{}})
	}
	return append(steps, stepSummary{fmt.Sprint(prefix, n), "echo", "done", parts})
}

// The first step and the job "root" run twice. That job has a name, but is no step.
func workflowContinuation(q *queue, producer driver) {
	qualifier := q.settings.Stream + "%3Aa%25:workers:"
	q.settings.Stream += ":a%"
	steps := slices.Concat(continuation(workflowID+"/continue/0", 3), continuation(workflowID+"/continue/1", 2))
	slices.SortFunc(steps, func(a, b stepSummary) int { return strings.Compare(a.Name, b.Name) })

	q.start()
	q.wantAnswers(producer,
		exchange{withID(typedAdd("continue", "1"), "root", 1, 0), "root"},
		exchange{workflowOf(workflowStep{Type: "continue", Data: "3"}, workflowStep{Type: "continue", Data: "2"}), workflowID + "/continue/1"},
		exchange{operation("wait"), workflowSummary{workflowID, "done", 9, 9, 0}},
		exchange{operation("steps"), steps},
		exchange{request{Op: "typed-result", ID: workflowID + "/continue/0"}, `"` + workflowID + `"`})
	q.awaitDone(9 + 3)
	q.wantCounts(counts{"deliveries": 9 + 3 + 2})

	root := q.jobNamed("root")
	begun := fmt.Sprint(qualifier, root["id"])
	if root["result"] != `"`+begun+`"` {
		q.t.Errorf("the job that is no step has begun the workflow %v, want %s", root["result"], begun)
	}
	if last := q.jobNamed(begun + "/echo/1"); last["result"] != "1" {
		q.t.Errorf("the last step of that workflow is %v", last)
	}
}

func (q *queue) jobNamed(name string) map[string]any {
	return pairs(q.do("XQ.JOB", q.settings.Stream, q.settings.Group, "NAME", name))
}

// Both parents add to the queue of the parts, with their common entry ID as the workflow ID.
func workflowEqualParents(q *queue, other driver) {
	const id = "1-1"
	parts := newQueue(q.t, other, q.kind, q.addr).typed()
	parts.settings.Stream = q.settings.Stream + ".parts"
	q.do("XADD", q.settings.Stream, id, "type", "fan-out-to", "data", 2)
	q.do("XADD", parts.settings.Stream, id, "type", "fan-out", "data", 3)

	q.start()
	parts.start()
	qualified := q.settings.Stream + ":workers:" + id
	q.awaitDone(1)
	q.awaitJob(id, "result", `"`+qualified+`"`)
	parts.awaitDone(1 + 3 + 4)

	for workflow, want := range map[string]string{qualified: "[0,1]", id: "[0,1,2]"} {
		if got := parts.jobNamed(workflow + "/results%2F%25/0")["result"]; got != want {
			q.t.Errorf("the result of the workflow %s is %v, want %s", workflow, got, want)
		}
	}
}

// ACKWAIT never ends, so the cleanup depends on the worker's release of the cancelled steps.
func workflowCancellation(q *queue, producer driver) {
	q.settings.Concurrency = 3
	q.start()
	q.produce(producer, workflowOf(
		workflowStep{Type: "step", Data: q.step("obedient", "wait").Data},
		workflowStep{Type: "step", Data: q.step("stubborn", "stubborn").Data},
		workflowStep{Type: "step", Data: q.step("later", "ok").Data, After: []int{0}},
		workflowStep{Type: "step", Data: q.step("cleanup", "ok").Data, After: []int{1, 2}, Always: true}))
	q.awaitStarts(2)

	q.wantAnswers(producer, exchange{operation("cancel"), true})
	q.awaitEvent("CANCELLED obedient")
	q.awaitCounts(counts{"pending": 1})
	if state := q.jobNamed(workflowID + "/step/3")["state"]; state != "scheduled" {
		q.t.Errorf("the cleanup is %v while a cancelled handler runs", state)
	}

	q.finish("stubborn")
	again := workflowOf(workflowStep{Type: "step", Data: q.step("again", "ok").Data})
	q.wantAnswers(producer,
		exchange{operation("wait"), workflowSummary{workflowID, "cancelled", 4, 1, 3}},
		exchange{operation("cancel"), false},
		exchange{again, "!workflow-cancelled"},
		exchange{operation("forget"), nil},
		exchange{operation("status"), "!unknown-workflow"},
		exchange{operation("wait"), "!unknown-workflow"},
		exchange{request{Op: "typed-result", ID: workflowID + "/step/3"}, "!unknown"},
		exchange{again, workflowID + "/step/0"},
		exchange{operation("wait"), workflowSummary{workflowID, "done", 1, 1, 0}})
	q.wantEvents("later")
	q.wantEvents("cleanup", "START cleanup 1", "END cleanup")
	q.wantEvents("again", "START again 1", "END again")
}

// The test itself fails the first step twice: it is parked, and then becomes a dead letter.
func workflowRetry(q *queue, producer driver) {
	const first, last = workflowID + "/echo/0", workflowID + "/results%2F%25/0"
	s := q.settings
	failFirst := func() {
		q.do("XREADGROUP", "GROUP", s.Group, "earlier", "BLOCK", 0, "STREAMS", s.Stream, ">")
		q.do("XQ.NACK", s.Stream, s.Group, "earlier", "FATAL", "IDS", 1, q.jobNamed(first)["id"])
	}
	stepsWith := func(state string) []stepSummary {
		return []stepSummary{{first, "echo", state, []string{}}, {last, "results/%", "blocked", []string{first}}}
	}

	q.do("XGROUP", "CREATE", s.Stream, s.Group, 0, "MKSTREAM")
	q.do("XQ.SET", s.Stream, "GROUP", s.Group, "ACKWAIT", neverMs, "HISTORY", neverMs, "ORDERBY", s.OrderBy)
	q.do("XQ.SCHEDULE", s.Stream, first, "AFTER", s.Group, 0, "*", "type", "echo", "data", 7)
	q.do("XQ.SCHEDULE", s.Stream, last, "AFTER", s.Group, 1, first, "*", "type", "results/%", "data", `"echo"`)
	failFirst()
	q.wantAnswers(producer,
		exchange{operation("wait"), workflowSummary{workflowID, "blocked", 2, 0, 0}},
		exchange{operation("steps"), stepsWith("parked")},
		exchange{operation("retry"), 1})

	q.do("XQ.ALTER", s.Stream, "GROUP", s.Group, "DEADLETTER", s.MaxAttempts, "{"+s.Stream+"}.failed")
	failFirst()
	q.start()
	q.wantAnswers(producer,
		exchange{operation("steps"), stepsWith("dead")},
		exchange{operation("retry"), 1},
		exchange{operation("wait"), workflowSummary{workflowID, "done", 2, 2, 0}},
		exchange{request{Op: "typed-result", ID: last}, []int{7}},
		exchange{operation("retry"), 0})
}
