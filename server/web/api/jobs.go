package api

import (
	"context"
	"slices"
	"strings"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/xqreply"
)

// jobs implements the Jobs service. Follow is in jobs_follow.go.
type jobs struct {
	millracev1.UnimplementedJobsServer
	*API
}

func (j *jobs) Get(ctx context.Context, r *millracev1.JobRequest) (*millracev1.Job, error) {
	job, err := j.find(ctx, r)
	return visibleJob(ctx, job), err
}

// find looks up a job by its ID or name. A token for an ID does not permit a schedule that has the same text as its name.
func (j *jobs) find(ctx context.Context, r *millracev1.JobRequest) (xqreply.Job, error) {
	if grantOf(ctx) != nil && xqreply.IsFullID(r.Id) {
		return j.xq(ctx).Job(r.Stream, r.Group, r.Id)
	}
	if grantOf(ctx) != nil {
		return j.xq(ctx).NamedJob(r.Stream, r.Group, r.Id)
	}
	return j.xq(ctx).FindJob(r.Stream, r.Group, r.Id)
}

func (j *jobs) GetByName(ctx context.Context, r *millracev1.NamedJobRequest) (*millracev1.Job, error) {
	job, err := j.xq(ctx).NamedJob(r.Stream, r.Group, r.Name)
	return visibleJob(ctx, job), err
}

func (j *jobs) Cancel(ctx context.Context, r *millracev1.CancelJobRequest) (*millracev1.CancelJobResponse, error) {
	cancelled, err := j.xq(ctx).CancelJob(r.Stream, r.Id)
	return &millracev1.CancelJobResponse{Cancelled: cancelled}, err
}

func (j *jobs) Retry(ctx context.Context, r *millracev1.RetryJobRequest) (*millracev1.RetryJobResponse, error) {
	job, err := j.xq(ctx).FindJob(r.Stream, r.Group, r.Id)
	if err != nil {
		return nil, err
	}
	if job.ID == "" {
		released, err := j.xq(ctx).RunBlocked(r.Stream, r.Id, job)
		return &millracev1.RetryJobResponse{Retried: released, WithoutDependencies: released}, err
	}
	retried, err := j.xq(ctx).Retry(r.Stream, r.Group, job.ID)
	return &millracev1.RetryJobResponse{Retried: slices.Contains(retried, true)}, err
}

func (j *jobs) List(ctx context.Context, r *millracev1.ListJobsRequest) (*millracev1.ListJobsResponse, error) {
	count, err := countOr(r.Count, defaultCount)
	if err != nil {
		return nil, err
	}
	if states := xqreply.ListedStates(); !slices.Contains(states, strings.ToLower(r.State)) {
		return nil, invalid("state must be one of " + strings.Join(states, ", "))
	}
	page, next, err := j.xq(ctx).Jobs(r.Stream, r.Group, r.State, r.Cursor, count)
	response := &millracev1.ListJobsResponse{NextCursor: next}
	for _, job := range page {
		response.Jobs = append(response.Jobs, visibleJob(ctx, job))
	}
	return response, err
}

func (j *jobs) Count(ctx context.Context, r *millracev1.CountJobsRequest) (*millracev1.JobCounts, error) {
	n, err := j.xq(ctx).JobCounts(r.Stream, r.Group)
	if err != nil {
		return nil, err
	}
	finished, err := j.xq(ctx).FinishedJobs(r.Stream, r.Group)
	return &millracev1.JobCounts{
		Scheduled: n[xqreply.JobScheduled], Waiting: n[xqreply.JobWaiting], Running: n[xqreply.JobRunning], Retrying: n[xqreply.JobRetrying],
		Parked: n[xqreply.JobParked], Done: n[xqreply.JobDone], Dead: n[xqreply.JobDead], Cancelled: n[xqreply.JobCancelled],
		History: finished.History,
	}, err
}

// visibleJob returns what the caller may see of a job. It omits the revision, against which the
// holder of a token could test guesses of the error and the consumer.
func visibleJob(ctx context.Context, job xqreply.Job) *millracev1.Job {
	m := &millracev1.Job{Id: unlessZero(job.ID), State: job.State, Progress: optionalBytes(job.Progress), Result: optionalBytes(job.Result)}
	m.ResultDropped = unlessZero(job.ResultDropped)
	m.Blocked = unlessZero(job.Blocked())
	if grantOf(ctx) != nil {
		return m
	}
	m.Name = unlessZero(textOf(job.Name))
	m.Workflow = unlessZero(textOf(job.Workflow))
	m.Attempts = job.Attempts
	m.Consumer = unlessZero(textOf(job.Consumer))
	m.DueMs = unlessZero(job.Due)
	m.Type = unlessZero(textOf(job.Type))
	m.StartedMs = unlessZero(job.Started)
	m.FinishedMs = unlessZero(job.Finished)
	m.Error = optionalBytes(unlessZero(job.Error))
	m.DeadId = unlessZero(job.DeadID)
	m.RedrivenAs = unlessZero(job.RedrivenAs)
	m.Waits = waitsOf(job.Waits)
	return m
}

func waitsOf(w *xqreply.Waits) *millracev1.JobWaits {
	if w == nil {
		return nil
	}
	m := &millracev1.JobWaits{Group: textOf(w.Group), Always: w.Always, Remaining: w.Remaining, Fields: fieldsOf(redisconn.Args(w.Fields))}
	if w.BlockedBy != nil {
		m.BlockedBy = new(textOf(*w.BlockedBy))
	}
	for _, d := range w.FailedFirst() {
		m.After = append(m.After, &millracev1.JobDependency{Name: textOf(d.Name), State: d.State})
	}
	return m
}

func unlessZero[T comparable](value T) *T {
	var zero T
	if value == zero {
		return nil
	}
	return &value
}

// optionalBytes converts a text for an optional field, in which empty differs from nil.
func optionalBytes(text *string) []byte {
	if text == nil {
		return nil
	}
	return []byte(*text)
}
