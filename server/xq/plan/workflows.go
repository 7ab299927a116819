package plan

import (
	"fmt"
	"math"
	"slices"

	"github.com/millrace-io/millrace/internal/display"
	"github.com/millrace-io/millrace/internal/errcode"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/xqreply"
	"github.com/millrace-io/millrace/server/xq"
)

// CancelWorkflow plans to cancel a workflow. The count of its steps is an upper bound, because those
// with ALWAYS still run. Planning or running it returns an error if the workflow has ended in
// another way.
func (c Planner) CancelWorkflow(stream, id string) (Plan, error) {
	w, err := c.Client.Workflow(stream, id)
	switch {
	case err != nil:
		return Plan{}, err
	case w.Cancelled != 0:
		return c.sending(), nil
	case w.Ended():
		return Plan{}, fmt.Errorf("workflow %s has already ended: it is %s", display.Text(id).Short(), w.State)
	}

	n := w.Counts
	p := Plan{
		Commands: [][]string{{"XQ.WORKFLOW", "CANCEL", stream, id}},
		Entries:  atMost(int(n.Active + n.Blocked + n.Parked + n.Dead)),
	}
	p.affect("cancels " + p.Entries.Of("unfinished step", "unfinished steps") + " and rejects new ones, except steps with ALWAYS")
	if n.Dead > 0 {
		p.warn("prevents the redrive of " + display.Count(int(n.Dead), "dead step", "dead steps"))
	}

	p.run = func() (Result, error) {
		cancelled, err := c.Client.CancelWorkflow(stream, id)
		if err == nil && !cancelled {
			err = fmt.Errorf("workflow %s has ended meanwhile", display.Text(id).Short())
		}
		if err != nil {
			return Result{}, err
		}
		return Result{Entries: p.Entries.N}, nil
	}
	return p, nil
}

// CancelBlockedWorkflows plans to cancel the workflows of a stream that are blocked now. Its counts are
// of workflows.
func (c Planner) CancelBlockedWorkflows(stream string) (Plan, error) {
	blocked, _, err := c.Client.FillWorkflows(stream, true, xq.Page{Count: math.MaxInt})
	if err != nil || len(blocked) == 0 {
		return c.sending(), err
	}

	p := Plan{Entries: Count{N: len(blocked)}}
	for _, w := range blocked {
		p.Commands = append(p.Commands, []string{"XQ.WORKFLOW", "CANCEL", stream, w.ID})
	}
	p.affect("cancels " + p.Entries.Of("blocked workflow", "blocked workflows") + ", even if they are retried meanwhile")
	p.warn("prevents the redrive of their dead steps")

	p.run = func() (done Result, _ error) {
		for part := range slices.Chunk(p.Commands, batch) {
			commands := make([][]any, len(part))
			for i, command := range part {
				commands[i] = redisconn.Args(command)
			}
			for _, reply := range c.Client.ChangeAll(commands) {
				n, err := reply.Int()
				if err != nil && !errcode.Is(err, errcode.NoWorkflow) {
					return done, err
				}
				done.Entries += n
			}
		}
		return done, nil
	}
	return p, nil
}

// ForgetWorkflow plans to delete the records of a workflow. It returns an error unless that has ended.
func (c Planner) ForgetWorkflow(stream, id string) (Plan, error) {
	w, err := c.Client.Workflow(stream, id)
	switch {
	case err != nil:
		return Plan{}, err
	case w.State == xqreply.WorkflowCancelling:
		return Plan{}, fmt.Errorf("workflow %s has not ended: wait until its steps have stopped", display.Text(id).Short())
	case !w.Ended():
		return Plan{}, fmt.Errorf("workflow %s has not ended: it is %s, so finish or cancel it first", display.Text(id).Short(), w.State)
	}

	p := Plan{Commands: [][]string{{"XQ.WORKFLOW", "FORGET", stream, id}}, Entries: Count{N: int(w.Steps)}}
	p.affect("deletes the names and states of " + p.Entries.Of("step", "steps"))
	p.warn("lets a new workflow with this ID run every step again")
	if dead := int(w.Counts.Dead); dead > 0 {
		p.warn("lets a redrive run " + display.Count(dead, "dead step", "dead steps") + ", unless you delete the dead letters")
	}

	p.run = func() (Result, error) {
		if err := c.Client.ForgetWorkflow(stream, id); err != nil {
			return Result{}, err
		}
		return Result{Entries: p.Entries.N}, nil
	}
	return p, nil
}
