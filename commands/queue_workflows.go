package commands

import (
	"math"
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/workflow"
	"github.com/millrace-io/millrace/internal/stepname"
	"github.com/millrace-io/millrace/streams"
)

// This file passes the outcomes of jobs to those that wait for them, and to their workflows. Outcomes that
// a group's state reveals need no call here; see keyspace.StreamValue.Judge.

// These limits are part of the replicated behavior.
const (
	// earlyHistory is how long a cancellation or a workflow is remembered without a work queue, in ms.
	earlyHistory = 24 * 60 * 60 * 1000
	// longestHistory keeps the end of a history from overflowing.
	longestHistory = math.MaxInt64 / 4
	// edgesPerEntry is how many edges of a workflow count as one scheduled entry in a step's budget.
	edgesPerEntry = 2
)

// workflowHost implements workflow.Host.
type workflowHost struct {
	s   *keyspace.StreamValue
	now int64
}

func hostOf(c *Call, s *keyspace.StreamValue) workflow.Host { return workflowHost{s, c.Now} }

func (h workflowHost) Changed(name string) { h.s.NameChanged(name) }

func (h workflowHost) Cancellation(group string) (now, until int64) {
	history := int64(earlyHistory)
	if g := h.s.Group([]byte(group)); g != nil && g.Policy().History > 0 {
		history = g.Policy().History
	}
	return h.now, h.now + min(history, longestHistory)
}

// awaited returns a copy of the dependency on the outcome of an entry in a group, unless that is final.
func awaited(s *keyspace.StreamValue, group []byte, id streams.ID) (d workflow.Dependency, ok bool) {
	for _, d := range s.Workflows().Of(id) {
		if d.Group == string(group) {
			return d, true
		}
	}
	return d, false
}

// noteSuccess is called for the first acknowledgment of a job that was neither parked nor cancelled.
func noteSuccess(c *Call, s *keyspace.StreamValue, group []byte, id streams.ID, result []byte, dropped bool) {
	d, ok := awaited(s, group, id)
	if !ok {
		return
	}
	d.Dropped = dropped
	if !dropped {
		d.Result = string(result)
	}
	s.WorkflowsForWrite().Succeed(d, hostOf(c, s))
}

func noteDead(q *queueGroup, id, deadID streams.ID) {
	d, ok := awaited(q.s, q.name, id)
	if !ok {
		return
	}
	d.State = workflow.Dead
	if d.Step != nil {
		d.Step = new(*d.Step)
		d.Step.DeadID = deadID
	}
	q.s.WorkflowsForWrite().Update(d)
}

// noteRedriven lets the dependents of a dead job wait for the new entry that a redrive has added.
func noteRedriven(s *keyspace.StreamValue, group []byte, dead, as streams.ID) {
	if d, ok := awaited(s, group, dead); ok {
		d.ID, d.State, d.Deleted = as, workflow.Open, false
		s.WorkflowsForWrite().Update(d)
	}
}

// noteAborted cancels the dependents of an entry, except in the groups in which it has succeeded. Without a
// work queue, no group records the cancellation.
func noteAborted(c *Call, s *keyspace.StreamValue, id streams.ID, recorded bool) {
	for _, d := range s.Workflows().Of(id) {
		d.State = cancelledState(c, s.Group([]byte(d.Group)), id)
		s.WorkflowsForWrite().Update(d)
		if !recorded {
			forgetName(s, d.Name)
			s.WorkflowsForWrite().Record(d.Name, d.Group, hostOf(c, s))
		}
	}
}

// cancelledState returns the state of a dependency on a cancelled job. g may be nil.
func cancelledState(c *Call, g *groups.Group, id streams.ID) workflow.State {
	if c.Level >= feature.StoppedJobs && g != nil && g.Aborted(id) {
		return workflow.Stopping
	}
	return workflow.Cancelled
}

// isCancelledStep reports whether an entry is that of a step that is cancelled, alone or with its workflow.
func isCancelledStep(s *keyspace.StreamValue, id streams.ID) bool {
	d := s.Workflows().StepOf(id)
	if d == nil {
		return false
	}
	return d.State == workflow.Cancelled || s.Workflows().IsCancelled(stepname.WorkflowOf(d.Name))
}

// awaitsFirstWorker reports whether jobs wait for an entry in a group that is not yet a work queue. s may be nil.
func awaitsFirstWorker(s *keyspace.StreamValue, id streams.ID) bool {
	return s != nil && slices.ContainsFunc(s.Workflows().Of(id), func(d workflow.Dependency) bool {
		g := s.Group([]byte(d.Group))
		return d.State == workflow.Open && (g == nil || !g.Policy().Queue() && !g.Reached(id))
	})
}

// hasEnded reports whether a dependency has failed, and XQ.ABORT would find no job to cancel.
func hasEnded(d workflow.Dependency) bool {
	return d.State == workflow.Dead || d.State == workflow.Missing
}

// giveUp cancels the dependents of those dependencies that have ended, and reports whether there was one.
func giveUp(c *Call, s *keyspace.StreamValue, all []workflow.Dependency) (found bool) {
	for _, d := range all {
		if hasEnded(d) {
			found, d.State = true, workflow.Cancelled
			s.WorkflowsForWrite().Update(d)
			s.WorkflowsForWrite().Record(d.Name, d.Group, hostOf(c, s))
		}
	}
	return found
}

// cancelByName cancels a job that has no entry yet, or the dependents of one that has ended. It reports
// whether there was either.
func cancelByName(c *Call, s *keyspace.StreamValue, name string) bool {
	if !isScheduled(s, name) {
		return giveUp(c, s, s.Workflows().Named(name))
	}
	s.Cancel(name)
	if s.Workflows() != nil {
		s.WorkflowsForWrite().Cancel(name, hostOf(c, s))
	}
	return true
}

func isScheduled(s *keyspace.StreamValue, name string) bool {
	return s.Scheduled().Get(name) != nil || s.Workflows().Job(name) != nil
}

// dependencyState returns the state of a dependency in the terms of XQ.JOB, or "blocked". It reads no entry.
func dependencyState(c *Call, s *keyspace.StreamValue, d *workflow.Dependency, began int64) string {
	switch g := s.Group([]byte(d.Group)); {
	case d.State != workflow.Open:
		return d.State.String()
	case d.ID.IsZero():
		return groups.JobScheduled.String()
	case g == nil:
		return groups.JobWaiting.String()
	default:
		return jobsOf(c, s, g, began).Unfinished(d.ID).String()
	}
}
