package commands

import (
	"cmp"
	"fmt"
	"iter"
	"strings"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/workflow"
	"github.com/millrace-io/millrace/internal/stepname"
	"github.com/millrace-io/millrace/resp/wire"
	"github.com/millrace-io/millrace/streams"
)

// This file decides which jobs are steps of workflows, and finds them. The graph has the names of steps,
// so neither the stream's names nor the groups' do.

// stepName reports whether a job that is added with AFTER becomes a step.
func stepName(c *Call, name string, fields [][]byte) (n stepname.Name, ok bool) {
	if c.Level < feature.WholeWorkflows {
		return n, false
	}
	return workflow.NameOfStep(name, fields)
}

// mayBeStep is like stepName for a job that the graph does not track. The history has no type for a job
// that has not been delivered since feature.JobTypes.
func mayBeStep(name string, j *groups.Job) (n stepname.Name, ok bool) {
	n, ok = stepname.Parse(name)
	return n, ok && (j.Type == n.Type || (j.Type == "" && j.Started == 0))
}

// checkAccepts returns an error if the workflow of a step takes no additions. s may be nil.
func checkAccepts(s *keyspace.StreamValue, n stepname.Name) error {
	if s == nil {
		return nil
	}
	switch w := s.Workflows(); {
	case w.IsForgetting(n.Workflow):
		return fmt.Errorf("TRYAGAIN workflow '%s' is being forgotten", Quoted([]byte(n.Workflow)))
	case w.IsCancelled(n.Workflow) && !w.Spares(n):
		return fmt.Errorf("CANCELLED workflow '%s' was cancelled: use another ID, or forget the workflow once it has ended", Quoted([]byte(n.Workflow)))
	}
	return nil
}

// trackStep makes a job a step that waits, or is about to.
func trackStep(c *Call, s *keyspace.StreamValue, j *workflow.Job, id string) {
	w := s.WorkflowsForWrite()
	isNew := w.Flow(id) == nil
	w.TrackJob(j)
	if isNew {
		adoptSteps(c, s, id)
	}
}

// adoptWaiting tracks up to limit waiting steps that were added below feature.WholeWorkflows, with the other
// steps of their workflows. It returns the number of those waiting steps.
func adoptWaiting(c *Call, s *keyspace.StreamValue, limit int) (adopted int) {
	w := s.WorkflowsForWrite()
	for before := w.NumUntracked(); c.Level >= feature.WholeWorkflows && adopted < min(limit, before); adopted = before - w.NumUntracked() {
		if !trackOlderStep(c, s, w.NextUntracked()) {
			break
		}
	}
	return adopted
}

// trackOlderStep tracks a waiting job if it is a step that was added at a lower level, and reports whether it has.
func trackOlderStep(c *Call, s *keyspace.StreamValue, j *workflow.Job) bool {
	w := s.Workflows()
	n, isStep := stepName(c, j.Name, j.Fields)
	if !isStep || w.Step(j.Name) != nil || w.IsForgetting(n.Workflow) {
		return false
	}
	trackStep(c, s, j, n.Workflow)
	return true
}

// maxAdopted is how many names adoptSteps visits in each index. It is part of the replicated behavior.
const maxAdopted = 10_000

// adoptWorkflow calls adoptSteps for a workflow that the graph lacks.
func adoptWorkflow(c *Call, s *keyspace.StreamValue, id string) {
	if w := s.Workflows(); w.Flow(id) == nil && !w.IsForgetting(id) {
		adoptSteps(c, s, id)
	}
}

// adoptSteps tracks the steps of a workflow that were added below feature.WholeWorkflows.
func adoptSteps(c *Call, s *keyspace.StreamValue, id string) {
	var all []workflow.Key
	prefix := id + "/"
	collect := func(names iter.Seq[string], group string) {
		end := len(all) + maxAdopted
		for name := range names {
			if !strings.HasPrefix(name, prefix) || len(all) == end {
				return
			}
			all = append(all, workflow.Key{Name: name, Group: group})
		}
	}

	// The stream does not record the group of a released job. Typed jobs have one work queue.
	var queue string
	s.EachGroup(func(name string, g *groups.Group) bool {
		collect(groups.NamesOf(g).From(prefix), name)
		if queue == "" && g.Policy().History > 0 {
			queue = name
		}
		return true
	})
	collect(s.Workflows().WaitingNames(prefix), queue)
	if queue != "" {
		collect(s.Names().From(prefix), queue)
		collect(s.Workflows().CancelledNames(prefix), queue)
	}

	c.Cost += s.NumGroups() + len(all)
	for _, j := range all {
		adoptStep(c, s, id, j, streams.ID{})
	}
}

// adoptStep tracks a job if its name denotes a workflow, and the stream knows its state in a group. It reads no
// entry. deadID applies unless the group has recorded a dead letter.
func adoptStep(c *Call, s *keyspace.StreamValue, id string, job workflow.Key, deadID streams.ID) {
	w, name := s.Workflows(), job.Name
	if n, ok := stepname.Parse(name); !ok || n.Workflow != id || w.Step(name) != nil {
		return
	}
	if j := w.Job(name); j != nil {
		if _, ok := stepName(c, name, j.Fields); ok {
			s.WorkflowsForWrite().TrackJob(j)
		}
		return
	}

	d := workflow.Dependency{Key: job}
	g := s.Group([]byte(job.Group))
	if _, cancelled := w.CancelledAt(name, c.Now); cancelled {
		d.State = workflow.Cancelled
	} else if w.Dependency(d.Key) == nil && !findOutcome(c, s, g, &d) {
		return
	}

	step := workflow.Step{DeadID: deadID}
	if entry, ok := entryOfName(s, g, name); ok && g != nil {
		step.DeadID = cmp.Or(groups.Finished(g, entry, c.Now).DeadID, deadID)
	}
	s.WorkflowsForWrite().Track(d, step)
	forgetName(s, name)
}

// findOutcome sets the ID and the state of a named job. It returns false if the job is unknown, or has
// another type than its name. g may be nil.
func findOutcome(c *Call, s *keyspace.StreamValue, g *groups.Group, d *workflow.Dependency) bool {
	var named bool
	if d.ID, named = entryOfName(s, g, d.Name); !named || g == nil {
		return false
	}
	record := readRecord(c, g, d)
	if !d.State.Final() {
		s.Judge(d)
	}
	_, hasType := mayBeStep(d.Name, new(jobsOf(c, s, g, c.LeaderSince).Recorded(d.ID)))
	return hasType && (d.State != workflow.Missing || record.Discarded)
}

// stepJob returns what a workflow knows about a step for which a group has no record. d may be nil.
func stepJob(s *keyspace.StreamValue, g *groups.Group, d *workflow.Dependency) (j groups.Job, ok bool) {
	if d == nil {
		return j, false
	}
	j = groups.Job{ID: d.ID, Attempts: -1, DeadID: deadLetterOf(d)}
	if d.ID.IsZero() {
		j.Attempts = 0
	}
	_, j.Finished = s.Workflows().Times(d)

	isOwn := s.Group([]byte(d.Group)) == g
	switch {
	case d.Died() && isOwn:
		j.State = groups.JobDead
	case d.State == workflow.Done && isOwn:
		j.State, j.ResultDropped = groups.JobDone, d.Dropped
		if d.Result != "" {
			j.Result = &d.Result
		}
	case d.State == workflow.Cancelled && !d.Died(), d.State == workflow.Stopping:
		j.State = groups.JobCancelled
	}
	return j, j.State != groups.JobUnknown
}

func deadLetterOf(d *workflow.Dependency) streams.ID {
	if d.Died() {
		return d.Step.DeadID
	}
	return streams.ID{}
}

// jobName is the name of a job's schedule or step. The zero value stands for none.
type jobName struct {
	name, workflow string
	known          bool
}

// nameOfJob returns the name of a job that has an entry.
func nameOfJob(s *keyspace.StreamValue, g *groups.Group, j *groups.Job) jobName {
	if d := s.Workflows().StepOf(j.ID); d != nil {
		return describeName(s, g, d.Name, j)
	}
	name, ok := s.Names().Of(j.ID)
	if !ok {
		name, ok = groups.NamesOf(g).Of(j.ID)
	}
	if !ok {
		return jobName{}
	}
	return describeName(s, g, name, j)
}

// describeName finds the workflow of a job with a name.
func describeName(s *keyspace.StreamValue, g *groups.Group, name string, j *groups.Job) jobName {
	w := s.Workflows()
	if waiting := w.Job(name); waiting != nil {
		j = &groups.Job{Type: string(groups.TypeOf(waiting.Fields))}
	}

	// adoptSteps will track a step of a lower level as soon as its handler adds to its workflow.
	n, mayBe := mayBeStep(name, j)
	hasRun := j.Attempts > 0 && g.Policy().History > 0
	if w.Step(name) != nil || (mayBe && (j.Type != "" || hasRun)) {
		return jobName{name, n.Workflow, true}
	}
	return jobName{name: name, known: true}
}

// fields returns the number of fields that appendTo appends.
func (n jobName) fields() int { return 1 + Yes(n.workflow != "") }

func (n jobName) appendTo(b []byte, proto wire.Proto) []byte {
	m := mapReply{b, proto}
	m.text("name", n.name, n.known)
	if n.workflow != "" {
		m.text("workflow", n.workflow, true)
	}
	return m.b
}
