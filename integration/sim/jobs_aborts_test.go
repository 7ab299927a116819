package sim

import (
	"slices"
	"time"
)

// abort cancels a job in any state.
func (q *jobQueue) abort() {
	some := oneOf(q, oneOf(q, q.workers...).jobs, q.pending(), q.jobs[max(0, len(q.jobs)-12):])
	if len(some) == 0 {
		return
	}
	j := oneOf(q, some...)
	q.checkStates(j)
	rows, wasStored := q.pendingRows(), slices.Contains(q.stored(), j)
	aborted := listOf(q.do("XQ.ABORT jobs %v", j.id))[0] == int64(1)
	q.require(aborted == (q.rules.queue && j.open()), "%v was %s", j, j.state)
	q.require(slices.Contains(q.stored(), j) == (wasStored && !aborted), "%v must be deleted exactly if it is aborted", j)
	if !aborted {
		return
	}
	if j.state == "running" && j.epoch == q.epoch && q.rules.orderBy != "" {
		j.holder = rows[j]
		q.excuseBatch(j, rows)
	}
	j.cancelled = true
	q.finish(j, jobOutcome{state: "cancelled", at: time.Now()})
}

// excuseBatch records that the batch of an aborted job uses up no attempt.
func (q *jobQueue) excuseBatch(aborted *job, rows map[*job]*pendingRow) {
	for j, row := range rows {
		if q.ordered(aborted, j) && row.owner == aborted.holder.owner && j.epoch == q.epoch {
			j.excuseAttempt()
		}
	}
}

// checkNotBlocked checks that no worker may still be running an aborted job with the ORDERBY value of j.
func (q *jobQueue) checkNotBlocked(j *job) {
	for _, aborted := range q.jobs {
		if h := aborted.holder; h != nil && q.ordered(aborted, j) {
			q.require(time.Since(h.since) > ackWait-replySlack, "%v is delivered while %s runs the aborted %v", j, h.owner, aborted)
		}
	}
}

// letGo records that a consumer has given up the batch of a job, or with nil all its jobs.
func (q *jobQueue) letGo(consumer string, of *job) {
	for _, j := range q.jobs {
		if j.holder != nil && j.holder.owner == consumer && (of == nil || q.ordered(of, j)) {
			j.holder = nil
		}
	}
}
