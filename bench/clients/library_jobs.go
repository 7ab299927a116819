//go:build linux

package main

import (
	"context"
	"log/slog"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/jobs"
)

var taskType = jobs.Type[task, jobs.None]{Name: "job", Retry: messaging.Retry{Min: backoff}}

// jobsLibrary is the Go library with typed jobs.
type jobsLibrary struct {
	*jobs.Queue
	name string
}

func openJobs(addr, name string) (library, error) {
	queue, err := jobs.Open("redis://"+addr, name)
	return jobsLibrary{queue, name}, err
}

func (l jobsLibrary) add(ctx context.Context, t task) error {
	_, err := taskType.Add(ctx, l.Queue, t)
	return err
}

func (l jobsLibrary) work(ctx context.Context, concurrency int, handle func(task) error) error {
	worker := jobs.Worker(l.Queue, taskType.Handle(func(_ context.Context, t task) (jobs.None, error) {
		return jobs.None{}, handle(t)
	}))
	worker.Concurrency = concurrency
	worker.Logger = slog.New(slog.DiscardHandler) // asynq does not log a retry either
	return worker.Run(ctx)
}

func (l jobsLibrary) counts(ctx context.Context) (added, succeeded int, err error) {
	return streamCounts(ctx, l.Broker(), l.name)
}
