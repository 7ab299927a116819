package workflow

import (
	"fmt"

	"github.com/millrace-io/millrace/internal/state/trees"
)

// Check verifies the invariants of doc.go. It visits the whole graph.
func (w *Graph) Check() error {
	if w == nil {
		return nil
	}
	var bytes, copies int64
	var edges, failed, ready, indexed int
	edgesOf, groups, orders := map[Key]int{}, map[string]GroupStats{}, map[uint64]bool{}
	for j := range w.Jobs("") {
		if err := w.checkJob(j); err != nil {
			return err
		}
		if orders[j.order] || j.order >= w.nextOrder {
			return corrupt("job %q has an invalid order", j.Name)
		}
		orders[j.order] = true
		for _, name := range j.After {
			edgesOf[Key{name, j.Group}]++
		}
		stats := groups[j.Group]
		groups[j.Group] = GroupStats{stats.Jobs + 1, stats.Blocked + one(j.Blocked()), w.Group(j.Group).DeletedAt}
		bytes, edges, failed, ready = bytes+j.size(), edges+len(j.After), failed+j.failed, ready+one(j.isReady())
	}
	for k, n := range edgesOf {
		d := w.Dependency(k)
		if stored, _ := trees.Of(w.byID).Get(d); d.edges != n || (stored == d) != d.indexed() {
			return corrupt("dependency %q is not indexed correctly", k.Name)
		}
		bytes, copies, indexed = bytes+d.size(), copies+d.copies(), indexed+one(d.indexed())
	}
	for name, stats := range groups {
		if w.Group(name) != stats {
			return corrupt("the statistics of group %q are wrong", name)
		}
	}
	counted := [...]int{len(edgesOf), indexed, edges, failed, ready, len(groups)}
	stored := [...]int{
		trees.Of(w.dependencies).Len(), trees.Of(w.byID).Len(), trees.Of(w.edges).Len(), trees.Of(w.blockers).Len(),
		trees.OfIntMap(&w.ready).Len(), trees.OfMap(&w.groups).Len(),
	}
	if counted != stored || bytes != w.bytes || copies != w.copies {
		return corrupt("its trees have %v items and %d bytes instead of %v and %d", stored, w.bytes, counted, bytes)
	}
	return nil
}

func (w *Graph) checkJob(j *Job) error {
	var counted Job
	for _, name := range j.After {
		k := Key{name, j.Group}
		e, ok := trees.Of(w.edges).Get(edge{on: k, job: j.Name})
		d := w.Dependency(k)
		if !ok || d == nil {
			return corrupt("job %q lacks its dependency %q", j.Name, name)
		}
		if on := w.Job(name); on != nil && (on.order >= j.order || !d.ID.IsZero() || d.State != on.State()) {
			return corrupt("job %q does not match the waiting job %q", j.Name, name)
		}
		from, queued := trees.Of(w.queued).Get(e)
		if stale := e.seen != outcomeOf(d.State); stale && (!queued || j.Name < from.job || e.seen == success) {
			return corrupt("job %q has missed a change of %q", j.Name, name)
		}
		counted.tally(e.seen, 1)
	}
	if _, ready := trees.OfIntMap(&w.ready).Get(j.order); counted.open != j.open || counted.failed != j.failed || ready != j.isReady() {
		return corrupt("job %q has wrong counters", j.Name)
	}
	return nil
}

func corrupt(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrCorrupt, fmt.Sprintf(format, args...))
}
