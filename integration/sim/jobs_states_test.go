package sim

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing/synctest"
	"time"
)

// jobReports is what workers have reported since a job became pending.
type jobReports struct {
	err, progress any
	inFlight      bool // the last delivery has had no answer
	unanswered    bool // an attempt since err has had no answer
	droppable     bool // the group has had no records meanwhile, or little space for them
}

// jobOutcome is how a job has finished. The zero value means that there is no record.
type jobOutcome struct {
	jobReports
	state              string
	at                 time.Time
	result             any
	deadID, redrivenAs any
}

// pendingRow is a row of XPENDING.
type pendingRow struct {
	owner      string
	since      time.Time
	deliveries int64
}

// replySlack is how far the time of a log entry may be from the time of its reply.
const replySlack = 20 * time.Millisecond

func (q *jobQueue) pendingRows() map[*job]*pendingRow {
	rows := map[*job]*pendingRow{}
	for _, row := range listOf(q.query("XPENDING jobs g - + 100000")) {
		cells := listOf(row)
		idle := time.Duration(cells[2].(int64)) * time.Millisecond
		rows[q.find(cells[0])] = &pendingRow{cells[1].(string), time.Now().Add(-idle), cells[3].(int64)}
	}
	return rows
}

// finish records the outcome of a job.
func (q *jobQueue) finish(j *job, o jobOutcome) {
	o.jobReports = j.reports
	o.droppable = o.droppable || q.rules.tight
	j.finished, j.parked = true, false
	j.reports, j.outcome, j.state = jobReports{}, jobOutcome{}, ""
	if q.rules.history > 0 {
		j.outcome = o
		j.droppable = false
	}
}

// leaveRules notes which records may have been dropped under the rules that end, or are dropped by the next ones.
func (q *jobQueue) leaveRules(next jobRules) {
	for _, j := range q.jobs {
		if q.rules.tight || time.Since(j.outcome.at) > q.rules.history-replySlack {
			j.droppable = true
		}
		if next.history == 0 {
			j.outcome = jobOutcome{}
		}
		if q.rules.tight || !q.rules.queue || !q.records {
			j.reports.droppable = j.attempts > 0
		}
		if next.orderBy != q.rules.orderBy || next.exclusive != q.rules.exclusive {
			j.holder = nil
		}
	}
}

// checkSomeStates checks the jobs that are new or in progress, and the others in turns.
func (q *jobQueue) checkSomeStates(step int) {
	var some []*job
	for i, j := range q.jobs {
		if j.state == "" || j.state == "running" || j.state == "retrying" || (i+step)%16 == 0 {
			some = append(some, j)
		}
	}
	q.checkStates(some...)
}

// checkStates compares XQ.JOB with what clients have observed.
func (q *jobQueue) checkStates(jobs ...*job) {
	if !q.records || !q.rules.queue {
		return
	}
	q.noteTakeover()
	synctest.Wait()
	q.checkDeadLetters()
	rows, stored := q.pendingRows(), q.stored()
	for _, j := range jobs {
		got := fieldsOf(q.query("XQ.JOB jobs g " + j.id.String()))
		synctest.Wait() // for noteElection
		wrong := q.wrongField(j, got, rows[j], slices.Contains(stored, j))
		q.require(wrong == "", "%v has the wrong %s: %v\npending: %+v\nobserved: %+v", j, wrong, got, rows[j], *j)
		j.state, j.stateEpoch = got["state"].(string), q.epoch
		if j.state == "waiting" && rows[j] == nil { // from now on, the group owes it
			j.revived = j.revived || !j.owed()
			j.finished, j.filtered = false, false
		}
	}
}

// wrongField returns the name of a field of XQ.JOB that contradicts the observations, or "".
func (q *jobQueue) wrongField(j *job, got map[string]any, row *pendingRow, stored bool) string {
	mayWait := stored && !q.rules.skips(j) && (!j.finished || j.replayed)
	switch {
	case row != nil && !j.cancelled:
		return q.wrongOfPending(j, got, row, stored)
	case !j.finished && !j.filtered, mayWait && got["state"] == "waiting":
		return differingField(got, map[string]any{"state": "waiting", "attempts": int64(0)})
	}
	return q.wrongOfFinished(j, got)
}

func (q *jobQueue) wrongOfPending(j *job, got map[string]any, row *pendingRow, stored bool) string {
	want := map[string]any{"attempts": row.deliveries, "error": got["error"], "progress": j.reports.progress}
	mustRun := time.Since(row.since) < ackWait-replySlack
	mayRun := min(time.Since(row.since), time.Since(q.tookOver)) < ackWait+replySlack || q.elected.Load() // during this check
	switch {
	case row.owner != "" && (mustRun || mayRun && got["state"] == "running"):
		want["state"], want["consumer"] = "running", row.owner
	case !stored:
		return differingField(got, map[string]any{"state": "unknown"})
	case j.parked, j.fatal && row.owner == "" && row.deliveries == math.MaxInt64:
		want["state"] = "parked"
	case row.owner != "" || row.deliveries > 0:
		want["state"], want["due"] = "retrying", got["due"]
	default:
		want["state"], want["due"] = "waiting", got["due"]
	}
	if j.fatal { // XPENDING has lost the count
		want["attempts"] = got["attempts"]
	}
	if got["progress"] == nil && (j.reports.droppable || q.rules.tight) {
		delete(want, "progress")
	}
	if !q.explains(j.reports, got) {
		return "error"
	}
	return differingField(got, want)
}

func (q *jobQueue) wrongOfFinished(j *job, got map[string]any) string {
	o := j.outcome
	left := q.rules.history - time.Since(o.at)
	mayBeDropped := j.droppable || q.rules.tight || left < replySlack
	if o.state == "" || left < -replySlack || mayBeDropped && got["state"] == "unknown" {
		return differingField(got, map[string]any{"state": "unknown"})
	}
	want := map[string]any{
		"state": o.state, "result": o.result, "dead-id": o.deadID, "redriven-as": o.redrivenAs,
		"attempts": got["attempts"], "consumer": got["consumer"], "finished": got["finished"],
	}
	if mayBeDropped && got["result-dropped"] != nil {
		want["result"] = nil
	}
	isErrorDropped := mayBeDropped && strings.HasPrefix(fmt.Sprint(got["error"]), "dropped")

	attempts, _ := got["attempts"].(int64)
	finished, _ := got["finished"].(int64)
	switch {
	case got["state"] != o.state:
		return "state"
	case attempts > int64(j.attempts):
		return "attempts"
	case got["consumer"] != nil && got["consumer"] != j.consumer:
		return "consumer"
	case o.at.Sub(time.UnixMilli(finished)).Abs() > replySlack:
		return "finished"
	case o.state == "dead" && !isErrorDropped && !q.explains(o.jobReports, got):
		return "error"
	case o.state == "dead":
		want["error"] = got["error"]
	}
	return differingField(got, want)
}

// explains reports whether the error in a reply is that of the last failed attempt.
func (q *jobQueue) explains(r jobReports, got map[string]any) bool {
	switch text, _ := got["error"].(string); {
	case text == "":
		failed := r.err != nil || got["state"] != "running" && got["state"] != "waiting"
		return !failed || r.droppable || q.rules.tight
	case strings.HasPrefix(text, "timed out"), strings.HasPrefix(text, "abandoned"):
		return r.unanswered || r.inFlight && got["state"] != "running"
	default:
		return text == r.err
	}
}

// differingField returns the name of a field that is not as wanted. Those that want lacks must be null.
func differingField(got, want map[string]any) string {
	for name := range strings.FieldsSeq("state attempts consumer due finished error progress result dead-id redriven-as") {
		if got[name] != want[name] {
			return fmt.Sprintf("%s (want %v)", name, want[name])
		}
	}
	return ""
}

// open reports whether XQ.JOB has last shown the job as unfinished.
func (j *job) open() bool {
	return slices.Contains([]string{"waiting", "running", "retrying", "parked"}, j.state)
}

// newText returns a result, an error or a progress that no other job has.
func (q *jobQueue) newText(kind string) string { return fmt.Sprint(kind, len(q.log), "<\xff>") }
