package xq

import (
	"slices"

	"github.com/millrace-io/millrace/internal/redisconn"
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

// FailedJobs returns all jobs in some states, oldest first, except those that were redriven already.
// Callers list them before the first retry, so that a job that fails again is not retried again.
func (c Client) FailedJobs(stream, group string, states ...string) (jobs []FailedJob, _ error) {
	for _, state := range states {
		for cursor, more := "", true; more; {
			page, next, err := c.Jobs(stream, group, state, cursor, retryBatch)
			if err != nil {
				return nil, err
			}
			for _, j := range page {
				id, ok := streams.ParseID([]byte(j.ID), 0)
				if ok && j.RedrivenAs == "" {
					jobs = append(jobs, FailedJob{id, j.DeadID})
				}
			}
			cursor, more = next, next != ""
		}
	}
	return SortOldestFirst(jobs), nil
}

// Retry retries parked and retrying jobs now, and reports for each whether it was in one of those states.
func (c Client) Retry(stream, group string, ids ...string) ([]bool, error) {
	return c.once(append([]any{"XQ.RETRY", stream, group}, redisconn.Args(ids)...)...).BoolSlice()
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
