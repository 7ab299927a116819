package millrace

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/internal/state/queueopts"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/messaging"
)

// waitSlots limits the connections that waits for jobs and workflows take from the pool. A few waits block in the
// server, and the others take turns to poll. The channels are semaphores, and are never closed.
type waitSlots struct {
	blocking, polling chan struct{}
	block             time.Duration
	scheduled         pace
}

func newWaitSlots(c redis.UniversalClient) *waitSlots {
	var pool int
	var timeout time.Duration
	switch c := c.(type) {
	case *redis.Client:
		pool, timeout = c.Options().PoolSize, c.Options().ReadTimeout
	case *redis.ClusterClient:
		pool, timeout = c.Options().PoolSize, c.Options().ReadTimeout
	}
	w := &waitSlots{blocking: make(chan struct{}, pool/4), polling: make(chan struct{}, max(pool/4, 1)), block: time.Second}
	if timeout > 0 {
		w.block = min(w.block, timeout/2)
	}
	return w
}

// acquire returns the semaphore in which it has taken a slot, and the options for the command.
func (w *waitSlots) acquire(ctx context.Context) (slot chan struct{}, options []any, err error) {
	select {
	case w.blocking <- struct{}{}:
		return w.blocking, []any{"BLOCK", millis(w.block)}, nil
	default:
	}
	select {
	case w.polling <- struct{}{}:
		return w.polling, nil, nil
	case <-ctx.Done():
		return nil, nil, context.Cause(ctx)
	}
}

// inWaitSlot calls ask with the option BLOCK, or with none if it must poll. It returns as soon as ctx
// is done, although go-redis does not interrupt a command then.
func inWaitSlot[T any](ctx context.Context, w *waitSlots, ask func(context.Context, []any) (T, error)) (_ T, blocked bool, _ error) {
	slot, options, err := w.acquire(ctx)
	if err != nil {
		return *new(T), false, err
	}

	var reply T
	done := make(chan struct{})
	go func() {
		defer close(done)
		reply, err = ask(context.WithoutCancel(ctx), options)
		<-slot
	}()

	select {
	case <-done:
		return reply, options != nil, err
	case <-ctx.Done():
		return *new(T), false, context.Cause(ctx)
	}
}

// AwaitJob implements messaging.JobBroker. It waits up to a second, or 8 s for a scheduled job.
func (b *Broker) AwaitJob(ctx context.Context, topic, group, id string) (messaging.Job, error) {
	job, blocked, err := inWaitSlot(ctx, b.waits, func(ctx context.Context, options []any) (messaging.Job, error) {
		return b.findJob(ctx, topic, group, id, options...)
	})
	if err != nil && ctx.Err() != nil { // the server is not at fault
		return job, err
	}

	hasWaited := err == nil && blocked && waitsForOthers(job)
	if job.State == messaging.JobScheduled && job.BlockedBy == "" && !hasWaited {
		syncx.Sleep(ctx, b.waits.scheduled.pause(job.Due))
	}
	switch {
	case err == nil && job.State == messaging.JobUnknown:
		settings, _ := b.groupSettings(ctx, topic, group) // without them, the job is merely unknown
		if len(settings) > 0 && queueopts.Number(settings, "HISTORY", 0) == 0 {
			return job, messaging.ErrNoHistory
		}
	case errors.Is(err, errEarly):
		return job, err
	case awaitsWorker(err):
		return job, fmt.Errorf("%w: %w", messaging.ErrNoQueue, err)
	case errors.Is(err, redis.ErrClosed):
		return job, messaging.Permanent(err)
	}
	return job, b.jobFailure("Queue.Result", err)
}
