package admin

import (
	"cmp"
	"context"
	"maps"
	"strconv"

	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/xq"
)

// JobList is the number of jobs in each state, and the first jobs of one state.
type JobList struct {
	Counts    map[string]int64 `json:"counts"`
	State     string           `json:"state"` // empty if only the counts were requested
	Jobs      []Job            `json:"jobs"`
	Truncated bool             `json:"truncated"`
	// History is false if the group does not record finished jobs, so that Counts lacks them.
	// It is nil if the user may not read the group's settings.
	History *bool `json:"history"`

	mayHaveDeadLetters, filtered bool
}

const deadLettersHint = "To list the dead letters, use millrace dlq list.\n"

func (l JobList) String() string {
	switch {
	case l.State == "":
		return l.formatCounts()
	case l.State == xqreply.JobDead && l.mayHaveDeadLetters && len(l.Jobs) == 0 && !l.filtered:
		return cmp.Or(l.whyNoRecords(), "No dead jobs are recorded.\n") + deadLettersHint
	case len(l.Jobs) > 0:
		return l.formatJobs()
	case needsRecord(l.State) && l.whyNoRecords() != "":
		return l.whyNoRecords()
	}
	if l.filtered {
		return "No " + l.State + " jobs match the filter.\n"
	}
	return "No jobs are " + l.State + ".\n"
}

// needsRecord reports whether the jobs in a state are known only from the history.
func needsRecord(state string) bool {
	return state == xqreply.JobDone || state == xqreply.JobDead || state == xqreply.JobCancelled
}

// whyNoRecords returns "" if the group is known to record its finished jobs.
func (l JobList) whyNoRecords() string {
	records := l.Counts[xqreply.JobDone] + l.Counts[xqreply.JobDead] + l.Counts[xqreply.JobCancelled]
	switch {
	case records > 0:
		return ""
	case l.History == nil:
		return "No finished jobs are recorded. A group records them only if it has --history.\n"
	case !*l.History:
		return "Finished jobs are not recorded. To record them, use millrace group set --history.\n"
	}
	return ""
}

func (l JobList) formatCounts() string {
	t, notes := newTable("STATE", "JOBS"), l.whyNoRecords()
	for _, state := range xqreply.ListedStates() {
		count := strconv.FormatInt(l.Counts[state], 10)
		if needsRecord(state) && notes != "" {
			count = "-"
		}
		t.add(state, count)
	}
	if l.mayHaveDeadLetters && l.Counts[xqreply.JobDead] == 0 {
		notes += deadLettersHint
	}
	if l.filtered {
		notes += "A finished job whose entry and dead letter are gone matches only by its type.\n"
	}
	if notes != "" {
		notes = "\n" + notes
	}
	return t.String() + notes
}

func (l JobList) formatJobs() string {
	t := newTable("JOB", "TYPE", "DATA", "DUE OR FINISHED", "ATTEMPTS", "CONSUMER", "PROGRESS", "ERROR")
	for _, j := range l.Jobs {
		progress := ""
		if j.Progress != nil {
			progress = shortCell(*j.Progress)
		}
		t.add(cmp.Or(j.ID, j.Name.String()), shortCell(j.Type), shortCell(j.Data), j.timeCell(cmp.Or(j.FinishedMs, j.DueMs)), formatOptional(j.Attempts), j.Consumer.String(), progress, shortError(j.Error))
	}
	return t.String() + more(l.Truncated)
}

// ListJobs counts the jobs of a work queue, and lists up to limit in a state, unless that is empty.
// With a filter, it counts and lists the jobs that pass it.
func (a *Admin) ListJobs(ctx context.Context, stream, group, state string, only *filter.Filter, limit int) (l JobList, err error) {
	group, err = a.chooseQueue(ctx, stream, group)
	if err != nil {
		return l, err
	}
	l = JobList{State: state, Jobs: []Job{}, filtered: only != nil}
	l.Counts, err = a.XQ(ctx).JobCounts(stream, group)
	if err != nil {
		return l, err
	}
	finished, err := a.XQ(ctx).FinishedJobs(stream, group)
	l.History, l.mayHaveDeadLetters = finished.History, finished.History == nil || finished.Dead > 0
	if l.History != nil && !*l.History { // below level 9, the server reports zeros
		maps.DeleteFunc(l.Counts, func(state string, _ int64) bool { return needsRecord(state) })
	}
	if err != nil || (state == "" && only == nil) {
		return l, err
	}
	q := a.queue(ctx, stream, group)
	if state != "" && only != nil {
		clear(l.Counts) // counting the matches in other states would read all their entries
	}
	for _, each := range xqreply.ListedStates() {
		if _, counted := l.Counts[each]; each == state || (state == "" && counted) {
			if err := l.add(a.XQ(ctx), q, each, only, limit); err != nil {
				return l, err
			}
		}
	}
	return l, nil
}

// add lists the jobs of a state if that is l.State, and with a filter counts them.
func (l *JobList) add(c xq.Client, q xq.Queue, state string, only *filter.Filter, limit int) error {
	if l.filtered {
		l.Counts[state] = 0
	}
	return c.EachJob(q, state, only, func(j xq.FullJob) bool {
		if l.filtered {
			l.Counts[state]++
		}
		if state == l.State {
			if l.Truncated = len(l.Jobs) == limit; !l.Truncated {
				l.Jobs = append(l.Jobs, fullJobOf(q.Group, j))
			}
		}
		return l.filtered || !l.Truncated
	})
}
