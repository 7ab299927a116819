package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/errtext"
	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/xq"
)

// Job is the state of a job. A field that does not apply has its zero value.
type Job struct {
	ID            string        `json:"id"`
	Group         display.Text  `json:"group"`
	State         string        `json:"state"`
	Attempts      *int64        `json:"attempts"`
	Consumer      display.Text  `json:"consumer"`
	DueMs         int64         `json:"due_ms"`
	StartedMs     int64         `json:"started_ms"` // of the last attempt
	FinishedMs    int64         `json:"finished_ms"`
	Error         display.Text  `json:"error"`
	Progress      *display.Text `json:"progress"`
	Result        *display.Text `json:"result"`
	ResultDropped bool          `json:"result_dropped"`
	DeadID        string        `json:"dead_id"`
	RedrivenAs    string        `json:"redriven_as"`
	Failed        []Attempt     `json:"failed_attempts"` // the latest five, oldest first
	Waits         *Waits        `json:"waits"`           // nil unless the job waits for others
	Contents
}

func jobOf(group string, j xqreply.Job) Job {
	return Job{
		ID: j.ID, Group: display.Text(group), State: j.State, Attempts: j.Attempts, Consumer: display.Text(j.Consumer),
		DueMs: j.Due, StartedMs: j.Started, FinishedMs: j.Finished, Error: display.Text(j.Error),
		Progress: (*display.Text)(j.Progress), Result: (*display.Text)(j.Result), ResultDropped: j.ResultDropped,
		DeadID: j.DeadID, RedrivenAs: j.RedrivenAs, Failed: attemptsOf(j.Failed), Waits: waitsOf(j.Waits),
		Contents: Contents{Type: display.Text(j.Type)},
	}
}

func fullJobOf(group string, full xq.FullJob) Job {
	j := jobOf(group, full.Job)
	j.Contents = contentsOf(full.KnownFields())
	return j
}

func (j Job) String() string {
	result := formatOptional(j.Result)
	if j.ResultDropped {
		result = "(dropped: the worker could not store it)"
	}
	t := table{
		{"id", j.ID}, {"type", j.Type.String()}, {"data", j.Data.String()},
		{"group", j.Group.String()}, {"state", j.State}, {"attempts", formatOptional(j.Attempts)},
		{"consumer", j.Consumer.String()}, {"due", formatTime(j.DueMs)},
		{"started", formatTime(j.StartedMs)}, {"finished", formatTime(j.FinishedMs)},
		{"progress", formatOptional(j.Progress)}, {"result", result},
		{"dead letter", j.DeadID}, {"redriven as", j.RedrivenAs},
	}
	dependencies := ""
	if j.Waits != nil {
		t, dependencies = append(t, j.Waits.rows()...), j.Waits.dependencies()
	}
	for _, a := range j.Failed {
		t = append(t, []string{"failed", fmt.Sprintf("%s at %s: %s", formatTime(a.EndedMs), a.Consumer, display.Text(errtext.WithCauses(string(a.Error))))})
	}
	label := "error"
	for line := range strings.Lines(string(j.Error)) { // often a stack trace
		line = strings.TrimRight(line, "\r\n")
		if line != "" {
			t = append(t, []string{label, display.Text(strings.ReplaceAll(line, "\t", "    ")).String()})
			label = ""
		}
	}
	return slices.DeleteFunc(t, func(row []string) bool { return row[1] == "" }).String() + dependencies
}

// JobRef selects a job.
type JobRef struct {
	Stream string
	Group  string // empty for the only work queue
	Job    string // an ID, or with ByName the name of a schedule
	ByName bool
}

var errNoQueue = errors.New("has no work queue: that is a group with --ack-wait")

// chooseQueue returns group or, if that is empty, the only work queue of a stream.
func (a *Admin) chooseQueue(ctx context.Context, stream, group string) (string, error) {
	if group != "" {
		return group, nil
	}
	queues, err := a.XQ(ctx).WorkQueues(stream)
	switch {
	case errcode.Is(err, errcode.NoSuchKey):
		return "", xq.NoStream(stream)
	case errcode.Is(err, errcode.NoPerm):
		return "", fmt.Errorf("list the groups, because --group is not given: %w", err)
	case err != nil:
		return "", err
	case len(queues) == 0:
		return "", fmt.Errorf("stream %q %w", stream, errNoQueue)
	case len(queues) > 1:
		return "", fmt.Errorf("stream %q has several work queues, such as %q and %q: pass --group", stream, queues[0].Name, queues[1].Name)
	}
	return queues[0].Name, nil
}

// readJob returns the state of a job. It sets r.Group once the stream has a work queue.
func (a *Admin) readJob(ctx context.Context, r *JobRef) (_ xqreply.Job, err error) {
	r.Group, err = a.chooseQueue(ctx, r.Stream, r.Group)
	if errors.Is(err, errNoQueue) {
		if j, err := a.lookUpJob(ctx, r); err == nil {
			return j, nil
		}
		r.Group, err = a.chooseQueue(ctx, r.Stream, "") // the first worker may just have started
	}
	if err != nil {
		return xqreply.Job{}, err
	}
	return a.lookUpJob(ctx, r)
}

func (a *Admin) lookUpJob(ctx context.Context, r *JobRef) (xqreply.Job, error) {
	if r.ByName {
		return a.XQ(ctx).NamedJob(r.Stream, r.Group, r.Job)
	}
	return a.XQ(ctx).FindJob(r.Stream, r.Group, r.Job)
}

// ShowJob returns the current state of a job.
func (a *Admin) ShowJob(ctx context.Context, r JobRef) (Job, error) {
	j, err := a.readJob(ctx, &r)
	if err != nil || (j.ID == "" && j.State != xqreply.JobScheduled) {
		return jobOf(r.Group, j), err
	}
	j.Name = r.Job
	q := xq.Queue{Stream: r.Stream, Group: r.Group}
	if j.DeadID != "" {
		q = a.queue(ctx, r.Stream, r.Group)
	}
	full, err := a.XQ(ctx).WithFields(q, []xqreply.Job{j})
	if err != nil {
		return Job{}, err
	}
	return fullJobOf(r.Group, full[0]), nil
}

const (
	// jobBlock is how long one XQ.JOB blocks. The session takes a longer silence for an outage.
	jobBlock = 2 * time.Second
	// jobPoll is the interval at which a job is read while XQ.JOB cannot block on it.
	jobPoll = 250 * time.Millisecond
)

// AwaitJob returns the outcome of a job, or its state after a timeout other than 0. It follows a job
// that was redriven under a new ID, and returns a blocked job at once.
func (a *Admin) AwaitJob(ctx context.Context, r JobRef, timeout time.Duration) (Job, error) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(timeout, math.MaxInt64))
	defer cancel()
	deadline, _ := ctx.Deadline()
	j, err := a.readJob(ctx, &r)
	pollsName := false
	for err == nil && ctx.Err() == nil {
		scheduled := j.State == xqreply.JobScheduled
		switch {
		case j.Ongoing() && (!j.CanBlock() || (scheduled && pollsName)):
			syncx.Sleep(ctx, jobPoll)
			j, err = a.readJob(ctx, &r)
		case j.Ongoing() && scheduled:
			j, err = a.awaitScheduled(ctx, r, j, min(jobBlock, time.Until(deadline)))
			if errors.Is(err, xq.ErrMustPoll) {
				pollsName, err = true, nil
			}
		case j.Active(), j.RedrivenAs != "":
			j, err = a.XQ(ctx).AwaitJob(r.Stream, r.Group, cmp.Or(j.RedrivenAs, j.ID), "", min(jobBlock, time.Until(deadline)))
		default:
			return jobOf(r.Group, j), nil
		}
	}
	return jobOf(r.Group, j), err
}

// awaitScheduled blocks on the name of a scheduled job. With an error, it returns j.
func (a *Admin) awaitScheduled(ctx context.Context, r JobRef, j xqreply.Job, timeout time.Duration) (xqreply.Job, error) {
	since := j.Revision // to learn the ID, before the name of a recurring schedule moves on to its next job
	if j.Waits != nil {
		since = "" // each dependency that succeeds would cost a reply that lists them all
	}
	next, err := a.XQ(ctx).AwaitNamedJob(r.Stream, r.Group, r.Job, since, timeout)
	if errcode.Is(err, errcode.NoGroup, errcode.NotAQueue) { // a scheduled job outlasts its group
		next, err = a.lookUpJob(ctx, &r)
	}
	if err != nil {
		return j, err
	}
	return next, nil
}

// CancelJobs cancels the unfinished ones among some jobs, given by their IDs or the names of their
// schedules. It returns an error if there are others.
func (a *Admin) CancelJobs(ctx context.Context, stream string, refs []string) (Done, error) {
	p := a.planner(ctx).CancelJobs(stream, refs)
	r, err := p.Run() // naming the jobs confirms it
	count, others := display.Count(r.Entries, "job", "jobs"), r.Left
	switch {
	case err != nil && r.Entries == 0:
		return Done{}, err
	case err != nil:
		return Done{}, fmt.Errorf("canceled %s, but not %s: %w", count, strings.Join(others, ", "), err)
	case len(others) > 0:
		return Done{}, fmt.Errorf("canceled %s; already finished, or in no work queue of stream %q: %s", count, stream, strings.Join(others, ", "))
	}
	return done(r.Entries, "Canceled %s.%s%s", count, dependentsNote(p), a.deadNote(ctx, p, stream, refs)), nil
}

// CancelMatches cancels the unfinished jobs that pass a filter now, after a confirmation.
func (a *Admin) CancelMatches(ctx context.Context, stream, group string, only *filter.Filter) (Done, error) {
	group, err := a.chooseQueue(ctx, stream, group)
	if err != nil {
		return Done{}, err
	}
	p, err := a.planner(ctx).CancelMatches(xq.Queue{Stream: stream, Group: group}, "", only)
	if err == nil {
		err = a.approve(p)
	}
	if err != nil {
		return Done{}, err
	}
	r, err := p.Run()
	canceled := r.Entries
	count := display.Count(canceled, "job", "jobs")
	switch {
	case err != nil:
		return Done{}, fmt.Errorf("stopped after canceling %s: %w", count, err)
	case p.Entries.N == 0:
		return done(0, "Canceled 0 jobs."), nil
	case canceled < p.Entries.N:
		return done(canceled, "Canceled %s. Skipped %d that had finished or were replaced meanwhile.%s", count, p.Entries.N-canceled, dependentsNote(p)), nil
	}
	return done(canceled, "Canceled %s.%s", count, dependentsNote(p)), nil
}

// RetryJobs retries the parked, retrying and returned ones among some jobs, and runs the blocked ones
// without their failed dependencies. It returns an error if there are others.
func (a *Admin) RetryJobs(ctx context.Context, stream, group string, refs []string) (Done, error) {
	group, noQueue := a.chooseQueue(ctx, stream, group)
	if noQueue != nil && !errors.Is(noQueue, errNoQueue) {
		return Done{}, noQueue
	}
	refs = slices.Compact(slices.Sorted(slices.Values(refs)))
	var added, ids, waiting []string
	jobs := map[string]xqreply.Job{}
	for _, ref := range refs {
		j, err := a.XQ(ctx).FindJob(stream, group, ref)
		switch {
		case j.Waits != nil: // it needs no work queue, because deleting the group blocks jobs too
			waiting, jobs[ref] = append(waiting, ref), j
		case noQueue != nil || err != nil:
			return Done{}, cmp.Or(noQueue, err)
		default:
			added, ids = append(added, ref), append(ids, cmp.Or(j.ID, "0-0"))
		}
	}
	var r retries
	if len(ids) > 0 { // first, so that a job that they unblock waits for them
		retried, err := a.XQ(ctx).Retry(stream, group, ids...)
		if err != nil {
			return Done{}, err
		}
		for i, ok := range retried {
			if ok {
				r.count++
			} else {
				r.others = append(r.others, added[i])
			}
		}
	}
	for _, name := range waiting {
		switch released, err := a.XQ(ctx).RunBlocked(stream, name, jobs[name]); {
		case err != nil:
			return Done{}, fmt.Errorf("stopped after retrying %s: %w", display.Count(r.count, "job", "jobs"), err)
		case released:
			r.count++
			r.forced = append(r.forced, name)
		default:
			r.unblocked = append(r.unblocked, name)
		}
	}
	return r.result()
}

// retries is the outcome of RetryJobs.
type retries struct {
	count     int
	forced    []string // blocked jobs that run anyway; count includes them
	unblocked []string // jobs that wait for others, and are not blocked
	others    []string
}

func (r retries) result() (Done, error) {
	parts := []string{display.Count(r.count, "job", "jobs")}
	if r.forced != nil {
		runs := display.Plural(len(r.forced), " runs without its", " run without their")
		parts = append(parts, strings.Join(r.forced, ", ")+runs+" failed or unfinished dependencies")
	}
	if r.unblocked != nil {
		parts = append(parts, "not blocked, and still waiting for dependencies: "+strings.Join(r.unblocked, ", "))
	}
	if r.others != nil {
		parts = append(parts, "neither parked nor retrying, or replaced by a later entry: "+strings.Join(r.others, ", "),
			"for dead jobs, use millrace dlq redrive")
	}
	if r.unblocked != nil || r.others != nil {
		return Done{}, errors.New("retried " + strings.Join(parts, "; "))
	}
	return done(r.count, "Retried %s.", strings.Join(parts, "; ")), nil
}

// RetryAllJobs retries the jobs that are parked, retrying or returned now and pass a filter, oldest first.
func (a *Admin) RetryAllJobs(ctx context.Context, stream, group string, only *filter.Filter) (Done, error) {
	group, err := a.chooseQueue(ctx, stream, group)
	if err != nil {
		return Done{}, err
	}
	// In this order, the listing also finds a job that is parked meanwhile.
	jobs, err := a.XQ(ctx).FailedJobs(xq.Queue{Stream: stream, Group: group}, only, xqreply.JobWaiting, xqreply.JobRetrying, xqreply.JobParked)
	if err != nil {
		return Done{}, err
	}
	retried, err := a.XQ(ctx).RetryInOrder(stream, group, jobs)
	count := display.Count(retried, "job", "jobs")
	switch {
	case err != nil:
		return Done{}, fmt.Errorf("stopped after retrying %s: %w", count, err)
	case len(jobs) == 0:
		return done(0, "Retried 0 jobs. For dead jobs, use millrace dlq redrive."), nil
	case retried < len(jobs):
		skipped := display.Count(len(jobs)-retried, "job that is", "jobs that are")
		return done(retried, "Retried %s. Skipped %s no longer parked or retrying, or replaced by a later entry.", count, skipped), nil
	}
	return done(retried, "Retried %s.", count), nil
}
