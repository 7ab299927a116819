//go:build linux

package main

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/hibiken/asynq"
	"github.com/redis/go-redis/v9"

	"github.com/millrace-io/millrace/bench/payload"
)

func (w *program) asynq(ctx context.Context) (int, error) {
	options := asynq.RedisClientOpt{Addr: w.Addr}
	client := asynq.NewClient(options)
	defer client.Close()
	jobs, err := w.Call(func(int, string) error {
		_, err := client.EnqueueContext(ctx, asynq.NewTask("job", []byte(payload.Small())))
		return err
	})
	if err != nil {
		return 0, err
	}
	var handled atomic.Int64
	allHandled := make(chan struct{}) // closed by the last handler
	// The worker ends with the process: Shutdown would add its polling interval to the time.
	worker := asynq.NewServer(options, asynq.Config{Concurrency: w.Callers, LogLevel: asynq.ErrorLevel})
	err = worker.Start(asynq.HandlerFunc(func(context.Context, *asynq.Task) error {
		if int(handled.Add(1)) == jobs {
			close(allHandled)
		}
		return nil
	}))
	if err != nil {
		return 0, err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	select {
	case <-allHandled:
		return jobs, w.awaitProcessed(ctx, jobs)
	case <-ctx.Done():
		return 0, errors.New("asynq did not run all jobs within a minute")
	}
}

// awaitProcessed waits until asynq has recorded the results of its handlers.
func (w *program) awaitProcessed(ctx context.Context, jobs int) error {
	client := redis.NewClient(&redis.Options{Addr: w.Addr})
	defer client.Close()
	for {
		n, err := client.Get(ctx, "asynq:{default}:processed").Int()
		if err != nil && !errors.Is(err, redis.Nil) {
			return err
		}
		if n >= jobs {
			return nil
		}
		time.Sleep(time.Millisecond)
	}
}
