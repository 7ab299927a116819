package admin

import (
	"context"
	"math"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/server/xq"
)

// FullWorkflow is a workflow with its steps.
type FullWorkflow struct {
	Workflow
	Types     []StepType `json:"types"` // in the order in which they run
	Steps     []Step     `json:"steps"` // failed ones first, then blocked and running ones
	Truncated bool       `json:"truncated"`

	limit   int
	omitted int // steps
}

// StepType counts the steps of one type.
type StepType struct {
	Type      display.Text   `json:"type"`
	StepCount int            `json:"step_count"`
	States    map[string]int `json:"states"`

	summary string // of States
}

// Step is a job of a workflow. A field that does not apply, or that the history has dropped, has its
// zero value.
type Step struct {
	Name       display.Text   `json:"name"`
	Type       display.Text   `json:"type"`
	State      string         `json:"state"`
	ID         string         `json:"id"` // of its entry
	Always     bool           `json:"always"`
	Attempts   *int64         `json:"attempts"`
	AddedMs    int64          `json:"added_ms"`
	ReleasedMs int64          `json:"released_ms"`
	StartedMs  int64          `json:"started_ms"` // of the last attempt
	FinishedMs int64          `json:"finished_ms"`
	Error      display.Text   `json:"error"`
	Progress   *display.Text  `json:"progress"`
	DeadID     string         `json:"dead_id"`
	BlockedBy  display.Text   `json:"blocked_by"`
	After      []display.Text `json:"after"`
	AddedBy    display.Text   `json:"added_by"` // the step whose handler has added it

	waited, ran xq.Interval
}

// ShowWorkflow returns a workflow with up to limit steps. It reads all steps, to count and sort them.
func (a *Admin) ShowWorkflow(ctx context.Context, stream, id string, limit int) (FullWorkflow, error) {
	w, err := a.XQ(ctx).Workflow(stream, id)
	if err != nil {
		return FullWorkflow{}, err
	}
	found, _, err := a.XQ(ctx).FillSteps(stream, id, false, xq.Page{Count: math.MaxInt})
	if err != nil {
		return FullWorkflow{}, err
	}

	steps := xq.InRunOrder(found)
	full := FullWorkflow{Workflow: workflowOf(w), Types: []StepType{}, Steps: []Step{}, limit: limit}
	for _, ofType := range xq.ByType(steps) {
		full.Types = append(full.Types, stepTypeOf(ofType))
	}

	now := time.Now().UnixMilli()
	for _, s := range xq.UrgentFirst(steps)[:min(len(steps), limit)] {
		full.Steps = append(full.Steps, stepOf(s, now))
	}
	full.omitted = len(steps) - len(full.Steps)
	full.Truncated = full.omitted > 0
	return full, nil
}

func stepTypeOf(steps []xq.Step) StepType {
	counts := xq.CountStates(steps)
	t := StepType{Type: display.Text(steps[0].Type), StepCount: len(steps), States: map[string]int{}, summary: formatStates(counts)}
	for _, c := range counts {
		t.States[c.State] = c.Steps
	}
	return t
}

func stepOf(s xq.Step, now int64) Step {
	waited, ran := s.Times(now)
	return Step{
		Name: display.Text(s.Name), Type: display.Text(s.Type), State: s.State, ID: s.ID, Always: s.Always, Attempts: s.Attempts,
		AddedMs: s.Added, ReleasedMs: s.Released, StartedMs: s.Started, FinishedMs: s.Finished,
		Error: display.Text(s.Error), Progress: (*display.Text)(s.Progress), DeadID: s.DeadID,
		BlockedBy: display.Text(s.BlockedBy), After: display.Texts(s.After), AddedBy: display.Text(s.AddedBy),
		waited: waited, ran: ran,
	}
}

func (w FullWorkflow) String() string {
	types := newTable("TYPE", "STEPS", "STATES")
	for _, t := range w.Types[:min(len(w.Types), w.limit)] {
		types.add(shortCell(t.Type), t.StepCount, t.summary)
	}

	steps := newTable("STEP", "STATE", "ATTEMPTS", "WAITED", "RAN", "AFTER", "ERROR")
	for _, s := range w.Steps {
		steps.add(s.Name, s.State, formatOptional(s.Attempts), s.waited, s.ran, w.afterCell(s), shortError(s.Error))
	}

	return w.Workflow.String() +
		"\n" + types.String() + omission(len(w.Types)-w.limit, "more type", "more types") +
		"\n" + steps.String() + omission(w.omitted, "more step", "more steps")
}

// afterCell names the dependency that blocks a step, or else its first one, without the workflow's ID.
func (w FullWorkflow) afterCell(s Step) string {
	if len(s.After) == 0 {
		return ""
	}

	name := s.BlockedBy
	if name == "" {
		name = s.After[0]
	}
	cell := shortCell(display.Text(strings.TrimPrefix(string(name), string(w.ID)+"/")))
	if others := len(s.After) - 1; others > 0 {
		cell += " +" + display.Number(int64(others))
	}
	return cell
}

// omission returns the line after a table that lacks n rows, or "".
func omission(n int, one, many string) string {
	if n <= 0 {
		return ""
	}
	return "And " + display.Count(n, one, many) + ": pass --all, or raise --limit.\n"
}
