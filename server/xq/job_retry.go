package xq

import (
	"slices"

	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/streams"
)

// retryBatch is how many jobs one command lists or retries.
const retryBatch = 1000

// FailedJob is a job that can be retried.
type FailedJob struct {
	ID     streams.ID
	DeadID string // empty unless the job is dead
}

// SortOldestFirst sorts jobs into the order in which they must be retried, so that those with the same
// ORDERBY value keep their order. It removes duplicates.
func SortOldestFirst(jobs []FailedJob) []FailedJob {
	slices.SortFunc(jobs, func(a, b FailedJob) int { return a.ID.Compare(b.ID) })
	return slices.CompactFunc(jobs, func(a, b FailedJob) bool { return a.ID == b.ID })
}

// FailedJobs returns all jobs in some states that pass a filter, which may be nil, oldest first. It omits
// those that were redriven already, and waiting ones unless a worker has returned them.
// Callers list them before the first retry, so that a job that fails again is not retried again.
func (c Client) FailedJobs(q Queue, only *filter.Filter, states ...string) (jobs []FailedJob, _ error) {
	for _, state := range states {
		last := streams.MaxID
		if state == xqreply.JobWaiting {
			last = c.lastPending(q)
		}
		err := c.eachPage(q, state, retryBatch, func(page []xqreply.Job) (bool, error) {
			more := len(page) == 0 || idOf(page[len(page)-1]).Less(last)
			failed, err := c.failedIn(q, page, only)
			jobs = append(jobs, failed...)
			return more, err
		})
		if err != nil {
			return nil, err
		}
	}
	return SortOldestFirst(jobs), nil
}

func (c Client) failedIn(q Queue, page []xqreply.Job, only *filter.Filter) (jobs []FailedJob, _ error) {
	page = slices.DeleteFunc(page, func(j xqreply.Job) bool {
		return j.ID == "" || j.RedrivenAs != "" || (j.State == xqreply.JobWaiting && !j.Returned())
	})
	if only == nil {
		for _, j := range page {
			jobs = append(jobs, FailedJob{idOf(j), j.DeadID})
		}
		return jobs, nil
	}
	matches, err := c.Matching(q, page, only)
	for _, j := range matches {
		jobs = append(jobs, FailedJob{idOf(j.Job), j.DeadID})
	}
	return jobs, err
}

func idOf(j xqreply.Job) streams.ID {
	id, _ := streams.ParseID([]byte(j.ID), 0)
	return id
}

// lastPending returns an upper bound of a group's pending IDs, which ends a search for returned jobs before the backlog.
func (c Client) lastPending(q Queue) streams.ID {
	summary, _ := c.Do("XPENDING", q.Stream, q.Group).Slice()
	if len(summary) < 3 { // the user may lack the permission
		return streams.MaxID
	}
	last, _ := summary[2].(string)
	return idOf(xqreply.Job{ID: last})
}

// Retry retries parked, retrying and returned jobs now, and reports for each whether it was in one of those states.
func (c Client) Retry(stream, group string, ids ...string) ([]bool, error) {
	return c.Change(append([]any{"XQ.RETRY", stream, group}, redisconn.Args(ids)...)...).BoolSlice()
}

// RetryInOrder is like Retry for any number of jobs. It returns how many it has retried, also with an error.
func (c Client) RetryInOrder(stream, group string, jobs []FailedJob) (retried int, _ error) {
	for batch := range slices.Chunk(jobs, retryBatch) {
		ids := make([]string, len(batch))
		for i, j := range batch {
			ids[i] = j.ID.String()
		}
		replies, err := c.Retry(stream, group, ids...)
		if err != nil {
			return retried, err
		}
		for _, ok := range replies {
			if ok {
				retried++
			}
		}
	}
	return retried, nil
}
