package jobs

import (
	"context"
	"fmt"
	"iter"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
)

// Status returns the state of the workflow, and the numbers of its steps in each state.
//
// Like Steps, Wait, Retry, Cancel and Forget, it covers the steps that handlers have added, and its
// error wraps ErrUnknownWorkflow if the queue has no workflow with this ID. All but Wait retry through
// an outage until the deadline of ctx, or else for 30 s.
func (w *Workflow) Status(ctx context.Context) (messaging.WorkflowStatus, error) {
	stored := w.onServer(ctx)
	status, err := stored.Status(ctx)
	return status, failureOf("read", stored, err)
}

// Steps yields all steps in the byte order of their names, so step 10 precedes step 2. It reads them
// in pages, and may miss those that are added meanwhile. An error is the last item.
func (w *Workflow) Steps(ctx context.Context) iter.Seq2[messaging.StepStatus, error] {
	stored := w.onServer(ctx)
	return func(yield func(messaging.StepStatus, error) bool) {
		for step, err := range stored.Steps(ctx) {
			if !yield(step, failureOf("list the steps of", stored, err)) {
				return
			}
		}
	}
}

// Wait blocks until the workflow has ended or is blocked, or until ctx is done. It keeps waiting during
// an outage. A workflow that has not succeeded is no error: compare the State with
// messaging.WorkflowDone. A step must not wait for its own workflow, which cannot end before the step.
func (w *Workflow) Wait(ctx context.Context) (messaging.WorkflowStatus, error) {
	stored := w.onServer(ctx)
	status, err := stored.Wait(ctx)
	return status, failureOf("wait for", stored, err)
}

// Retry runs the dead and parked steps again, and returns their number, also with an error. A dead
// step whose dead letter is gone stays dead. In a cancelled workflow, Retry revives only the parked
// steps with Always, and their additions. After an outage, the number can be too low.
func (w *Workflow) Retry(ctx context.Context) (revived int, err error) {
	stored := w.onServer(ctx)
	revived, err = stored.Retry(ctx)
	return revived, failureOf("retry", stored, err)
}

// Cancel cancels all unfinished steps except those with Always, and returns false if the workflow had
// ended. The contexts of running handlers are cancelled, as after Queue.Abort, and the steps with
// Always run once those handlers have returned. Cancel does not wait for that; Wait does.
func (w *Workflow) Cancel(ctx context.Context) (cancelled bool, err error) {
	stored := w.onServer(ctx)
	cancelled, err = stored.Cancel(ctx)
	return cancelled, failureOf("cancel", stored, err)
}

// Forget deletes the records and results of the workflow's steps, so that adding it again runs them
// again. It fails if the workflow has not ended, or if other jobs still wait for its steps.
func (w *Workflow) Forget(ctx context.Context) error {
	stored := w.onServer(ctx)
	return failureOf("forget", stored, stored.Forget(ctx))
}

func (w *Workflow) onServer(ctx context.Context) millrace.StoredWorkflow {
	return millrace.StoredWorkflow{Broker: w.queue.broker, Topic: w.queue.name, ID: w.idIn(ctx)}
}

// failureOf adds the action and the workflow to an error, which may be nil.
func failureOf(action string, w millrace.StoredWorkflow, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s workflow %q in %q: %w", action, w.ID, w.Topic, err)
}
