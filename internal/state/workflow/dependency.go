package workflow

import (
	"math"
	"strings"

	"github.com/millrace-io/millrace/internal/state/trees"
	"github.com/millrace-io/millrace/streams"
)

// State is the state of a dependency. Snapshots store its values.
type State uint8

// The states of a dependency. All after Done are failures, except Stopping.
const (
	Open State = iota // it may still succeed without an operator
	Done
	Cancelled
	Dead
	Parked
	Missing  // the group will not deliver it
	Blocked  // it is a waiting job, and one of its own dependencies has failed
	Stopping // it is cancelled, but its worker may still run it
	states
)

var stateNames = [states]string{"open", "done", "cancelled", "dead", "parked", "unknown", "blocked", "cancelled"}

// String returns the name of the state in replies and exports.
func (s State) String() string { return stateNames[s] }

// ParseState is the inverse of State.String. It never returns Stopping.
func ParseState(name string) (State, bool) {
	for s := range states {
		if s.String() == name {
			return s, true
		}
	}
	return Open, false
}

// Final reports whether the state never changes.
func (s State) Final() bool { return s == Done || s == Cancelled }

// Key identifies a dependency: the outcome of a named job in a consumer group.
type Key struct{ Name, Group string }

func (k Key) compare(other Key) int {
	if order := strings.Compare(k.Name, other.Name); order != 0 {
		return order
	}
	return strings.Compare(k.Group, other.Group)
}

// Dependency is a job that others wait for, or a step of a workflow.
type Dependency struct {
	Key
	ID      streams.ID // zero until the job has an entry
	State   State
	Deleted bool   // the entry has left the stream; not maintained in a final state
	Dropped bool   // it had a result that Result lacks
	Result  string // kept only while jobs wait for it
	Step    *Step  // nil unless it belongs to a workflow
	edges   int
}

// lessByID orders dependencies by entry. The comparisons of this package avoid cmp.Or, which would compare all strings each time.
func lessByID(a, b *Dependency) bool {
	if a.ID != b.ID {
		return a.ID.Less(b.ID)
	}
	return a.Key.compare(b.Key) < 0
}

func (d *Dependency) size() int64 {
	return int64(dependencyOverhead+len(d.Name)+len(d.Group)+len(d.Result)) + d.Step.size()
}

// trimmed drops what no job needs any more. It returns nil if that is the whole dependency.
func (d *Dependency) trimmed() *Dependency {
	switch {
	case d.edges > 0:
	case d.Step == nil:
		return nil
	case d.Result != "":
		d.Result, d.Dropped = "", true
	}
	return d
}

func (d *Dependency) copies() int64 { return int64(len(d.Result)) * int64(max(d.edges-1, 0)) }

// indexOf returns the tree that has a dependency by its ID, or nil. d may be nil.
func (w *Graph) indexOf(d *Dependency) *trees.Tree[*Dependency] {
	switch {
	case d == nil || d.ID.IsZero():
	case !d.State.Final():
		return w.byID
	case d.Step != nil:
		return w.finalSteps
	}
	return nil
}

// Dependency returns a dependency, which must not be modified, or nil.
func (w *Graph) Dependency(k Key) *Dependency {
	if w == nil {
		return nil
	}
	d, _ := trees.Of(w.dependencies).Get(&Dependency{Key: k})
	return d
}

// Named returns copies of the dependencies with a name, one for each group.
func (w *Graph) Named(name string) (all []Dependency) {
	if w == nil {
		return nil
	}
	trees.Of(w.dependencies).Ascend(&Dependency{Key: Key{Name: name}}, func(d *Dependency) bool {
		if d.Name == name {
			all = append(all, *d)
		}
		return d.Name == name
	})
	return all
}

// Of returns copies of the dependencies on an entry, except those in a final state.
func (w *Graph) Of(id streams.ID) []Dependency { return w.between(id, id, 1) }

// between is like Of for the first limit entries in a range.
func (w *Graph) between(from, to streams.ID, limit int) (all []Dependency) {
	if w == nil || trees.Of(w.byID).Len() == 0 {
		return nil
	}
	trees.Of(w.byID).Ascend(&Dependency{ID: from}, func(d *Dependency) bool {
		if len(all) == 0 || all[len(all)-1].ID != d.ID {
			limit--
		}
		if limit < 0 || to.Less(d.ID) {
			return false
		}
		all = append(all, *d)
		return true
	})
	return all
}

// RefersAbove reports whether an entry above id is a step, or its outcome is still awaited.
func (w *Graph) RefersAbove(id streams.ID) bool {
	endsAbove := func(t *trees.Tree[*Dependency]) bool {
		last, ok := trees.Of(t).Max()
		return ok && id.Less(last.ID)
	}
	return w != nil && (endsAbove(w.byID) || endsAbove(w.finalSteps))
}

// Update replaces a dependency with a changed copy, unless its state is final.
func (w *Graph) Update(d Dependency) {
	old := w.Dependency(d.Key)
	d.edges = old.edges
	if old.State.Final() || d == *old {
		return
	}
	if d.Step != nil && (d.State != old.State || d.ID != old.ID) {
		w.noteChange(old, &d)
	}
	w.replaceDependency(old, d.trimmed())
	if d.edges > 0 && (outcomeOf(d.State) != outcomeOf(old.State) || d.State == Cancelled) {
		trees.Of(w.queued).Set(edge{on: d.Key})
	}
}

// replaceDependency updates the trees and the workflow. Either argument may be nil.
func (w *Graph) replaceDependency(old, d *Dependency) {
	w.storeDependency(old, d)
	w.countStep(old, d)
	if old != nil && old.edges > 0 && (d == nil || d.edges == 0) {
		w.dequeue(old.Key)
	}
}

func (w *Graph) storeDependency(old, d *Dependency) {
	index := w.indexOf(d)
	if old != nil {
		w.countDependency(old, -1)
		if from := w.indexOf(old); from != nil && (from != index || d.ID != old.ID) {
			trees.Of(from).Delete(old)
		}
	}
	if d == nil {
		trees.Of(w.dependencies).Delete(old)
		return
	}

	w.countDependency(d, 1)
	trees.Of(w.dependencies).Set(d)
	if index != nil {
		trees.Of(index).Set(d)
	}
}

// countDependency adds a dependency to the totals, or with n = -1 removes it.
func (w *Graph) countDependency(d *Dependency, n int) {
	w.bytes += int64(n) * d.size()
	w.copies += int64(n) * d.copies()
	w.stopping += n * one(d.State == Stopping)
}

// SetState sets the state of the dependencies on a job that has no entry.
func (w *Graph) SetState(name string, state State) {
	for _, d := range w.Named(name) {
		d.State = state
		w.Update(d)
	}
}

// Bind gives the dependencies with a name the entry that their schedule has added.
func (w *Graph) Bind(name string, id streams.ID) {
	for _, d := range w.Named(name) {
		d.ID, d.State = id, Open
		w.Update(d)
	}
}

// SetDeleted sets Dependency.Deleted for the entries in a range, and reports whether any is awaited.
func (w *Graph) SetDeleted(from, to streams.ID, deleted bool) bool {
	all := w.between(from, to, math.MaxInt)
	for _, d := range all {
		d.Deleted = deleted
		w.Update(d)
	}
	return all != nil
}
