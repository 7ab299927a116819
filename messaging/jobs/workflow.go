package jobs

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
)

const maxDependencies = 10_000

// Workflow is a set of jobs that wait for each other. Build it with Type.Step, and then call Add.
// It is not safe for concurrent use.
type Workflow struct {
	queue  *Queue
	id     string
	steps  []*Step
	counts map[string]int // of the steps of each type
}

// Workflow returns an empty workflow. While the queue remembers its jobs, by default for a day after
// their end, a workflow with the same id adds none of them again. So a handler that fans out passes
// Current(ctx).ID. An empty id selects a random one.
func (q *Queue) Workflow(id string) *Workflow {
	return &Workflow{queue: q, id: cmp.Or(id, rand.Text()), counts: map[string]int{}}
}

// Step is a job in a Workflow. Set its options before Workflow.Add.
type Step struct {
	// Always runs the job once each dependency has ended, even without success; see Type.Dependencies.
	Always bool
	// Key and Priority are those of Options. The order of a Key counts from the end of the wait.
	Key      string
	Priority int
	// Tenant is that of Options. On a fair queue, a step without Key, Priority and Tenant inherits the
	// tenant of the job whose handler passes its context to Workflow.Add.
	Tenant string

	workflow     *Workflow
	id, typeName string
	data         []byte
	after        []*Step
	err          error
}

// ID returns the ID for Type.Result, Queue.Job and Queue.Abort: <workflow ID>/<type>/<number>,
// where the steps of each type count from 0.
func (s *Step) ID() string { return s.id }

// Step adds a job to a workflow. It runs after the given steps, at most 10,000, have succeeded. Its
// handler gets their results from Type.Results. Workflow.Add reports the errors.
func (t Type[In, Out]) Step(w *Workflow, data In, after ...*Step) *Step {
	s := &Step{workflow: w, id: stepID(w.id, t.Name, w.counts[t.Name]), typeName: t.Name, after: slices.Clone(after)}
	s.data, s.err = messaging.EncodeJSONStrict(data)
	w.counts[t.Name]++
	w.steps = append(w.steps, s)
	return s
}

// Add adds all steps in one transaction. It retries as Type.Add does, and is safe to repeat. If the error
// wraps messaging.ErrUnconfirmed, the steps may have been added.
//
// The queue must be a plain stream, and a restricted user needs +@transaction.
func (w *Workflow) Add(ctx context.Context) error {
	if err := w.add(ctx); err != nil {
		return fmt.Errorf("add workflow %q to %q: %w", w.id, w.queue.name, err)
	}
	return nil
}

func (w *Workflow) add(ctx context.Context) error {
	q := w.queue
	if err := q.checkFields(); err != nil {
		return messaging.Permanent(err)
	}
	for _, s := range w.steps {
		if err := s.check(); err != nil {
			return messaging.Permanent(fmt.Errorf("step %s: %w", s.id, err))
		}
	}
	if len(w.steps) == 0 {
		return nil
	}
	last := w.steps[len(w.steps)-1]
	return q.throughMiddleware(ctx, last.typeName, last.Key, last.data, w.send)
}

func (s *Step) check() error {
	if slices.ContainsFunc(s.after, func(on *Step) bool { return on == nil || on.workflow != s.workflow }) {
		return errors.New("it can wait only for steps of its own workflow")
	}
	if len(s.after) > maxDependencies { // the server would reject only this step
		return fmt.Errorf("it waits for %d steps; the limit is %d", len(s.after), maxDependencies)
	}
	return errors.Join(checkName(s.typeName), s.options().check(s.workflow.queue), s.err)
}

func (s *Step) options() *Options {
	return &Options{ID: s.id, Key: s.Key, Priority: s.Priority, Tenant: s.Tenant}
}

// entries returns the steps, each with the headers, if the server will honor their options.
func (w *Workflow) entries(ctx context.Context, headers map[string]string) ([]millrace.WaitingEntry, error) {
	q := w.queue
	inherited, err := w.inheritedTenant(ctx)
	if err != nil {
		return nil, err
	}

	entries := make([]millrace.WaitingEntry, len(w.steps))
	for i, s := range w.steps {
		o := s.options()
		if err := q.prepare(ctx, o); err != nil {
			return nil, err
		}
		if !o.isSorted() {
			o.Tenant = inherited
		}

		fields := appendHeaders(q.entry(s.typeName, s.data, o).Fields, headers, o)
		entries[i] = millrace.WaitingEntry{Name: s.id, Always: s.Always, Fields: fields}
		for _, on := range s.after {
			entries[i].After = append(entries[i].After, on.id)
		}
	}
	return entries, nil
}

// inheritedTenant returns the tenant of the handler's job, or "" if the workflow's queue is not fair.
func (w *Workflow) inheritedTenant(ctx context.Context) (string, error) {
	tenant := Current(ctx).Tenant
	if tenant == "" {
		return "", nil
	}
	if accepts, err := w.queue.acceptsTenant(ctx, tenant); !accepts {
		return "", err
	}
	return tenant, nil
}

// send adds the steps, each with the headers, and retries.
func (w *Workflow) send(ctx context.Context, headers map[string]string) error {
	mayBeStored := false
	err := messaging.Try(w.queue.withShardKey(ctx), 0, func(ctx context.Context) error {
		entries, err := w.entries(ctx, headers)
		if err != nil {
			return err
		}

		err = w.queue.broker.AddWorkflow(ctx, w.queue.name, Group, entries)
		mayBeStored = mayBeStored || messaging.Classify(err) != messaging.Hopeless
		return err
	})
	if err != nil && mayBeStored && !errors.Is(err, messaging.ErrUnconfirmed) {
		return fmt.Errorf("%w: %w", messaging.ErrUnconfirmed, err)
	}
	return err
}
