package saga

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"time"

	"github.com/millrace-io/millrace/messaging"
)

// errTimeout is the cause with which the context of a step that has timed out is cancelled.
var errTimeout = errors.New("the time for the step is over")

// advance runs a saga's next Do or Undo, and returns the resulting record. On error, it returns the record to store if this was the
// last attempt.
func (w *worker[S]) advance(ctx context.Context, r record, attempt int) (next record, err error) {
	step, err := w.saga.nextStep(&r)
	if err != nil {
		return r.as(Stuck), err
	}
	if step == nil {
		return r, nil
	}
	var s S
	if err := messaging.DecodeJSON(r.data, &s); err != nil {
		return r.as(Stuck), fmt.Errorf("read the state: %w", err)
	}
	f := step.Undo
	if r.status == Running {
		f = step.Do
		var cancel context.CancelFunc
		ctx, cancel = w.saga.withDeadline(ctx, r, step)
		defer cancel()
	}
	data, err := w.call(ctx, f, w.saga.key(r.id, step.Name), &s, attempt)
	switch {
	case err != nil && r.status == Undoing:
		return r.as(Stuck), err
	case r.status == Undoing:
		r.steps = r.steps[:len(r.steps)-1]
	default:
		r.steps = append(slices.Clip(r.steps), step.Name)
		if err != nil {
			r.status = Undoing
		}
	}
	if data != nil {
		r.data = data
	}
	_, _ = w.saga.nextStep(&r) // only updates the status; the next advance reports the error
	return r, err
}

// call calls Do or Undo, and returns the resulting state as JSON, or nil if that can't be stored.
func (w *worker[S]) call(ctx context.Context, f func(ctx context.Context, key string, s *S) error, key string, s *S, attempt int) (data []byte, err error) {
	defer func() {
		if v := recover(); v != nil {
			err = fmt.Errorf("panic: %v\n%s", v, debug.Stack())
		}
		if err != nil && context.Cause(ctx) == errTimeout {
			err = hopeless(fmt.Errorf("%w: %w", errTimeout, err))
		}
	}()
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if w.attempts > 0 && attempt > w.attempts { // its process crashed on every attempt
		return nil, messaging.ErrDeliveries
	}
	err = f(ctx, key, s)
	data, encodeErr := messaging.EncodeJSON(s)
	if encodeErr != nil {
		encodeErr = hopeless(fmt.Errorf("store the state: %w", encodeErr))
	}
	return data, cmp.Or(err, encodeErr)
}

// nextStep returns the next step to do or undo. If none is left, it sets the status to Done or Undone, and returns nil.
func (sa *Saga[S]) nextStep(r *record) (*Step[S], error) {
	if r.status == Undoing {
		for n := len(r.steps); n > 0; n-- {
			at := sa.index(r.steps[n-1])
			if at < 0 {
				return nil, missing(r.steps[n-1])
			}
			if sa.Steps[at].Undo != nil {
				return &sa.Steps[at], nil
			}
			r.steps = r.steps[:n-1]
		}
		r.status = Undone
		return nil, nil
	}
	from := 0
	if n := len(r.steps); n > 0 {
		from = sa.index(r.steps[n-1]) + 1
		if from == 0 {
			return nil, missing(r.steps[n-1])
		}
	}
	for i := from; i < len(sa.Steps); i++ {
		if sa.Steps[i].Do != nil && !slices.Contains(r.steps, sa.Steps[i].Name) {
			return &sa.Steps[i], nil
		}
	}
	r.status = Done
	return nil, nil
}

func missing(step string) error {
	return fmt.Errorf("completed step %q is not in Steps", step)
}

// never is longer than any saga takes.
const never = 100 * 365 * 24 * time.Hour

// withDeadline returns a context that expires at the timeout of the step or of the whole saga, whichever is first.
func (sa *Saga[S]) withDeadline(ctx context.Context, r record, step *Step[S]) (context.Context, context.CancelFunc) {
	end := r.begun.Add(cmp.Or(sa.Timeout, never))
	if own := r.since.Add(cmp.Or(step.Timeout, never)); own.Before(end) {
		end = own
	}
	return context.WithDeadlineCause(ctx, end, errTimeout)
}
