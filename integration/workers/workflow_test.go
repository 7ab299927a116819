package workers

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// workflowStep is a step in a request with the op "workflow".
type workflowStep struct {
	Type   string `json:"type"`
	Data   string `json:"data"`            // JSON
	After  []int  `json:"after,omitempty"` // indexes of earlier steps
	Always bool   `json:"always,omitempty"`
	Tenant string `json:"tenant,omitempty"`
}

// workflowScenarios run on streams, as do workflows.
var workflowScenarios = []typedScenario{
	{name: "workflow with a fan-in and a chain", run: workflowResults, streamOnly: true},
	{name: "workflow from a retried handler", run: workflowFanOut, streamOnly: true},
	{name: "workflow with a failure", run: workflowFailure, streamOnly: true},
	{name: "workflow cancelled before the first worker", run: workflowEarlyCancellation, streamOnly: true},
}

const workflowID = "w/1"

func workflowOf(steps ...workflowStep) request {
	return request{Op: "workflow", ID: workflowID, Steps: steps}
}

func workflowResults(q *queue, producer driver) {
	const parts = 12 // so that the numbers do not sort as text
	var steps []workflowStep
	var after []int
	var results []string
	for n := range parts {
		steps = append(steps, workflowStep{Type: "increment", Data: fmt.Sprint(1<<53 + n)})
		after = append(after, n)
		results = append(results, fmt.Sprint(1<<53+n+1))
	}
	slices.Reverse(after)
	steps = append(steps,
		workflowStep{Type: "echo", Data: `"of another type"`},
		workflowStep{Type: "results/%", Data: `"increment"`, After: append(after, parts)},
		workflowStep{Type: "results/%", Data: `"results/%"`, After: []int{parts + 1}})
	const last = "w/1/results%2F%25/1"
	for _, d := range []driver{producer, q.driver} { // the second adds nothing
		if got := q.produce(d, workflowOf(steps...))[0]; got != last {
			q.t.Fatalf("%s names the last step %s, want %s", d.name, got, last)
		}
	}
	q.start()
	q.wantResults(producer, []string{last}, []string{"[[" + strings.Join(results, ",") + "]]"})
	q.produce(producer, workflowOf(steps...))
	q.awaitDone(len(steps))
}

func workflowFanOut(q *queue, producer driver) {
	parent := q.produce(producer, typedAdd("fan-out", "3"))[0]
	last := parent + "/results%2F%25/0"
	q.start()
	q.wantResults(producer, []string{parent, last}, []string{`"` + last + `"`, "[0,1,2]"})
	q.awaitDone(5)
	q.wantCounts(counts{"deliveries": 6})
}

func workflowFailure(q *queue, producer driver) {
	q.produce(producer, workflowOf(
		workflowStep{Type: "step", Data: `{"n":"text","do":"result","text":"x"}`},
		workflowStep{Type: "step", Data: `{"n":"large","do":"result","text":"x","times":"70000"}`},
		workflowStep{Type: "step", Data: q.step("failure", "permanent").Data},
		workflowStep{Type: "step", Data: q.step("blocked", "ok").Data, After: []int{2}},
		workflowStep{Type: "outcomes", Data: `"step"`, After: []int{0, 1, 2, 3}, Always: true},
		workflowStep{Type: "results/%", Data: `"step"`, After: []int{1}}))
	q.start()
	q.wantResults(producer, []string{"w/1/step/3", "w/1/results%2F%25/0", "w/1/outcomes/0"}, []string{"!scheduled", "!dead", `[
		["w/1/step/0", "done", "x", false], ["w/1/step/1", "done", null, true],
		["w/1/step/2", "dead", null, false], ["w/1/step/3", "blocked", null, false]]`})
	q.wantEvents("blocked")
}

func workflowEarlyCancellation(q *queue, producer driver) {
	add := workflowOf(
		workflowStep{Type: "echo", Data: "0"},
		workflowStep{Type: "echo", Data: "1", After: []int{0}},
		workflowStep{Type: "outcomes", Data: `"echo"`, After: []int{1}, Always: true})
	q.produce(producer, add)
	q.await(func() error { // XQ.CANCEL no longer finds a step that has an entry
		if n := q.do("XLEN", q.settings.Stream); n != int64(1) {
			return fmt.Errorf("%v steps have an entry, want 1", n)
		}
		return nil
	})
	if got := q.produce(producer, request{Op: "abort", ID: "w/1/echo/0"})[0]; got != "true" {
		q.t.Fatalf("abort returns %s, want true", got)
	}
	q.wantResults(producer, []string{"w/1/echo/1"}, []string{"!cancelled"})
	q.start()
	q.wantAnswers(producer,
		exchange{request{Op: "typed-result", ID: "w/1/outcomes/0"}, [][]any{{"w/1/echo/1", "cancelled", nil, false}}},
		exchange{operation("wait"), workflowSummary{workflowID, "incomplete", 3, 1, 2}},
		exchange{add, "!workflow-cancelled"})
	q.awaitDone(1)
}

func TestWorkflowOnTopicIsRejected(t *testing.T) {
	suite.Heavy(t, suite.Gate, "needs Node.js and Python")
	t.Parallel()
	addr := node.Standalone(t, "--partitions", "2")
	for _, d := range []driver{nodeJS, pythonPlain} {
		t.Run(d.name, func(t *testing.T) {
			p := newQueue(t, d, "topic", addr).typed().startProducer(d)
			p.send(workflowOf(slices.Repeat([]workflowStep{{Type: "echo", Data: "1"}}, 20)...))
			p.input.Close()
			p.exitCode()
			if got := p.out.String(); !strings.HasPrefix(got, "ERROR") || !strings.Contains(got, "not supported on a topic") {
				t.Errorf("the producer prints %q, want an error about the topic", got)
			}
		})
	}
}

func TestWorkflowsTypeCheck(t *testing.T) {
	const dir = "testdata/workflow"
	t.Parallel()
	track(t, dir+"/*")
	t.Run("node", func(t *testing.T) { compileTypeScript(t, dir, nodePackage) })
	t.Run("python", func(t *testing.T) { checkPython(t, dir, pythonPackage) })
}
