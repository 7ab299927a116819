package consume

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/millrace-io/millrace/cmd/millrace/child"
	"github.com/millrace-io/millrace/cmd/millrace/client"
	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/errtext"
	"github.com/millrace-io/millrace/internal/state/filter"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/streams"
)

// block is how long one read waits, and so how long a shutdown can take to begin.
const block = 500 * time.Millisecond

// signalSpread is how much later than its programs the worker may notice a signal to all processes, as systemd sends it.
const signalSpread = time.Second

// errorRestarted is the error of the jobs that an earlier process with the same consumer name has left.
const errorRestarted = "abandoned: the worker was restarted"

// Handler processes a job. A *Failure concerns the job; any other error stops the worker.
type Handler func(context.Context, *Attempt) error

// Attempt is one delivery of a job.
type Attempt struct {
	client.Entry
	Progress     func(text []byte) // stores the progress; not to be called after the Handler has returned
	Result       []byte            // the Handler may set it
	ResultCutOff bool              // the Handler sets it if it could not read the whole result
}

// Failure is a failed attempt.
type Failure struct {
	Text  string
	Fatal bool // the job must not be retried
	// Interrupted means that a signal has ended the handler. During a shutdown, the attempt then does not count.
	Interrupted bool

	returnFor time.Duration // if not 0, the job was not attempted, and is delayed this long
}

func (f *Failure) Error() string { return f.Text }

// Options configure a worker.
type Options struct {
	Stream, Group string
	Consumer      string         // empty for a temporary one
	Filter        *filter.Filter // the one that the worker has set on the group, or nil
	Handle        Handler
	StoresResults bool // Handle sets results
	Prints        bool // Handle is quick, and returns no Failure
	Batch         int  // jobs per read; above 1 only with Prints
	Concurrency   int
	Count         int             // stop after this many deliveries; 0 for no limit
	Idle          time.Duration   // stop after this long without a job; 0 for no limit
	ClaimAfter    time.Duration   // takes the place of ACKWAIT in a plain group
	Drain         time.Duration   // how long handlers may run after a shutdown has begun
	Hurry         context.Context // ends the drain early
}

// protocol is how a kind of group delivers and takes back jobs.
type protocol interface {
	// read returns up to n jobs. One goroutine calls it.
	read(ctx context.Context, n int) ([]client.Entry, error)
	// touch extends the leases of the jobs that the consumer still owns, and returns the other IDs.
	touch(ctx context.Context, ids []string) (lost []string, err error)
	// giveBack returns a job to the group. Without a failure, the attempt does not count.
	giveBack(ctx context.Context, e *client.Entry, f *Failure) error
}

type worker struct {
	Options
	reads, results, heartbeats *client.Session
	rules                      atomic.Pointer[rules]
	plain                      *plainGroup
	running                    context.Context           // ends when a shutdown begins
	readBegan                  atomic.Pointer[time.Time] // nil unless a read of a work queue is in flight
	askAgainAt                 time.Time                 // see isSuspect
	warnOfProgress             sync.Once
	warnOfFilter               sync.Once
	failed                     ownFailures

	mu       sync.Mutex // guards the fields below
	held     map[streams.ID]*job
	lastBusy time.Time
}

// job is an entry that this worker owns.
type job struct {
	Attempt
	cancel context.CancelCauseFunc // ends the handlers of its batch
}

// Run processes jobs until ctx is done or a limit is reached, and then waits for the handlers.
func Run(ctx context.Context, s *client.Session, o Options) error {
	w := &worker{Options: o, running: ctx, reads: s, results: s.Server.Session(), heartbeats: s.Server.Session()}
	defer w.results.Close()
	defer w.heartbeats.Close()
	w.held, w.lastBusy, w.plain = map[streams.ID]*job{}, time.Now(), &plainGroup{worker: w}
	if o.Consumer == "" {
		host, _ := os.Hostname()
		w.Consumer = fmt.Sprintf("%s-%d-%.4s", host, os.Getpid(), rand.Text())
	}
	if err := w.loadRules(ctx); err != nil {
		return err
	}
	if o.StoresResults && !w.rules.Load().hasHistory {
		w.notify("Warning: the group keeps no results; pass --history.")
	}
	const reportWithin = child.Grace + 5*time.Second
	handling, stopHandling := outlive(ctx, o.Drain)
	defer stopHandling()
	defer context.AfterFunc(o.Hurry, stopHandling)()
	reporting, stopReporting := outlive(handling, reportWithin)
	defer stopReporting()

	slots, fetching := errgroup.WithContext(ctx)
	var background sync.WaitGroup
	background.Go(func() { w.sendHeartbeats(reporting) })
	background.Go(func() { child.ReapOrphans(reporting) })
	err := w.fetch(fetching, func(entries []client.Entry, done func()) {
		batch, cancel := context.WithCancelCause(handling)
		jobs := w.hold(entries, cancel)
		if fetching.Err() != nil {
			cancel(nil)
		}
		slots.Go(func() error {
			defer cancel(nil)
			err := w.process(batch, reporting, jobs)
			if err == nil {
				done()
			}
			return err
		})
	})
	if fetching.Err() != nil {
		err = nil
	}
	if n := len(w.heldJobs()); n > 0 && ctx.Err() != nil {
		s.Server.Notify(fmt.Sprintf("Waiting up to %v for %s.", o.Drain, display.Count(n, "job", "jobs")))
	}
	err = cmp.Or(slots.Wait(), err)
	stopReporting()
	background.Wait()
	if o.Consumer == "" {
		w.leave(reporting)
	}
	return err
}

// outlive returns a context that ends some time after its parent.
func outlive(parent context.Context, by time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(parent))
	context.AfterFunc(parent, func() { time.AfterFunc(by, cancel) })
	return ctx, cancel
}

// process handles jobs in order while batch lasts, and reports their results while ctx lasts.
func (w *worker) process(batch, ctx context.Context, jobs []*job) (err error) {
	defer w.forget(jobs)
	var acks []any
	rest := jobs
	for len(rest) > 0 && batch.Err() == nil {
		j := rest[0]
		j.Progress = func(text []byte) { w.reportProgress(ctx, j, text) }
		if err = w.Handle(batch, &j.Attempt); err != nil {
			break
		}
		rest = rest[1:]
		if j.Result == nil && !j.ResultCutOff || !w.ackWithResult(ctx, j) {
			acks = append(acks, j.ID)
		}
	}
	if acks != nil {
		if err := w.results.Do(ctx, append([]any{"XACK", w.Stream, w.Group}, acks...)...).Err(); err != nil {
			return fmt.Errorf("job %s is done but not acknowledged, and will run again: %w", jobs[0].ID, err)
		}
	}
	failure, _ := errors.AsType[*Failure](err)
	switch {
	case batch.Err() != nil && err != nil:
		w.notify("Job %s was stopped: %v.", rest[0].ID, w.stopReason(batch))
		failure, err = nil, nil
	case failure != nil && failure.Interrupted && !syncx.Sleep(w.running, signalSpread):
		w.notify("Job %s was stopped: its program has received the signal too.", rest[0].ID)
		failure, err = nil, nil
	case failure != nil && failure.Fatal:
		w.notify("Job %s failed permanently: %q", rest[0].ID, errtext.Message(failure.Text))
		err = nil
	case failure != nil:
		w.notify("Job %s failed in attempt %d: %q", rest[0].ID, rest[0].Entry.Attempt, errtext.Message(failure.Text))
		w.failed.add(&rest[0].Entry)
		err = nil
	}
	for _, j := range rest {
		if !w.holds(j) { // it was delivered to this worker again
			continue
		}
		if failed := w.protocol().giveBack(ctx, &j.Entry, failure); failed != nil {
			return cmp.Or(err, fmt.Errorf("release job %s: %w", j.ID, failed))
		}
	}
	return err
}

func (w *worker) stopReason(batch context.Context) string {
	if errors.Is(context.Cause(batch), errLost) {
		return errLost.Error()
	}
	if w.Hurry.Err() != nil {
		return "a second signal has ended the drain"
	}
	return "--drain has expired"
}

func (w *worker) notify(format string, args ...any) {
	w.reads.Server.Notify(fmt.Sprintf(format, args...))
}

// leave deletes a temporary consumer, unless that would drop pending entries. It is best effort.
func (w *worker) leave(ctx context.Context) {
	if own, err := w.reads.Pending(ctx, w.Stream, w.Group, "-", "+", 1, w.Consumer); err == nil && len(own) == 0 {
		w.reads.Do(ctx, "XGROUP", "DELCONSUMER", w.Stream, w.Group, w.Consumer)
	}
}
