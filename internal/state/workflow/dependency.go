package workflow

import (
	"cmp"
	"math"
	"strings"

	"github.com/millrace-io/millrace/internal/state/trees"
	"github.com/millrace-io/millrace/streams"
)

// State is the state of a dependency. Snapshots store its values.
type State uint8

// The states of a dependency. All after Done are failures.
const (
	Open State = iota // it may still succeed without an operator
	Done
	Cancelled
	Dead
	Parked
	Missing // the group will not deliver it
	Blocked // it is a waiting job, and one of its own dependencies has failed
	states
)

var stateNames = [states]string{"open", "done", "cancelled", "dead", "parked", "unknown", "blocked"}

// String returns the name of the state in replies and exports.
func (s State) String() string { return stateNames[s] }

// ParseState is the inverse of State.String.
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
	return cmp.Or(strings.Compare(k.Name, other.Name), strings.Compare(k.Group, other.Group))
}

// Dependency is a job that others wait for.
type Dependency struct {
	Key
	ID      streams.ID // zero until the job has an entry
	State   State
	Deleted bool // the entry has left the stream; not maintained in a final state
	Dropped bool // the worker could not store its result
	Result  string
	edges   int
}

func (d *Dependency) size() int64 {
	return int64(dependencyOverhead + len(d.Name) + len(d.Group) + len(d.Result))
}

func (d *Dependency) copies() int64 { return int64(len(d.Result)) * int64(max(d.edges-1, 0)) }

func (d *Dependency) indexed() bool { return !d.ID.IsZero() && !d.State.Final() }

// Dependency returns a dependency, which must not be modified, or nil if no job waits for it.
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
	if w == nil {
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

// AwaitsAbove reports whether the outcome of an entry above id is still awaited.
func (w *Graph) AwaitsAbove(id streams.ID) bool {
	if w == nil {
		return false
	}
	last, ok := trees.Of(w.byID).Max()
	return ok && id.Less(last.ID)
}

// Update replaces a dependency with a changed copy, unless its state is final.
func (w *Graph) Update(d Dependency) {
	old := w.Dependency(d.Key)
	d.edges = old.edges
	if old.State.Final() || d == *old {
		return
	}
	w.replaceDependency(old, &d)
	if outcomeOf(d.State) != outcomeOf(old.State) || d.State == Cancelled {
		trees.Of(w.queued).Set(edge{on: d.Key})
	}
}

// replaceDependency updates the trees. Either argument may be nil.
func (w *Graph) replaceDependency(old, d *Dependency) {
	if old != nil {
		w.bytes -= old.size()
		w.copies -= old.copies()
		if old.indexed() && (d == nil || !d.indexed() || d.ID != old.ID) {
			trees.Of(w.byID).Delete(old)
		}
	}
	if d == nil {
		trees.Of(w.dependencies).Delete(old)
		trees.Of(w.queued).Delete(edge{on: old.Key})
		return
	}
	w.bytes += d.size()
	w.copies += d.copies()
	trees.Of(w.dependencies).Set(d)
	if d.indexed() {
		trees.Of(w.byID).Set(d)
	}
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
