package messaging

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"
)

// Queue adds jobs, and follows or cancels them. A job is a message as one group processes it. Its id
// is the value that Add returns, or the name of a schedule. Finished jobs are known only if the group
// has a History.
//
// The methods are safe for concurrent use, and retry through outages. Unless the Broker is a
// JobBroker, they return errors.ErrUnsupported.
type Queue struct {
	Broker  Broker
	Topic   string
	Group   string
	Timeout time.Duration // used if ctx has no deadline, except by Result and Wait; default 30 s
}

// Add publishes m to the queue's topic as Producer.Publish does, and returns the ID of the job. To be
// able to repeat the call after ErrUnconfirmed, set m.ID.
func (q *Queue) Add(ctx context.Context, m Message) (id string, err error) {
	m.Topic = q.Topic
	if m.ID == "" {
		m.ID = rand.Text()
	}
	if m.Time.IsZero() {
		m.Time = time.Now()
	}
	err = q.try(ctx, func(ctx context.Context, b JobBroker) (err error) {
		id, err = b.AddJob(ctx, m)
		return err
	})
	if err != nil && Classify(err) != Hopeless {
		return "", fmt.Errorf("%w: %w", ErrUnconfirmed, err)
	}
	return id, err
}

// Job returns the status of a job.
func (q *Queue) Job(ctx context.Context, id string) (job Job, err error) {
	err = q.try(ctx, func(ctx context.Context, b JobBroker) (err error) {
		job, err = b.Job(ctx, q.Topic, q.Group, id)
		return err
	})
	return job, err
}

// Result is like Wait, and returns what the handler has passed to SetResult, or nil. If that
// was dropped, the error is ErrResultDropped.
func (q *Queue) Result(ctx context.Context, id string) ([]byte, error) {
	job, err := q.Wait(ctx, id)
	if job.ResultDropped {
		return nil, ErrResultDropped
	}
	return job.Result, err
}

// Wait blocks until a job is done or ctx is done, and returns the job's status. It follows a job that
// was redriven. If the job is dead, parked, cancelled, unknown or blocked by a failed dependency, the error
// is a *JobError. A job is unknown if it never existed, was cancelled before it was due, or has left
// the History, or if its queue was deleted. The error then wraps ErrJobUnknown.
//
// It keeps waiting during an outage. If the group has no History, the error for an unknown job also
// wraps ErrNoHistory: the job may have succeeded.
func (q *Queue) Wait(ctx context.Context, id string) (Job, error) {
	b, err := q.broker()
	if err != nil {
		return Job{}, err
	}
	hadQueue, wasKnown := false, false
	for try := 1; ; try++ {
		next := time.After(Retry{Min: firstPause, Max: time.Second}.backoff(try))
		job, err := b.AwaitJob(ctx, q.Topic, q.Group, id)
		switch {
		case Classify(err) == Hopeless:
			return Job{}, err
		case job.BlockedBy != "", job.State == JobCancelled: // also before the first worker
			return Job{}, &JobError{Job: job}
		case errors.Is(err, ErrNoHistory):
			return Job{}, fmt.Errorf("%w; %w", &JobError{Job: job}, err)
		case errors.Is(err, ErrNoQueue):
			known := job.State == JobScheduled || job.State == JobWaiting
			if hadQueue || wasKnown && !known {
				return Job{}, &JobError{Job: Job{ID: id, State: JobUnknown}}
			}
			wasKnown = known
		case err != nil, job.State == JobScheduled:
		case job.State == JobDone:
			return job, nil
		case job.RedrivenAs != "":
			id = job.RedrivenAs
		case job.State == JobWaiting, job.State == JobRunning, job.State == JobRetrying:
			id = job.ID // the name of a recurring schedule would move on to its next job
		default:
			return Job{}, &JobError{Job: job}
		}
		hadQueue = hadQueue || err == nil
		select {
		case <-next:
		case <-ctx.Done():
			if !errors.Is(err, context.Cause(ctx)) {
				err = errors.Join(context.Cause(ctx), err)
			}
			return Job{}, fmt.Errorf("wait for job %s: %w", id, err)
		}
	}
}

// Abort cancels a scheduled, waiting or running job for all groups, and reports whether it did. The
// job may have run, in whole or in part. Its handler's context is cancelled with ErrCancelled at the
// next lease renewal.
//
// A Consumer renews its leases within 2 s if History is set, and otherwise within a third of Lease.
// Until then, it can still start a cancelled job that it has prefetched. A handler that ignores the
// cancellation keeps its slot. While such handlers occupy all slots, the consumer fetches nothing,
// and after 5 s it releases its other jobs.
func (q *Queue) Abort(ctx context.Context, id string) (aborted bool, err error) {
	tries := 0
	err = q.try(ctx, func(ctx context.Context, b JobBroker) (err error) {
		tries++
		aborted, err = b.AbortJob(ctx, q.Topic, q.Group, id)
		if err == nil && !aborted && tries > 1 { // an earlier try may have lost only its reply
			job, _ := b.Job(ctx, q.Topic, q.Group, id)
			aborted = job.State == JobCancelled
		}
		return err
	})
	return aborted, err
}

// Counts returns the number of jobs in each state.
func (q *Queue) Counts(ctx context.Context) (counts Counts, err error) {
	err = q.try(ctx, func(ctx context.Context, b JobBroker) (err error) {
		counts, err = b.CountJobs(ctx, q.Topic, q.Group)
		return err
	})
	return counts, err
}

func (q *Queue) broker() (JobBroker, error) {
	b, is := q.Broker.(JobBroker)
	switch {
	case !is:
		return nil, Permanent(fmt.Errorf("%w: %T keeps no job status", errors.ErrUnsupported, q.Broker))
	case q.Topic == "" || q.Group == "":
		return nil, Permanent(errors.New("the queue needs a Topic and a Group"))
	}
	return b, nil
}

func (q *Queue) try(ctx context.Context, call func(context.Context, JobBroker) error) error {
	b, err := q.broker()
	if err != nil {
		return err
	}
	return Try(ctx, q.Timeout, func(ctx context.Context) error { return call(ctx, b) })
}
