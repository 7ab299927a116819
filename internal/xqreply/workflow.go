package xqreply

import (
	"fmt"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/redisconn"
)

// The states of a workflow. In the last three it has ended.
const (
	WorkflowRunning    = "running"
	WorkflowCancelling = "cancelling" // it was cancelled, and steps still stop or clean up
	WorkflowBlocked    = "blocked"    // it cannot continue without an operator
	WorkflowDone       = "done"       // every step has succeeded
	WorkflowIncomplete = "incomplete" // a step was cancelled, deleted or skipped
	WorkflowCancelled  = "cancelled"
)

// StepCancelling is the state of a step that was cancelled, and whose worker has not yet stopped.
const StepCancelling = "cancelling"

// Workflow is the reply of XQ.WORKFLOW INFO. Times are in Unix ms, and 0 if they do not apply.
type Workflow struct {
	ID, Group, State             string
	Created, Finished, Cancelled int64
	DeadLetterQueue              string // of the group; empty if it has none
	Steps                        int64
	Counts                       StepCounts
}

// StepCounts divides the steps of a workflow.
type StepCounts struct {
	Active                                          int64 // they will change without an operator
	Blocked, Parked, Dead, Done, Cancelled, Unknown int64
}

// Ongoing reports whether the workflow will change without an operator, so that a wait for it would block.
func (w Workflow) Ongoing() bool { return w.State == WorkflowRunning || w.State == WorkflowCancelling }

// Ended reports whether no step is unfinished.
func (w Workflow) Ended() bool { return !w.Ongoing() && w.State != WorkflowBlocked }

// Step is a job in a reply of XQ.WORKFLOW STEPS. A field that does not apply, or that the history
// has dropped, has its zero value. Times are in Unix ms.
type Step struct {
	Name, Type string
	State      string // that of a job, JobBlocked or StepCancelling
	ID         string // of its entry, once it is released
	Always     bool
	Attempts   *int64

	Added, Released, Started, Finished int64

	Error     string
	Progress  *string
	DeadID    string
	BlockedBy string
	After     []string // the names of its dependencies
}

// WorkflowOf decodes a reply of XQ.WORKFLOW INFO.
func WorkflowOf(reply *redis.Cmd) (Workflow, error) { return workflowIn(reply.Val()), reply.Err() }

// WorkflowsOf decodes a page of XQ.WORKFLOW LIST. The cursor is empty after the last page.
func WorkflowsOf(reply *redis.Cmd) (all []Workflow, cursor string, err error) {
	return pageOf(reply, workflowIn)
}

// StepsOf decodes a page of XQ.WORKFLOW STEPS. The cursor is empty after the last page.
func StepsOf(reply *redis.Cmd) (all []Step, cursor string, err error) { return pageOf(reply, stepIn) }

func workflowIn(value any) Workflow {
	f := redisconn.FieldsOf(value)
	n := redisconn.FieldsOf(f["counts"])
	return Workflow{
		ID: f.Text("id"), Group: f.Text("group"), State: f.Text("state"),
		Created: f.Int("created"), Finished: f.Int("finished"), Cancelled: f.Int("cancelled"),
		DeadLetterQueue: f.Text("dead-letter-queue"), Steps: f.Int("steps"),
		Counts: StepCounts{
			Active: n.Int("active"), Blocked: n.Int("blocked"), Parked: n.Int("parked"), Dead: n.Int("dead"),
			Done: n.Int("done"), Cancelled: n.Int("cancelled"), Unknown: n.Int("unknown"),
		},
	}
}

func stepIn(value any) Step {
	f := redisconn.FieldsOf(value)
	s := Step{
		Name: f.Text("name"), Type: f.Text("type"), State: f.Text("state"), ID: f.Text("id"),
		Always: f.Int("always") == 1, Attempts: optional[int64](f["attempts"]),
		Added: f.Int("added"), Released: f.Int("released"), Started: f.Int("started"), Finished: f.Int("finished"),
		Error: f.Text("error"), Progress: optional[string](f["progress"]), DeadID: f.Text("dead-id"), BlockedBy: f.Text("blocked-by"),
	}
	for _, name := range f.Slice("after") {
		s.After = append(s.After, fmt.Sprint(name))
	}
	return s
}
