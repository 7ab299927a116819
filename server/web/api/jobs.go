package api

import (
	"context"
	"slices"

	millracev1 "github.com/millrace-io/millrace/api/millrace/v1"
	"github.com/millrace-io/millrace/internal/xqreply"
)

// jobs implements the Jobs service. Follow is in jobs_follow.go.
type jobs struct {
	millracev1.UnimplementedJobsServer
	*API
}

func (j *jobs) Get(ctx context.Context, r *millracev1.JobRequest) (*millracev1.Job, error) {
	job, err := j.xq(ctx).Job(r.Stream, r.Group, r.Id)
	return visibleJob(ctx, job), err
}

func (j *jobs) GetByName(ctx context.Context, r *millracev1.NamedJobRequest) (*millracev1.Job, error) {
	job, err := j.xq(ctx).NamedJob(r.Stream, r.Group, r.Name)
	return visibleJob(ctx, job), err
}

func (j *jobs) Cancel(ctx context.Context, r *millracev1.CancelJobRequest) (*millracev1.CancelJobResponse, error) {
	aborted, err := j.xq(ctx).Abort(r.Stream, r.Id)
	if err != nil || slices.Contains(aborted, true) {
		return &millracev1.CancelJobResponse{Cancelled: err == nil}, err
	}
	others, err := j.xq(ctx).AbortRedriven(r.Stream, r.Id)
	return &millracev1.CancelJobResponse{Cancelled: len(others) == 0}, err
}

// visibleJob returns what the caller may see of a job. It omits the revision, against which the
// holder of a token could test guesses of the error and the consumer.
func visibleJob(ctx context.Context, job xqreply.Job) *millracev1.Job {
	m := &millracev1.Job{Id: unlessZero(job.ID), State: job.State, Progress: optionalBytes(job.Progress), Result: optionalBytes(job.Result)}
	if grantOf(ctx) != nil {
		return m
	}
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
