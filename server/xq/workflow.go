package xq

import (
	"cmp"
	"time"

	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/internal/xqretry"
)

// MaxPage is the largest count of workflows or steps in one reply.
const MaxPage = 1000

// Page selects a part of a list. Cursor is empty for the first page.
type Page struct {
	Cursor string
	Count  int
}

// after appends the page to a command.
func (p Page) after(command ...any) []any {
	return append(command, "COUNT", min(p.Count, MaxPage), "CURSOR", cmp.Or(p.Cursor, "0"))
}

// WorkflowCommand returns XQ.WORKFLOW INFO for a pipeline.
func WorkflowCommand(stream, id string) []any { return []any{"XQ.WORKFLOW", "INFO", stream, id} }

// Workflow returns the state of a workflow. The error for an unknown ID has errcode.NoWorkflow.
func (c Client) Workflow(stream, id string) (xqreply.Workflow, error) {
	return xqreply.WorkflowOf(c.Do(WorkflowCommand(stream, id)...))
}

// AwaitWorkflow is like Workflow, but blocks while the workflow is ongoing.
func (c Client) AwaitWorkflow(stream, id string, timeout time.Duration) (xqreply.Workflow, error) {
	command := append(WorkflowCommand(stream, id), "BLOCK", max(timeout.Milliseconds(), 1))
	return xqreply.WorkflowOf(c.Do(command...))
}

// Workflows returns a page of a stream's unfinished workflows, the blocked ones first. next is
// empty after the last page.
func (c Client) Workflows(stream string, onlyBlocked bool, p Page) (_ []xqreply.Workflow, next string, _ error) {
	command := []any{"XQ.WORKFLOW", "LIST", stream}
	if onlyBlocked {
		command = append(command, "BLOCKED")
	}
	return xqreply.WorkflowsOf(c.Do(p.after(command...)...))
}

// Steps returns a page of a workflow's steps, or of those that a retry can revive, in the byte
// order of their names. next is empty after the last page.
func (c Client) Steps(stream, id string, onlyFailed bool, p Page) (_ []xqreply.Step, next string, _ error) {
	command := []any{"XQ.WORKFLOW", "STEPS", stream, id}
	if onlyFailed {
		command = append(command, "FAILED")
	}
	return xqreply.StepsOf(c.Do(p.after(command...)...))
}

// FillWorkflows is like Workflows, but reads on until it has p.Count of them.
func (c Client) FillWorkflows(stream string, onlyBlocked bool, p Page) (_ []xqreply.Workflow, next string, _ error) {
	return fill(p, func(p Page) ([]xqreply.Workflow, string, error) { return c.Workflows(stream, onlyBlocked, p) })
}

// FillSteps is like Steps, but reads on until it has p.Count of them.
func (c Client) FillSteps(stream, id string, onlyFailed bool, p Page) (_ []xqreply.Step, next string, _ error) {
	return fill(p, func(p Page) ([]xqreply.Step, string, error) { return c.Steps(stream, id, onlyFailed, p) })
}

// fill joins the server's pages, which can be short or empty, to one of the requested size.
func fill[T any](p Page, read func(Page) ([]T, string, error)) (all []T, next string, _ error) {
	for {
		rows, next, err := read(Page{p.Cursor, p.Count - len(all)})
		if err != nil {
			return nil, "", err
		}

		all = append(all, rows...)
		if next == "" || len(all) >= p.Count {
			return all, next, nil
		}
		p.Cursor = next
	}
}

// NothingToRetry explains why RetryWorkflow has returned 0.
const NothingToRetry = "no step is parked, or has a dead letter that can be redriven"

// RetryWorkflow retries the parked steps of a workflow, and redrives the dead ones. It returns their
// number, also with an error.
func (c Client) RetryWorkflow(stream, id string) (int, error) {
	failures, err := xqretry.Find(c.Do, stream, id)
	if err != nil {
		return 0, err
	}
	return failures.Retry(c.ChangeAll)
}

// CancelWorkflow cancels a workflow, and returns false if it had ended.
func (c Client) CancelWorkflow(stream, id string) (bool, error) {
	return c.Change("XQ.WORKFLOW", "CANCEL", stream, id).Bool()
}

// ForgetWorkflow deletes the records of a workflow that has ended.
func (c Client) ForgetWorkflow(stream, id string) error {
	return c.Change("XQ.WORKFLOW", "FORGET", stream, id).Err()
}
