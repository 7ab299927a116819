package telemetry

import (
	"context"
	"errors"
	"fmt"

	"github.com/millrace-io/millrace/messaging"
)

// wrapped returns the wrapped broker as an optional interface.
func wrapped[T any](b *broker) (T, error) {
	inner, is := b.Broker.(T)
	if !is {
		return inner, messaging.Permanent(fmt.Errorf("%w by %T", errors.ErrUnsupported, b.Broker))
	}
	return inner, nil
}

// Schedule implements messaging.Scheduler.
func (b *broker) Schedule(ctx context.Context, name string, when messaging.Timing, m messaging.Message) error {
	inner, err := wrapped[messaging.Scheduler](b)
	if err != nil {
		return err
	}
	return inner.Schedule(ctx, name, when, m)
}

// CancelSchedule implements messaging.Scheduler.
func (b *broker) CancelSchedule(ctx context.Context, topic, name string) error {
	inner, err := wrapped[messaging.Scheduler](b)
	if err != nil {
		return err
	}
	return inner.CancelSchedule(ctx, topic, name)
}

// AddJob implements messaging.JobBroker.
func (b *broker) AddJob(ctx context.Context, m messaging.Message) (id string, err error) {
	inner, err := wrapped[messaging.JobBroker](b)
	if err != nil {
		return "", err
	}
	err = b.send(ctx, []messaging.Message{m}, "", func(ctx context.Context, sent ...messaging.Message) (err error) {
		id, err = inner.AddJob(ctx, sent[0])
		return err
	})
	return id, err
}

// Job implements messaging.JobBroker.
func (b *broker) Job(ctx context.Context, topic, group, id string) (messaging.Job, error) {
	inner, err := wrapped[messaging.JobBroker](b)
	if err != nil {
		return messaging.Job{}, err
	}
	return inner.Job(ctx, topic, group, id)
}

// AwaitJob implements messaging.JobBroker.
func (b *broker) AwaitJob(ctx context.Context, topic, group, id string) (messaging.Job, error) {
	inner, err := wrapped[messaging.JobBroker](b)
	if err != nil {
		return messaging.Job{}, err
	}
	return inner.AwaitJob(ctx, topic, group, id)
}

// AbortJob implements messaging.JobBroker.
func (b *broker) AbortJob(ctx context.Context, topic, group, id string) (bool, error) {
	inner, err := wrapped[messaging.JobBroker](b)
	if err != nil {
		return false, err
	}
	return inner.AbortJob(ctx, topic, group, id)
}

// CountJobs implements messaging.JobBroker.
func (b *broker) CountJobs(ctx context.Context, topic, group string) (messaging.Counts, error) {
	inner, err := wrapped[messaging.JobBroker](b)
	if err != nil {
		return messaging.Counts{}, err
	}
	return inner.CountJobs(ctx, topic, group)
}
