package millrace

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/internal/xqretry"
	"github.com/millrace-io/millrace/messaging"
)

// StoredWorkflow is a workflow in the server. Programs use it through jobs.Workflow, which describes
// its methods. They retry through outages.
type StoredWorkflow struct {
	Broker    *Broker
	Topic, ID string
}

// do runs a subcommand of XQ.WORKFLOW.
func (w StoredWorkflow) do(ctx context.Context, subcommand string, options ...any) *redis.Cmd {
	return w.Broker.client.Do(ctx, append([]any{"XQ.WORKFLOW", subcommand, w.Topic, w.ID}, options...)...)
}

// try repeats a call until it succeeds or fails permanently, or until messaging.Try gives up.
func (w StoredWorkflow) try(ctx context.Context, call func(context.Context) error) error {
	return messaging.Try(ctx, 0, func(ctx context.Context) error { return w.Broker.workflowFailure(call(ctx)) })
}

// workflowFailure is Failure for the commands about whole workflows.
func (b *Broker) workflowFailure(err error) error {
	switch {
	case errcode.Is(err, errcode.NoWorkflow):
		return messaging.Permanent(messaging.ErrUnknownWorkflow)
	case errcode.IsUnknown(err), errcode.IsBelowLevel(err):
		return needsWholeWorkflows(err)
	case errcode.Is(err, errcode.NotOnTopic):
		return messaging.Permanent(fmt.Errorf("%w: %w", errors.ErrUnsupported, err))
	case errors.Is(err, redis.ErrClosed):
		return messaging.Permanent(err)
	}
	return b.Failure(err)
}

func needsWholeWorkflows(cause error) error {
	return messaging.Permanent(fmt.Errorf("%w: this call needs Millrace 0.10 at feature level 10: %w", errors.ErrUnsupported, cause))
}

// Status returns the state of the workflow, and the numbers of its steps.
func (w StoredWorkflow) Status(ctx context.Context) (messaging.WorkflowStatus, error) {
	var info xqreply.Workflow
	err := w.try(ctx, func(ctx context.Context) (err error) {
		info, err = w.info(ctx, nil)
		return err
	})
	return workflowStatusOf(info), err
}

func (w StoredWorkflow) info(ctx context.Context, options []any) (xqreply.Workflow, error) {
	return xqreply.WorkflowOf(w.do(ctx, "INFO", options...))
}

// Wait returns the status once the workflow has ended or is blocked.
func (w StoredWorkflow) Wait(ctx context.Context) (messaging.WorkflowStatus, error) {
	const firstPause = 20 * time.Millisecond
	for pause := firstPause; ; pause = min(2*pause, time.Second) {
		next := time.After(pause) // a command that blocks uses up the pause
		info, _, err := inWaitSlot(ctx, w.Broker.waits, w.info)
		if err == nil && !info.Ongoing() {
			return workflowStatusOf(info), nil
		}
		if ctx.Err() != nil {
			return messaging.WorkflowStatus{}, context.Cause(ctx)
		}

		err = w.Broker.workflowFailure(err)
		if messaging.Classify(err) == messaging.Hopeless {
			return messaging.WorkflowStatus{}, err
		}

		select {
		case <-next:
		case <-ctx.Done():
			return messaging.WorkflowStatus{}, errors.Join(context.Cause(ctx), err)
		}
	}
}

// Steps yields the steps, and reads them in pages. An error is the last item.
func (w StoredWorkflow) Steps(ctx context.Context) iter.Seq2[messaging.StepStatus, error] {
	return func(yield func(messaging.StepStatus, error) bool) {
		for cursor := "0"; cursor != ""; {
			page, next, err := w.page(ctx, cursor)
			if err != nil {
				yield(messaging.StepStatus{}, err)
				return
			}

			for _, step := range page {
				if !yield(stepStatusOf(step), nil) {
					return
				}
			}
			cursor = next
		}
	}
}

func (w StoredWorkflow) page(ctx context.Context, cursor string) (steps []xqreply.Step, next string, err error) {
	const largestPage = 1000
	err = w.try(ctx, func(ctx context.Context) (err error) {
		steps, next, err = xqreply.StepsOf(w.do(ctx, "STEPS", "COUNT", largestPage, "CURSOR", cursor))
		return err
	})
	return steps, next, err
}

// Retry revives the dead and parked steps, and returns their number, also with an error.
func (w StoredWorkflow) Retry(ctx context.Context) (revived int, err error) {
	var failures xqretry.Failures
	err = w.try(ctx, func(ctx context.Context) (err error) {
		read := func(args ...any) *redis.Cmd { return w.Broker.client.Do(ctx, args...) }
		failures, err = xqretry.Find(read, w.Topic, w.ID)
		return err
	})
	if err != nil {
		return 0, err
	}

	err = w.try(ctx, func(ctx context.Context) error {
		n, err := failures.Retry(func(commands [][]any) []*redis.Cmd { return w.Broker.pipeline(ctx, commands) })
		revived += n
		return err
	})
	return revived, err
}

// pipeline returns the reply or the error of each command.
func (b *Broker) pipeline(ctx context.Context, commands [][]any) (replies []*redis.Cmd) {
	p := b.client.Pipeline()
	for _, args := range commands {
		replies = append(replies, p.Do(ctx, args...))
	}

	_, failed := p.Exec(ctx)
	for _, reply := range replies {
		reply.SetErr(replyError(reply, failed))
	}
	return replies
}

// Cancel cancels the workflow, and returns false if it had ended.
func (w StoredWorkflow) Cancel(ctx context.Context) (cancelled bool, err error) {
	tries := 0
	err = w.try(ctx, func(ctx context.Context) (err error) {
		tries++
		cancelled, err = w.do(ctx, "CANCEL").Bool()
		if err == nil && !cancelled && tries > 1 { // an earlier try may have lost only its reply
			info, _ := w.info(ctx, nil)
			cancelled = info.State == xqreply.WorkflowCancelled
		}
		return err
	})
	return cancelled, err
}

// Forget deletes the records of a workflow that has ended.
func (w StoredWorkflow) Forget(ctx context.Context) error {
	tries := 0
	return w.try(ctx, func(ctx context.Context) error {
		tries++
		err := w.do(ctx, "FORGET").Err()
		if tries > 1 && errcode.Is(err, errcode.NoWorkflow) { // an earlier try may have lost only its reply
			return nil
		}
		return err
	})
}

func workflowStatusOf(w xqreply.Workflow) messaging.WorkflowStatus {
	return messaging.WorkflowStatus{
		ID: w.ID, Group: w.Group, State: messaging.WorkflowState(w.State), DeadLetterQueue: w.DeadLetterQueue,
		Steps: w.Steps, Counts: messaging.StepCounts(w.Counts),
		Created: optionalTime(w.Created), Finished: optionalTime(w.Finished), Cancelled: optionalTime(w.Cancelled),
	}
}

func stepStatusOf(s xqreply.Step) messaging.StepStatus {
	return messaging.StepStatus{
		Name: s.Name, Type: s.Type, State: messaging.JobState(s.State), ID: s.ID,
		Always: s.Always, Attempts: int(orZero(s.Attempts)),
		Added: optionalTime(s.Added), Released: optionalTime(s.Released),
		Started: optionalTime(s.Started), Finished: optionalTime(s.Finished),
		Error: s.Error, Progress: orZero(s.Progress), DeadID: s.DeadID, BlockedBy: s.BlockedBy, After: s.After,
	}
}
