//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"
)

const (
	// backoff is the delay of a retry. Even with jitter it exceeds drainLimit, so each job runs once.
	backoff = time.Minute
	// drainLimit ends the measurement of a worker that stalls.
	drainLimit = 20 * time.Second
)

// task is the content of a job, which every library encodes as JSON.
type task struct {
	Text string
	Fail bool
}

// library is a job queue with its default settings, except for the concurrency and the backoff.
type library interface {
	add(ctx context.Context, t task) error
	// work runs jobs until ctx is done, and then shuts down gracefully.
	work(ctx context.Context, concurrency int, handle func(task) error) error
	// counts returns the number of jobs that the server has accepted, and has recorded as succeeded.
	counts(ctx context.Context) (added, succeeded int, err error)
	Close() error
}

// libraryWorkload returns the workload with a name such as asynq/drain, or nil if there is none.
func (w *workload) libraryWorkload(name string) func(context.Context) (int, error) {
	libraryName, queue, _ := strings.Cut(name, "/")
	open := map[string]func(addr, queue string) (library, error){
		"asynq":     openAsynq,
		"jobs":      openJobs,
		"messaging": openMessaging,
	}[libraryName]
	measure := map[string]func(context.Context, library) (int, error){
		"add":     w.addJobs,
		"drain":   func(ctx context.Context, l library) (int, error) { return w.drain(ctx, l, false) },
		"failing": func(ctx context.Context, l library) (int, error) { return w.drain(ctx, l, true) },
	}[queue]
	if open == nil || measure == nil {
		return nil
	}
	return func(ctx context.Context) (int, error) {
		l, err := open(w.addr, queue)
		if err != nil {
			return 0, err
		}
		defer l.Close()
		return measure(ctx, l)
	}
}

func (w *workload) addJobs(ctx context.Context, l library) (int, error) {
	jobs, err := w.call(func(int, string) error { return l.add(ctx, task{Text: payload}) })
	if err != nil {
		return 0, err
	}
	w.ended = now()
	return jobs, expectCounts(ctx, l, jobs, 0)
}

// drain adds a backlog, and times a worker from its start to the last call of the handler. It returns
// the number of calls. With failures, every tenth job fails.
func (w *workload) drain(ctx context.Context, l library, failures bool) (int, error) {
	w.maxTime = time.Hour // the backlog always has maxUnits jobs
	backlog, err := w.call(func(_ int, id string) error {
		return l.add(ctx, task{Text: payload, Fail: failures && strings.HasSuffix(id, "0")})
	})
	if err != nil {
		return 0, err
	}
	working, stop := context.WithTimeout(ctx, drainLimit)
	defer stop()
	var calls, succeeded atomic.Int64
	handle := func(t task) error {
		if int(calls.Add(1)) == backlog {
			stop()
		}
		if t.Fail {
			return errors.New("this job always fails")
		}
		succeeded.Add(1)
		return nil
	}
	stopped := make(chan error, 1)
	w.began = now()
	go func() { stopped <- l.work(working, w.callers, handle) }()
	select {
	case err := <-stopped:
		stopped <- err
	case <-working.Done():
	}
	w.ended = now()
	measured := int(calls.Load())
	if err := <-stopped; err != nil {
		return 0, err
	}
	return measured, expectCounts(ctx, l, backlog, int(succeeded.Load()))
}

func expectCounts(ctx context.Context, l library, wantAdded, wantSucceeded int) error {
	added, succeeded, err := l.counts(ctx)
	if err == nil && (added != wantAdded || succeeded != wantSucceeded) {
		return fmt.Errorf("the server has %d jobs added and %d succeeded, not %d and %d", added, succeeded, wantAdded, wantSucceeded)
	}
	return err
}
