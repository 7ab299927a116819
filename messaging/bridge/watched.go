package bridge

import (
	"context"

	"github.com/millrace-io/millrace/messaging"
)

// watched wraps the broker that a route reads from, and records the Consumer's activity in the route's state.
type watched struct {
	messaging.Broker
	state *state
}

// Subscribe implements messaging.Broker.
func (w watched) Subscribe(ctx context.Context, s messaging.Subscription) (messaging.Source, error) {
	source, err := w.Broker.Subscribe(ctx, s)
	w.state.subscribed(err)
	if err != nil {
		return nil, err
	}
	if jobs, is := source.(messaging.JobSource); is {
		return watchedJobs{watchedSource{source, w.state}, jobs}, nil
	}
	return watchedSource{source, w.state}, nil
}

type watchedJobs struct {
	watchedSource
	jobs messaging.JobSource
}

// Report implements messaging.JobSource.
func (w watchedJobs) Report(ctx context.Context, reports ...messaging.Report) error {
	return w.jobs.Report(ctx, reports...)
}

type watchedSource struct {
	messaging.Source
	state *state
}

// Receive implements messaging.Source.
func (w watchedSource) Receive(ctx context.Context, limit int) ([]*messaging.Delivery, error) {
	ds, err := w.Source.Receive(ctx, limit)
	w.state.subscribed(err)
	w.state.recordReceived(ds)
	return ds, err
}

// Ack implements messaging.Source.
func (w watchedSource) Ack(ctx context.Context, ds ...*messaging.Delivery) error {
	err := w.Source.Ack(ctx, ds...)
	w.state.acknowledged(err)
	return w.after(err, ds)
}

// Release implements messaging.Source.
func (w watchedSource) Release(ctx context.Context, ds ...*messaging.Delivery) error {
	return w.after(w.Source.Release(ctx, ds...), ds)
}

func (w watchedSource) after(err error, ds []*messaging.Delivery) error {
	if err == nil {
		w.state.finished(ds)
	}
	return err
}

// Renew implements messaging.Source.
func (w watchedSource) Renew(ctx context.Context, ds ...*messaging.Delivery) ([]*messaging.Delivery, error) {
	lost, err := w.Source.Renew(ctx, ds...)
	w.state.finished(lost)
	return lost, err
}

// Bury implements messaging.Source.
func (w watchedSource) Bury(ctx context.Context, d *messaging.Delivery, cause error) error {
	err := w.Source.Bury(ctx, d, cause)
	if err != nil {
		w.state.recordDeadLetterError(d, err)
		return err
	}
	w.state.dead.Add(1)
	w.state.finished([]*messaging.Delivery{d})
	return nil
}
