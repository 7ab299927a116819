package saga

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/eventstore"
)

// worker is one Run of a Saga. Its Consumer receives the events of all sagas.
type worker[S any] struct {
	messaging.Consumer
	saga     *Saga[S]
	attempts int                             // per step; negative for unlimited
	classify func(err error) messaging.Class // classifies the errors of steps
}

// defaultAttempts is the same default as for a Consumer.
const defaultAttempts = 10

func newWorker[S any](g *Saga[S]) *worker[S] {
	w := &worker[S]{Consumer: g.Worker, saga: g, attempts: cmp.Or(g.Worker.Retry.Attempts, defaultAttempts), classify: g.Worker.Classify}
	if w.classify == nil {
		w.classify = messaging.Classify
	}
	if w.Logger == nil {
		w.Logger = slog.New(slog.DiscardHandler)
	}
	w.Broker, w.Topics, w.Group = checkedBroker{g.Store.Broker, g.Store}, g.Store.Topics(), Group
	w.FromNow, w.DeadLetter = false, ""
	w.Policy, w.Defaults = nil, nil // they could limit the attempts
	w.Rules = messaging.Rules{
		Filter: w.Rules.Filter, KeepFilter: w.Rules.KeepFilter, ReplaceFilter: w.Rules.ReplaceFilter, Unset: w.Rules.Unset,
	}
	w.Types = nil
	w.Retry.Attempts = -1 // a step that runs out of attempts must be undone; a dead letter would leave the saga unfinished
	w.Handler, w.Classify = w.handle, w.class
	return w
}

// checkedBroker subscribes only to topics that the store can use. The Consumer retries the check while the server is down.
type checkedBroker struct {
	messaging.Broker
	store *eventstore.Store
}

// Subscribe implements messaging.Broker.
func (b checkedBroker) Subscribe(ctx context.Context, s messaging.Subscription) (messaging.Source, error) {
	if err := b.store.Check(ctx); err != nil {
		return nil, err
	}
	return b.Broker.Subscribe(ctx, s)
}

// classifiedError is an error with a fixed class, which bypasses classify.
type classifiedError struct {
	error
	is messaging.Class
}

func (e classifiedError) Unwrap() error { return e.error }

func hopeless(err error) error { return classifiedError{err, messaging.Hopeless} }

func (w *worker[S]) class(err error) messaging.Class {
	if v := (classifiedError{}); errors.As(err, &v) {
		return v.is
	}
	return w.classify(err)
}

// final reports whether a failed step will not be retried.
func (w *worker[S]) final(err error, attempt int) bool {
	class := w.class(err)
	return class == messaging.Hopeless || class == messaging.Failed && w.attempts > 0 && attempt >= w.attempts
}

// handle runs the next Do or Undo of a saga, and stores the outcome. m is the message of the preceding event.
func (w *worker[S]) handle(ctx context.Context, m messaging.Message) error {
	r, err := read(m.Event())
	if err != nil {
		return hopeless(err)
	}
	if w.saga.Keep > 0 && (r.status == Done || r.status == Undone) {
		return storeError(w.saga.Store.Expire(ctx, r.id, w.saga.Keep))
	}
	if r.status != Running && r.status != Undoing {
		return nil
	}
	version, advanced, err := w.currentVersion(ctx, r)
	if err != nil || advanced {
		return storeError(err)
	}
	next, err := w.advance(ctx, r, m.Attempt)
	if err != nil {
		if ctx.Err() != nil { // the worker is stopping or has lost the message, which does not count as an attempt
			return classifiedError{err, messaging.Blameless}
		}
		if !w.final(err, m.Attempt) {
			return err
		}
		next.cause = err.Error()
		w.Logger.Info("saga step failed permanently", "topic", m.Topic, "saga", r.id, "status", next.status, "err", err)
	}
	stored := w.saga.store(ctx, next, version)
	if errors.Is(stored, eventstore.ErrConflict) { // another worker was faster
		if _, advanced, err := w.currentVersion(ctx, r); err != nil || advanced {
			return storeError(err)
		}
		return classifiedError{stored, messaging.Blameless} // it stored Stuck, and may not get to make the dead letter (invariant 4)
	}
	if stored == nil && next.status == Stuck {
		return hopeless(fmt.Errorf("the saga %s is stuck: %w", r.id, err))
	}
	return storeError(stored)
}

// currentVersion returns the current version of a saga, and whether the saga has advanced since r. Becoming Stuck does not count as
// advancing: in that case r comes from a redriven dead letter.
func (w *worker[S]) currentVersion(ctx context.Context, r record) (version int64, advanced bool, err error) {
	version = r.version
	for e, err := range w.saga.Store.Events(ctx, r.id, r.version) {
		if err != nil || e.Type != typePrefix+string(Stuck) {
			return version, true, err
		}
		version = eventstore.Version(e)
	}
	return version, false, nil
}

// storeError wraps an error of the store so that it does not count as an attempt of the step.
func storeError(err error) error {
	if err == nil || messaging.Classify(err) == messaging.Hopeless {
		return err
	}
	return classifiedError{err, messaging.Blameless}
}
