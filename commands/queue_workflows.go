package commands

import (
	"math"
	"slices"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/scheduled"
	"github.com/millrace-io/millrace/internal/state/workflow"
	"github.com/millrace-io/millrace/streams"
)

// This file passes the outcomes of jobs to those that wait for them, and releases these. Outcomes that
// a group's state reveals need no call here; see keyspace.StreamValue.Judge.

// A released job has a field for each dependency. Its name is the dependency's, with one of these prefixes.
const (
	resultPrefix  = "after:"
	droppedPrefix = "dropped:"
	failedPrefix  = "failed:"
)

// These limits are part of the replicated behavior.
const (
	// maxCarriedResults limits the bytes of the results in a released job.
	maxCarriedResults = 1 << 20
	// earlyHistory is how long a cancellation is remembered without a work queue, in ms.
	earlyHistory = 24 * 60 * 60 * 1000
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
	return h.now, h.now + min(history, math.MaxInt64/4)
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

func noteDead(q *queueGroup, id streams.ID) {
	if d, ok := awaited(q.s, q.name, id); ok {
		d.State = workflow.Dead
		q.s.WorkflowsForWrite().Update(d)
	}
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
		d.State = workflow.Cancelled
		s.WorkflowsForWrite().Update(d)
		if !recorded {
			forgetName(s, d.Name)
			s.WorkflowsForWrite().Record(d.Name, d.Group, hostOf(c, s))
		}
	}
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

// maintainWorkflows continues the changes of dependencies, and adds the jobs that are ready.
func maintainWorkflows(c *Call, key []byte, k *keyspace.Key, s *keyspace.StreamValue, t *streamMaintenance) {
	if s.Workflows() == nil {
		return
	}
	w, h := s.WorkflowsForWrite(), hostOf(c, s)
	t.records -= w.Expire(c.Now, t.records)
	// Each kind of work leaves a part of the budget, so that none starves another.
	t.edges -= w.ContinueReview((t.edges+2)/3, s.Judge)
	t.edges -= w.Propagate((t.edges+1)/2, h)
	for first := true; s.CanRelease() && (first || t.entries > 0 && t.bytes > 0 && t.edges > 0); first = false {
		j, after, cost := w.Release(h)
		t.edges -= cost
		if j == nil {
			continue
		}
		e := scheduled.Entry{Name: j.Name, Fields: releasedFields(c, s, j, after)}
		id, _ := addID{}.next(s, c.Now) // CanRelease has checked it
		addOccurrence(c, key, k, s, &e, id)
		t.entries--
		t.bytes -= bytesOf(e.Fields)
	}
}

// releasedFields returns the fields of a job, followed by the outcomes of its dependencies.
func releasedFields(c *Call, s *keyspace.StreamValue, j *workflow.Job, after []*workflow.Dependency) [][]byte {
	fields, remaining := slices.Grow(slices.Clip(j.Fields), 2*len(after)), maxCarriedResults
	for _, d := range after {
		prefix, value := resultPrefix, d.Result
		switch {
		case d.State != workflow.Done:
			prefix, value = failedPrefix, dependencyState(c, s, d, c.LeaderSince)
		case d.Dropped || len(d.Result) > remaining:
			prefix, value = droppedPrefix, ""
		default:
			remaining -= len(value)
		}
		fields = append(fields, []byte(prefix+d.Name), []byte(value))
	}
	return fields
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
