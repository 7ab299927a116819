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
	if q.name == "" {
		return messaging.Permanent(errNoName)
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
	return errors.Join(checkName(s.typeName), s.options().check(s.workflow.queue.Prioritized), s.err)
}

func (s *Step) options() *Options { return &Options{ID: s.id, Key: s.Key, Priority: s.Priority} }

// send adds the steps, each with the headers, and retries.
func (w *Workflow) send(ctx context.Context, headers map[string]string) error {
	q, entries := w.queue, make([]millrace.WaitingEntry, len(w.steps))
	for i, s := range w.steps {
		entries[i] = millrace.WaitingEntry{Name: s.id, Always: s.Always, Fields: appendHeaders(q.entry(s.typeName, s.data, s.options()).Fields, headers)}
		for _, on := range s.after {
			entries[i].After = append(entries[i].After, on.id)
		}
	}
	mayBeStored := false
	err := messaging.Try(ctx, 0, func(ctx context.Context) error {
		for _, s := range w.steps {
			if err := q.prepare(ctx, s.options()); err != nil {
				return err
			}
		}
		err := q.broker.AddWorkflow(ctx, q.name, Group, entries)
		mayBeStored = mayBeStored || messaging.Classify(err) != messaging.Hopeless
		return err
	})
	if err != nil && mayBeStored && !errors.Is(err, messaging.ErrUnconfirmed) {
		return fmt.Errorf("%w: %w", messaging.ErrUnconfirmed, err)
	}
	return err
}
