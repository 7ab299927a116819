package xqreply

import (
	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
)

// The states of a job.
const (
	JobScheduled = "scheduled"
	JobWaiting   = "waiting"
	JobRunning   = "running"
	JobRetrying  = "retrying"
	JobParked    = "parked"
	JobDone      = "done"
	JobDead      = "dead"
	JobCancelled = "cancelled"
	JobUnknown   = "unknown"
)

// Job is the reply of XQ.JOB. A field that does not apply has its zero value.
type Job struct {
	ID, State        string
	Attempts         *int64
	Consumer, Error  string
	Due, Finished    int64 // Unix ms
	Progress, Result *string

	DeadID, RedrivenAs string
	Revision           string
}

// Active reports whether a wait for the job would block.
func (j Job) Active() bool {
	return j.State == JobWaiting || j.State == JobRunning || j.State == JobRetrying
}

// FailureReported reports whether the last failed attempt is known to have ended with a report of its worker, and so not in a crash.
func (j Job) FailureReported() bool { return errcode.IsFromWorker(j.Error) }

// JobOf decodes a reply of XQ.JOB.
func JobOf(reply *redis.Cmd) (Job, error) {
	f := redisconn.FieldsOf(reply.Val())
	return Job{
		ID: f.Text("id"), State: f.Text("state"), Attempts: optional[int64](f["attempts"]),
		Consumer: f.Text("consumer"), Error: f.Text("error"), Due: f.Int("due"), Finished: f.Int("finished"),
		Progress: optional[string](f["progress"]), Result: optional[string](f["result"]),
		DeadID: f.Text("dead-id"), RedrivenAs: f.Text("redriven-as"), Revision: f.Text("revision"),
	}, reply.Err()
}

func optional[T any](field any) *T {
	if value, ok := field.(T); ok {
		return &value
	}
	return nil
}
