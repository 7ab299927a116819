package xq

import (
	"slices"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/internal/xqreply"
)

// This file has the operations on jobs that wait for other jobs.

// DescribeWaits returns a phrase for a list, such as "waits for 2 jobs" or "blocked by mail-7".
func DescribeWaits(w *xqreply.Waits) string {
	switch {
	case w.BlockedBy != nil:
		return "blocked by " + display.Text(*w.BlockedBy).Short()
	case w.Remaining == 0:
		return "ready"
	}
	return "waits for " + display.Count(int(w.Remaining), "job", "jobs")
}

// EachWaiting is like EachJob for the jobs that wait for others.
func (c Client) EachWaiting(q Queue, only *filter.Filter, fn func(FullJob) bool) error {
	return c.eachPage(q, xqreply.JobScheduled, retryBatch, func(page []xqreply.Job) (bool, error) {
		jobs, err := c.Matching(q, slices.DeleteFunc(page, func(j xqreply.Job) bool { return j.Waits == nil }), only)
		return !slices.ContainsFunc(jobs, func(j FullJob) bool { return !fn(j) }), err
	})
}

// RunBlocked releases a job without its failed dependencies, and reports whether it was still blocked.
// j is the job's state, whose group can differ from the one that was asked.
func (c Client) RunBlocked(stream, name string, j xqreply.Job) (bool, error) {
	if !j.Blocked() {
		return false, nil
	}
	released, err := c.Change("XQ.RETRY", stream, j.Waits.Group, "NAME", name).BoolSlice()
	return slices.Contains(released, true), err
}

// namesWhere returns the names whose job passes a test, apart from any group. It omits those that
// it cannot look up, for example without permission.
func (c Client) namesWhere(stream string, names []string, test func(xqreply.Job) bool) (passed []string) {
	for batch := range slices.Chunk(names, fieldsBatch) {
		var commands [][]any
		for _, name := range batch {
			commands = append(commands, []any{"XQ.JOB", stream, "", "NAME", name, "ORNEW"})
		}
		for i, reply := range c.ReadAll(commands) {
			if j, err := xqreply.JobOf(reply); err == nil && test(j) {
				passed = append(passed, batch[i])
			}
		}
	}
	return passed
}

// cancelWaiting cancels jobs that wait for others, and returns their names, also with an error. Callers
// run it before they cancel any dependency, which would release the jobs with ALWAYS and cancel the rest.
func (c Client) cancelWaiting(stream string, names []string) (canceled []string, _ error) {
	for batch := range slices.Chunk(names, retryBatch) {
		removed, err := c.Change(append([]any{"XQ.CANCEL", stream}, redisconn.Args(batch)...)...).Int()
		if err != nil {
			return canceled, err
		}
		if removed < len(batch) { // the others were released, or canceled with an earlier batch
			batch = c.namesWhere(stream, batch, func(j xqreply.Job) bool { return j.State == xqreply.JobCancelled })
		}
		canceled = append(canceled, batch...)
	}
	return canceled, nil
}

// without returns a copy of names that lacks some.
func without(names, some []string) []string {
	some = slices.Sorted(slices.Values(some))
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		_, found := slices.BinarySearch(some, name)
		return found
	})
}
