package messaging

import (
	"errors"
	"time"
)

var (
	// ErrUnknownWorkflow is wrapped by the permanent error of an operation on a workflow that the
	// queue does not have.
	ErrUnknownWorkflow = errors.New("the workflow is unknown: it was never added, or was forgotten")
	// ErrWorkflowCancelled is wrapped by the permanent error for steps that were not added, because
	// their workflow was cancelled.
	ErrWorkflowCancelled = errors.New("the workflow was cancelled: to use its ID again, call Forget once it has ended")
)

// WorkflowState is the state of a whole workflow of package jobs.
type WorkflowState string

// The states of a workflow.
const (
	WorkflowRunning    WorkflowState = "running"
	WorkflowCancelling WorkflowState = "cancelling" // it was cancelled, and steps still stop or clean up
	WorkflowBlocked    WorkflowState = "blocked"    // no step is active, and some are blocked, parked or dead
	WorkflowDone       WorkflowState = "done"       // every step has succeeded
	WorkflowIncomplete WorkflowState = "incomplete" // it has ended, but a step was cancelled, deleted or skipped
	WorkflowCancelled  WorkflowState = "cancelled"
)

// Ended reports whether no step is unfinished. A blocked workflow has not ended.
func (s WorkflowState) Ended() bool {
	return s == WorkflowDone || s == WorkflowIncomplete || s == WorkflowCancelled
}

// WorkflowStatus is the status of a workflow. A field that does not apply has its zero value.
type WorkflowStatus struct {
	ID, Group       string
	State           WorkflowState
	DeadLetterQueue string // of the group
	Steps           int64
	Counts          StepCounts

	Created, Finished, Cancelled time.Time
}

// StepCounts are the numbers of a workflow's steps by state.
type StepCounts struct {
	Active                                          int64 // they will change without an operator
	Blocked, Parked, Dead, Done, Cancelled, Unknown int64
}

// The states that a StepStatus can have besides those of a Job.
const (
	StepBlocked    JobState = "blocked"    // a dependency has failed
	StepCancelling JobState = "cancelling" // it was cancelled, and its worker has not stopped yet
)

// StepStatus is the status of a step of a workflow. A field that does not apply, or that the history
// has dropped, has its zero value.
type StepStatus struct {
	Name     string // the value of jobs.Step.ID
	Type     string
	State    JobState
	ID       string // of its entry, once it is released
	Always   bool
	Attempts int

	Added, Released   time.Time
	Started, Finished time.Time // Started is that of the last attempt

	Error     string // of the last failed attempt
	Progress  string
	DeadID    string   // the entry ID of the dead letter
	BlockedBy string   // the name of a failed dependency
	After     []string // the names of its dependencies
}
