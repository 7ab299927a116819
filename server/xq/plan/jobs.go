package plan

import (
	"maps"
	"slices"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/xq"
	"github.com/millrace-io/millrace/streams"
)

// A cancellation follows its jobs: if one was added from its schedule or redriven, XQ.ABORT gets its current ID.

// CancelJobs plans to cancel jobs for all groups. refs are their IDs, or the names of their schedules.
func (c Planner) CancelJobs(stream string, refs []string) Plan {
	refs = slices.Compact(slices.Sorted(slices.Values(refs)))
	ids := slices.DeleteFunc(slices.Clone(refs), func(ref string) bool { return !xqreply.IsFullID(ref) })
	p := c.cancellation(stream, slices.DeleteFunc(slices.Clone(refs), xqreply.IsFullID), ids)
	p.run = func() (Result, error) {
		left, err := c.Client.CancelJobs(stream, refs...)
		return Result{Entries: len(refs) - len(left), Left: left}, err
	}
	return p
}

// CancelMatches plans to cancel the jobs that pass a filter: those in a state other than scheduled, or
// if state is empty, all unfinished ones except recurring schedules.
func (c Planner) CancelMatches(q xq.Queue, state string, only *filter.Filter) (_ Plan, err error) {
	jobs, last := xq.Cancellation{Queue: q}, c.limit(streams.MaxID)
	if state == "" {
		jobs, err = c.Client.PlanCancellation(q, only)
	} else {
		err = c.Client.EachJob(q, state, only, func(j xq.FullJob) bool {
			jobs.IDs = append(jobs.IDs, j.ID)
			return true
		})
	}
	jobs.IDs = slices.DeleteFunc(jobs.IDs, func(id string) bool { return last.Less(parseID(id)) })
	p := c.cancellation(q.Stream, slices.Concat(jobs.Waiting, slices.Sorted(maps.Keys(jobs.Schedules))), jobs.IDs)
	p.run = func() (Result, error) {
		n, err := c.Client.CancelPlanned(jobs)
		return Result{Entries: n}, err
	}
	return p, err
}

func (c Planner) cancellation(stream string, names, ids []string) Plan {
	p := Plan{Commands: slices.Concat(inBatches(names, "XQ.CANCEL", stream), inBatches(ids, "XQ.ABORT", stream))}
	c.selects(&p, ids)
	n := len(names) + len(ids)
	p.Entries, p.Grown = Count{N: n}, c.exceeds(n)
	if n > 0 {
		p.affect("cancels " + p.Entries.Of("job", "jobs") + " for all groups")
		p.warn(c.canceledToo(stream, slices.Concat(names, ids)))
	}
	return p
}

// CancelSchedule plans to cancel a scheduled entry. The jobs that it has already added stay.
func (c Planner) CancelSchedule(stream, name string) Plan {
	p := c.sending([]string{"XQ.CANCEL", stream, name})
	p.Entries = Count{N: 1}
	p.affect("cancels the scheduled entry")
	p.warn(c.canceledToo(stream, []string{name}))
	return p
}

// namedDependents is the number of dependents that a warning names.
const namedDependents = 5

// canceledToo returns the warning about the jobs that wait for canceled ones, or "" if there are none.
func (c Planner) canceledToo(stream string, refs []string) string {
	names, err := c.Client.Dependents(stream, refs)
	if err != nil { // the user may lack a permission
		return "also cancels any dependent jobs without ALWAYS"
	}
	if len(names) == 0 {
		return ""
	}
	var shown []string
	for _, name := range names[:min(len(names), namedDependents)] {
		shown = append(shown, display.Text(name).Short())
	}
	if more := len(names) - len(shown); more > 0 {
		shown = append(shown, display.Number(int64(more))+" more")
	}
	return "also cancels " + display.Count(len(names), "dependent job", "dependent jobs") + " (" + display.And(shown) + ")"
}
