package xq

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/streams"
)

// Job returns the state of a job. Until a worker has set up the stream's first work queue, a job that
// is scheduled or waiting is found in any group, and has no revision, unless a group has received it.
func (c Client) Job(stream, group, id string) (xqreply.Job, error) {
	return c.askJob(stream, group, id)
}

// NamedJob is like Job for a schedule, or the latest job that it has added.
func (c Client) NamedJob(stream, group, name string) (xqreply.Job, error) {
	return c.askJob(stream, group, "NAME", name)
}

func (c Client) askJob(stream, group string, selector ...any) (xqreply.Job, error) {
	command := append([]any{"XQ.JOB", stream, group}, selector...)
	j, noQueue := xqreply.JobOf(c.Do(command...))
	if !lacksQueue(noQueue) {
		return j, noQueue
	}
	queues, err := c.WorkQueues(stream)
	isAsked := func(g xqreply.Group) bool { return g.Name == group }
	if err != nil || len(queues) > 0 && !slices.ContainsFunc(queues, isAsked) { // the group's name is probably misspelled
		return j, noQueue
	}
	j, err = xqreply.JobOf(c.Do(append(command, "ORNEW")...))
	switch {
	case err == nil && j.Revision == "" && j.State == xqreply.JobUnknown:
		return j, noQueue
	case j.ReceivedElsewhere():
		return xqreply.Job{ID: j.ID, State: xqreply.JobUnknown}, noQueue
	}
	return j, err
}

// IsID reports whether a text can be the ID of an entry. It can still be a name, such as "2030-12".
func IsID(ref string) bool {
	_, ok := streams.ParseID([]byte(ref), 0)
	return ok && ref != "-" && ref != "+"
}

// FindJob returns the state of a job. ref is its ID, or the name of its schedule or step.
func (c Client) FindJob(stream, group, ref string) (xqreply.Job, error) {
	if !IsID(ref) {
		return c.NamedJob(stream, group, ref)
	}
	j, err := c.Job(stream, group, ref)
	if j.State != xqreply.JobUnknown && !lacksQueue(err) {
		return j, err
	}
	named, namedErr := c.NamedJob(stream, group, ref)
	if err == nil && named.State == xqreply.JobUnknown {
		return j, nil
	}
	return named, namedErr
}

func lacksQueue(err error) bool { return errcode.Is(err, errcode.NoGroup, errcode.NotAQueue) }

// AwaitJob is like Job, but blocks while the job is active and, unless since is empty, has that revision.
func (c Client) AwaitJob(stream, group, id, since string, timeout time.Duration) (xqreply.Job, error) {
	return c.await([]any{"XQ.JOB", stream, group, id}, since, timeout)
}

// ErrMustPoll is returned by AwaitNamedJob for a topic, and for a server before 0.9.0.
var ErrMustPoll = errors.New("XQ.JOB cannot block with NAME")

// AwaitNamedJob is like AwaitJob for a name. It also blocks while the job is scheduled, unless a
// failed dependency blocks the job.
func (c Client) AwaitNamedJob(stream, group, name, since string, timeout time.Duration) (xqreply.Job, error) {
	j, err := c.await([]any{"XQ.JOB", stream, group, "NAME", name}, since, timeout)
	reply := redisconn.ReplyOf(err) // neither rejection has a code of its own
	if strings.HasPrefix(reply, "ERR syntax error") || strings.HasPrefix(reply, "ERR XQ.JOB cannot block") || errcode.IsBelowLevel(err) {
		return j, ErrMustPoll
	}
	return j, err
}

func (c Client) await(args []any, since string, timeout time.Duration) (xqreply.Job, error) {
	args = append(args, "BLOCK", max(timeout.Milliseconds(), 1))
	if since != "" {
		args = append(args, "SINCE", since)
	}
	return xqreply.JobOf(c.Do(args...))
}

// Jobs returns a page of the jobs in a state. The cursor is empty for the first page, and after the last.
func (c Client) Jobs(stream, group, state, cursor string, count int) (jobs []xqreply.Job, next string, err error) {
	return xqreply.JobsOf(c.Do("XQ.JOBS", stream, group, state, "COUNT", count, "CURSOR", cmp.Or(cursor, "0")))
}

// JobCounts returns the number of jobs in each state that the queue records.
func (c Client) JobCounts(stream, group string) (map[string]int64, error) {
	reply, err := c.Do("XQ.JOBS", stream, group).Result()
	fields, counts := redisconn.FieldsOf(reply), map[string]int64{}
	for _, state := range xqreply.ListedStates() {
		if fields[state] != nil {
			counts[state] = fields.Int(state)
		}
	}
	return counts, err
}

// FinishedJobs describes what a work queue knows about its finished jobs.
type FinishedJobs struct {
	History *bool // whether it records them; nil if the user may not run XQ.INFO
	Dead    int64 // how many it has ever dead-lettered
}

// FinishedJobs returns what is needed to interpret the counts of finished jobs in JobCounts.
func (c Client) FinishedJobs(stream, group string) (FinishedJobs, error) {
	g, err := c.Group(stream, group)
	if errcode.Is(err, errcode.NoPerm) {
		return FinishedJobs{}, nil
	}
	_, history := queueopts.Get(g.Settings, "HISTORY")
	return FinishedJobs{&history, g.Dead}, err
}

// WorkQueues returns the groups of a stream that are work queues.
func (c Client) WorkQueues(stream string) ([]xqreply.Group, error) {
	info, err := c.Info(stream)
	return workQueuesOf(info), err
}

func workQueuesOf(info xqreply.Info) []xqreply.Group {
	return slices.DeleteFunc(info.Groups, func(g xqreply.Group) bool {
		_, isQueue := queueopts.Get(g.Settings, "ACKWAIT")
		return !isQueue
	})
}
