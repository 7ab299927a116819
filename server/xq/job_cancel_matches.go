package xq

import (
	"slices"

	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/internal/xqreply"
)

// Cancellation is the unfinished jobs that passed a filter when it was planned.
type Cancellation struct {
	Queue
	IDs       []string
	Schedules map[string]int64 // the due times of one-off schedules, by name
	Waiting   []string         // the names of jobs that wait for others

	only *filter.Filter
}

// Len returns the number of jobs.
func (p *Cancellation) Len() int { return len(p.IDs) + len(p.Schedules) + len(p.Waiting) }

// PlanCancellation lists the unfinished jobs that pass a filter. It omits recurring schedules.
func (c Client) PlanCancellation(q Queue, only *filter.Filter) (p Cancellation, err error) {
	p = Cancellation{Queue: q, only: only}
	if p.Schedules, p.Waiting, err = c.oneOffJobs(q, only); err != nil {
		return p, err
	}
	p.IDs, err = c.UnfinishedJobs(q, only)
	return p, err
}

// UnfinishedJobs returns the IDs of the unfinished jobs in the stream that pass a filter.
func (c Client) UnfinishedJobs(q Queue, only *filter.Filter) (ids []string, _ error) {
	// In this order, the listing also finds a job that is delivered, fails or is retried meanwhile.
	for _, state := range []string{xqreply.JobWaiting, xqreply.JobRunning, xqreply.JobRetrying, xqreply.JobRunning, xqreply.JobParked} {
		err := c.EachJob(q, state, only, func(j FullJob) bool {
			ids = append(ids, j.ID)
			return true
		})
		if err != nil {
			return nil, err
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids), nil
}

// oneOffJobs returns the due times of one-off schedules, and the names of the jobs that wait for others.
// Those with ALWAYS come first, because canceling another job can release them.
func (c Client) oneOffJobs(q Queue, only *filter.Filter) (due map[string]int64, waiting []string, err error) {
	due = map[string]int64{}
	var always []string
	err = c.EachJob(q, xqreply.JobScheduled, only, func(j FullJob) bool {
		switch {
		case j.Waits != nil && j.Waits.Always:
			always = append(always, j.Name)
		case j.Waits != nil:
			waiting = append(waiting, j.Name)
		case !j.Recurs:
			due[j.Name] = j.Due
		}
		return true
	})
	return due, append(always, waiting...), err
}

// CancelPlanned cancels the jobs of a plan that are still unfinished, and returns their number, also with an error.
func (c Client) CancelPlanned(p Cancellation) (canceled int, err error) {
	if len(p.Schedules)+len(p.Waiting) > 0 {
		canceled, err = c.cancelSchedules(&p)
	}
	// Newest first: canceling a job releases the next one with its ORDERBY value, which could then run.
	slices.SortFunc(p.IDs, func(a, b string) int { return idOf(xqreply.Job{ID: b}).Compare(idOf(xqreply.Job{ID: a})) })
	for batch := range slices.Chunk(p.IDs, retryBatch) {
		if err != nil {
			break
		}
		var aborted []string
		aborted, err = c.abort(p.Stream, batch)
		canceled += len(aborted)
	}
	return canceled, err
}

// cancelSchedules skips the schedules that were replaced since the plan. It adds the jobs of those that have become due to p.IDs.
func (c Client) cancelSchedules(p *Cancellation) (canceled int, _ error) {
	current, waiting, err := c.oneOffJobs(p.Queue, p.only)
	if err != nil {
		return 0, err
	}
	unplanned := without(waiting, p.Waiting)
	names, err := c.cancelWaiting(p.Stream, without(waiting, unplanned))
	canceled = len(names)
	if err != nil {
		return canceled, err
	}
	for _, name := range without(p.Waiting, names) {
		if err := c.planAdded(p, name, 0); err != nil {
			return canceled, err
		}
	}
	for name, due := range p.Schedules {
		now, listed := current[name]
		if listed && now != due {
			continue
		}
		if listed {
			removed, err := c.Cancel(p.Stream, name)
			if err != nil {
				return canceled, err
			}
			if removed > 0 {
				canceled++
				continue
			}
		}
		if err := c.planAdded(p, name, due); err != nil {
			return canceled, err
		}
	}
	return canceled, nil
}

// planAdded adds to p.IDs the job that was added under a name since the plan, if there is one.
func (c Client) planAdded(p *Cancellation, name string, due int64) error {
	j, err := c.NamedJob(p.Stream, p.Group, name)
	if err != nil || j.ID == "" || idOf(j).Ms < uint64(max(due, 0)) { // an earlier job is from another schedule
		return err
	}
	added, err := c.Matching(p.Queue, []xqreply.Job{j}, p.only)
	if len(added) > 0 {
		p.IDs = append(p.IDs, j.ID)
	}
	return err
}
