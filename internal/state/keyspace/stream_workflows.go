package keyspace

import (
	"math"

	"github.com/zeebo/xxh3"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/workflow"
	"github.com/millrace-io/millrace/streams"
)

// A job can fail or disappear in many ways. Each of them calls JobsChanged, so after a command the stream judges
// the dependencies in the reported ranges again. This makes those calls part of the replicated behavior.

// reviewedAtOnce is how many dependencies of a range are judged with the command. Maintenance judges the others.
const reviewedAtOnce = 64

// maxScarceCopies is how many bytes of shared results are released regardless of memory.
const maxScarceCopies = 16 << 20

// releaseRetry is the interval at which a release that waits for memory is checked, in ms.
const releaseRetry = 2000

type idRange struct{ from, to streams.ID }

// Workflows returns the jobs that wait for others, for reading. It is nil if the stream has none.
func (s *StreamValue) Workflows() *workflow.Graph { return s.workflows }

// WorkflowsForWrite is like Workflows, but creates the graph. It may be modified until the next command starts.
func (s *StreamValue) WorkflowsForWrite() *workflow.Graph {
	s.assertWritable()
	s.db.state.noteStream(s)
	s.db.state.changed = true
	if s.workflows == nil {
		s.workflows = workflow.New()
		for _, g := range s.groups {
			if g.noted {
				g.group.Observe(s)
			}
		}
	}
	s.workflows.SetTime(s.db.state.now)
	return s.workflows
}

// NumScheduled returns the number of entries that will be added later: at a time, or after other jobs.
func (s *StreamValue) NumScheduled() int { return s.scheduled.Len() + s.workflows.Len() }

// ReviewDependencies schedules a review of the dependencies in a range for the end of the command.
func (s *StreamValue) ReviewDependencies(from, to streams.ID) {
	if n := len(s.unreviewed); s.workflows != nil && (n == 0 || s.unreviewed[n-1] != idRange{from, to}) {
		s.unreviewed = append(s.unreviewed, idRange{from, to})
	}
}

// noteDeleted marks the dependencies in a range, whose entries have left the stream.
func (s *StreamValue) noteDeleted(from, to streams.ID) {
	if s.workflows != nil && s.workflows.SetDeleted(from, to, true) {
		s.ReviewDependencies(from, to)
	}
}

// noteGroupDeleted sets GroupStats.DeletedAt, after a group was deleted or created.
func (s *StreamValue) noteGroupDeleted(name string, at streams.ID) {
	if s.workflows.Group(name).Jobs > 0 || s.workflows.HasFlows() {
		s.workflows.SetGroupDeleted(name, at)
		s.ReviewDependencies(streams.MinID, streams.MaxID)
	}
}

// endWorkflows runs after each command that has changed a stream with workflows.
func (s *StreamValue) endWorkflows() {
	s.workflows.SetTime(s.db.state.now)
	for _, r := range s.unreviewed {
		s.workflows.Review(r.from, r.to, reviewedAtOnce, s.Judge)
	}
	s.unreviewed = nil

	changed := s.workflows.TakeChangedFlows()
	for _, id := range changed {
		s.NameChanged(id)
	}
	if changed != nil && s.workflows.HasEnded() { // the history may be at its limit
		s.RequestMaintenance(s.db.state.now + maintenanceGranularity)
	}
	if s.workflows.Empty() {
		s.workflows = nil
	}
	s.scheduleMaintenance()
}

// CanRelease reports whether a waiting job is ready, and the stream has an ID and the memory for it.
func (s *StreamValue) CanRelease() bool {
	st := s.db.state
	return s.workflows.HasReady() && s.LastID() != streams.MaxID && !s.ReleaseAwaitsMemory(st.maxBacklog, st.level)
}

// ReleaseAwaitsMemory keeps the copies of shared results, which no check of maxmemory has admitted, from
// piling up. While memory is scarce, the next job waits until its group has received the entries that it
// can deliver. When memory is scarcest, it waits for all, because they may share one blocked ORDERBY value.
func (s *StreamValue) ReleaseAwaitsMemory(maxBacklog int, level uint32) bool {
	if maxBacklog == 0 || !s.workflows.HasReady() || s.workflows.Copies() <= maxScarceCopies {
		return false
	}
	g := s.Group([]byte(s.workflows.NextReady().Group))
	last, _ := s.LastEntryID()
	switch {
	case g == nil:
		return true
	case level < feature.PromptRelease || maxBacklog <= LowestBacklog:
		return groups.WillExamine(g, last)
	}
	return groups.HasDeliverable(g, last)
}

// PostponeSweep keeps cancelled workflows from scheduling maintenance before a time, in Unix ms.
func (s *StreamValue) PostponeSweep(until int64) { s.sweepAt = until }

// nextForWorkflows returns when the workflows need maintenance, in Unix ms, or 0 for never.
func (s *StreamValue) nextForWorkflows() (at int64) {
	w := s.workflows
	if w == nil {
		return 0
	}
	adopts := w.NumUntracked() > 0 && s.db.state.level >= feature.WholeWorkflows
	if s.CanRelease() || w.HasQueued() || w.HasReview() || w.HasForgetting() || adopts {
		return 1
	}

	at = math.MaxInt64
	if w.NumUntracked() > 0 { // it stays in the maintenance queue, where SetEntry finds it
		at = math.MaxInt64 / 2
	}
	if expiry := w.NextExpiry(); expiry != 0 {
		at = min(at, (expiry+maintenanceGranularity-1)/maintenanceGranularity*maintenanceGranularity)
	}
	if w.HasSweep() {
		at = min(at, max(s.sweepAt, 1))
	}
	if w.HasReady() && s.LastID() != streams.MaxID {
		at = min(at, s.db.state.now/releaseRetry*releaseRetry+releaseRetry)
	}
	if at == math.MaxInt64 {
		return 0
	}
	return at
}

// Judge derives the state of a dependency that has an ID, and is not final. It reads no entry.
func (s *StreamValue) Judge(d *workflow.Dependency) {
	d.Deleted = d.Deleted || s.Len() == 0 || d.ID.Less(s.FirstID())
	g := s.Group([]byte(d.Group))
	var p groups.Pending
	var pending, mayRun bool
	if g == nil { // it runs once a worker has created the group
		mayRun = d.State == workflow.Open && s.workflows.Group(d.Group).DeletedAt.Less(d.ID)
	} else {
		p, pending = g.Get(d.ID)
		mayRun = pending || groups.WillExamine(g, d.ID)
	}
	switch {
	case d.State == workflow.Stopping && pending:
	case d.State == workflow.Stopping:
		d.State = workflow.Cancelled
	case pending && p.Owner != groups.NoOwner:
		d.State = workflow.Open
	case pending && p.FailedPermanently() && !d.Deleted:
		d.State = workflow.Parked
	case mayRun && !d.Deleted:
		d.State = workflow.Open
	case d.State != workflow.Dead:
		d.State = workflow.Missing
	}
}

// IDOfName returns the ID under which NameChanged reports a name or the ID of a workflow to the JobObserver. Names can share one.
func IDOfName(name string) streams.ID {
	return streams.ID{Ms: math.MaxUint64, Seq: xxh3.HashString(name)}
}

// NameChanged notifies the JobObserver that a job without an entry, or a workflow, may have a new state.
func (s *StreamValue) NameChanged(name string) {
	if s.db.state.jobs.Enabled() {
		id := IDOfName(name)
		s.db.jobsChanged(s.name, id, id)
	}
}

func (rs *restorer) workflowBlock(body []byte) error {
	if !rs.inStream() || rs.group != nil {
		return errOrder
	}
	return rs.workflows.AddBlock(body)
}
