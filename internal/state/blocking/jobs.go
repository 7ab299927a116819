package blocking

import (
	"github.com/millrace-io/millrace/internal/state/trees"
	"github.com/millrace-io/millrace/streams"
)

// JobWait describes a read that waits for one job of a stream. Only a signal with ForJobs wakes it, so its cost does not depend on the
// other jobs. It is never logged.
type JobWait struct {
	ID streams.ID
	// Final is the command whose reply the waiter gets at its timeout.
	Final [][]byte
	// Unverified is set if only a disk read can tell whether the command must wait. It must then also run on a view.
	Unverified bool
}

// Jobs is a set of ID ranges.
type Jobs struct{ ranges []idRange }

type idRange struct{ from, to streams.ID }

// AllJobs returns the set of all IDs.
func AllJobs() *Jobs { return &Jobs{[]idRange{{streams.MinID, streams.MaxID}}} }

// Add adds an inclusive range.
func (j *Jobs) Add(from, to streams.ID) {
	if n := len(j.ranges); n > 0 {
		last := &j.ranges[n-1]
		if next, _ := last.to.Next(); !from.Less(last.from) && !next.Less(from) && !to.Less(last.to) {
			last.to = to
			return
		}
	}
	j.ranges = append(j.ranges, idRange{from, to})
}

// ForJobs selects the waiters for some jobs.
func ForJobs(j *Jobs) Scope { return Scope{jobs: j} }

// Jobs returns the argument of ForJobs, or nil for any other scope.
func (s Scope) Jobs() *Jobs { return s.jobs }

// jobItem orders the waiters of a key by job, and then by arrival.
type jobItem struct {
	id     streams.ID
	number uint64
	waiter *Waiter
}

func jobBefore(a, b jobItem) bool { return a.id.Less(b.id) || a.id == b.id && a.number < b.number }

func (q *keyQueues) enqueueJob(w *Waiter) {
	if q.jobs == nil {
		q.jobs = trees.New(jobBefore)
	}
	trees.Of(q.jobs).Set(jobItem{w.Job.ID, w.number, w})
}

func (q *keyQueues) dequeueJob(w *Waiter) {
	trees.Of(q.jobs).Delete(jobItem{id: w.Job.ID, number: w.number})
	if trees.Of(q.jobs).Len() == 0 {
		q.jobs = nil
	}
}

// EachOfJobs calls fn at least once for each waiter that a signal with ForJobs selects. fn must not modify the registry.
func (r *Registry) EachOfJobs(s Signal, fn func(*Waiter)) {
	q := r.queues[s.Key]
	if q == nil || q.jobs == nil {
		return
	}
	for _, ids := range s.jobs.ranges {
		trees.Of(q.jobs).Ascend(jobItem{id: ids.from}, func(item jobItem) bool {
			if ids.to.Less(item.id) {
				return false
			}
			fn(item.waiter)
			return true
		})
	}
}
