package workflow

import (
	"cmp"
	"iter"
	"slices"

	"github.com/millrace-io/millrace/internal/state/trees"
)

// Job is a job that waits for others. It has no entry yet.
type Job struct {
	Name, Group string
	After       []string // the distinct names of its dependencies
	Always      bool     // it also runs after failures
	Fields      [][]byte // alternating names and values

	order        uint64
	forced       bool
	held         bool // it waits until the cancelled steps of its workflow have stopped
	open, failed int  // its edges that have seen these outcomes
}

// Remaining returns the number of dependencies that have not succeeded.
func (j *Job) Remaining() int { return j.open + j.failed }

// Blocked reports whether the job needs an operator.
func (j *Job) Blocked() bool { return j.failed > 0 && !j.runsAnyway() }

func (j *Job) runsAnyway() bool { return j.Always || j.forced }

func (j *Job) isReady() bool { return !j.held && (j.forced || (j.open == 0 && !j.Blocked())) }

func (j *Job) size() int64 {
	n := jobOverhead + len(j.Name) + len(j.Group)
	for _, name := range j.After {
		n += edgeOverhead + len(name)
	}
	for _, f := range j.Fields {
		n += fieldOverhead + len(f)
	}
	return int64(n)
}

func (j *Job) tally(o outcome, n int) {
	j.open += n * one(o == undecided)
	j.failed += n * one(o == failure)
}

// outcome is what an edge has seen of a State. Snapshots store its values.
type outcome uint8

const (
	undecided outcome = iota
	success
	failure
)

func outcomeOf(s State) outcome {
	if s == Stopping {
		return undecided
	}
	return outcome(min(s, State(failure)))
}

type edge struct {
	on   Key
	job  string
	seen outcome
}

func (e edge) less(other edge) bool {
	if order := e.on.compare(other.on); order != 0 {
		return order < 0
	}
	return e.job < other.job
}

// blocker is an edge that has seen a failure.
type blocker struct{ job, name string }

// Job returns the waiting job with a name, which must not be modified, or nil.
func (w *Graph) Job(name string) (j *Job) {
	if w != nil {
		j, _ = trees.OfMap(&w.jobs).Get(name)
	}
	return j
}

// Jobs yields the waiting jobs in byte order, from a name.
func (w *Graph) Jobs(from string) iter.Seq[*Job] {
	return func(yield func(*Job) bool) {
		if w != nil {
			trees.OfMap(&w.jobs).Ascend(from, func(_ string, j *Job) bool { return yield(j) })
		}
	}
}

// WaitingNames is like Jobs, for their names.
func (w *Graph) WaitingNames(from string) iter.Seq[string] {
	return func(yield func(string) bool) {
		w.Jobs(from)(func(j *Job) bool { return yield(j.Name) })
	}
}

// InOrder returns the waiting jobs in the order in which they were added, so each follows its dependencies.
func (w *Graph) InOrder() []*Job {
	return slices.SortedFunc(w.Jobs(""), func(a, b *Job) int { return cmp.Compare(a.order, b.order) })
}

// BlockedBy returns the name of a failed dependency, if the job is blocked.
func (w *Graph) BlockedBy(j *Job) (name string, blocked bool) {
	if !j.Blocked() {
		return "", false
	}
	b, _ := seek(w.blockers, blocker{job: j.Name})
	return b.name, true
}

// Add adds a job, whose name must be neither waiting nor awaited. It sets Job.After to the names of after,
// which must be distinct and have the job's group. A dependency that exists keeps its state, and
// its result if it was awaited.
func (w *Graph) Add(j Job, after []Dependency, h Host) {
	j.order, j.open, j.After = w.nextOrder, len(after), make([]string, len(after))
	w.nextOrder++
	allOpen := true
	for i, d := range after {
		old := w.Dependency(d.Key)
		switch given := d; {
		case old == nil:
			d.edges = 0
		case old.edges == 0:
			d = *old
			d.Result, d.Dropped = given.Result, given.Dropped
		default:
			d = *old
		}
		d.edges++
		w.replaceDependency(old, &d)
		j.After[i] = d.Name
		allOpen = allOpen && d.State == Open
		trees.Of(w.edges).Set(edge{on: d.Key, job: j.Name})
	}
	w.insert(&j)
	h.Changed(j.Name)
	if !allOpen {
		w.refresh(&j, h)
	}
}

func (w *Graph) insert(j *Job) {
	trees.OfMap(&w.jobs).Set(j.Name, j)
	if _, isStep := NameOfStep(j.Name, j.Fields); isStep && w.Step(j.Name) == nil {
		trees.OfMap(&w.untracked).Set(j.Name, struct{}{})
	}
	w.bytes += j.size()
	w.count(j.Group, 1, one(j.Blocked()))
	if j.isReady() {
		trees.OfIntMap(&w.ready).Set(j.order, j.Name)
	}
}

// replace stores a job with new counters.
func (w *Graph) replace(old, j *Job, h Host) {
	trees.OfMap(&w.jobs).Set(j.Name, j)
	if j.isReady() {
		trees.OfIntMap(&w.ready).Set(j.order, j.Name)
	} else if old.isReady() {
		trees.OfIntMap(&w.ready).Delete(j.order)
	}
	if j.Blocked() != old.Blocked() {
		w.count(j.Group, 0, one(j.Blocked())-one(old.Blocked()))
		w.SetState(j.Name, j.State())
	}
	h.Changed(j.Name)
}

// State returns the state of the dependencies on the job.
func (j *Job) State() State {
	if j.Blocked() {
		return Blocked
	}
	return Open
}

// remove removes a job and its edges, and returns its dependencies.
func (w *Graph) remove(j *Job, h Host) (after []*Dependency) {
	after = make([]*Dependency, len(j.After))
	for i, name := range j.After {
		d := w.Dependency(Key{name, j.Group})
		after[i] = d
		if e, _ := trees.Of(w.edges).Delete(edge{on: d.Key, job: j.Name}); e.seen == failure {
			trees.Of(w.blockers).Delete(blocker{j.Name, name})
		}
		rest := *d
		rest.edges--
		w.replaceDependency(d, rest.trimmed())
	}
	trees.OfMap(&w.jobs).Delete(j.Name)
	trees.OfMap(&w.untracked).Delete(j.Name)
	trees.OfIntMap(&w.ready).Delete(j.order)
	w.bytes -= j.size()
	w.count(j.Group, -1, -one(j.Blocked()))
	h.Changed(j.Name)
	return after
}

// Force makes a blocked job ready, and reports whether it was blocked.
func (w *Graph) Force(name string, h Host) bool {
	j := w.refresh(w.Job(name), h)
	if j == nil || !j.Blocked() {
		return false
	}
	forced := *j
	forced.forced = true
	w.replace(j, &forced, h)
	return true
}

// Cancel cancels a waiting job, or records the cancellation of an awaited one that has no entry. Propagate
// then cancels the dependents. It reports whether the job was waiting.
func (w *Graph) Cancel(name string, h Host) bool {
	j := w.Job(name)
	if j != nil {
		w.remove(j, h)
		w.Record(name, j.Group, h)
	} else if awaited := w.Named(name); awaited != nil {
		w.Record(name, awaited[0].Group, h)
	}
	w.SetState(name, Cancelled)
	return j != nil
}

// HasReady reports whether Release has work.
func (w *Graph) HasReady() bool { return w.NumReady() > 0 }

// NumReady returns the number of jobs that are ready.
func (w *Graph) NumReady() int {
	if w == nil {
		return 0
	}
	return trees.OfIntMap(&w.ready).Len()
}

// NextReady returns the oldest job that is ready. There must be one.
func (w *Graph) NextReady() *Job {
	_, name, _ := trees.OfIntMap(&w.ready).Min()
	return w.Job(name)
}

// Release removes the job of NextReady, and returns it with its dependencies. The caller adds its entry,
// and calls Bind. The job is nil if a queued change has ended its readiness, or its workflow is cancelled.
// cost counts the visited edges.
func (w *Graph) Release(h Host) (j *Job, after []*Dependency, cost int) {
	j = w.NextReady()
	cost = len(j.After)
	if j.failed > 0 { // only failures can be outdated
		j = w.refresh(j, h)
	}
	if j == nil || !j.isReady() || w.withholds(j, h) {
		return nil, nil, cost
	}
	return j, w.remove(j, h), cost
}
