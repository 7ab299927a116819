//go:build linux

package main

import (
	"context"
	"encoding/json"
	"time"

	"github.com/hibiken/asynq"

	"github.com/millrace-io/millrace/bench/workload"
)

type asynqLibrary struct {
	*asynq.Client
	server asynq.RedisClientOpt
	queue  string
}

func openAsynq(addr, queue string) (workload.Library, error) {
	server := asynq.RedisClientOpt{Addr: addr}
	return asynqLibrary{asynq.NewClient(server), server, queue}, nil
}

func (l asynqLibrary) Add(ctx context.Context, t workload.Task) error {
	data, err := json.Marshal(t)
	if err != nil {
		return err
	}
	_, err = l.EnqueueContext(ctx, asynq.NewTask("job", data), asynq.Queue(l.queue))
	return err
}

func (l asynqLibrary) Work(ctx context.Context, concurrency int, handle func(workload.Task) error) error {
	worker := asynq.NewServer(l.server, asynq.Config{
		Concurrency:    concurrency,
		Queues:         map[string]int{l.queue: 1},
		RetryDelayFunc: func(int, error, *asynq.Task) time.Duration { return workload.Backoff },
		LogLevel:       asynq.ErrorLevel,
	})
	err := worker.Start(asynq.HandlerFunc(func(_ context.Context, job *asynq.Task) error {
		var t workload.Task
		if err := json.Unmarshal(job.Payload(), &t); err != nil {
			return err
		}
		return handle(t)
	}))
	if err != nil {
		return err
	}
	<-ctx.Done()
	worker.Shutdown()
	return nil
}

func (l asynqLibrary) Counts(context.Context) (added, succeeded int, err error) {
	inspector := asynq.NewInspector(l.server)
	defer inspector.Close()
	info, err := inspector.GetQueueInfo(l.queue)
	if err != nil {
		return 0, 0, err
	}
	succeeded = info.ProcessedTotal - info.FailedTotal
	return info.Size + succeeded, succeeded, nil
}
