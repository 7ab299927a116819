package workers

import (
	"context"
	"encoding/json"
	"math/big"
	"strings"
	"time"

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
	retry := messaging.Retry{Attempts: s.MaxAttempts}
	if s.BackoffMs != nil {
		retry.Min, retry.Max = millis(s.BackoffMs[0]), millis(s.BackoffMs[1])
	}
	twice := retry
	twice.Attempts = 2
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
		jobs.Type[any, nativeValues]{Name: "native", Retry: retry}.Handle(native),
		jobs.Type[goJob, *string]{Name: "strict", Retry: twice, Timeout: millis(s.TimeoutMs)}.Handle(step),
		jobs.Type[goJob, *string]{Name: "step", Retry: retry}.Handle(step))
	w.Concurrency = max(s.Concurrency, 1)
	w.Lease, w.Drain, w.History = millis(s.AckWaitMs), millis(s.DrainMs), millis(s.HistoryMs)
	return w
}

func echo(_ context.Context, data json.RawMessage) (json.RawMessage, error) { return data, nil }

func increment(_ context.Context, n *big.Int) (*big.Int, error) { return n.Add(n, big.NewInt(1)), nil }

type nativeValues struct {
	Bytes  []byte    `json:"bytes"`
	Time   time.Time `json:"time"`
	Number int64     `json:"number"`
}

func native(context.Context, any) (nativeValues, error) {
	return nativeValues{[]byte{0, 251, 255}, time.Date(2030, 1, 2, 3, 4, 5, 678e6, time.UTC), 1<<53 + 1}, nil
}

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
	if end := describeEnd(err); end != "" {
		return end, nil
	}
	if result == nil {
		return "null", err
	}
	return string(result), err
}
