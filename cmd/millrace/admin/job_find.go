package admin

import (
	"cmp"
	"context"
	"encoding/json"

	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/jsonbytes"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/xq"
	"github.com/millrace-io/millrace/streams"
)

// JobSearch selects jobs by their fields and times.
type JobSearch struct {
	client.Range
	Group  string // empty for the only work queue
	Filter *filter.Filter
	Limit  int
}

// FoundJob is a job with its fields.
type FoundJob struct {
	Job
	Fields json.RawMessage `json:"fields"`
}

// FoundJobs lists entries, then dead letters, then schedules, each with the oldest first, and then
// the jobs that wait for others.
type FoundJobs struct {
	Jobs      []FoundJob `json:"jobs"`
	Truncated bool       `json:"truncated"`
}

func (l FoundJobs) String() string {
	if len(l.Jobs) == 0 {
		return "No jobs found. To find finished jobs whose entries are deleted, use millrace job list --filter type=NAME.\n"
	}
	t := newTable("JOB", "ADDED OR DUE", "STATE", "ATTEMPTS", "FIELDS", "ERROR")
	for _, j := range l.Jobs {
		id, _ := streams.ParseID([]byte(j.ID), 0)
		at := j.timeCell(cmp.Or(int64(id.Ms), j.DueMs))
		t.add(cmp.Or(j.ID, j.Name.String()), at, j.State, formatOptional(j.Attempts), shortFields(j.Fields), shortError(j.Error))
	}
	return t.String() + more(l.Truncated)
}

// jobFinder is one search.
type jobFinder struct {
	*Admin
	JobSearch
	found FoundJobs
	index map[string]int // into found.Jobs, by ID
}

// FindJobs searches a work queue. Records have no fields, so it finds no job whose entry was deleted,
// except as a dead letter.
func (a *Admin) FindJobs(ctx context.Context, s JobSearch) (FoundJobs, error) {
	// Without a work queue, the search fails even if nothing matches.
	probe := JobRef{Stream: s.Stream, Group: s.Group, Job: "0-0"}
	if _, err := a.readJob(ctx, &probe); err != nil {
		return FoundJobs{}, err
	}
	s.Group = probe.Group
	f := jobFinder{a, s, FoundJobs{Jobs: []FoundJob{}}, map[string]int{}}
	for _, search := range []func(context.Context) error{f.searchEntries, f.searchDeadLetters, f.searchSchedules, f.searchWaiting} {
		if err := search(ctx); err != nil {
			return FoundJobs{}, err
		}
	}
	for i := range f.found.Jobs {
		j := &f.found.Jobs[i]
		j.Contents = contentsOf(decodeFields(j.Fields))
	}
	return f.found, nil
}

// admit reports whether a further match is within the limit, and records if it is not.
func (f *jobFinder) admit() bool {
	f.found.Truncated = len(f.found.Jobs) == f.Limit
	return !f.found.Truncated
}

// add lists a job once, with its current state.
func (f *jobFinder) add(ctx context.Context, id string, fields json.RawMessage) error {
	if _, listed := f.index[id]; listed || !f.admit() {
		return nil
	}
	j, err := f.XQ(ctx).Job(f.Stream, f.Group, id)
	f.index[id] = len(f.found.Jobs)
	f.found.Jobs = append(f.found.Jobs, FoundJob{Job: jobOf(f.Group, j), Fields: fields})
	return err
}

func (f *jobFinder) searchEntries(ctx context.Context) error {
	for e, err := range f.Search(ctx, f.Range, f.Filter) {
		if err == nil {
			err = f.add(ctx, e.ID.String(), jsonbytes.AppendFields(nil, e.Fields))
		}
		if err != nil || f.found.Truncated {
			return err
		}
	}
	return nil
}

// searchDeadLetters continues beyond the limit, because a dead letter may explain a listed job.
func (f *jobFinder) searchDeadLetters(ctx context.Context) error {
	g, err := f.planner(ctx).DescribeQueue(f.Stream, f.Group)
	if err != nil {
		return err
	}
	of := origin{queueopts.DeadLetterName(f.Stream), f.Stream, f.Group} // the setting may have been removed
	values, hasDLQ := queueopts.Get(g.Settings, "DEADLETTER")
	if hasDLQ {
		of.dlq = string(values[1])
	}
	for e, err := range f.Search(ctx, client.Range{Stream: of.dlq, From: f.From, To: streams.MaxID}, f.Filter) {
		if !hasDLQ && errcode.Is(err, errcode.NoPerm, errcode.WrongType) {
			return nil
		}
		if err != nil {
			return redisconn.ExplainDeadLetterKey(err, f.Stream, of.dlq, "read")
		}
		if d, ok := deadLetterOf(e); ok && of.includes(d) {
			if err := f.addDeadLetter(ctx, d); err != nil {
				return err
			}
		}
	}
	return nil
}

// addDeadLetter lists the job of a dead letter, as dead unless the group knows its state.
func (f *jobFinder) addDeadLetter(ctx context.Context, d DeadLetter) error {
	id, ok := streams.ParseID([]byte(d.JobID), 0)
	if !ok || f.To.Less(id) {
		return nil
	}
	err := f.add(ctx, id.String(), d.Fields)
	if i, listed := f.index[id.String()]; listed && f.found.Jobs[i].State == xqreply.JobUnknown {
		f.found.Jobs[i].Job = Job{
			ID: id.String(), Group: d.Group, State: xqreply.JobDead, Attempts: d.knownAttempts(),
			FinishedMs: d.TimeMs, Error: cmp.Or(d.Error, d.Reason), DeadID: d.ID, Failed: d.Failed,
		}
	}
	return err
}

func (f *jobFinder) searchSchedules(ctx context.Context) error {
	return f.eachScheduled(ctx, f.Stream, func(s xq.Scheduled) bool {
		due, fields := uint64(s.DueMs), scheduledFields(s)
		if f.From.Ms <= due && due <= f.To.Ms && f.Filter.Matches(fields) && f.admit() {
			j := Job{Name: display.Text(s.Name), Group: display.Text(f.Group), State: xqreply.JobScheduled, Attempts: new(int64), DueMs: s.DueMs, Failed: []Attempt{}}
			f.found.Jobs = append(f.found.Jobs, FoundJob{j, jsonbytes.AppendFields(nil, fields)})
		}
		return !f.found.Truncated && due <= f.To.Ms
	})
}

// searchWaiting finds the jobs that wait for others. They have no time yet, so an upper bound excludes them.
func (f *jobFinder) searchWaiting(ctx context.Context) error {
	if f.found.Truncated || f.To != streams.MaxID {
		return nil
	}
	err := f.XQ(ctx).EachWaiting(xq.Queue{Stream: f.Stream, Group: f.Group}, f.Filter, func(j xq.FullJob) bool {
		if f.admit() {
			f.found.Jobs = append(f.found.Jobs, FoundJob{jobOf(f.Group, j.Job), jsonbytes.AppendFields(nil, j.Fields)})
		}
		return !f.found.Truncated
	})
	if errcode.Is(err, errcode.NoPerm) { // the rest of the search does not need XQ.JOBS
		return nil
	}
	return err
}
