package api

import (
	"context"
	"slices"
	"strings"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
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
	if grantOf(ctx) != nil {
		return m
	}
	m.Name = unlessZero(textOf(job.Name))
	m.Attempts = job.Attempts
	m.Consumer = unlessZero(textOf(job.Consumer))
	m.DueMs = unlessZero(job.Due)
	m.FinishedMs = unlessZero(job.Finished)
	m.Error = optionalBytes(unlessZero(job.Error))
	m.DeadId = unlessZero(job.DeadID)
	m.RedrivenAs = unlessZero(job.RedrivenAs)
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
