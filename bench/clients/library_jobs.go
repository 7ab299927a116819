//go:build linux

package main

import (
	"context"
	"log/slog"

	"github.com/millrace-io/millrace/bench/workload"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/jobs"
)

var taskType = jobs.Type[workload.Task, jobs.None]{Name: "job", Retry: messaging.Retry{Min: workload.Backoff}}

// jobsLibrary is the Go library with typed jobs.
type jobsLibrary struct {
	*jobs.Queue
	name string
}

func openJobs(addr, name string) (workload.Library, error) {
	queue, err := jobs.Open("redis://"+addr, name)
	return jobsLibrary{queue, name}, err
}

func (l jobsLibrary) Add(ctx context.Context, t workload.Task) error {
	_, err := taskType.Add(ctx, l.Queue, t)
	return err
}

func (l jobsLibrary) Work(ctx context.Context, concurrency int, handle func(workload.Task) error) error {
	worker := jobs.Worker(l.Queue, taskType.Handle(func(_ context.Context, t workload.Task) (jobs.None, error) {
		return jobs.None{}, handle(t)
	}))
	worker.Concurrency = concurrency
	worker.Logger = slog.New(slog.DiscardHandler) // asynq does not log a retry either
	return worker.Run(ctx)
}

func (l jobsLibrary) Counts(ctx context.Context) (added, succeeded int, err error) {
	return streamCounts(ctx, l.Broker(), l.name)
}
