package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/errtext"
	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/xq"
	"github.com/millrace-io/millrace/server/xq/plan"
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
	Name          display.Text  `json:"name"`            // of its schedule or step
	Workflow      display.Text  `json:"workflow"`        // empty unless the job is a step
	Contents
}

func jobOf(group string, j xqreply.Job) Job {
	return Job{
		ID: j.ID, Name: display.Text(j.Name), Workflow: display.Text(j.Workflow),
		Group: display.Text(group), State: j.State, Attempts: j.Attempts, Consumer: display.Text(j.Consumer),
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
		result = "(dropped: it was too large, or the history reached --history-bytes)"
	}
	t := table{
		{"id", j.ID}, {"name", j.Name.String()}, {"workflow", j.Workflow.String()},
		{"type", j.Type.String()}, {"data", j.Data.String()},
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
	return t.withoutEmptyValues().String() + dependencies
}

// JobRef selects a job.
type JobRef struct {
	Stream string
	Group  string // empty for the only work queue
	Job    string // the ID of a job or its dead letter, or with ByName the name of a schedule or step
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
	if errors.Is(err, errNoQueue) {
		err = withHint(err, a.WorkflowHint(ctx, "show", r.Stream, r.Job))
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
	return a.findJob(ctx, r.Stream, r.Group, r.Job)
}

// ShowJob returns the current state of a job.
func (a *Admin) ShowJob(ctx context.Context, r JobRef) (Job, error) {
	j, err := a.readJob(ctx, &r)
	if err != nil || (j.ID == "" && j.State != xqreply.JobScheduled) {
		return jobOf(r.Group, j), err
	}
	if j.ID == "" { // below feature level 10, the reply lacks the name
		j.Name = r.Job
	}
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

// CancelJobs cancels the unfinished ones among some jobs, given by their IDs, their names or the IDs of
// their dead letters. It returns an error if there are others.
func (a *Admin) CancelJobs(ctx context.Context, stream string, refs []string) (Done, error) {
	r, notes, err := a.cancelNamed(ctx, stream, refs)
	if err == nil {
		r, notes, err = a.cancelByLetters(ctx, stream, r, notes)
	}

	count, others := display.Count(r.Entries, "job", "jobs"), r.Left
	switch {
	case err != nil && r.Entries == 0:
		return Done{}, err
	case err != nil:
		return Done{}, fmt.Errorf("canceled %s, but not %s: %w", count, strings.Join(others, ", "), err)
	case len(others) > 0:
		err = fmt.Errorf("canceled %s; already finished, or in no work queue of stream %q: %s", count, stream, strings.Join(others, ", "))
		return Done{}, withHint(err, a.WorkflowHint(ctx, "cancel", stream, others...))
	}
	return done(r.Entries, "Canceled %s.%s", count, notes), nil
}

// cancelNamed cancels jobs without a confirmation, because the user has named them. notes are
// sentences with a leading space.
func (a *Admin) cancelNamed(ctx context.Context, stream string, refs []string) (_ plan.Result, notes string, _ error) {
	p := a.planner(ctx).CancelJobs(stream, refs)
	r, err := p.Run()
	if err != nil {
		return r, "", err
	}
	return r, dependentsNote(p) + a.deadNote(ctx, p, stream, refs), nil
}

// cancelByLetters continues after cancelNamed, with the remaining references that are dead letters.
func (a *Admin) cancelByLetters(ctx context.Context, stream string, first plan.Result, notes string) (plan.Result, string, error) {
	jobs, others := a.jobsOfLetters(ctx, stream, first.Left)
	if len(jobs) == 0 {
		return first, notes, nil
	}

	r, moreNotes, err := a.cancelNamed(ctx, stream, jobs)
	r.Entries += first.Entries
	r.Left = append(others, r.Left...)
	return r, notes + moreNotes, err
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
