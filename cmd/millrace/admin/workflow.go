package admin

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/xq"
)

// Workflow is the state of a workflow. A time that does not apply is 0.
type Workflow struct {
	ID          display.Text `json:"id"`
	Group       display.Text `json:"group"`
	State       string       `json:"state"`
	CreatedMs   int64        `json:"created_ms"`
	FinishedMs  int64        `json:"finished_ms"`
	CancelledMs int64        `json:"cancelled_ms"`
	StepCount   int64        `json:"step_count"`
	Counts      StepCounts   `json:"counts"`

	summary string // of Counts
}

// StepCounts divides the steps of a workflow.
type StepCounts struct {
	Active    int64 `json:"active"` // they will change without an operator
	Blocked   int64 `json:"blocked"`
	Parked    int64 `json:"parked"`
	Dead      int64 `json:"dead"`
	Done      int64 `json:"done"`
	Cancelled int64 `json:"cancelled"`
	Unknown   int64 `json:"unknown"`
}

func workflowOf(w xqreply.Workflow) Workflow {
	return Workflow{
		ID: display.Text(w.ID), Group: display.Text(w.Group), State: w.State,
		CreatedMs: w.Created, FinishedMs: w.Finished, CancelledMs: w.Cancelled,
		StepCount: w.Steps, Counts: StepCounts(w.Counts), summary: formatStates(xq.CountsOf(w)),
	}
}

// formatStates returns a text such as "1 dead, 2 done".
func formatStates(counts []xq.StateCount) string {
	parts := make([]string, len(counts))
	for i, c := range counts {
		parts[i] = c.String()
	}
	return strings.Join(parts, ", ")
}

func (w Workflow) String() string {
	t := table{
		{"id", w.ID.String()}, {"group", w.Group.String()}, {"state", w.State},
		{"created", formatTime(w.CreatedMs)}, {"cancelled", formatTime(w.CancelledMs)}, {"finished", formatTime(w.FinishedMs)},
		{"steps", display.Number(w.StepCount) + ": " + w.summary},
	}
	return t.withoutEmptyValues().String()
}

// WorkflowList is the first unfinished workflows of a stream, the blocked ones first.
type WorkflowList struct {
	Workflows []Workflow `json:"workflows"`
	Truncated bool       `json:"truncated"`

	onlyBlocked bool
}

func (l WorkflowList) String() string {
	switch {
	case len(l.Workflows) == 0 && l.onlyBlocked:
		return "No blocked workflows.\n"
	case len(l.Workflows) == 0:
		return "No unfinished workflows.\n"
	}

	t := newTable("WORKFLOW", "GROUP", "STATE", "CREATED", "STEPS")
	for _, w := range l.Workflows {
		t.add(w.ID, w.Group, w.State, formatTime(w.CreatedMs), w.summary)
	}
	return t.String() + more(l.Truncated)
}

// ListWorkflows lists up to limit unfinished workflows of a stream.
func (a *Admin) ListWorkflows(ctx context.Context, stream string, onlyBlocked bool, limit int) (WorkflowList, error) {
	found, _, err := a.XQ(ctx).FillWorkflows(stream, onlyBlocked, xq.Page{Count: limit + 1})
	if err != nil {
		return WorkflowList{}, err
	}
	if len(found) == 0 { // the reply for a misspelled stream would look like good news
		if _, err := a.XQ(ctx).Info(stream); errcode.Is(err, errcode.NoSuchKey) {
			return WorkflowList{}, xq.NoStream(stream)
		}
	}

	l := WorkflowList{Workflows: []Workflow{}, Truncated: len(found) > limit, onlyBlocked: onlyBlocked}
	for _, w := range found[:min(len(found), limit)] {
		l.Workflows = append(l.Workflows, workflowOf(w))
	}
	return l, nil
}

// AwaitWorkflow returns the state of a workflow once it has ended or is blocked, or after a timeout
// other than 0.
func (a *Admin) AwaitWorkflow(ctx context.Context, stream, id string, timeout time.Duration) (Workflow, error) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(timeout, math.MaxInt64))
	defer cancel()
	deadline, _ := ctx.Deadline()

	w, err := a.XQ(ctx).Workflow(stream, id)
	for err == nil && w.Ongoing() && ctx.Err() == nil {
		w, err = a.XQ(ctx).AwaitWorkflow(stream, id, min(jobBlock, time.Until(deadline)))
	}
	return workflowOf(w), err
}

// RetryWorkflow retries the parked steps of a workflow, and redrives the dead ones.
func (a *Admin) RetryWorkflow(ctx context.Context, stream, id string) (Done, error) {
	retried, err := a.XQ(ctx).RetryWorkflow(stream, id)
	count := display.Count(retried, "step", "steps")
	switch {
	case err != nil && retried == 0:
		return Done{}, err
	case err != nil:
		return Done{}, fmt.Errorf("stopped after retrying %s: %w", count, err)
	case retried > 0:
		return done(retried, "Retried %s.", count), nil
	}

	w, err := a.XQ(ctx).Workflow(stream, id)
	if err == nil && w.State == xqreply.WorkflowBlocked {
		err = fmt.Errorf("retried 0 steps: %s; run a blocked step anyway with millrace job retry, or cancel the workflow", xq.NothingToRetry)
	}
	return done(0, "Retried 0 steps: the workflow is %s.", w.State), err
}

// CancelWorkflow cancels a workflow, after a confirmation.
func (a *Admin) CancelWorkflow(ctx context.Context, stream, id string) (Done, error) {
	r, err := a.apply(a.planner(ctx).CancelWorkflow(stream, id))
	if r.Entries == 0 {
		return done(0, "Workflow %s was already canceled.", display.Text(id)), err
	}
	return done(r.Entries, "Canceled workflow %s.", display.Text(id)), err
}

// CancelBlockedWorkflows cancels the workflows of a stream that are blocked now, after a confirmation.
func (a *Admin) CancelBlockedWorkflows(ctx context.Context, stream string) (Done, error) {
	r, err := a.apply(a.planner(ctx).CancelBlockedWorkflows(stream))
	count := display.Count(r.Entries, "workflow", "workflows")
	if err != nil && r.Entries > 0 {
		return Done{}, fmt.Errorf("stopped after canceling %s: %w", count, err)
	}
	return done(r.Entries, "Canceled %s.", count), err
}

// ForgetWorkflow deletes the records of a workflow that has ended, after a confirmation.
func (a *Admin) ForgetWorkflow(ctx context.Context, stream, id string) (Done, error) {
	r, err := a.apply(a.planner(ctx).ForgetWorkflow(stream, id))
	return done(r.Entries, "Forgot workflow %s. Its ID can be used again.", display.Text(id)), err
}

// WorkflowIDs returns the IDs of some unfinished workflows, for completion.
func (a *Admin) WorkflowIDs(ctx context.Context, stream string) (ids []string, _ error) {
	found, _, err := a.XQ(ctx).Workflows(stream, false, xq.Page{Count: xq.MaxPage})
	for _, w := range found {
		ids = append(ids, w.ID)
	}
	return ids, err
}

// WorkflowHint returns advice if one of the first references that found no job is the ID of a
// workflow, and otherwise "". verb is the subcommand that the user has tried.
func (a *Admin) WorkflowHint(ctx context.Context, verb, stream string, refs ...string) string {
	const examined = 10
	i := slices.IndexFunc(refs[:min(len(refs), examined)], func(ref string) bool {
		_, err := a.XQ(ctx).Workflow(stream, ref)
		return err == nil
	})
	if i < 0 {
		return ""
	}

	id := display.Text(refs[i])
	return fmt.Sprintf("%s is a workflow: use millrace workflow %s %s %s", id, verb, display.Text(stream).InShell(), id.InShell())
}

// withHint appends a hint to an error, unless the hint is empty.
func withHint(err error, hint string) error {
	if hint == "" {
		return err
	}
	return fmt.Errorf("%w; %s", err, hint)
}
