package jobs

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/millrace-io/millrace/internal/stepname"
	"github.com/millrace-io/millrace/messaging"
	"github.com/millrace-io/millrace/messaging/millrace"
)

const (
	maxDependencies    = 10_000  // of one step
	maxAllDependencies = 200_000 // the server adds them in one transaction, which delays other clients
)

var (
	// ErrUnknownWorkflow is wrapped by the error of an operation on a workflow that the queue does not have.
	ErrUnknownWorkflow = messaging.ErrUnknownWorkflow
	// ErrWorkflowCancelled is wrapped by the permanent error of Workflow.Add for a cancelled workflow.
	ErrWorkflowCancelled = messaging.ErrWorkflowCancelled
)

// Workflow is a set of jobs that wait for each other. Build it with Type.Step, and then call Add.
// Neither is safe for concurrent use. The other methods need only the workflow's ID, so any program
// can call them, and they may run concurrently with each other. They need feature level 10.
type Workflow struct {
	queue  *Queue
	id     string
	steps  []*Step
	counts map[string]int // of the steps of each type

	// These are set only by CurrentWorkflow.
	parent     *currentJob
	parentHash string // empty unless parent is a step
	stored     int    // the steps that Add need not send again
}

// Workflow returns the workflow with an id, without any steps to add. An empty id selects a random one.
// While the queue remembers a workflow, by default for a day after its end, adding it again adds nothing.
//
// A handler fans out with CurrentWorkflow. To fan out to another queue, it passes Current(ctx).ID
// here. Jobs of different queues can have the same ID, so with that handler's context, the methods then
// use the ID <queue>:<group>:<job ID>. Workflow.ID and Step.ID report it only after Add.
func (q *Queue) Workflow(id string) *Workflow {
	return &Workflow{queue: q, id: cmp.Or(id, rand.Text()), counts: map[string]int{}}
}

// ID returns the ID by which Queue.Workflow, the command line and the console find the workflow.
func (w *Workflow) ID() string { return w.id }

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

	workflow *Workflow
	typeName string
	number   int // among the steps of its type
	data     []byte
	after    []*Step // distinct
	err      error
}

// ID returns the ID for Type.Result, Queue.Job and Queue.Abort: <workflow ID>/<type>/<number>,
// where the steps of each type count from 0. If a step has added this one through CurrentWorkflow,
// /~<hash of that step's ID> follows the workflow ID.
func (s *Step) ID() string {
	return stepname.Name{Workflow: s.workflow.id, Parent: s.workflow.parentHash, Type: s.typeName, Number: strconv.Itoa(s.number)}.String()
}

// Step adds a job to a workflow. It runs after the given steps, at most 10,000, have succeeded. Its
// handler gets their results from Type.Results. Workflow.Add reports the errors.
func (t Type[In, Out]) Step(w *Workflow, data In, after ...*Step) *Step {
	s := &Step{workflow: w, typeName: t.Name, number: w.counts[t.Name], after: distinct(after)}
	s.data, s.err = messaging.EncodeJSONStrict(data)
	w.counts[t.Name]++
	w.steps = append(w.steps, s)
	return s
}

func distinct(steps []*Step) (kept []*Step) {
	seen := make(map[*Step]bool, len(steps))
	for _, s := range steps {
		if !seen[s] {
			seen[s] = true
			kept = append(kept, s)
		}
	}
	return kept
}

// Add adds all steps in one transaction. It retries as Type.Add does, and is safe to repeat, also with
// further steps. If the error wraps messaging.ErrUnconfirmed, the steps may have been added.
//
// The error wraps ErrWorkflowCancelled if the workflow was cancelled, or if Add adds nothing because
// the workflow has ended with cancelled steps. A cancelled workflow still accepts the steps that the
// handlers of its steps with Always add through CurrentWorkflow.
//
// The steps can have 200,000 dependencies in all. The queue must be a plain stream, and a restricted
// user needs +@transaction.
func (w *Workflow) Add(ctx context.Context) error {
	w.id = w.idIn(ctx)
	if err := w.add(ctx); err != nil {
		return fmt.Errorf("add workflow %q to %q: %w", w.id, w.queue.name, err)
	}
	return nil
}

func (w *Workflow) add(ctx context.Context) error {
	if err := cmp.Or(w.queue.checkFields(), w.check()); err != nil {
		return messaging.Permanent(err)
	}
	if len(w.steps) == w.stored {
		return nil
	}

	last := w.steps[len(w.steps)-1]
	err := w.queue.throughMiddleware(ctx, last.typeName, last.Key, last.data, w.send)
	if err == nil && w.parent != nil { // other workflows may be forgotten before the next Add
		w.stored = len(w.steps)
	}
	return err
}

func (w *Workflow) check() error {
	if anyStep := (stepname.Name{Workflow: w.id, Type: "t", Number: "0"}); stepname.WorkflowOf(anyStep.String()) != w.id {
		return errors.New("its ID ends with /~ and 16 hexadecimal digits, so its steps would belong to another workflow")
	}
	for _, s := range w.steps[w.stored:] {
		if err := s.check(); err != nil {
			return fmt.Errorf("step %s: %w", s.ID(), err)
		}
	}

	dependencies := 0
	for _, s := range w.steps {
		dependencies += len(s.after)
	}
	if dependencies > maxAllDependencies {
		return fmt.Errorf("its steps have %d dependencies in all; the limit is %d: "+
			"put a step between the stages that waits for the first, and for which the second waits", dependencies, maxAllDependencies)
	}
	return nil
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
	return &Options{ID: s.ID(), Key: s.Key, Priority: s.Priority, Tenant: s.Tenant}
}

// entries returns the steps to send, each with the headers, if the server will honor their options.
func (w *Workflow) entries(ctx context.Context, headers map[string]string) ([]millrace.WaitingEntry, error) {
	q := w.queue
	inherited, err := w.inheritedTenant(ctx)
	if err != nil {
		return nil, err
	}

	steps := w.steps[w.stored:]
	entries := make([]millrace.WaitingEntry, len(steps))
	for i, s := range steps {
		o := s.options()
		if err := q.prepare(ctx, o); err != nil {
			return nil, err
		}
		if !o.isSorted() {
			o.Tenant = inherited
		}

		fields := appendHeaders(q.entry(s.typeName, s.data, o).Fields, headers, o)
		entries[i] = millrace.WaitingEntry{Name: o.ID, Always: s.Always, Fields: fields}
		for _, on := range s.after {
			entries[i].After = append(entries[i].After, on.ID())
		}
	}
	return entries, nil
}

// inheritedTenant returns the tenant of the handler's job, or "" if the workflow's queue is not fair.
func (w *Workflow) inheritedTenant(ctx context.Context) (string, error) {
	tenant := Current(ctx).Tenant
	if w.parent != nil {
		tenant = w.parent.Tenant
	}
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

		added, err := w.queue.broker.AddWorkflow(ctx, w.queue.name, Group, entries)
		if err == nil && added == 0 {
			err = w.checkNotCancelled(ctx)
		}
		mayBeStored = mayBeStored || messaging.Classify(err) != messaging.Hopeless
		return err
	})
	if err != nil && mayBeStored && !errors.Is(err, messaging.ErrUnconfirmed) {
		return fmt.Errorf("%w: %w", messaging.ErrUnconfirmed, err)
	}
	return err
}

// checkNotCancelled returns an error if the steps that the queue already has will never run.
func (w *Workflow) checkNotCancelled(ctx context.Context) error {
	status, err := w.onServer(ctx).Status(ctx)
	switch {
	case messaging.Classify(err) == messaging.Hopeless: // an old server, or a user without the permission
		return nil
	case status.State.Ended() && status.Counts.Cancelled > 0:
		return messaging.Permanent(ErrWorkflowCancelled)
	}
	return err
}
