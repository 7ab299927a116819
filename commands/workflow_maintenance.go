package commands

import (
	"cmp"
	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/state/workflow"
)

// maintainWorkflows continues the changes of dependencies and workflows, and adds the jobs that are ready.
func maintainWorkflows(c *Call, key []byte, k *keyspace.Key, s *keyspace.StreamValue, t *streamMaintenance) {
	if s.Workflows() == nil {
		return
	}
	sweepCancelled(c, key, k, s, t) // first, because the leader has prefetched for this state
	w, h := s.WorkflowsForWrite(), hostOf(c, s)
	t.records -= w.Expire(c.Now, t.records)

	// Each kind of work leaves a part of the budget, so that none starves another.
	t.edges -= adoptWaiting(c, s, max(t.edges/4, 1))
	t.edges -= w.ContinueReview((t.edges+2)/3, s.Judge)
	t.edges -= w.Propagate((t.edges+1)/2, h)
	for first := true; s.CanRelease() && (first || t.entries > 0 && t.bytes > 0 && t.edges > 0); first = false {
		fields, cost := releaseNext(c, key, k, s)
		t.edges -= cost
		t.entries -= Yes(fields != nil)
		t.bytes -= bytesOf(fields)
	}
}

// How many steps of cancelled workflows a normal step of maintenance visits. These numbers are part of the replicated behavior.
const (
	maxSwept     = 500
	maxSweptCold = 64 // with cold entries, of which each may need a pack
)

// sweepBudget returns the budget of one among several streams.
func sweepBudget(s *keyspace.StreamValue, length StepLength, among int) int {
	budget := max(length.limit(maxSwept)/among, 1)
	if s.HasPacks() {
		return min(budget, maxSweptCold)
	}
	return budget
}

func prefetchSweep(pr *Prefetcher, s *keyspace.StreamValue, budget int) {
	if !s.Workflows().HasSweep() {
		return
	}
	for d := range s.Workflows().NextAborted(budget) {
		if !d.ID.IsZero() {
			prefetchAborted(pr, s, d.ID)
		}
	}
}

// sweepCancelled cancels the next steps of the cancelled workflows.
func sweepCancelled(c *Call, key []byte, k *keyspace.Key, s *keyspace.StreamValue, t *streamMaintenance) {
	if !s.Workflows().HasSweep() {
		return
	}
	budget := sweepBudget(s, t.length, t.streams)
	mayMeetLoss := c.packs.lost.declared() && s.HasPacks()
	if t.unreadable || (mayMeetLoss && checkLosses(c, func(pr *Prefetcher) { prefetchSweep(pr, s, budget) }) != nil) {
		s.PostponeSweep(c.Now + rulesAfterError)
		return
	}

	deleted := false
	s.WorkflowsForWrite().Sweep(budget, hostOf(c, s), func(d workflow.Dependency) {
		if d.ID.IsZero() {
			cancelByName(c, s, d.Name)
			return
		}
		_, gone := abortJob(c, key, k, s, d.ID)
		deleted = deleted || gone
	})
	if deleted {
		c.DB.Touch(k)
		c.Notify(EventStream, "xdel", key)
	}
}

// recordsPerStep is how many records of jobs take as long to drop as one step.
const recordsPerStep = 4

// expireWorkflows forgets the ended workflows that exceed the HISTORY or the HISTORYBYTES of their
// group, and schedules the next pass. The last one stays whatever its size, or a large one would
// vanish as it ends.
func expireWorkflows(c *Call, s *keyspace.StreamValue, t *streamMaintenance) {
	if !s.Workflows().HasFlows() {
		return
	}
	w, budget := s.WorkflowsForWrite(), max(t.records/recordsPerStep, 1)
	left := budget - w.ContinueForgetting(budget)
	for _, group := range w.EndedGroups() {
		history, limit := workflowHistory(s.Group([]byte(group)))
		for f := w.FirstEnded(group); f != nil; f = w.FirstEnded(group) {
			ended := w.Ended(group)
			if exceeds := ended.Bytes > limit && ended.Flows > 1; !exceeds && c.Now < f.Finished+history {
				s.RequestMaintenance(max(f.Finished+history, c.Now+retainEvery))
				break
			}
			if left <= 0 {
				s.RequestMaintenance(c.Now)
				break
			}
			left -= w.ForgetFlow(f.ID, left)
		}
	}
	t.records -= (budget - left) * recordsPerStep
}

// workflowHistory returns for how many ms a group's ended workflows stay, and up to how many bytes. g may be nil.
func workflowHistory(g *groups.Group) (ms, bytes int64) {
	if g == nil || !g.Policy().Queue() {
		return earlyHistory, groups.DefaultHistoryBytes
	}
	return min(g.Policy().History, longestHistory), cmp.Or(g.Policy().HistoryBytes, groups.DefaultHistoryBytes)
}
