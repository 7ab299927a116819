package workflow

import (
	"github.com/millrace-io/millrace/internal/state/trees"
	"github.com/millrace-io/millrace/streams"
)

// fewEdges is how many dependents Succeed updates itself. The acknowledgments of a fan-in then need no step
// of maintenance until the last one.
const fewEdges = 4

// Succeed is Update for a dependency that is done.
func (w *Graph) Succeed(d Dependency, h Host) {
	d.State = Done
	w.Update(d)
	if n := w.Dependency(d.Key).edges; n > 0 && n <= fewEdges {
		for more := true; more; {
			_, more = w.advance(d.Key, h)
		}
	}
}

// HasQueued reports whether Propagate has work.
func (w *Graph) HasQueued() bool { return w != nil && trees.Of(w.queued).Len() > 0 }

// Propagate passes the changes of dependencies to their dependents, until it has visited about limit edges.
// It returns their number.
func (w *Graph) Propagate(limit int, h Host) (cost int) {
	for cost < limit && w.HasQueued() {
		first, _ := trees.Of(w.queued).Min()
		n, _ := w.advance(first.on, h)
		cost += n
	}
	return cost
}

// advance updates the next edge of a dependency. It returns false if none was left.
func (w *Graph) advance(k Key, h Host) (cost int, more bool) {
	from, queued := trees.Of(w.queued).Get(edge{on: k})
	if !queued {
		return 0, false
	}
	e, ok := seek(w.edges, from)
	if !ok || e.on != k {
		w.dequeue(k)
		return 1, false
	}
	trees.Of(w.queued).Set(edge{on: k, job: e.job + "\x00"})
	old := w.Job(e.job)
	j := *old
	if !w.updateEdge(&j, e) {
		w.Cancel(j.Name, h)
		return 1 + len(j.After), true
	}
	w.replace(old, &j, h)
	return 1, true
}

// updateEdge updates an edge and the counters of its job. It returns false instead if the job must be cancelled.
func (w *Graph) updateEdge(j *Job, e edge) bool {
	state := w.Dependency(e.on).State
	if state == Cancelled && !j.runsAnyway() {
		return false
	}
	now := outcomeOf(state)
	if now == e.seen {
		return true
	}
	j.tally(e.seen, -1)
	j.tally(now, 1)
	if e.seen == failure {
		trees.Of(w.blockers).Delete(blocker{j.Name, e.on.Name})
	} else if now == failure {
		trees.Of(w.blockers).Set(blocker{j.Name, e.on.Name})
	}
	e.seen = now
	trees.Of(w.edges).Set(e)
	return true
}

// refresh updates all edges of a job, which may be nil. It returns the new job, or nil if it was cancelled.
func (w *Graph) refresh(old *Job, h Host) *Job {
	if old == nil {
		return nil
	}
	j := *old
	for _, name := range j.After {
		e, _ := trees.Of(w.edges).Get(edge{on: Key{name, j.Group}, job: j.Name})
		if !w.updateEdge(&j, e) {
			w.Cancel(j.Name, h)
			return nil
		}
	}
	w.replace(old, &j, h)
	return &j
}

// idRange is an inclusive range. The zero value is empty.
type idRange struct {
	from, to streams.ID
	some     bool
}

// Review lets judge change the dependencies on the first limit entries in a range. It leaves the others to
// ContinueReview, and returns how many it has visited.
func (w *Graph) Review(from, to streams.ID, limit int, judge func(*Dependency)) (cost int) {
	all := w.between(from, to, limit)
	for _, d := range all {
		judge(&d)
		w.Update(d)
	}
	if len(all) < limit || all[len(all)-1].ID == to {
		return len(all)
	}
	from, _ = all[len(all)-1].ID.Next()
	if r := w.review; r.some && r.from.Less(from) {
		from = r.from
	}
	if r := w.review; r.some && to.Less(r.to) {
		to = r.to
	}
	w.review = idRange{from, to, true}
	return len(all)
}

// HasReview reports whether ContinueReview has work.
func (w *Graph) HasReview() bool { return w != nil && w.review.some }

// ContinueReview is Review for what earlier calls have left.
func (w *Graph) ContinueReview(limit int, judge func(*Dependency)) (cost int) {
	r := w.review
	if !r.some || limit <= 0 {
		return 0
	}
	w.review = idRange{}
	return w.Review(r.from, r.to, limit, judge)
}
