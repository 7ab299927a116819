package jobs

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/millrace-io/millrace/internal/stepname"
	"github.com/millrace-io/millrace/messaging"
)

// Info describes the job that a handler is running.
type Info struct {
	ID      string // the same in every attempt; for a delayed or recurring job, not the ID that Add returns
	Type    string
	Key     string
	Tenant  string
	Attempt int // from 1
}

type currentKey struct{}

// currentJob is one attempt. A pointer to it is the value of currentKey in the handler's context.
type currentJob struct {
	Info
	headers map[string]string
	queue   *Queue // the worker's

	mu       sync.Mutex // covers workflow
	workflow *Workflow  // nil until CurrentWorkflow has succeeded
}

// Current returns the job of a handler's context. Outside a handler, it returns the zero value.
func Current(ctx context.Context) Info {
	if current, inHandler := ctx.Value(currentKey{}).(*currentJob); inHandler {
		return current.Info
	}
	return Info{}
}

// CurrentWorkflow returns the workflow in which the handler of a context fans out. If its job is a
// step, that is the step's own workflow. Any other job begins one with the ID <queue>:<group>:<job ID>.
// A retry adds nothing twice, provided that each attempt builds the same steps in the same order.
//
// Every call in one attempt returns the same value. The new steps can wait only for each other, and
// the steps that already wait for the running one do not wait for them. They are added to the worker's
// queue, with its middleware, and inherit the tenant of the job.
//
// CurrentWorkflow asks the server for the job's name, and retries as Type.Add does. It needs feature
// level 10, and the permission for XQ.JOB.
func CurrentWorkflow(ctx context.Context) (*Workflow, error) {
	current, inHandler := ctx.Value(currentKey{}).(*currentJob)
	if !inHandler {
		return nil, messaging.Permanent(errors.New("CurrentWorkflow needs the context of a typed job's handler"))
	}

	current.mu.Lock()
	defer current.mu.Unlock()
	if current.workflow != nil {
		return current.workflow, nil
	}

	w, err := current.findWorkflow(ctx)
	if err != nil {
		return nil, fmt.Errorf("find the workflow of job %s in %q: %w", current.ID, current.queue.name, err)
	}
	w.parent = current
	current.workflow = w
	return w, nil
}

func (j *currentJob) findWorkflow(ctx context.Context) (*Workflow, error) {
	q := j.queue
	name, id, err := q.broker.NameOfJob(ctx, q.name, Group, j.ID)
	if err != nil {
		return nil, err
	}
	if id == "" {
		return q.Workflow(qualifiedID(q.name, Group, j.ID)), nil
	}

	w := q.Workflow(id)
	w.parentHash = stepname.Hash(name)
	return w, nil
}
