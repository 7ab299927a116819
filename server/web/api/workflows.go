package api

import (
	"cmp"
	"context"
	"fmt"
	"time"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/xq"
)

// The default and the maximum of wait_ms in Workflows.Wait.
const (
	defaultWorkflowWaitMs = 30_000
	maxWorkflowWaitMs     = 86_400_000
)

// workflows implements the Workflows service.
type workflows struct {
	millracev1.UnimplementedWorkflowsServer
	*API
}

func (w *workflows) Get(ctx context.Context, r *millracev1.WorkflowRequest) (*millracev1.Workflow, error) {
	workflow, err := w.xq(ctx).Workflow(r.Stream, r.Id)
	return workflowOf(workflow), err
}

func (w *workflows) List(ctx context.Context, r *millracev1.ListWorkflowsRequest) (*millracev1.ListWorkflowsResponse, error) {
	count, err := countOr(r.Count, defaultCount)
	if err != nil {
		return nil, err
	}

	page, next, err := w.xq(ctx).Workflows(r.Stream, r.Blocked, xq.Page{Cursor: r.Cursor, Count: count})
	response := &millracev1.ListWorkflowsResponse{NextCursor: next}
	for _, workflow := range page {
		response.Workflows = append(response.Workflows, workflowOf(workflow))
	}
	return response, err
}

func (w *workflows) ListSteps(ctx context.Context, r *millracev1.ListStepsRequest) (*millracev1.ListStepsResponse, error) {
	count, err := countOr(r.Count, defaultCount)
	if err != nil {
		return nil, err
	}

	page, next, err := w.xq(ctx).Steps(r.Stream, r.Id, r.Failed, xq.Page{Cursor: r.Cursor, Count: count})
	response := &millracev1.ListStepsResponse{NextCursor: next}
	for _, step := range page {
		response.Steps = append(response.Steps, stepOf(step))
	}
	return response, err
}

func (w *workflows) Wait(ctx context.Context, r *millracev1.WaitForWorkflowRequest) (*millracev1.Workflow, error) {
	if r.WaitMs < 0 || r.WaitMs > maxWorkflowWaitMs {
		return nil, invalid(fmt.Sprint("wait_ms must be from 1 to ", maxWorkflowWaitMs))
	}
	timeout := time.Duration(cmp.Or(r.WaitMs, defaultWorkflowWaitMs)) * time.Millisecond
	waiting, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	defer context.AfterFunc(w.serving, cancel)()

	watch := watch{api: w.API}
	defer watch.close()
	await := func(c xq.Client) error {
		_, err := c.AwaitWorkflow(r.Stream, r.Id, maxWait)
		return err
	}

	for {
		workflow, err := w.xq(ctx).Workflow(r.Stream, r.Id)
		switch {
		case waiting.Err() != nil, err == nil && !workflow.Ongoing():
			return workflowOf(workflow), err
		case err != nil:
			if err := w.awaitRetry(ctx, err); err != nil {
				return nil, err
			}
		case watch.block(waiting, await) != nil:
			syncx.Sleep(waiting, pollEvery)
		}
	}
}

func (w *workflows) Retry(ctx context.Context, r *millracev1.WorkflowRequest) (*millracev1.RetryWorkflowResponse, error) {
	retried, err := w.xq(ctx).RetryWorkflow(r.Stream, r.Id)
	return &millracev1.RetryWorkflowResponse{Retried: int64(retried)}, err
}

func (w *workflows) Cancel(ctx context.Context, r *millracev1.WorkflowRequest) (*millracev1.CancelWorkflowResponse, error) {
	cancelled, err := w.xq(ctx).CancelWorkflow(r.Stream, r.Id)
	return &millracev1.CancelWorkflowResponse{Cancelled: cancelled}, err
}

func (w *workflows) Forget(ctx context.Context, r *millracev1.WorkflowRequest) (*millracev1.ForgetWorkflowResponse, error) {
	return &millracev1.ForgetWorkflowResponse{}, w.xq(ctx).ForgetWorkflow(r.Stream, r.Id)
}

func workflowOf(w xqreply.Workflow) *millracev1.Workflow {
	n := w.Counts
	return &millracev1.Workflow{
		Id: textOf(w.ID), Group: textOf(w.Group), State: w.State, StepCount: w.Steps,
		CreatedMs: w.Created, FinishedMs: unlessZero(w.Finished), CancelledMs: unlessZero(w.Cancelled),
		Counts: &millracev1.StepCounts{
			Active: n.Active, Blocked: n.Blocked, Parked: n.Parked, Dead: n.Dead,
			Done: n.Done, Cancelled: n.Cancelled, Unknown: n.Unknown,
		},
	}
}

func stepOf(s xqreply.Step) *millracev1.Step {
	m := &millracev1.Step{
		Name: textOf(s.Name), Type: textOf(s.Type), State: s.State, Id: unlessZero(s.ID), Always: s.Always, Attempts: s.Attempts,
		AddedMs: unlessZero(s.Added), ReleasedMs: unlessZero(s.Released), StartedMs: unlessZero(s.Started), FinishedMs: unlessZero(s.Finished),
		Error: optionalBytes(unlessZero(s.Error)), Progress: optionalBytes(s.Progress),
		DeadId: unlessZero(s.DeadID), BlockedBy: unlessZero(textOf(s.BlockedBy)),
	}
	for _, name := range s.After {
		m.After = append(m.After, textOf(name))
	}
	return m
}
