//go:build linux

package workload

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/bench/payload"
)

const (
	// Backoff is the delay of a retry. Even with jitter it exceeds drainLimit, so each job runs once.
	Backoff = time.Minute
	// drainLimit ends the measurement of a worker that stalls.
	drainLimit = 20 * time.Second
)

// Task is the content of a job, which every library encodes as JSON.
type Task struct {
	Text string
	Fail bool
}

// Library is a job queue with its default settings, except for the concurrency and the backoff.
type Library interface {
	Add(ctx context.Context, t Task) error
	// Work runs jobs until ctx is done, and then shuts down gracefully.
	Work(ctx context.Context, concurrency int, handle func(Task) error) error
	// Counts returns the number of jobs that the server has accepted, and has recorded as succeeded.
	Counts(ctx context.Context) (added, succeeded int, err error)
	Close() error
}

// OfLibrary returns the workload add, drain or failing, or nil for another name. It uses a queue of that name.
func (w *Workload) OfLibrary(queue string, open func(addr, queue string) (Library, error)) Func {
	measure := map[string]func(context.Context, Library) (int, error){
		"add":     w.addJobs,
		"drain":   func(ctx context.Context, l Library) (int, error) { return w.drain(ctx, l, false) },
		"failing": func(ctx context.Context, l Library) (int, error) { return w.drain(ctx, l, true) },
	}[queue]
	if open == nil || measure == nil {
		return nil
	}
	return func(ctx context.Context) (int, error) {
		l, err := open(w.Addr, queue)
		if err != nil {
			return 0, err
		}
		defer l.Close()
		w.began = now()
		return measure(ctx, l)
	}
}

func (w *Workload) addJobs(ctx context.Context, l Library) (int, error) {
	jobs, err := w.Call(func(int, string) error { return l.Add(ctx, Task{Text: payload.Small()}) })
	if err != nil {
		return 0, err
	}
	w.ended = now()
	return jobs, expectCounts(ctx, l, jobs, 0)
}

// drain adds a backlog, and times a worker from its start to the last call of the handler. It returns
// the number of calls. With failures, every tenth job fails.
func (w *Workload) drain(ctx context.Context, l Library, failures bool) (int, error) {
	w.maxTime = time.Hour // the backlog always has maxUnits jobs
	backlog, err := w.Call(func(_ int, id string) error {
		return l.Add(ctx, Task{Text: payload.Small(), Fail: failures && strings.HasSuffix(id, "0")})
	})
	if err != nil {
		return 0, err
	}
	working, stop := context.WithTimeout(ctx, drainLimit)
	defer stop()
	var calls, succeeded atomic.Int64
	handle := func(t Task) error {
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
	go func() { stopped <- l.Work(working, w.Callers, handle) }()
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

func expectCounts(ctx context.Context, l Library, wantAdded, wantSucceeded int) error {
	added, succeeded, err := l.Counts(ctx)
	if err == nil && (added != wantAdded || succeeded != wantSucceeded) {
		return fmt.Errorf("the server has %d jobs added and %d succeeded, not %d and %d", added, succeeded, wantAdded, wantSucceeded)
	}
	return err
}
