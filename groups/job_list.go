package groups

import (
	"math"
	"slices"

	"github.com/millrace-io/millrace/streams"
)

// JobPosition orders the jobs of one state. Positions of different groups are comparable if their IDs are.
//
//	waiting, parked   0, 0, ID
//	running           delivery time, order, ID
//	retrying          those that have timed out as for running; then 2^64-1, 0, ID
//	finished          the complements of: time, 0, ID
type JobPosition [4]uint64

func (p JobPosition) id() streams.ID { return streams.ID{Ms: p[2], Seq: p[3]} }

func (p JobPosition) complement() JobPosition { return JobPosition{^p[0], ^p[1], ^p[2], ^p[3]} }

// JobLister finds the jobs of a work queue, by ID or by state. Began is as in NextDue.
type JobLister struct {
	Group      *Group
	Stream     *streams.Stream
	Now, Began int64
	// Exact makes Count visit the runs that a former filter has skipped, instead of returning an upper bound.
	Exact bool
	// FiltersQueued overlooks the requeued jobs that the filter rejects, as release 0.8.0 does.
	FiltersQueued bool
}

// Ascend calls fn for the candidates after a position, in order, until it returns false. They include all jobs in the
// state, and the caller must skip the others: rejected by the filter, deleted, or revived by a seek.
func (l JobLister) Ascend(state JobState, after JobPosition, fn func(JobPosition, Job) bool) {
	more := true
	visit := func(at JobPosition, id streams.ID) bool {
		if slices.Compare(at[:], after[:]) > 0 {
			more = fn(at, l.Job(id))
		}
		return more
	}
	switch state {
	case JobWaiting:
		l.ascendWaiting(after.id(), visit)
	case JobRunning:
		l.ascendOwned(l.runningSince(), math.MaxUint64, after, visit)
	case JobRetrying:
		l.ascendOwned(1, l.runningSince()-1, after, visit)
		if more {
			l.ascendUnowned(state, math.MaxUint64, after, visit)
		}
	case JobParked:
		l.ascendUnowned(state, 0, after, visit)
	case JobDone, JobDead, JobCancelled:
		l.descendFinished(state, after.complement(), visit)
	}
}

type jobVisitor func(JobPosition, streams.ID) bool

// runningSince returns the lowest time column of a job that has not timed out.
func (l JobLister) runningSince() uint64 {
	since := l.Now - l.Group.Policy().AckWait + 1
	if since <= l.Began {
		return 1
	}
	return max(ordered(since), 1)
}

func (l JobLister) ascendOwned(first, last uint64, after JobPosition, visit jobVisitor) {
	from := key{first}
	if after[0] >= first {
		from = key{after[0], after[1]}
	}
	l.Group.pel.byTime.ascend(from, func(r *row) bool {
		return r[0] <= last && visit(JobPosition(r[:4]), r.id(timeMs))
	})
}

func (l JobLister) ascendUnowned(state JobState, prefix uint64, after JobPosition, visit jobVisitor) {
	from := key{uint64(state)}
	if after[0] == prefix {
		from = key{uint64(state), after[2], after[3]}
	}
	if unowned := &l.Group.pel.unowned; unowned.rows > 0 {
		unowned.ascend(from, func(r *row) bool {
			return r[0] == uint64(state) && visit(JobPosition{prefix, 0, r[1], r[2]}, r.id(1))
		})
	}
}

func (l JobLister) ascendWaiting(after streams.ID, visit jobVisitor) {
	for id, ok := l.nextWaiting(after); ok && visit(JobPosition{0, 0, id.Ms, id.Seq}, id); id, ok = l.nextWaiting(id) {
	}
}

// nextWaiting returns the lowest ID after a given one that is released without an attempt, queued, or not yet examined.
func (l JobLister) nextWaiting(after streams.ID) (next streams.ID, ok bool) {
	g, s := l.Group, l.Stream
	from, more := after.Next()
	if !more || s.Len() == 0 {
		return next, false
	}
	from = laterID(from, s.FirstID())
	offer := func(id streams.ID, exists bool) {
		if exists && (!ok || id.Less(next)) {
			next, ok = id, true
		}
	}
	if g.pel.unowned.rows > 0 {
		r, found := g.pel.unowned.seek(&key{uint64(JobWaiting), from.Ms, from.Seq})
		offer(r.id(1), found && r[0] == uint64(JobWaiting))
	}
	examined := g.last
	if g.rules != nil {
		r, found := g.rules.ahead.queued.seek(new(idKey(from)))
		offer(r.id(0), found)
		if g.rules.ahead.resort.running && g.rules.ahead.skipped.rows > 0 { // skipped entries may match the new filter
			examined = g.LastID()
		}
	}
	if first, more := examined.Next(); more && !(ok && next.Less(first)) {
		at := s.RangeIDs(laterID(from, first), streams.MaxID)
		found := at.Next()
		offer(at.ID(), found)
	}
	return next, ok
}

func laterID(a, b streams.ID) streams.ID {
	if a.Less(b) {
		return b
	}
	return a
}

func (l JobLister) descendFinished(state JobState, before JobPosition, visit jobVisitor) {
	g, r := l.Group, l.Group.records
	if r == nil {
		return
	}
	from := key{math.MaxUint64, math.MaxUint64, math.MaxUint64}
	if before[0] != math.MaxUint64 {
		from = key{r.column(unordered(before[0])), before[2], before[3]}
	}
	r.byTimeOf(state).descend(from, func(job *row) bool {
		at := JobPosition{ordered(r.time(job[0])), 0, job[1], job[2]}.complement()
		return g.expiryOf(job[0]) > l.Now && visit(at, job.id(1))
	})
}

// JobCounts is the number of jobs in each state.
type JobCounts [JobScheduled + 1]int64

// CountCost returns an upper bound for the number of pending entries, records and runs that Count visits.
func (l JobLister) CountCost() int {
	g := l.Group
	cost := g.Len()
	if r := g.records; r != nil && g.LastID().Less(r.highest) {
		cost += r.finished.rows
	}
	if l.countsSkipped() {
		cost += g.rules.ahead.skipped.rows
	}
	return cost
}

// Count returns how many jobs Job finds in each state. With a filter, the number of waiting jobs is an upper bound.
func (l JobLister) Count() (n JobCounts) {
	g := l.Group
	n[JobWaiting] = int64(l.undelivered())
	g.Ascend(streams.MinID, func(p Pending) bool {
		state := g.stateOf(p, l.Now, l.Began)
		if !g.Aborted(p.ID) && (state == JobRunning || l.mayExist(p.ID)) {
			n[state]++
		}
		if g.last.Less(p.ID) && l.mayExist(p.ID) {
			n[JobWaiting]--
		}
		return true
	})
	if g.records != nil {
		l.countFinished(&n)
	}
	return n
}

// countsSkipped reports whether skipped runs await their delivery, because the filter was just removed.
func (l JobLister) countsSkipped() bool {
	r := l.Group.rules
	return l.Exact && r != nil && r.filter == nil && r.ahead.resort.running && r.ahead.skipped.rows > 0
}

func (l JobLister) undelivered() uint64 {
	g, s := l.Group, l.Stream
	if !l.countsSkipped() {
		return Undelivered(g, s).Entries
	}
	n := countUnskipped(g, s)
	g.rules.ahead.skipped.ascend(key{}, func(run *row) bool {
		before, _ := run.id(2).Prev() // no entry has the lowest ID
		n += s.CountAfter(before) - s.CountAfter(run.id(0))
		return true
	})
	return n
}

// mayExist is like Stream.Has, but true for an entry whose ID is unreadable.
func (l JobLister) mayExist(id streams.ID) bool {
	s := l.Stream
	return s.Lost(id, streams.PackIDs) || s.Has(id)
}

func (l JobLister) countFinished(n *JobCounts) {
	g, r := l.Group, l.Group.records
	for _, state := range []JobState{JobDone, JobDead, JobCancelled} {
		byTime := r.byTimeOf(state)
		n[state] = int64(byTime.rows)
		byTime.ascend(key{}, func(job *row) bool {
			expired := g.expiryOf(job[0]) <= l.Now
			if expired {
				n[state]--
			}
			return expired
		})
	}
	r.finished.ascend(idKey(g.LastID()), func(job *row) bool {
		id := job.id(idMs)
		if g.expiryOf(job[finishedTime]) > l.Now && !g.Reached(id) && l.accepts(id) {
			n[stateIn(job)]--
		}
		return true
	})
}
