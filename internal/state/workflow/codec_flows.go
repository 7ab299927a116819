package workflow

import (
	"encoding/binary"
	"math"

	"github.com/millrace-io/millrace/internal/state/trees"
	"github.com/millrace-io/millrace/internal/stepname"
)

// time appends a time of the graph as an absolute one, or 0 if it does not apply.
func (b block) time(w *Graph, ms int64, applies bool) block {
	return binary.AppendVarint(b, int64(one(applies))*(ms+w.offset))
}

func (r *reader) time() int64 {
	ms := r.Varint()
	r.require(ms > math.MinInt64/2 && ms < math.MaxInt64/2)
	return ms
}

func (w *Graph) appendFlow(b block, f *Flow) block {
	b = b.text(f.ID).text(f.Group).flags(f.cancelled, f.forgetting, f.sweeping, f.swept, f.hasHeld).text(f.next)
	return b.time(w, f.Created, true).time(w, f.Finished, f.Ended()).time(w, f.Cancelled, f.cancelled)
}

func (w *Graph) appendStep(b block, d *Dependency) block {
	s := d.Step
	b = b.text(d.Name).text(d.Group).flags(s.Always, s.spared, s.died).id(s.DeadID)
	b = b.time(w, s.added, true).time(w, s.released, !d.ID.IsZero()).time(w, s.finished, d.State.Final() || d.State == Dead)
	b = b.number(uint64(len(s.After)))
	for _, name := range s.After {
		b = b.text(name)
	}
	return b
}

// readFlow reads a workflow. It enters the indexes in finishFlows, because its counters determine its place.
func (w *Graph) readFlow(r *reader) {
	f := &Flow{ID: r.text(), Group: r.text()}
	r.flags(&f.cancelled, &f.forgetting, &f.sweeping, &f.swept, &f.hasHeld)
	f.next = r.text()
	f.Created, f.Finished, f.Cancelled = r.time(), r.time(), r.time()

	_, twice := trees.OfMap(&w.flows).Set(f.ID, f)
	r.require(!twice && (f.cancelled || f.sweep == sweep{}) && (!f.forgetting || f.sweep == sweep{}))
}

func (w *Graph) readStep(r *reader) {
	old, s := w.Dependency(Key{r.text(), r.text()}), new(Step)
	r.flags(&s.Always, &s.spared, &s.died)
	s.DeadID = r.id()
	s.added, s.released, s.finished = r.time(), r.time(), r.time()
	for n := r.Uvarint(); n > 0 && !r.Failed; n-- {
		s.After = append(s.After, r.text())
	}
	if old == nil || w.Step(old.Name) != nil || w.flow(stepname.WorkflowOf(old.Name)) == nil || stepname.WorkflowOf(old.Name) == "" {
		r.Fail()
		return
	}

	d := *old
	d.Step = s
	r.require(!s.died || d.State == Cancelled)
	w.storeDependency(old, &d)
	w.indexStep(&d)
	w.flow(stepname.WorkflowOf(d.Name)).count(&d, 1)
}

func (w *Graph) finishFlows() {
	for _, f := range trees.OfMap(&w.flows).Values() {
		w.replaceFlow(nil, f)
	}
}
