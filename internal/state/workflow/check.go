package workflow

import (
	"fmt"

	"github.com/millrace-io/millrace/internal/state/trees"
	"github.com/millrace-io/millrace/internal/stepname"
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
	for _, d := range trees.Of(w.dependencies).Items() {
		if err := w.checkDependency(d, edgesOf[d.Key]); err != nil {
			return err
		}
		bytes, copies, indexed = bytes+d.size(), copies+d.copies(), indexed+one(w.indexOf(d) != nil)
	}
	if err := w.checkFlows(); err != nil {
		return err
	}
	bytes += flowOverhead * int64(trees.OfMap(&w.flows).Len())
	for name, stats := range groups {
		if w.Group(name) != stats {
			return corrupt("the statistics of group %q are wrong", name)
		}
	}
	counted := [...]int{indexed, edges, failed, ready, len(groups)}
	stored := [...]int{
		trees.Of(w.byID).Len() + trees.Of(w.finalSteps).Len(), trees.Of(w.edges).Len(), trees.Of(w.blockers).Len(),
		trees.OfIntMap(&w.ready).Len(), trees.OfMap(&w.groups).Len(),
	}
	if counted != stored || bytes != w.bytes || copies != w.copies {
		return corrupt("its trees have %v items and %d bytes instead of %v and %d", stored, w.bytes, counted, bytes)
	}
	return nil
}

func (w *Graph) checkDependency(d *Dependency, edges int) error {
	_, queued := trees.Of(w.queued).Get(edge{on: d.Key})
	if d.edges != edges || (edges == 0 && (d.Step == nil || d.Result != "" || queued)) {
		return corrupt("dependency %q does not match its edges", d.Name)
	}
	if index := w.indexOf(d); index != nil {
		if stored, _ := trees.Of(index).Get(d); stored != d {
			return corrupt("dependency %q is not indexed correctly", d.Name)
		}
	}
	if j := w.Job(d.Name); j != nil && (!d.ID.IsZero() || d.State != j.State()) {
		return corrupt("dependency %q does not match its waiting job", d.Name)
	}
	return nil
}

func (w *Graph) checkFlows() error {
	ended, steps, sweeps := map[string]EndedStats{}, 0, 0
	for _, f := range trees.OfMap(&w.flows).Values() {
		counted := *f
		counted.counts, counted.died, counted.awaited, counted.bytes = [states]int32{}, 0, 0, 0
		for d := range w.Steps(f.ID, "") {
			counted.count(d, 1)
		}
		_, isPhased := trees.Of(w.phases).Get(f.phased())
		if counted != *f || f.Len() == 0 || !isPhased {
			return corrupt("workflow %q does not match its steps", f.ID)
		}

		if stats := ended[f.Group]; f.phased().phase == phaseEnded {
			ended[f.Group] = EndedStats{stats.Flows + 1, stats.Bytes + flowOverhead + f.bytes}
		}
		steps += f.Len()
		sweeps += one(f.sweeping)
	}
	for group, stats := range ended {
		if w.Ended(group) != stats {
			return corrupt("the ended workflows of group %q are miscounted", group)
		}
	}

	counted := [...]int{trees.OfMap(&w.flows).Len(), len(ended), steps, sweeps}
	stored := [...]int{trees.Of(w.phases).Len(), trees.OfMap(&w.ended).Len(), trees.Of(w.steps).Len(), trees.OfMap(&w.sweeps).Len()}
	if counted != stored {
		return corrupt("the trees of its workflows have %v items instead of %v", stored, counted)
	}
	return nil
}

func (w *Graph) checkJob(j *Job) error {
	if f := w.flow(stepname.WorkflowOf(j.Name)); j.held && (f == nil || w.Step(j.Name) == nil || !(f.hasHeld || f.sweeping)) {
		return corrupt("job %q is held for ever", j.Name)
	}

	var counted Job
	for _, name := range j.After {
		k := Key{name, j.Group}
		e, ok := trees.Of(w.edges).Get(edge{on: k, job: j.Name})
		d := w.Dependency(k)
		if !ok || d == nil {
			return corrupt("job %q lacks its dependency %q", j.Name, name)
		}
		if on := w.Job(name); on != nil && on.order >= j.order {
			return corrupt("job %q waits for the later job %q", j.Name, name)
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
