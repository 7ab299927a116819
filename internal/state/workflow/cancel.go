package workflow

import (
	"iter"

	"github.com/millrace-io/millrace/internal/state/trees"
	"github.com/millrace-io/millrace/internal/stepname"
)

// CancelFlow only marks a workflow. A sweep then visits its steps by name, and cancels those that are not
// spared. Release and Update apply the same rule, so no step overtakes the sweep.
//
// The spared steps clean up, so they must not run beside a handler that has yet to stop. The edges do not
// ensure that: in the chain a, b, cleanup, the sweep cancels b while a still runs. So Release holds a spared
// job until the sweep has finished and no step is Stopping. A further sweep then makes the held jobs ready.

// sweep is the progress of a workflow's cancellation.
type sweep struct {
	sweeping bool
	next     string // the name at which the sweep continues
	swept    bool   // the first sweep has finished
	hasHeld  bool   // Release has held a job since the last sweep began
}

// holdsSpared reports whether the spared steps of a cancelled workflow must wait.
func (f *Flow) holdsSpared() bool { return !f.swept || f.counts[Stopping] > 0 }

// resumeHeld begins a sweep if held jobs may run.
func (f *Flow) resumeHeld() {
	if f.hasHeld && !f.sweeping && !f.holdsSpared() {
		f.sweeping, f.hasHeld = true, false
	}
}

// CancelFlow cancels a workflow. If it is cancelled already, its steps are visited again.
func (w *Graph) CancelFlow(id string) {
	w.editFlow(id, func(f *Flow) {
		if !f.cancelled {
			f.cancelled, f.Cancelled = true, w.clock()
		}
		f.sweeping, f.next = true, ""
	})
}

// IsCancelled reports whether a workflow is cancelled.
func (w *Graph) IsCancelled(id string) bool {
	f := w.flow(id)
	return f != nil && f.cancelled && !f.forgetting
}

// HasSweep reports whether Sweep has work.
func (w *Graph) HasSweep() bool { return w != nil && trees.OfMap(&w.sweeps).Len() > 0 }

// NextAborted yields the steps among the next limit for which Sweep would call abort.
func (w *Graph) NextAborted(limit int) iter.Seq[*Dependency] {
	return func(yield func(*Dependency) bool) {
		trees.OfMap(&w.sweeps).Scan(func(id string, _ struct{}) bool {
			for d := range w.Steps(id, w.flow(id).next) {
				limit--
				if limit < 0 || (w.needsAbort(d) && !yield(d)) {
					return false
				}
			}
			return true
		})
	}
}

// needsAbort reports whether only the stream can cancel a step, because it has an entry or a due time.
func (w *Graph) needsAbort(d *Dependency) bool {
	return (d.State == Open || d.State == Parked) && !d.Step.spared && w.Job(d.Name) == nil
}

// Sweep visits up to limit steps of cancelled workflows. abort must cancel a step's entry or schedule.
func (w *Graph) Sweep(limit int, h Host, abort func(Dependency)) {
	for limit > 0 && w.HasSweep() {
		id, _, _ := trees.OfMap(&w.sweeps).Min()
		next, ok := seek(w.steps, member{id, w.flow(id).next})
		if !ok || next.workflow != id {
			w.editFlow(id, func(f *Flow) { f.sweeping, f.next, f.swept = false, "", true })
			continue
		}

		w.editFlow(id, func(f *Flow) { f.next = next.name + "\x00" })
		limit -= 1 + w.sweepStep(*w.Step(next.name), h, abort)
	}
}

// sweepStep returns the number of edges that it has removed.
func (w *Graph) sweepStep(d Dependency, h Host, abort func(Dependency)) (cost int) {
	switch j := w.Job(d.Name); {
	case j != nil && !d.Step.spared:
		w.Cancel(d.Name, h)
		return len(j.After)
	case j != nil && j.held:
		w.setHeld(j, false, h) // Release holds it again if necessary
	case w.needsAbort(&d):
		abort(d)
	case d.State == Dead || d.State == Missing:
		d.State = Cancelled
		w.Update(d)
	}
	return 0
}

// withholds cancels or holds a ready job if its workflow is cancelled, and reports whether it has.
func (w *Graph) withholds(j *Job, h Host) bool {
	f := w.flow(stepname.WorkflowOf(j.Name))
	if f == nil || !f.cancelled || f.forgetting {
		return false
	}

	switch d := w.Step(j.Name); {
	case d == nil:
		return false
	case !d.Step.spared:
		w.Cancel(j.Name, h)
	case f.holdsSpared():
		w.setHeld(j, true, h)
		w.editFlow(f.ID, func(f *Flow) { f.hasHeld = true })
	default:
		return false
	}
	return true
}

func (w *Graph) setHeld(old *Job, held bool, h Host) {
	j := *old
	j.held = held
	w.replace(old, &j, h)
}
