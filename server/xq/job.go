package xq

import (
	"cmp"
	"slices"
	"time"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/xqreply"
)

// Job returns the state of a job.
func (c Client) Job(stream, group, id string) (xqreply.Job, error) {
	return xqreply.JobOf(c.Do("XQ.JOB", stream, group, id))
}

// NamedJob returns the state of a schedule, or of the latest job that it has added.
func (c Client) NamedJob(stream, group, name string) (xqreply.Job, error) {
	return xqreply.JobOf(c.Do("XQ.JOB", stream, group, "NAME", name))
}

// AwaitJob is like Job, but blocks while the job is active and, unless since is empty, has that revision.
func (c Client) AwaitJob(stream, group, id, since string, timeout time.Duration) (xqreply.Job, error) {
	args := []any{"XQ.JOB", stream, group, id, "BLOCK", max(timeout.Milliseconds(), 1)}
	if since != "" {
		args = append(args, "SINCE", since)
	}
	return xqreply.JobOf(c.Do(args...))
}

// Jobs returns a page of the jobs in a state. The cursor is empty for the first page, and after the last.
func (c Client) Jobs(stream, group, state, cursor string, count int) (jobs []xqreply.Job, next string, err error) {
	return xqreply.JobsOf(c.Do("XQ.JOBS", stream, group, state, "COUNT", count, "CURSOR", cmp.Or(cursor, "0")))
}

// JobCounts returns the number of jobs in each state.
func (c Client) JobCounts(stream, group string) (map[string]int64, error) {
	reply, err := c.Do("XQ.JOBS", stream, group).Result()
	fields, counts := redisconn.FieldsOf(reply), map[string]int64{}
	for _, state := range xqreply.ListedStates() {
		counts[state] = fields.Int(state)
	}
	return counts, err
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

func (c Client) abortSuccessors(stream string, queues []xqreply.Group, id string) (bool, error) {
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
func (c Client) WorkQueues(stream string) ([]xqreply.Group, error) {
	info, err := c.Info(stream)
	return slices.DeleteFunc(info.Groups, func(g xqreply.Group) bool {
		_, isQueue := queueopts.Get(g.Settings, "ACKWAIT")
		return !isQueue
	}), err
}
