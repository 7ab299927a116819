package admin

import (
	"cmp"
	"context"
	"strconv"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/xqreply"
)

// ListedJob is a job, or a schedule with its name.
type ListedJob struct {
	Job
	Name display.Text `json:"name"`
}

// JobList is the number of jobs in each state, and the first jobs of one state.
type JobList struct {
	Counts    map[string]int64 `json:"counts"`
	State     string           `json:"state"` // empty if only the counts were requested
	Jobs      []ListedJob      `json:"jobs"`
	Truncated bool             `json:"truncated"`
}

func (l JobList) String() string {
	if l.State == "" {
		t := newTable("STATE", "JOBS")
		for _, state := range xqreply.ListedStates() {
			t.add(state, strconv.FormatInt(l.Counts[state], 10))
		}
		return t.String()
	}
	if len(l.Jobs) == 0 {
		return "No jobs are " + l.State + ".\n"
	}
	t := newTable("JOB", "DUE OR FINISHED", "ATTEMPTS", "CONSUMER", "PROGRESS", "ERROR")
	for _, j := range l.Jobs {
		progress := ""
		if j.Progress != nil {
			progress = shortCell(*j.Progress)
		}
		t.add(cmp.Or(j.ID, j.Name.String()), formatTime(cmp.Or(j.FinishedMs, j.DueMs)), formatOptional(j.Attempts), j.Consumer.String(), progress, shortError(j.Error))
	}
	return t.String() + more(l.Truncated)
}

// ListJobs counts the jobs of a work queue, and lists up to limit in a state, unless that is empty.
func (a *Admin) ListJobs(ctx context.Context, stream, group, state string, limit int) (l JobList, err error) {
	group, err = a.chooseQueue(ctx, stream, group)
	if err != nil {
		return l, err
	}
	l = JobList{State: state, Jobs: []ListedJob{}}
	l.Counts, err = a.XQ(ctx).JobCounts(stream, group)
	for cursor := ""; err == nil && state != "" && !l.Truncated; {
		var page []xqreply.Job
		page, cursor, err = a.XQ(ctx).Jobs(stream, group, state, cursor, min(limit-len(l.Jobs), pageOfJobs)+1)
		for _, j := range page {
			l.Truncated = len(l.Jobs) == limit
			if !l.Truncated {
				l.Jobs = append(l.Jobs, ListedJob{jobOf(group, j), display.Text(j.Name)})
			}
		}
		if cursor == "" {
			break
		}
	}
	return l, err
}

const pageOfJobs = 500
