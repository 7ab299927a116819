package groups

import (
	"math"

	"github.com/millrace-io/millrace/streams"
)

// JobState is the state of an entry in a work queue. Snapshots store the values of the finished states.
type JobState uint8

// The states of a job. A group never reports JobScheduled, because schedules belong to the stream.
const (
	JobUnknown JobState = iota
	JobDone
	JobDead
	JobCancelled
	JobWaiting
	JobRunning
	JobRetrying
	JobParked
	JobScheduled
)

// String returns the name of the state in XQ.JOB.
func (s JobState) String() string {
	return [...]string{"unknown", "done", "dead", "cancelled", "waiting", "running", "retrying", "parked", "scheduled"}[s]
}

// Active reports whether the job is waiting, running or retrying.
func (s JobState) Active() bool { return s == JobWaiting || s == JobRunning || s == JobRetrying }

// errorTimedOut is the error of an attempt that has outlasted AckWait.
const errorTimedOut = "timed out: not acknowledged within ACKWAIT"

// Job is what a work queue knows about an entry. A field that does not apply has its zero value. Times are in Unix ms.
type Job struct {
	ID       streams.ID
	State    JobState
	Attempts int64 // -1 if unknown
	Consumer ConsumerID
	Due      int64 // when a delay ends
	Deadline int64 // when a running job times out
	Finished int64

	// A history records these from the first delivery on.
	Type    string
	Started int64 // when the last attempt began

	Failed []Attempt // the latest failed attempts, oldest first

	Error            string
	Progress, Result *string
	ResultDropped    bool
	Discarded        bool // the job was parked when it was acknowledged

	DeadID     streams.ID // in the dead-letter stream
	RedrivenAs streams.ID
}

// Job returns the state of an entry. It reads the entry only if that awaits a delivery or is parked, and its fields only for a filter.
func (l JobLister) Job(id streams.ID) Job {
	g, s, now, began := l.Group, l.Stream, l.Now, l.Began
	p, pending := g.Get(id)
	switch {
	case pending && !g.Aborted(id):
		if j := g.pendingJob(p, now, began); j.State == JobRunning || s.Lost(id, streams.PackIDs) || s.Has(id) {
			return j
		}
	case !pending && !g.passed(id) && l.accepts(id):
		return Job{ID: id, State: JobWaiting}
	}
	return g.finishedJob(id, now)
}

// Unfinished returns the state of a job that is known to be pending or undelivered. It reads no entry.
func (l JobLister) Unfinished(id streams.ID) JobState {
	p, pending := l.Group.Get(id)
	switch {
	case !pending:
		return JobWaiting
	case p.Owner != NoOwner && !l.Group.Policy().Queue():
		return JobRunning
	}
	return l.Group.stateOf(p, l.Now, l.Began)
}

// Recorded returns what the group knows about a job that is pending or finished. It reads no entry.
func (l JobLister) Recorded(id streams.ID) Job {
	if p, pending := l.Group.Get(id); pending && !l.Group.Aborted(id) {
		return l.Group.pendingJob(p, l.Now, l.Began)
	}
	return l.Group.finishedJob(id, l.Now)
}

// passed reports whether the group will not deliver an ID as a new entry.
func (g *Group) passed(id streams.ID) bool { return !g.LastID().Less(id) || g.rules.Done(id) }

// Reached reports whether an ID is pending, or will not be delivered as a new entry.
func (g *Group) Reached(id streams.ID) bool {
	_, pending := g.Get(id)
	return pending || g.passed(id)
}

// WillExamine reports whether an ID is ahead of the group, and its filter has not yet rejected it.
func WillExamine(g *Group, id streams.ID) bool {
	if g.passed(id) || g.last.Less(id) {
		return !g.passed(id)
	}
	_, queued := g.rules.ahead.queued.get(new(idKey(id)))
	return queued
}

// HasDeliverable reports whether the group has an entry up to last that it has not examined, or a new one
// that no other job of its sub-queue holds back.
func HasDeliverable(g *Group, last streams.ID) bool {
	if g.subs == nil || g.rules == nil || g.last.Less(last) {
		return WillExamine(g, last)
	}
	return g.rules.ahead.queued.rows > int(g.subs.blocked)
}

// accepts reports whether an entry exists, and passes the filter or was requeued in spite of it.
func (l JobLister) accepts(id streams.ID) bool {
	g, s := l.Group, l.Stream
	if g.rules == nil || g.rules.filter == nil || (!l.FiltersQueued && g.rules.ahead.willDeliver(id)) {
		return s.Has(id)
	}
	at := s.Range(id, id)
	return at.Next() && g.rules.filter.Matches(at.AppendFields(nil))
}

func (g *Group) pendingJob(p Pending, now, began int64) Job {
	d := g.detailOf(p.ID)
	j := Job{ID: p.ID, State: g.stateOf(p, now, began), Attempts: g.attempts(p), Error: d.err, Progress: d.optionalText()}
	j.Failed = FailedAttempts(g, p.ID)
	j.Type, j.Started = g.startOf(p.ID)
	if j.State == JobRunning {
		j.Consumer, j.Deadline = p.Owner, g.deadlineOf(p, began)
	} else if p.Owner != NoOwner {
		j.Error = errorTimedOut
	}
	if p.Due < parkedDue && j.State != JobParked {
		j.Due = p.Due
	}
	return j
}

func (g *Group) deadlineOf(p Pending, began int64) int64 {
	return saturatingAdd(max(p.Time, began), g.Policy().AckWait)
}

// stateOf returns the state of a pending entry that exists and is not aborted.
func (g *Group) stateOf(p Pending, now, began int64) JobState {
	switch {
	case p.Owner == NoOwner:
		return p.unownedState()
	case now < g.deadlineOf(p, began):
		return JobRunning
	}
	return JobRetrying
}

func (p Pending) unownedState() JobState {
	switch {
	case p.FailedPermanently():
		return JobParked
	case p.Count > 0:
		return JobRetrying
	}
	return JobWaiting
}

func (g *Group) detailOf(pending streams.ID) detail {
	if g.records == nil {
		return detail{id: pending}
	}
	return g.records.ofPending.get(pending)
}

func (d *detail) optionalText() *string {
	if !d.hasText {
		return nil
	}
	return new(d.text)
}

// countsAttempts reports whether no permanent failure has replaced the delivery count. A later release may have decremented it.
func (p Pending) countsAttempts() bool { return p.Count < math.MaxInt64/2 }

// attempts returns Job.Attempts. A permanent failure has replaced the delivery count.
func (g *Group) attempts(p Pending) int64 {
	if p.countsAttempts() {
		return max(p.Count, 0)
	}
	if n := g.detailOf(p.ID).attempts; n > 0 {
		return n
	}
	return -1
}

// LastFailure returns Job.Attempts and Job.Error of a pending entry.
func LastFailure(g *Group, p Pending) (attempts int64, err string) {
	return g.attempts(p), g.detailOf(p.ID).err
}

// Finished returns the record of a finished job. Without one, the state is JobUnknown.
func Finished(g *Group, id streams.ID, now int64) Job { return g.finishedJob(id, now) }

func (g *Group) finishedJob(id streams.ID, now int64) Job {
	unknown, r := Job{ID: id, Attempts: -1}, g.records
	if r == nil {
		return unknown
	}
	job, ok := r.finished.get(new(idKey(id)))
	if !ok || g.expiryOf(job[finishedTime]) <= now {
		return unknown
	}
	d := r.ofFinished.get(id)
	j := Job{
		ID: id, State: stateIn(&job), Attempts: unordered(job[finishedAttempts]), Finished: r.time(job[finishedTime]),
		Error: d.err, Result: d.optionalText(), ResultDropped: !d.hasText && d.text == droppedResult, DeadID: d.deadID, RedrivenAs: d.redrivenAs,
		Failed: r.attemptsOfFinished.attempts(id), Discarded: d.attempts == discardedJob,
	}
	switch {
	case job[finishedState]&textDropped == 0:
	case j.State == JobDone:
		j.ResultDropped = true
	default:
		j.Error = errorDropped
	}
	j.Type, j.Started = g.startOf(id)
	if j.Attempts == 0 {
		j.Started = 0
	}
	if owner := ConsumerID(job[finishedOwner]); g.consumers.get(owner) != nil {
		j.Consumer = owner
	}
	return j
}

// Observer learns for which IDs a change of the group may have changed the result of Job, unless a record has ended.
type Observer interface{ JobsChanged(from, to streams.ID) }

// Observe sets the group's observer, which may be nil. A clone has none.
func (g *Group) Observe(o Observer) { g.observer = o }

func (g *Group) changed(from, to streams.ID) {
	if g.observer != nil {
		g.observer.JobsChanged(from, to)
	}
}
