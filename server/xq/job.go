package xq

import (
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/queueopts"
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

// Job returns the state of a job.
func (c Client) Job(stream, group, id string) (Job, error) {
	return JobOf(c.Do("XQ.JOB", stream, group, id))
}

// NamedJob returns the state of a schedule, or of the latest job that it has added.
func (c Client) NamedJob(stream, group, name string) (Job, error) {
	return JobOf(c.Do("XQ.JOB", stream, group, "NAME", name))
}

// AwaitJob is like Job, but blocks while the job is active and, unless since is empty, has that revision.
func (c Client) AwaitJob(stream, group, id, since string, timeout time.Duration) (Job, error) {
	args := []any{"XQ.JOB", stream, group, id, "BLOCK", max(timeout.Milliseconds(), 1)}
	if since != "" {
		args = append(args, "SINCE", since)
	}
	return JobOf(c.Do(args...))
}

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

// Abort cancels jobs, and reports for each whether a work queue had not finished it.
func (c Client) Abort(stream string, ids ...string) ([]bool, error) {
	return c.once(append([]any{"XQ.ABORT", stream}, redisconn.Args(ids)...)...).BoolSlice()
}

// AbortRedriven cancels the jobs that redrives have added in the place of dead ones. It returns the IDs for which it canceled none.
func (c Client) AbortRedriven(stream string, ids ...string) (others []string, err error) {
	if len(ids) == 0 {
		return nil, nil
	}
	queues, err := c.WorkQueues(stream)
	if err != nil && !errcode.Is(err, errcode.NoSuchKey) {
		return ids, err
	}
	for i, id := range ids {
		aborted, err := c.abortSuccessors(stream, queues, id)
		if err != nil {
			return append(others, ids[i:]...), err
		}
		if !aborted {
			others = append(others, id)
		}
	}
	return others, nil
}

func (c Client) abortSuccessors(stream string, queues []Group, id string) (bool, error) {
	var successors []string
	for _, g := range queues {
		j, err := c.Job(stream, string(g.Name), id)
		for err == nil && j.RedrivenAs != "" && !slices.Contains(successors, j.RedrivenAs) {
			successors = append(successors, j.RedrivenAs)
			j, err = c.Job(stream, string(g.Name), j.RedrivenAs)
		}
		if err != nil {
			return false, err
		}
	}
	if successors == nil {
		return false, nil
	}
	aborted, err := c.Abort(stream, successors...)
	return slices.Contains(aborted, true), err
}

// WorkQueues returns the groups of a stream that are work queues.
func (c Client) WorkQueues(stream string) ([]Group, error) {
	info, err := c.Info(stream)
	return slices.DeleteFunc(info.Groups, func(g Group) bool {
		_, isQueue := queueopts.Get(g.Settings, "ACKWAIT")
		return !isQueue
	}), err
}
