package jobs

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode"

	"github.com/millrace-io/millrace/messaging"
)

// Type is a kind of job, with data of type In and a result of type Out. Both are stored as JSON.
// Producers and workers share one value, usually a package variable.
type Type[In, Out any] struct {
	Name string // without spaces or control characters
	// Retry defaults to 25 attempts, with a backoff that doubles from 2 s to 2 h: about a day in total.
	Retry messaging.Retry
	// Timeout limits an attempt, as messaging.Consumer.Timeout does; 0 means never.
	Timeout time.Duration
}

// None is the result of a Type that has none.
type None = struct{}

// ErrResultDropped is returned by Result for a job that has succeeded, but whose result was too large
// to store, could not be encoded, or was dropped to keep the history within its size limit.
var ErrResultDropped = messaging.ErrResultDropped

// Result blocks until a job is done or ctx is done. If the job is dead, parked, cancelled, unknown or blocked,
// the error is a *messaging.JobError. A job without a result has the zero value. From feature level 10,
// a job of another type causes a permanent error.
//
// Result keeps waiting during an outage. It returns ErrResultDropped if the job is done, but its
// result is not stored. The error for an unknown job wraps messaging.ErrJobUnknown: it never existed,
// was cancelled before it was due, or has left the history, so it may have succeeded. In a group
// without a history, the error also wraps messaging.ErrNoHistory. For a step of a Workflow, Result
// returns as soon as the step is blocked; Job.BlockedBy then names the failed dependency, and
// Job.Remaining counts those that have not succeeded.
func (t Type[In, Out]) Result(ctx context.Context, q *Queue, id string) (result Out, err error) {
	job, err := q.status.Wait(ctx, id)
	if failed, is := errors.AsType[*messaging.JobError](err); is {
		job = failed.Job
	}

	switch {
	case job.Type != "" && job.Type != t.Name:
		err = messaging.Permanent(fmt.Errorf("it has the type %q", job.Type))
	case err != nil:
		return result, err
	case job.ResultDropped:
		err = ErrResultDropped
	case job.Result != nil:
		err = messaging.DecodeJSON(job.Result, &result)
	}
	if err != nil {
		return *new(Out), fmt.Errorf("result of %q job %s: %w", t.Name, id, err)
	}
	return result, nil
}

// Handler processes the jobs of one type. Pass it to Worker.
type Handler struct {
	name   string
	policy messaging.Policy
	handle messaging.Handler
}

// Handle returns the Handler that calls f for each attempt at a job of this type. A job whose data
// cannot be decoded becomes a dead letter at once.
//
// A job without the field type or data also becomes a dead letter at once. The data is decoded by
// messaging.DecodeJSON: null and missing fields yield zero values, and unknown fields are ignored,
// so validate the data in f. If the type has fewer attempts than the group allows, the dead-reason
// of its dead letters is "fatal".
func (t Type[In, Out]) Handle(f func(ctx context.Context, data In) (Out, error)) Handler {
	_, hasNoResult := any(*new(Out)).(None)
	handle := messaging.JSON(func(ctx context.Context, _ messaging.Message, data In) error {
		result, err := f(ctx, data)
		if err == nil && !hasNoResult {
			messaging.SetResultJSON(ctx, result)
		}
		return err
	})
	return Handler{t.Name, messaging.Policy{Retry: t.Retry, Timeout: t.Timeout}, handle}
}

// checkName keeps the value of the field unique unambiguous.
func checkName(name string) error {
	if name == "" || strings.ContainsFunc(name, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }) {
		return fmt.Errorf("the job type %q needs a Name without spaces or control characters", name)
	}
	return nil
}
