package workers

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/jobs"
)

// This file has the workflows of the Go library's driver.

var echoNumber = jobs.Type[int, int]{Name: "echo"}

func addParts(w *jobs.Workflow, count int) (parts []*jobs.Step) {
	for n := range count {
		parts = append(parts, echoNumber.Step(w, n))
	}
	return parts
}

func failFirstAttempt(ctx context.Context) error {
	if jobs.Current(ctx).Attempt == 1 {
		return errors.New("boom")
	}
	return nil
}

// addFan adds the workflow of the types fan-out and fan-out-to.
func (p typedProducer) addFan(ctx context.Context, count int) (w *jobs.Workflow, last *jobs.Step, _ error) {
	w = p.queue.Workflow(jobs.Current(ctx).ID)
	last = jobs.Type[string, []int]{Name: "results/%"}.Step(w, "echo", addParts(w, count)...)
	if err := w.Add(ctx); err != nil {
		return w, last, err
	}
	return w, last, failFirstAttempt(ctx)
}

func (p typedProducer) fanOut(ctx context.Context, count int) (string, error) {
	_, last, err := p.addFan(ctx, count)
	return last.ID(), err
}

func (p typedProducer) fanOutTo(ctx context.Context, count int) (string, error) {
	w, _, err := p.addFan(ctx, count)
	return w.ID(), err
}

func continueWorkflow(ctx context.Context, count int) (string, error) {
	w, err := jobs.CurrentWorkflow(ctx)
	if err != nil {
		return "", err
	}
	parts := addParts(w, count)
	if err := w.Add(ctx); err != nil {
		return "", err
	}

	w, err = jobs.CurrentWorkflow(ctx)
	if err != nil {
		return "", err
	}
	echoNumber.Step(w, count, parts...)
	err = w.Add(ctx)
	if err == nil && count%2 == 1 {
		err = failFirstAttempt(ctx)
	}
	return w.ID(), err
}

func (p typedProducer) addWorkflow(ctx context.Context, r request) (string, error) {
	w := p.queue.Workflow(r.ID)
	var added []*jobs.Step
	for _, s := range r.Steps {
		var after []*jobs.Step
		for _, i := range s.After {
			after = append(after, added[i])
		}
		step := anyJob{Name: s.Type}.Step(w, json.RawMessage(s.Data), after...)
		step.Always = s.Always
		step.Tenant = s.Tenant
		added = append(added, step)
	}
	return added[len(added)-1].ID(), w.Add(ctx)
}

// operate answers the op "workflow-op".
func (p typedProducer) operate(ctx context.Context, r request) (string, error) {
	answer, err := runAction(ctx, p.queue.Workflow(r.ID), r.Action)
	if err != nil {
		return "", err
	}

	text, err := json.Marshal(answer)
	return string(text), err
}

func runAction(ctx context.Context, w *jobs.Workflow, action string) (any, error) {
	switch action {
	case "status":
		return summaryOf(w.Status(ctx))
	case "wait":
		return summaryOf(w.Wait(ctx))
	case "steps":
		return stepsOf(ctx, w)
	case "retry":
		return w.Retry(ctx)
	case "cancel":
		return w.Cancel(ctx)
	}
	return nil, w.Forget(ctx)
}

func summaryOf(s messaging.WorkflowStatus, err error) (workflowSummary, error) {
	return workflowSummary{s.ID, string(s.State), s.Steps, s.Counts.Done, s.Counts.Cancelled}, err
}

func stepsOf(ctx context.Context, w *jobs.Workflow) (all []stepSummary, _ error) {
	for s, err := range w.Steps(ctx) {
		if err != nil {
			return nil, err
		}
		all = append(all, stepSummary{s.Name, s.Type, string(s.State), append([]string{}, s.After...)})
	}
	return all, nil
}
