package groups

import (
	"github.com/millrace-io/millrace/streams"
)

// The methods in this file record what happens to a job. Release 0.5.0 cannot read a group that has records.

// keepsDetails reports whether a pending entry can have an error and a progress.
func (g *Group) keepsDetails(id streams.ID) bool { return g.policy.Queue() && !g.Aborted(id) }

func (g *Group) setDetail(d detail) {
	r := g.editRecords()
	r.added += r.ofPending.set(d)
	g.changed(d.id, d.id)
}

// RecordProgress sets the progress of a pending entry, until its next attempt.
func (g *Group) RecordProgress(id streams.ID, text string) {
	if _, pending := g.Get(id); pending && g.keepsDetails(id) {
		d := g.detailOf(id)
		d.text, d.hasText = text, true
		g.setDetail(d)
	}
}

// ClearProgress removes the progress of a pending entry. The caller also updates the entry with Put.
func (g *Group) ClearProgress(id streams.ID) {
	if d := g.detailOf(id); d.hasText {
		d.text, d.hasText = "", false
		g.records.ofPending.set(d)
	}
}

// RecordError sets the last error of a pending entry. Call it before the entry is released.
func (g *Group) RecordError(id streams.ID, text string) {
	p, pending := g.Get(id)
	if !pending || !g.keepsDetails(id) {
		return
	}
	d := g.detailOf(id)
	d.err = text
	if p.countsAttempts() {
		d.attempts = max(p.Count, 0)
	}
	g.setDetail(d)
}

// RecordTimeout is RecordError for an entry that has been in flight for AckWait. It returns false for other entries.
func (g *Group) RecordTimeout(p Pending, now int64) bool {
	timedOut := g.outlasts(p, now)
	if timedOut {
		g.RecordError(p.ID, errorTimedOut)
	}
	return timedOut
}

// Finish is like Ack, and records the job as done. result may be nil. Finish returns false for an aborted entry, but removes it.
func (g *Group) Finish(id streams.ID, now int64, result []byte) bool {
	if g.Aborted(id) {
		g.Ack(id)
		return false
	}
	p, ok := g.removePending(id)
	if ok && g.Policy().History > 0 {
		g.recordFinished(p, JobDone, now, detail{id: id, text: string(result), hasText: result != nil})
	}
	g.records.dropPending(id)
	return ok
}

// droppedResult, in a detail without hasText, marks a job whose result could not be stored. Release 0.6.0 ignores it.
const droppedResult = "dropped"

// DropResult records that a job which Finish has just recorded had a result that could not be stored.
func DropResult(g *Group, id streams.ID) {
	if HasFinished(g, id) {
		g.records.added += g.records.replaceOutcome(detail{id: id, text: droppedResult})
	}
}

// MarkDiscarded records that a job which Finish has just recorded was parked, so that it never counts as a success.
func MarkDiscarded(g *Group, id streams.ID) {
	if HasFinished(g, id) {
		r := g.records
		d := r.ofFinished.get(id)
		d.attempts = discardedJob
		r.added += r.replaceOutcome(d)
	}
}

// discardedJob is detail.attempts of a finished job after MarkDiscarded. Release 0.8.0 ignores it.
const discardedJob = 1

// FinishDead is like Ack, and records the job as dead, with its last error. deadID is that of its dead letter.
func (g *Group) FinishDead(p Pending, now int64, deadID streams.ID) {
	g.recordFinished(p, JobDead, now, detail{id: p.ID, err: g.detailOf(p.ID).err, deadID: deadID})
	g.Ack(p.ID)
}

// RecordRedrive records that the dead letter of a job was added to the stream under a new ID.
func (g *Group) RecordRedrive(id, deadID, as streams.ID) {
	if !HasFinished(g, id) {
		return
	}
	if d := g.records.ofFinished.get(id); d.deadID == deadID {
		d.deadID, d.redrivenAs = streams.ID{}, as
		g.records.replaceOutcome(d)
	}
}

func (g *Group) recordFinished(p Pending, state JobState, now int64, d detail) {
	if g.Policy().History == 0 {
		return
	}
	r := g.editRecords()
	job := row{p.ID.Ms, p.ID.Seq, r.column(now), uint64(state), ordered(g.attempts(p)), uint64(p.Owner)}
	r.addFinished(&job)
	r.added += finishedBytes + r.addOutcome(&job, d)
	r.finishAttempts(p.ID)
}

// Abort records an unfinished job as cancelled. The caller deletes the entry from the stream. An entry that is in flight stays pending,
// and holds back others, until it is acknowledged or released.
func (g *Group) Abort(id streams.ID, now int64) {
	p, _ := g.Get(id)
	p.ID = id
	g.changed(id, id)
	g.recordFinished(p, JobCancelled, now, detail{id: id})
	if p.Owner == NoOwner {
		g.Ack(id)
		return
	}
	r := g.editRecords()
	DropDetail(g, id)
	r.aborted.insert(&row{id.Ms, id.Seq})
	g.refundBatch(p)
}

// Aborted reports whether a job was canceled in flight, and is still pending.
func (g *Group) Aborted(id streams.ID) bool {
	if g.records == nil || g.records.aborted.rows == 0 {
		return false
	}
	_, ok := g.records.aborted.get(new(idKey(id)))
	return ok
}

// Cancelled reports whether the group still knows that a job was canceled.
func (g *Group) Cancelled(id streams.ID, now int64) bool {
	return g.Aborted(id) || g.finishedJob(id, now).State == JobCancelled
}

// dropAborted removes the aborted entries of a queue that ends. Without their marks, a later queue would take them for running jobs.
func (g *Group) dropAborted() {
	for g.records != nil && g.records.aborted.rows > 0 {
		first, _ := g.records.aborted.min()
		g.Ack(first.id(idMs))
	}
}

// refundBatch resets the delivery counts in the batch of an aborted entry, because the worker may abandon all of it. A batch
// consists of first attempts.
func (g *Group) refundBatch(aborted Pending) {
	s := g.subs
	if s == nil || s.followers.rows == 0 || aborted.Count == 0 {
		return
	}
	value, _, _ := s.valueOf(aborted.ID)
	if first, ok := s.followers.seek(&key{value}); !ok || first[0] != value {
		return
	}
	var batch []Pending
	g.AscendOwner(aborted.Owner, streams.MinID, func(p Pending) bool {
		if v, _, _ := s.valueOf(p.ID); v == value {
			batch = append(batch, p)
		}
		return uint64(len(batch)) < s.get(value).inFlight
	})
	for _, p := range batch {
		r, _ := g.pel.byID.get(new(idKey(p.ID)))
		r[idCount] = ordered(max(p.Count-1, 0))
		g.pel.byID.insert(&r) // unlike Put, this keeps the order in which the entries time out
		g.changed(p.ID, p.ID)
	}
}

// recordPut is called after an entry has become pending, or has replaced old.
func (g *Group) recordPut(old, p Pending, replaced bool) {
	switch {
	case !replaced:
		g.dropFinished(p.ID)
	case p.Owner == NoOwner:
		if g.Aborted(p.ID) {
			g.Ack(p.ID)
		}
	case p.Owner != old.Owner || p.Count > old.Count:
		g.ClearProgress(p.ID)
		g.restart(p)
	}
}

// recordRemoval is called after an entry has left the PEL.
func (g *Group) recordRemoval(id streams.ID) {
	g.records.dropPending(id)
	if r := g.records; r != nil && r.started.rows > 0 && !HasFinished(g, id) {
		g.dropStart(id)
	}
}

// dropPending drops the records that only a pending entry has.
func (r *records) dropPending(id streams.ID) {
	if r == nil {
		return
	}
	r.ofPending.delete(id)
	r.attemptsOfPending.delete(id)
	if r.aborted.rows > 0 {
		r.aborted.delete(new(idKey(id)))
	}
}
