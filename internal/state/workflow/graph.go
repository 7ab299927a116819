package workflow

import (
	"cmp"
	"iter"
	"strings"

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
)

// Graph holds the waiting jobs of a stream. It is not safe for concurrent use; see Clone. The methods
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

	groups  trees.Map[GroupStats]
	records records
	bytes   int64 // without the records
	copies  int64 // see Copies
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
		dependencies: trees.New(func(a, b *Dependency) bool { return a.Key.compare(b.Key) < 0 }),
		byID:         trees.New(func(a, b *Dependency) bool { return cmp.Or(a.ID.Compare(b.ID), a.Key.compare(b.Key)) < 0 }),
		edges:        trees.New(func(a, b edge) bool { return cmp.Or(a.on.compare(b.on), strings.Compare(a.job, b.job)) < 0 }),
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
	c.records = w.records.clone()
	return &c
}

// Len returns the number of waiting jobs.
func (w *Graph) Len() int {
	if w == nil {
		return 0
	}
	return trees.OfMap(&w.jobs).Len()
}

// Empty reports whether the graph has neither jobs nor records.
func (w *Graph) Empty() bool { return w == nil || w.Len() == 0 && w.records.bytes == 0 }

// Bytes returns the memory that the graph uses.
func (w *Graph) Bytes() int64 {
	if w == nil {
		return 0
	}
	return graphOverhead + w.bytes + w.records.bytes
}

// Copies returns how many bytes the release of all jobs would add, because several of them get the same result.
func (w *Graph) Copies() int64 { return w.copies }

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
