package messaging

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// JobBroker is a Broker that supports Queue. Each method makes a single attempt.
type JobBroker interface {
	// AddJob is like Publish, and returns the ID of the job.
	AddJob(ctx context.Context, m Message) (id string, err error)
	Job(ctx context.Context, topic, group, id string) (Job, error)
	// AwaitJob is like Job, but may wait for the job to finish. A missing group is a transient error
	// that wraps ErrNoQueue; the job is then set if it is scheduled or waiting. For an unknown job, the
	// error may be ErrNoHistory.
	AwaitJob(ctx context.Context, topic, group, id string) (Job, error)
	AbortJob(ctx context.Context, topic, group, id string) (aborted bool, err error)
	CountJobs(ctx context.Context, topic, group string) (Counts, error)
}

// ErrNoQueue means that no consumer has set up the group as a work queue, or that it was deleted.
var ErrNoQueue = errors.New("no consumer has set up the group")

// ErrResultDropped is returned by Queue.Result for a job that has succeeded, but whose result was too
// large to store, could not be encoded, or was dropped to keep the history within its size limit.
var ErrResultDropped = errors.New(
	"the job is done, but its result was too large or invalid, or the history has dropped it to stay within HISTORYBYTES")

// ErrJobUnknown is wrapped by the JobError for a job in the state JobUnknown. Unlike other jobs
// without a result, it may have succeeded.
var ErrJobUnknown = errors.New("the job is unknown: it never existed or was forgotten, and may have succeeded")

// ErrNoHistory is wrapped by the error for an unknown job if its group has no History. The job may
// have succeeded.
var ErrNoHistory = errors.New("the group keeps no finished jobs: set its History")

// JobState is the state of a job in the server. A message that a Consumer has prefetched, or will
// retry in its own process, is JobRunning.
type JobState string

// The states of a job.
const (
	JobScheduled JobState = "scheduled"
	JobWaiting   JobState = "waiting"
	JobRunning   JobState = "running"
	JobRetrying  JobState = "retrying"
	JobParked    JobState = "parked"
	JobDone      JobState = "done"
	JobDead      JobState = "dead"
	JobCancelled JobState = "cancelled"
	JobUnknown   JobState = "unknown"
)

// Job is the status of a job. A field that does not apply has its zero value.
type Job struct {
	ID            string
	State         JobState
	Attempts      int // deliveries; the retries within a Consumer are added when it returns the job to the server
	Consumer      string
	Due, Finished time.Time
	// Type is the job's header "type", and Started is the start of its last attempt. They need a History
	// and feature level 10, and are known from the first delivery on.
	Type    string
	Started time.Time
	// Name is that of the job's schedule or step, and Workflow is the ID of a step's workflow. They
	// need feature level 10.
	Name, Workflow string

	Error         string // of the last failed attempt
	Progress      string
	Result        []byte
	ResultDropped bool   // the job is done, but has no result; see ErrResultDropped
	DeadID        string // the entry ID of the dead letter
	RedrivenAs    string // the ID of the new job, if a redrive could not keep the ID
	// Remaining is the number of jobs for which a scheduled job still waits. BlockedBy names one that has failed.
	Remaining int
	BlockedBy string
}

// Counts are the numbers of a group's jobs by state.
type Counts struct {
	Scheduled                 int64
	Waiting                   int64 // includes retries that are due
	Running, Retrying, Parked int64
	Done, Dead                int64 // totals since the group was created
}

// JobError is returned by Queue.Result for a job that will have no result.
type JobError struct{ Job Job }

// Error returns the job's state and its last error.
func (e *JobError) Error() string {
	text := fmt.Sprintf("the job is %s", e.Job.State)
	switch {
	case e.Job.BlockedBy != "":
		return fmt.Sprintf("the job is blocked: its dependency %s has failed", e.Job.BlockedBy)
	case e.Job.State == JobUnknown:
		return ErrJobUnknown.Error()
	case e.Job.Error != "":
		return text + ": " + e.Job.Error
	}
	return text
}

// Unwrap returns ErrJobUnknown for an unknown job, and otherwise nil.
func (e *JobError) Unwrap() error {
	if e.Job.State == JobUnknown {
		return ErrJobUnknown
	}
	return nil
}
