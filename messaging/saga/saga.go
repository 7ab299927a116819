package saga

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/eventstore"
)

// Saga defines a kind of job, whose state is an S. Programs that only call Start and Status need no Steps.
type Saga[S any] struct {
	Store *eventstore.Store // its topic must be used only for these sagas
	Steps []Step[S]
	// Timeout limits the total time of all steps, measured from Start. After it the saga is undone, even if no worker has picked it up
	// before. 0 means no limit.
	Timeout time.Duration
	// Keep is how long a finished saga is retained; 0 means forever. After that Status no longer knows the saga, and its ID can be
	// reused.
	Keep time.Duration
	// Worker holds the settings for Run: Concurrency, Prefetch, Retry, Lease, Drain, Classify and Logger. Retry applies to each step.
	// Rules.Filter may skip the events that need no work: Stuck and, without Keep, Done and Undone. The other fields are ignored.
	Worker messaging.Consumer
}

// Step is one step of a Saga. Its functions receive the state, which is stored as JSON when they return nil.
//
// Do and Undo may be called several times for the same saga, always with the same key. Pass it as an idempotency key to the service
// that does the work. A Do whose reply was lost has failed here, but succeeded in the service. Undo is therefore also called for the
// step that failed, and must succeed if there is nothing to undo.
type Step[S any] struct {
	// Name identifies the step in running sagas, so it must not change. To remove a step, first set Do to nil: new sagas skip the
	// step, and older ones can still undo it.
	Name string
	// Do performs the step. After an error it is retried, like the handler of a messaging.Consumer. After a permanent error, the last
	// attempt or Timeout, the saga is undone. Changes that the last attempt made to s are kept, so they can record the reason.
	Do func(ctx context.Context, key string, s *S) error
	// Undo compensates the step, and may be nil if there is nothing to undo. If it fails permanently, the saga is Stuck.
	Undo func(ctx context.Context, key string, s *S) error
	// Timeout limits the time of Do, including all attempts and backoff, measured from the end of the previous step. 0 means no limit.
	Timeout time.Duration
}

// Status is the progress of a saga. Each event in the topic has the type "saga." followed by the status.
type Status string

// The statuses of a saga. It is finished when it is Done or Undone.
const (
	Running Status = "running" // its steps are being done
	Done    Status = "done"    // all steps are done
	Undoing Status = "undoing" // a step has failed permanently, and the steps so far are being undone
	Undone  Status = "undone"  // all steps are undone
	// Stuck means that the saga needs an operator: a step can't be undone, or is no longer in Steps. The reason is in a dead letter of
	// its topic, Store.TopicOf. Once the cause is fixed, messaging.Redrive with Group resumes the saga.
	Stuck Status = "stuck"
)

// Group is the consumer group of all workers.
const Group = "saga"

// Start starts a saga. When it returns nil, the saga is stored, and will be done or undone. If a saga with this ID exists, Start does
// nothing, so it is safe to retry after an error.
func (sa *Saga[S]) Start(ctx context.Context, id string, s S) error {
	data, err := messaging.EncodeJSON(s)
	if err != nil {
		return messaging.Permanent(fmt.Errorf("store the state of %s: %w", id, err))
	}
	err = sa.store(ctx, record{id: id, status: Running, begun: time.Now(), data: data}, 0)
	if errors.Is(err, eventstore.ErrConflict) {
		_, err = sa.last(ctx, id)
	}
	return err
}

// Status returns the status and the state of a saga. The status is "" if there is no saga with this ID.
func (sa *Saga[S]) Status(ctx context.Context, id string) (status Status, s S, err error) {
	r, err := sa.last(ctx, id)
	if err == nil && r.status != "" {
		err = messaging.DecodeJSON(r.data, &s)
	}
	return r.status, s, err
}

// Run executes the steps of sagas until ctx is done. Any number of programs may run it concurrently. It shuts down like
// messaging.Consumer.Run.
func (sa *Saga[S]) Run(ctx context.Context) error {
	if err := sa.check(); err != nil {
		return err
	}
	return newWorker(sa).Run(ctx)
}

func (sa *Saga[S]) check() error {
	if sa.Store == nil || sa.Store.Broker == nil {
		return errors.New("the saga has no Store with a Broker")
	}
	if len(sa.Steps) == 0 {
		return errors.New("the saga has no Steps")
	}
	for i, step := range sa.Steps {
		if step.Name == "" {
			return fmt.Errorf("step %d of the saga has no Name", i+1)
		}
		if sa.index(step.Name) != i {
			return fmt.Errorf("the saga has two steps with the name %q", step.Name)
		}
	}
	return nil
}

// index returns the index of a step in Steps, or -1.
func (sa *Saga[S]) index(name string) int {
	return slices.IndexFunc(sa.Steps, func(s Step[S]) bool { return s.Name == name })
}
