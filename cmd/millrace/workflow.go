package main

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/spf13/cobra"

	"github.com/millrace-io/millrace/cmd/millrace/admin"
	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/xqreply"
)

func newWorkflow() *cobra.Command {
	return parentCommand("workflow", "List, show, wait for, retry, cancel and forget workflows",
		newWorkflowList(), newWorkflowShow(), newWorkflowWait(), newWorkflowRetry(), newWorkflowCancel(), newWorkflowForget())
}

func newWorkflowList() *cobra.Command {
	c := newClientCommand("list stream", "List the unfinished workflows, the blocked ones first",
		"  millrace workflow list jobs\n  millrace workflow list jobs --blocked")
	blocked := c.own.Flags.Bool("blocked", false, "only workflows that cannot continue without an operator")
	limit := c.addLimit()
	return c.prints(admin.WorkflowList{}, func(ctx context.Context, a *admin.Admin, args []string) (fmt.Stringer, error) {
		return a.ListWorkflows(ctx, args[0], *blocked, *limit)
	})
}

func newWorkflowShow() *cobra.Command {
	c := newClientCommand("show stream workflow", "Show the state of a workflow and of its steps",
		"  millrace workflow show jobs order-7\n  millrace workflow show jobs order-7 --all --json")
	c.Long = "Show the state of a workflow, the number of its steps by type and state, and the\n" +
		"steps. Failed steps come first, then blocked and running ones, and then the rest\n" +
		"in the order in which they run. --limit also applies to the steps in JSON.\n\n" +
		"WAITED is the time from a step's release to its last attempt, and RAN the\n" +
		"duration of that attempt. AFTER names the dependency that blocks the step, or\n" +
		"else its first one. millrace job show prints a step's whole error and its result."

	limit := 20
	c.own.Flags.Var(numberFlag(&limit, 1, math.MaxInt32), "limit", "list at most this many steps")
	all := c.own.Flags.Bool("all", false, "list all steps")
	c.PreRunE = func(*cobra.Command, []string) error {
		if *all && c.Flags().Changed("limit") {
			return usageError{errors.New("--all cannot be combined with --limit")}
		}
		return nil
	}

	return c.prints(admin.FullWorkflow{}, func(ctx context.Context, a *admin.Admin, args []string) (fmt.Stringer, error) {
		if *all {
			limit = math.MaxInt
		}
		return a.ShowWorkflow(ctx, args[0], args[1], limit)
	})
}

func newWorkflowWait() *cobra.Command {
	c := newClientCommand("wait stream workflow", "Wait until a workflow has ended or is blocked",
		"  millrace workflow wait jobs order-7 --timeout 5m")
	c.Long = "Wait until a workflow has ended or is blocked, through any outage, and show its\n" +
		"state. The exit code is 0 if every step is done, 3 if the workflow is blocked,\n" +
		"4 if it is cancelled or incomplete, 5 if it is unknown, and 6 if it is still\n" +
		"running or cancelling after --timeout. The exit code is 1 if the state could not\n" +
		"be read, as when --timeout expires during an outage."
	timeout := c.addTimeout()
	output := c.addJSON(admin.Workflow{})

	return c.runs(func(args []string) error {
		return c.connected(func(s *client.Session) error {
			c.outlastOutages(s)
			w, err := (&admin.Admin{Session: s}).AwaitWorkflow(c.Context(), args[0], args[1], *timeout)
			if errcode.Is(err, errcode.NoWorkflow) {
				return workflowOutcome{err, exitJobUnknown}
			}
			if err != nil {
				return err
			}

			err = output.write(c.OutOrStdout(), w, w.String())
			if w.State != xqreply.WorkflowDone { // a closed pipe must not turn this into a success
				return outcomeOfWorkflow(display.Text(args[0]), w)
			}
			return err
		})
	})
}

// workflowOutcome is the error for a workflow that is not done at the end of a wait.
type workflowOutcome struct {
	error
	code int
}

func (o workflowOutcome) exitCode() int { return o.code }

func outcomeOfWorkflow(stream display.Text, w admin.Workflow) workflowOutcome {
	switch w.State {
	case xqreply.WorkflowBlocked:
		err := fmt.Errorf("the workflow is blocked: see millrace workflow show %s %s", stream.InShell(), w.ID.InShell())
		return workflowOutcome{err, exitJobFailed}
	case xqreply.WorkflowIncomplete:
		return workflowOutcome{errors.New("the workflow is incomplete: a step was cancelled, deleted or skipped"), exitJobCancelled}
	case xqreply.WorkflowCancelled:
		return workflowOutcome{errors.New("the workflow is cancelled"), exitJobCancelled}
	}
	return workflowOutcome{fmt.Errorf("the workflow is still %s after --timeout", w.State), exitJobUnfinished}
}

func newWorkflowRetry() *cobra.Command {
	c := newClientCommand("retry stream workflow", "Run the dead and parked steps of a workflow again",
		"  millrace workflow retry jobs order-7")
	c.Long = "Redrive the dead steps of a workflow, and retry the parked ones. Blocked steps\n" +
		"run once their dependencies have succeeded. The command fails if the workflow is\n" +
		"blocked and no step can be retried."
	return c.acceptsYes().changesWorkflow((*admin.Admin).RetryWorkflow)
}

func newWorkflowCancel() *cobra.Command {
	c := newClientCommand("cancel stream [workflow]", "Cancel the unfinished steps of a workflow",
		"  millrace workflow cancel jobs order-7\n  millrace workflow cancel jobs --blocked")
	c.Long = "Count the unfinished steps of a workflow, ask, and cancel it. Only steps with\n" +
		"ALWAYS, and the steps that they add, still run. Redrives skip its dead steps.\n" +
		"The command returns before running steps have stopped: millrace workflow wait\n" +
		"waits for that. It fails if the workflow has ended without being canceled."
	blocked := c.own.Flags.Bool("blocked", false, "cancel all workflows that are blocked now")
	c.PreRunE = func(_ *cobra.Command, args []string) error {
		if *blocked == (len(args) == 2) {
			return usageError{errors.New("pass either the ID of a workflow or --blocked")}
		}
		return nil
	}

	return c.asks().prints(admin.Done{}, func(ctx context.Context, a *admin.Admin, args []string) (fmt.Stringer, error) {
		if *blocked {
			return a.CancelBlockedWorkflows(ctx, args[0])
		}
		return a.CancelWorkflow(ctx, args[0], args[1])
	})
}

func newWorkflowForget() *cobra.Command {
	c := newClientCommand("forget stream workflow", "Delete the records of an ended workflow, so that its ID can be used again",
		"  millrace workflow forget jobs order-7")
	c.Long = "Delete the names and states of the steps of a workflow that has ended, after a\n" +
		"confirmation. Adding a workflow with that ID then runs every step again."
	return c.asks().changesWorkflow((*admin.Admin).ForgetWorkflow)
}

// changesWorkflow is like prints for a method that takes a stream and the ID of a workflow.
func (c *clientCommand) changesWorkflow(change func(*admin.Admin, context.Context, string, string) (admin.Done, error)) *cobra.Command {
	return c.prints(admin.Done{}, func(ctx context.Context, a *admin.Admin, args []string) (fmt.Stringer, error) {
		return change(a, ctx, args[0], args[1])
	})
}
