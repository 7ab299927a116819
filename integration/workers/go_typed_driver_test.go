package workers

import (
	"context"
	"encoding/json"
	"errors"
	"math/big"
	"strings"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/jobs"
	"github.com/millrace-io/millrace/messaging/millrace"
)

// This file is the driver of the Go library with the setting Typed.

// anyJob is a type whose data and result are any JSON.
type anyJob = jobs.Type[json.RawMessage, json.RawMessage]

func typedQueue(b *millrace.Broker, s settings) *jobs.Queue {
	q := jobs.NewQueue(b, s.Stream)
	q.Prioritized = s.PriorityBy != ""
	return q
}

func typedWorker(b *millrace.Broker, s settings) *jobs.Runner {
	retry := messaging.Retry{Attempts: s.MaxAttempts, Min: millis(s.BackoffMs[0]), Max: millis(s.BackoffMs[1])}
	queue, countdown := typedQueue(b, s), jobs.Type[int, int]{Name: "countdown", Retry: retry}
	w := jobs.Worker(queue,
		countdown.Handle(func(ctx context.Context, n int) (_ int, err error) {
			if n > 0 {
				_, err = countdown.Add(ctx, queue, n-1, jobs.Options{ID: "countdown", Delay: millis(n-2) - 1})
			}
			return n, err
		}),
		anyJob{Name: "echo", Retry: retry}.Handle(echo),
		jobs.Type[*big.Int, *big.Int]{Name: "increment", Retry: retry}.Handle(increment),
		jobs.Type[goJob, *string]{Name: "step", Retry: retry}.Handle(step))
	w.Concurrency = max(s.Concurrency, 1)
	w.Lease, w.Drain, w.History = millis(s.AckWaitMs), millis(s.DrainMs), millis(s.HistoryMs)
	return w
}

func echo(_ context.Context, data json.RawMessage) (json.RawMessage, error) { return data, nil }

func increment(_ context.Context, n *big.Int) (*big.Int, error) { return n.Add(n, big.NewInt(1)), nil }

func step(ctx context.Context, j goJob) (*string, error) {
	m := messaging.Message{Attempt: jobs.Current(ctx).Attempt}
	if j.Do != "result" {
		return nil, handleInGo(ctx, m, j)
	}
	text := strings.Repeat(j.Text, max(j.Times, 1))
	return &text, handleInGo(ctx, m, goJob{N: j.N})
}

type typedProducer struct{ queue *jobs.Queue }

func (p typedProducer) call(ctx context.Context, r request) (any, error) {
	kind := anyJob{Name: r.Type}
	if r.Op == "typed-add" {
		o := jobs.Options{ID: r.ID, Delay: millis(r.DelayMs), Key: r.Key, Unique: r.Unique, Priority: r.Priority}
		return kind.Add(ctx, p.queue, json.RawMessage(r.Data), o)
	}
	result, err := kind.Result(ctx, p.queue, r.ID)
	if failed, is := errors.AsType[*messaging.JobError](err); is {
		return "!" + failed.Job.State, nil
	}
	if errors.Is(err, jobs.ErrResultDropped) {
		return "!dropped", nil
	}
	if result == nil {
		return "null", err
	}
	return string(result), err
}
