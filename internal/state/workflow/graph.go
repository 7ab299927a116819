package workflow

import (
	"iter"
	"slices"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/trees"
	"github.com/millrace-io/millrace/streams"
)

// The memory that a value uses in addition to its texts, including its items in the trees.
const (
	graphOverhead      = 1200
	jobOverhead        = 240
	fieldOverhead      = 24
	edgeOverhead       = 100
	dependencyOverhead = 240
	recordOverhead     = 160
	stepOverhead       = 80
	afterOverhead      = 16
	flowOverhead       = 260
)

// Graph holds the waiting jobs and the workflows of a stream. It is not safe for concurrent use; see Clone. The methods
// that only read accept nil.
type Graph struct {
	jobs      trees.Map[*Job]
	ready     trees.IntMap[string] // by Job.order
	nextOrder uint64

	dependencies *trees.Tree[*Dependency]
	byID         *trees.Tree[*Dependency] // those that have an entry, and are not final
	edges        *trees.Tree[edge]
	blockers     *trees.Tree[blocker]
	queued       *trees.Tree[edge] // for each changed dependency, the edge at which Propagate continues
	review       idRange

	flows        trees.Map[*Flow]
	phases       *trees.Tree[phased]
	sweeps       trees.Map[struct{}] // the IDs of the workflows that are being swept
	steps        *trees.Tree[member]
	spared       *trees.Tree[member]      // with the hashes of the spared steps as names
	finalSteps   *trees.Tree[*Dependency] // the steps with an entry that byID lacks, in the same order
	untracked    trees.Map[struct{}]      // see NumUntracked
	blockedFlows int
	changedFlows []string // see TakeChangedFlows

	groups   trees.Map[GroupStats]
	ended    trees.Map[EndedStats] // by group
	records  records
	bytes    int64 // without the records
	copies   int64 // see Copies
	stopping int   // the dependencies in that state

	now    int64 // see SetTime
	offset int64 // it is added to the stored times, so that Shift need not visit them
}

// GroupStats summarizes the jobs that wait for the outcomes in one consumer group.
type GroupStats struct {
	Jobs, Blocked int
	// DeletedAt is the stream's last ID when the group was deleted, and zero if it exists or has not yet been created.
	DeletedAt streams.ID
}

// Host is what a Graph needs from its stream.
type Host interface {
	// Changed reports that the job with a name may have a new status.
	Changed(name string)
	// Cancellation returns the current time, and until when a group's cancelled jobs are remembered, both in Unix ms.
	Cancellation(group string) (now, until int64)
}

// New returns an empty graph.
func New() *Graph {
	return &Graph{
		phases:       trees.New(phased.less),
		steps:        trees.New(member.less),
		spared:       trees.New(member.less),
		finalSteps:   trees.New(lessByID),
		dependencies: trees.New(func(a, b *Dependency) bool { return a.Key.compare(b.Key) < 0 }),
		byID:         trees.New(lessByID),
		edges:        trees.New(edge.less),
		blockers:     trees.New(func(a, b blocker) bool { return a.job < b.job || a.job == b.job && a.name < b.name }),
		queued:       trees.New(func(a, b edge) bool { return a.on.compare(b.on) < 0 }),
		records:      newRecords(),
	}
}

// Clone returns a copy-on-write copy. One goroutine may read an unmodified clone while another modifies the
// original. Only the goroutine that modifies the original may call Clone.
func (w *Graph) Clone() *Graph {
	if w == nil {
		return nil
	}
	c := *w
	c.jobs, c.ready, c.groups = *trees.CopyMap(&w.jobs), *trees.CopyIntMap(&w.ready), *trees.CopyMap(&w.groups)
	c.dependencies, c.byID = trees.Copy(w.dependencies), trees.Copy(w.byID)
	c.edges, c.blockers, c.queued = trees.Copy(w.edges), trees.Copy(w.blockers), trees.Copy(w.queued)
	c.flows, c.sweeps, c.ended = *trees.CopyMap(&w.flows), *trees.CopyMap(&w.sweeps), *trees.CopyMap(&w.ended)
	c.phases, c.finalSteps = trees.Copy(w.phases), trees.Copy(w.finalSteps)
	c.steps, c.spared, c.untracked = trees.Copy(w.steps), trees.Copy(w.spared), *trees.CopyMap(&w.untracked)
	c.records, c.changedFlows = w.records.clone(), slices.Clone(w.changedFlows)
	return &c
}

// SetTime sets the time of the following changes of steps, in Unix ms.
func (w *Graph) SetTime(now int64) { w.now = now }

// clock returns the current time as the graph stores it.
func (w *Graph) clock() int64 { return w.now - w.offset }

// Shift adds ms to all stored times.
func (w *Graph) Shift(ms int64) { w.offset += ms }

// Level returns the lowest feature level whose release can read the graph.
func (w *Graph) Level() uint32 {
	if w.HasFlows() || w.stopping > 0 {
		return feature.WholeWorkflows
	}
	return feature.Workflows
}

// Len returns the number of waiting jobs.
func (w *Graph) Len() int {
	if w == nil {
		return 0
	}
	return trees.OfMap(&w.jobs).Len()
}

// Empty reports whether the graph has no job, record or workflow.
func (w *Graph) Empty() bool {
	return w == nil || (w.Len() == 0 && w.records.bytes == 0 && !w.HasFlows())
}

// Bytes returns the memory that the graph uses.
func (w *Graph) Bytes() int64 {
	if w == nil {
		return 0
	}
	return graphOverhead + w.bytes + w.records.bytes
}

// Copies returns how many bytes the release of all jobs would add, because several of them get the same result.
func (w *Graph) Copies() int64 { return w.copies }

// WaitingBytes is like Bytes, without the workflows that have ended.
func (w *Graph) WaitingBytes() int64 {
	bytes := w.Bytes()
	if w != nil {
		for _, ended := range trees.OfMap(&w.ended).Values() {
			bytes -= ended.Bytes
		}
	}
	return bytes
}

// Groups yields the groups that jobs name, in byte order.
func (w *Graph) Groups() iter.Seq2[string, GroupStats] {
	return func(yield func(string, GroupStats) bool) {
		if w != nil {
			trees.OfMap(&w.groups).Scan(yield)
		}
	}
}

// Group returns the statistics of a group.
func (w *Graph) Group(name string) (stats GroupStats) {
	if w != nil {
		stats, _ = trees.OfMap(&w.groups).Get(name)
	}
	return stats
}

// SetGroupDeleted sets GroupStats.DeletedAt, if a job names the group.
func (w *Graph) SetGroupDeleted(name string, at streams.ID) {
	if stats := w.Group(name); stats.Jobs > 0 {
		stats.DeletedAt = at
		trees.OfMap(&w.groups).Set(name, stats)
	}
}

func (w *Graph) count(group string, jobs, blocked int) {
	stats := w.Group(group)
	stats.Jobs += jobs
	stats.Blocked += blocked
	if stats.Jobs == 0 {
		trees.OfMap(&w.groups).Delete(group)
	} else {
		trees.OfMap(&w.groups).Set(group, stats)
	}
}

// seek returns the first item of a tree that is not below from.
func seek[T any](t *trees.Tree[T], from T) (item T, ok bool) {
	trees.Of(t).Ascend(from, func(found T) bool {
		item, ok = found, true
		return false
	})
	return item, ok
}

func one(is bool) int {
	if is {
		return 1
	}
	return 0
}
