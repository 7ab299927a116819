package groups

import (
	"slices"

	"github.com/millrace-io/millrace/streams"
)

// The detail of a finished job is its outcome: a result or an error, and the links of a redrive. The
// history can drop the text alone, oldest first, so the outcomes with one are indexed by time.

// textDropped is a flag in the column finishedState: the history has dropped the job's result or error.
const textDropped = 1 << 3

// errorDropped replaces an error that the history has dropped.
const errorDropped = "dropped: the history was at HISTORYBYTES, or memory was nearly full"

// texts indexes the outcomes of one state that have a text.
type texts struct {
	byTime table // time, ID
	bytes  int64
}

// textsOf returns the results for JobDone, and the errors for any other state.
func (r *records) textsOf(state JobState) *texts { return &r.texts[min(state, JobDead)-JobDone] }

// olderOf returns the index that has the oldest text. One of them must have a text.
func (t *texts) olderOf(other *texts) *texts {
	first, ok := t.byTime.min()
	if otherFirst, has := other.byTime.min(); !ok || (has && slices.Compare(otherFirst[:], first[:]) < 0) {
		return other
	}
	return t
}

func (d *detail) holdsText() bool { return d.hasText || d.err != "" }

// addOutcome stores the detail of a finished job that has none, and returns its size.
func (r *records) addOutcome(job *row, d detail) (size int64) {
	size = r.ofFinished.set(d)
	if d.holdsText() {
		t := r.textsOf(stateIn(job))
		t.byTime.insert(&row{job[finishedTime], job[idMs], job[idSeq]})
		t.bytes += size
	}
	return size
}

func (r *records) removeOutcome(job *row) {
	if d := r.ofFinished.delete(job.id(idMs)); d != nil && d.holdsText() {
		t := r.textsOf(stateIn(job))
		t.byTime.delete(timeKey(job))
		t.bytes -= d.size()
	}
}

// replaceOutcome replaces the detail of a finished job, and returns its size.
func (r *records) replaceOutcome(d detail) (size int64) {
	job, _ := r.finished.get(new(idKey(d.id)))
	r.removeOutcome(&job)
	return r.addOutcome(&job, d)
}

// dropOldestText drops the first text of an index. The rest of the job's outcome stays.
func (g *Group) dropOldestText(t *texts) {
	r := g.records
	first, _ := t.byTime.min()
	id := streams.ID{Ms: first[1], Seq: first[2]}
	job, _ := r.finished.get(new(idKey(id)))
	rest := r.ofFinished.get(id)
	rest.err, rest.text, rest.hasText = "", "", false

	job[finishedState] |= textDropped
	r.addFinished(&job)
	r.addOutcome(&job, rest)
	g.changed(id, id)
}
