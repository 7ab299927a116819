package workflow

import (
	"cmp"
	"iter"
	"strings"

	"github.com/millrace-io/millrace/groups"
	"github.com/millrace-io/millrace/internal/state/trees"
	"github.com/millrace-io/millrace/internal/stepname"
	"github.com/millrace-io/millrace/streams"
)

// A step is a Dependency of its workflow. So the calls that keep a dependency up to date also track
// the step, and it keeps its name and its outcome whatever the group's history drops.

// Step is what a Dependency has in addition if it belongs to a workflow. It is immutable.
type Step struct {
	After  []string // the names of its own dependencies
	Always bool
	DeadID streams.ID // of its latest dead letter

	spared bool // it is Always, or an addition of a spared step, so it runs in a cancelled workflow
	died   bool // it was dead when it was cancelled
	// The times are in Unix ms, less Graph.offset. released applies only to a step with an entry,
	// and finished to a final or dead one.
	added, released, finished int64
}

func (s *Step) size() int64 {
	if s == nil {
		return 0
	}
	n := stepOverhead
	for _, name := range s.After {
		n += afterOverhead + len(name)
	}
	return int64(n)
}

// member is an item of an index by workflow.
type member struct{ workflow, name string }

func (m member) less(other member) bool {
	if order := strings.Compare(m.workflow, other.workflow); order != 0 {
		return order < 0
	}
	return m.name < other.name
}

// NameOfStep reports whether a waiting job is a step. Its name must have its type, or all jobs with names
// such as invoice/2026/12 would form one workflow, which might never end.
func NameOfStep(name string, fields [][]byte) (n stepname.Name, ok bool) {
	n, ok = stepname.Parse(name)
	return n, ok && n.Type == string(groups.TypeOf(fields))
}

// NumUntracked returns the number of waiting steps that Track has yet to get. Release 0.9.0 has added them.
func (w *Graph) NumUntracked() int {
	if w == nil {
		return 0
	}
	return trees.OfMap(&w.untracked).Len()
}

// NextUntracked returns one of those jobs. There must be one.
func (w *Graph) NextUntracked() *Job {
	name, _, _ := trees.OfMap(&w.untracked).Min()
	return w.Job(name)
}

// Died reports whether the step is dead, or was so when it was cancelled.
func (d *Dependency) Died() bool { return d.State == Dead || (d.Step != nil && d.Step.died) }

// Times returns when a step was added and when it finished, in Unix ms. The latter is 0 if it has not.
func (w *Graph) Times(d *Dependency) (added, finished int64) {
	if d.State.Final() || d.State == Dead {
		finished = d.Step.finished + w.offset
	}
	return d.Step.added + w.offset, finished
}

// ReleasedAt returns when a step got its entry, in Unix ms, or 0. IDs need not follow the clock.
func (w *Graph) ReleasedAt(d *Dependency) int64 {
	if d.ID.IsZero() {
		return 0
	}
	return d.Step.released + w.offset
}

// Step returns the step with a name, which must not be modified, or nil.
func (w *Graph) Step(name string) *Dependency {
	if !w.HasFlows() {
		return nil
	}
	return findStep(w.dependencies, &Dependency{Key: Key{Name: name}}, func(d *Dependency) bool { return d.Name == name })
}

// StepOf is like Step for the ID of an entry.
func (w *Graph) StepOf(id streams.ID) *Dependency {
	if !w.HasFlows() {
		return nil
	}
	from, hasID := &Dependency{ID: id}, func(d *Dependency) bool { return d.ID == id }
	return cmp.Or(findStep(w.byID, from, hasID), findStep(w.finalSteps, from, hasID))
}

// findStep returns the step among the dependencies on one job, of which there is one for each group.
func findStep(t *trees.Tree[*Dependency], from *Dependency, isOnJob func(*Dependency) bool) (step *Dependency) {
	trees.Of(t).Ascend(from, func(d *Dependency) bool {
		if isOnJob(d) && d.Step != nil {
			step = d
		}
		return isOnJob(d) && step == nil
	})
	return step
}

// Steps yields the steps of a workflow in byte order, from a name. They must not be modified.
func (w *Graph) Steps(id, from string) iter.Seq[*Dependency] {
	return func(yield func(*Dependency) bool) {
		trees.Of(w.steps).Ascend(member{id, from}, func(m member) bool { return m.workflow == id && yield(w.Step(m.name)) })
	}
}

// Spares reports whether a new step would run although its workflow is cancelled, because a spared step adds it.
func (w *Graph) Spares(n stepname.Name) bool {
	if n.Parent == "" {
		return false
	}
	_, ok := trees.Of(w.spared).Get(member{n.Workflow, n.Parent})
	return ok
}

// Track makes a job a step of the workflow that its name denotes, and creates that if necessary. The job
// must not be a step yet, and the workflow not one that is being forgotten. A dependency that exists keeps its state.
func (w *Graph) Track(d Dependency, step Step) {
	old := w.Dependency(d.Key)
	if old != nil {
		d = *old
	}
	n, _ := stepname.Parse(d.Name)
	if w.flow(n.Workflow) == nil {
		w.replaceFlow(nil, &Flow{ID: n.Workflow, Group: d.Group, Created: w.clock()})
	}

	step.spared = step.Always || w.Spares(n)
	step.added, step.released, step.finished = w.clock(), w.clock(), w.clock()
	d.Step = &step
	w.indexStep(&d)
	w.replaceDependency(old, d.trimmed())
}

// TrackJob is Track for a waiting job.
func (w *Graph) TrackJob(j *Job) {
	w.Track(Dependency{Key: Key{j.Name, j.Group}, State: j.State()}, Step{After: j.After, Always: j.Always})
}

func (w *Graph) indexStep(d *Dependency) {
	id := stepname.WorkflowOf(d.Name)
	trees.Of(w.steps).Set(member{id, d.Name})
	trees.OfMap(&w.untracked).Delete(d.Name)
	if d.Step.spared {
		trees.Of(w.spared).Set(member{id, stepname.Hash(d.Name)})
	}
}

// untrack reverses Track. The dependency stays if jobs wait for it.
func (w *Graph) untrack(d *Dependency) {
	id := stepname.WorkflowOf(d.Name)
	trees.Of(w.steps).Delete(member{id, d.Name})
	if d.Step.spared {
		trees.Of(w.spared).Delete(member{id, stepname.Hash(d.Name)})
	}

	rest := *d
	rest.Step = nil
	w.replaceDependency(d, rest.trimmed())
}

// noteChange sets the times of a step whose ID or state has changed from that of old.
func (w *Graph) noteChange(old, d *Dependency) {
	step := *d.Step
	if d.ID != old.ID {
		step.released = w.clock()
	}
	step.died = old.State == Dead && d.State == Cancelled
	if !step.died {
		step.finished = w.clock()
	}
	if d.State == Dead && w.flow(stepname.WorkflowOf(d.Name)).cancelled { // no redrive will revive it
		d.State, step.died = Cancelled, true
	}
	d.Step = &step
}
