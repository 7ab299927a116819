package sim

import (
	"fmt"
	"slices"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/streams"
)

// job is what clients have observed of one entry.
type job struct {
	id     streams.ID
	fields map[string]any

	finished  bool // acknowledged, dead-lettered or discarded
	parked    bool
	fatal     bool // a worker has rejected it with FATAL
	filtered  bool // a filter may have skipped it
	replayed  bool // XGROUP SETID has asked for it again
	revived   bool // an operator has put it back, perhaps after later jobs had started
	delivered bool // or it is pending for another valid reason

	worker    *jobWorker // of the last delivery
	epoch     int        // of the last delivery by a read of new jobs
	attempts  int        // deliveries
	excused   int        // deliveries in which an earlier job of the read failed first
	excusedIn int        // the last of those deliveries
	consumer  string     // of the last delivery

	reports    jobReports
	outcome    jobOutcome
	droppable  bool // HISTORY or HISTORYBYTES may have dropped the outcome
	cancelled  bool
	holder     *pendingRow // who may still run it after an abort, under ORDERBY
	state      string      // in the last reply of XQ.JOB; empty after a change
	stateEpoch int
}

func (j *job) excuseAttempt() {
	if j.excusedIn != j.attempts {
		j.excused++
		j.excusedIn = j.attempts
	}
}

func (j *job) String() string { return fmt.Sprint("job ", j.id) }

// owed reports whether the queue must still get the job to a worker.
func (j *job) owed() bool { return !j.finished && !j.fatal && !j.filtered }

func jobID(text any) streams.ID {
	id, _ := streams.ParseID([]byte(text.(string)), 0)
	return id
}

func (q *jobQueue) unfinished() []*job {
	return slices.DeleteFunc(slices.Clone(q.jobs), func(j *job) bool { return !j.owed() })
}

func (q *jobQueue) find(text any) *job {
	id := jobID(text)
	if i := slices.IndexFunc(q.jobs, func(j *job) bool { return j.id == id }); i >= 0 {
		return q.jobs[i]
	}
	return nil
}

// listed returns the jobs in the reply to a command.
func (q *jobQueue) listed(line string) (jobs []*job) {
	for _, entry := range listOf(q.query(line)) {
		j := q.find(idOf(entry))
		q.require(j != nil, "%s returns the unknown entry %v", line, entry)
		jobs = append(jobs, j)
	}
	return jobs
}

func (q *jobQueue) stored() []*job  { return q.listed("XRANGE jobs - +") }
func (q *jobQueue) pending() []*job { return q.listed("XPENDING jobs g - + 100000") }

func (q *jobQueue) sameOwner(a, b *job) bool {
	return q.rules.exclusive && (!q.topic || a.id.Seq%1000 == b.id.Seq%1000)
}

// ordered reports whether the rules promise an order between two jobs.
func (q *jobQueue) ordered(a, b *job) bool {
	if field := q.rules.orderBy; field != "" {
		return a.fields[field] == b.fields[field]
	}
	return q.sameOwner(a, b)
}

// checkOrder checks that a worker receives a job only after the earlier ones.
func (q *jobQueue) checkOrder(worker *jobWorker, j *job) {
	if !q.strict || j.epoch != q.epoch { // it was already in flight under other rules
		return
	}
	for _, earlier := range q.unfinished() {
		if earlier.id.Less(j.id) && q.ordered(earlier, j) && !(earlier.revived && j.delivered) {
			q.require(slices.Contains(worker.jobs, earlier), "%v overtakes %v", j, earlier)
		}
	}
}

// checkCounts checks that lag and pending cover the work that is left.
func (q *jobQueue) checkCounts() {
	synctest.Wait()
	info, pending := q.groupInfo(), q.pending()
	q.checkDeadLetters()
	for _, j := range pending {
		q.require(j.delivered || !q.strict, "%v is pending, but was never delivered", j)
	}
	for _, j := range q.jobs {
		q.require(!j.parked || slices.Contains(pending, j), "%v is parked, but not pending", j)
	}
	lag, known := info["lag"].(int64)
	q.require(known || !q.rules.queue || !q.strict, "the lag of a queue is null")
	left := q.unfinished()
	if known && int(lag+info["pending"].(int64)) < len(left) {
		q.require(false, "%v does not cover %v", info, left)
	}
}

// checkStored checks that no unfinished job was deleted.
func (q *jobQueue) checkStored() {
	stored := q.stored()
	q.checkDeadLetters()
	for _, j := range q.jobs {
		q.require(j.finished || j.filtered || slices.Contains(stored, j), "%v was deleted", j)
	}
}

// checkDeadLetters records the new dead letters. Only a redrive may remove any.
func (q *jobQueue) checkDeadLetters() {
	if q.query("XLEN {jobs}.dead") != int64(len(q.dead)) {
		letters := listOf(q.query("XRANGE {jobs}.dead - +"))
		q.recordDeadLetters(letters)
		q.require(len(letters) == len(q.dead), "dead letters have disappeared")
	}
}

// recordDeadLetters checks that each new dead letter is due to the job's own failures.
func (q *jobQueue) recordDeadLetters(letters []any) {
	for _, letter := range letters {
		if q.dead[idOf(letter)] != nil {
			continue
		}
		q.log = append(q.log, fmt.Sprint("dead letter ", letter))
		fields := fieldsOf(listOf(letter)[1])
		j := q.find(fields["dead-id"])
		deserved := j.fatal || j.attempts-j.excused >= q.rules.deliveries
		if fields["dead-reason"] == "expired" {
			deserved = time.Since(time.UnixMilli(int64(j.id.Ms))) >= jobLifetime
			j.reports = jobReports{err: "expired: not finished within EXPIRE"}
		}
		q.require(deserved, "%v is a dead letter after %d attempts of its own", j, j.attempts-j.excused)
		q.require(!j.cancelled, "%v is a dead letter after an abort", j)
		q.finish(j, jobOutcome{state: "dead", at: time.UnixMilli(int64(jobID(idOf(letter)).Ms)), deadID: idOf(letter)})
		q.dead[idOf(letter)] = j
	}
}

// forgetExcuses is called when the server can no longer know which job of a read has failed.
func (q *jobQueue) forgetExcuses() {
	for _, j := range q.jobs {
		j.excused = 0
	}
}
