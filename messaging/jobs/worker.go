package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/internal/marks"
)

// The defaults of Type.Retry, and of a new group.
const (
	defaultAttempts   = 25
	defaultMinBackoff = 2 * time.Second
	defaultMaxBackoff = 2 * time.Hour
	defaultHistory    = 24 * time.Hour

	defaultConcurrency = 16
)

// Runner is a worker for the jobs of a queue. Set its fields before Run.
//
// A refused connection is an ordinary failure, unlike in a plain messaging.Consumer. Only an
// Unavailable error is retried without using an attempt. Such a job keeps its slot, and is retried
// even if the group is paused or rate-limited, so the worker pauses once all its jobs fail that
// way. To return a job without using an attempt or a slot, combine both:
// RetryAfter(Unavailable(err), delay). Other retries wait in the server however brief they are, and
// so count toward a rate limit.
//
// A worker receives only the types for which it has handlers, so several services can share a queue.
// A job whose type no worker knows waits without using an attempt, and blocks its key. Below feature
// level 10, a worker receives other types too, and returns them; see messaging.Consumer.Types.
//
// Logger records outages, and failed attempts and dead letters with the job's ID and type.
// messaging/README.md describes which settings of the group a worker changes.
type Runner struct {
	Concurrency int // maximum concurrent handlers; default 16
	// Prefetch is the most jobs that the worker holds; default Concurrency, so that no job waits behind
	// a slow one. More is faster for jobs that take less than a millisecond.
	Prefetch int
	// Middleware wraps every handler; the first is the outermost. A job's type is its header "type".
	Middleware []messaging.Middleware
	Logger     *slog.Logger  // default slog.Default
	Drain      time.Duration // how long shutdown waits for running handlers; default 25 s

	// Lease is the time after which the jobs of a killed worker are redelivered, and History is how long
	// finished jobs and their results are kept. 0 keeps the group's setting; a new one gets 30 s and a day.
	Lease, History time.Duration
	// Rate limits the attempts of all workers together, including retries. Zero keeps the group's setting.
	// On a sharded topic it applies to each shard, which RatePerShard must confirm.
	Rate         messaging.Rate
	RatePerShard bool
	// TenantLimit is the most jobs of one tenant that all workers together hold. It needs Queue.Fair.
	// 0 keeps the group's setting.
	TenantLimit int

	queue    *Queue
	handlers []Handler
}

// Worker returns a worker that runs the jobs of a queue with these handlers.
func Worker(q *Queue, handlers ...Handler) *Runner { return &Runner{queue: q, handlers: handlers} }

// Run processes jobs until ctx is done, then waits for the running handlers and returns nil. It returns
// earlier only for errors that an operator must fix, as messaging.Consumer.Run does.
func (r *Runner) Run(ctx context.Context) error {
	types, err := r.types()
	if err := cmp.Or(r.checkFields(), err); err != nil {
		return err
	}

	concurrency := cmp.Or(r.Concurrency, defaultConcurrency)
	c := messaging.Consumer{
		Broker: r.queue.broker, Topics: []string{r.queue.name}, Group: Group,
		Types: slices.Collect(maps.Keys(types)), Policy: types.policy, Classify: messaging.ClassifyMarked,
		Handler:     func(ctx context.Context, m messaging.Message) error { return types[typeOf(&m)].run(ctx, r.queue, m) },
		Retry:       messaging.Retry{Attempts: types.mostAttempts(), Min: defaultMinBackoff, Max: defaultMaxBackoff},
		Concurrency: concurrency, Prefetch: cmp.Or(r.Prefetch, concurrency), Drain: r.Drain,
		Logger: cmp.Or(r.Logger, slog.Default()), RetryLevel: slog.LevelWarn,
		Rules: messaging.Rules{Rate: r.Rate, RatePerShard: r.RatePerShard},
		Lease: r.Lease, History: r.History, Defaults: &messaging.GroupDefaults{History: defaultHistory, DeleteAcked: true},
	}
	if r.queue.Prioritized {
		c.Rules.PriorityBy = fieldPriority
	}
	if r.queue.Fair {
		c.Rules.FairBy = fieldTenant
		c.Rules.KeyLimit = r.TenantLimit
	}
	return c.Run(r.queue.withShardKey(ctx))
}

func (r *Runner) checkFields() error {
	if r.TenantLimit != 0 && !r.queue.Fair {
		return errors.New("the worker's TenantLimit needs a queue that is Fair")
	}
	return r.queue.checkFields()
}

// handlers holds the Handler of each type, with its middleware and its number of attempts.
type handlers map[string]Handler

func (r *Runner) types() (handlers, error) {
	if len(r.handlers) == 0 {
		return nil, errors.New("the worker has no handlers")
	}
	types := handlers{}
	for _, h := range r.handlers {
		if err := checkName(h.name); err != nil {
			return nil, err
		}
		if _, twice := types[h.name]; twice {
			return nil, fmt.Errorf("the worker has two handlers for the job type %q", h.name)
		}
		h.policy.Retry.Attempts = cmp.Or(h.policy.Retry.Attempts, defaultAttempts)
		h.handle = messaging.Chain(h.handle, r.Middleware...)
		types[h.name] = h
	}
	return types, nil
}

// mostAttempts returns the largest number of attempts of any type, or -1 if one has no limit.
func (hs handlers) mostAttempts() (most int) {
	for _, h := range hs {
		if h.policy.Retry.Attempts < 0 {
			return -1
		}
		most = max(most, h.policy.Retry.Attempts)
	}
	return most
}

func (hs handlers) policy(m messaging.Message) messaging.Policy { return hs[typeOf(&m)].policy }

// run is called with the zero Handler for an entry without a type.
func (h Handler) run(ctx context.Context, q *Queue, m messaging.Message) error {
	if h.name == "" {
		return messaging.Permanent(errors.New("not a typed job: it needs the fields type and data"))
	}

	info := Info{ID: messaging.JobID(ctx), Type: h.name, Key: m.Key, Tenant: m.Headers[fieldTenant], Attempt: m.Attempt}
	current := &currentJob{Info: info, headers: m.Headers, queue: q}
	return h.handle(context.WithValue(marks.WithJobType(ctx, h.name), currentKey{}, current), m)
}

// typeOf returns the type of a job. An entry without the field data has no headers, and so no type.
func typeOf(m *messaging.Message) string { return m.Headers[fieldType] }
