package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing/synctest"
	"time"
)

// jobWorker follows the manual: it processes a read in order, abandons the rest after a failure, and
// rereads its pending jobs after it reconnects.
type jobWorker struct {
	name        string
	jobs        []*job // received, and not yet processed
	reconnected bool
	lostReply   bool // it may own jobs that it has not received
}

func (q *jobQueue) newName() string {
	q.names++
	return fmt.Sprint("w", q.names)
}

func (q *jobQueue) produce() {
	for range oneOf(q, 1, 1, 2, 6) {
		fields := []any{
			"n", fmt.Sprint(len(q.jobs)), "k", oneOf(q, "a", "a", "b", "c", "d"), "p", oneOf(q, "0", "1", "2"),
			"is", oneOf(q, "good", "good", "good", "good", "good", "good", "other", "poison"), "type", fmt.Sprint("t", len(q.jobs)%3),
		}
		q.addJob(q.do("XADD jobs * %s", strings.TrimSpace(fmt.Sprintln(fields...))), fields)
	}
}

func (q *jobQueue) addJob(id, fields any) *job {
	j := &job{id: jobID(id), fields: fieldsOf(fields)}
	j.filtered = q.rules.skips(j)
	q.jobs = append(q.jobs, j)
	return j
}

// work reads jobs, or processes one.
func (q *jobQueue) work(worker *jobWorker) {
	if len(worker.jobs) == 0 {
		q.read(worker)
		return
	}
	switch j, n := worker.jobs[0], q.w.rng.IntN(10); {
	case j.fields["is"] == "poison" && j.attempts < 5:
		q.crash(worker)
	case n < 2:
		q.reject(worker, oneOf(q, "FAIL", "FAIL", "SILENT", "FATAL"))
	default:
		if j.worker != worker {
			q.forgetExcuses()
		}
		q.acknowledge(j)
		worker.jobs = worker.jobs[1:]
	}
}

func (q *jobQueue) acknowledge(j *job) {
	line := fmt.Sprint("XACK jobs g ", j.id)
	var result any
	if q.records && oneOf(q, true, false) {
		result = q.newText("result")
		line = fmt.Sprint("XQ.ACK jobs g ", j.id, " ", result)
	}
	j.holder = nil
	if q.do("%s", line) == int64(1) {
		q.require(!j.cancelled, "%v is acknowledged after an abort", j)
		q.finish(j, jobOutcome{state: "done", at: time.Now(), result: result})
	}
}

func (q *jobQueue) read(worker *jobWorker) {
	if worker.reconnected {
		worker.reconnected, worker.lostReply = false, false
		q.letGo(worker.name, nil)
		q.receive(worker, entriesOfRead(q.do("XREADGROUP GROUP g %s STREAMS jobs 0", worker.name)))
		return
	}

	var reply any
	count := oneOf(q, 1, 3, 8)
	if q.typed && q.rules.queue {
		reply = q.do("XREADGROUP GROUP g %s COUNT %d TYPES 1 t%d STREAMS jobs >", worker.name, count, len(q.log)%3)
	}
	if reply == nil {
		reply = q.do("XREADGROUP GROUP g %s COUNT %d STREAMS jobs >", worker.name, count)
	}
	q.receiveNew(worker, reply)
}

func (q *jobQueue) receiveNew(worker *jobWorker, reply any) {
	for _, entry := range entriesOfRead(reply) {
		q.find(idOf(entry)).epoch = q.epoch
	}
	q.receive(worker, entriesOfRead(reply))
}

func (q *jobQueue) receive(worker *jobWorker, entries []any) {
	q.checkDeadLetters()
	for _, entry := range entries {
		j := q.find(idOf(entry))
		if listOf(entry)[1] == nil {
			q.require(!j.owed(), "%v was deleted", j)
			q.acknowledge(j)
			continue
		}
		q.checkOrder(worker, j)
		q.countDelivery(worker, j)
		j.worker = worker
		worker.jobs = append(worker.jobs, j)
	}
}

func (q *jobQueue) countDelivery(worker *jobWorker, j *job) {
	q.require(!j.cancelled, "%v is delivered after an abort", j)
	q.require(j.state == "" || j.open() || j.stateEpoch != q.epoch, "%v is delivered after it was %s", j, j.state)
	q.checkNotBlocked(j)
	q.require(!j.finished || j.replayed, "%v is delivered after it was finished", j)
	q.require(!j.parked || !q.rules.queue || !q.strict, "%v is delivered after FATAL", j)
	j.finished, j.parked, j.delivered = false, false, true
	j.worker = nil
	j.startAttempt(worker.name)
}

func (j *job) startAttempt(consumer string) {
	j.attempts++
	j.consumer = consumer
	j.outcome, j.state = jobOutcome{}, ""
	j.reports.unanswered = j.reports.unanswered || j.reports.inFlight
	j.reports.inFlight, j.reports.progress = true, nil
}

// release sends XQ.NACK, and returns its code.
func (q *jobQueue) release(worker *jobWorker, j *job, mode string) any {
	option, reports := "", j.reports
	reports.inFlight = false
	if mode != "SILENT" {
		reports.err, reports.unanswered = q.newText("error"), false
		option = fmt.Sprint(" ERROR ", reports.err)
	}
	code := listOf(q.do("XQ.NACK jobs g %s %s IDS 1 %v%s", worker.name, mode, j.id, option))[0]
	if code != int64(-1) {
		j.reports = reports
	}
	q.letGo(worker.name, j)
	return code
}

// reject reports the failure of a worker's first job.
func (q *jobQueue) reject(worker *jobWorker, mode string) {
	failed, rest := worker.jobs[0], worker.jobs[1:]
	code := q.release(worker, failed, mode)
	owned := code != int64(-1)
	if owned && mode == "FATAL" {
		failed.fatal = true
		failed.parked = code == int64(1) && !failed.finished
	}
	worker.jobs = nil
	if !q.strict || !owned || failed.epoch != q.epoch || worker.lostReply {
		worker.reconnected = true // to learn which jobs it still owns
		return
	}
	for _, j := range rest {
		if q.ordered(failed, j) {
			q.excuse(worker, failed, j)
		} else {
			worker.jobs = append(worker.jobs, j)
		}
	}
}

// excuse records that a worker has not started j, because an earlier job of the read has failed.
func (q *jobQueue) excuse(worker *jobWorker, failed, j *job) {
	current := func(j *job) bool { return j.owed() && j.worker == worker && j.epoch == q.epoch }
	if q.strict && current(failed) && current(j) {
		j.excuseAttempt()
	}
}

// crash restarts a worker, with the same name or a new one.
func (q *jobQueue) crash(worker *jobWorker) {
	q.log = append(q.log, worker.name+" crashes")
	for i, j := range worker.jobs {
		// On a topic, a crash may cost any job one attempt, but never the last one.
		decisive := j.attempts-j.excused > 1 || q.rules.deliveries == 1
		if first := worker.jobs[0]; i > 0 && (q.ordered(first, j) || q.rules.exclusive && (!q.topic || decisive)) {
			q.excuse(worker, first, j)
		}
	}
	*worker = jobWorker{name: oneOf(q, worker.name, worker.name, q.newName()), reconnected: true}
}

func (q *jobQueue) heartbeat(worker *jobWorker) {
	ids := ""
	for _, j := range worker.jobs {
		ids += " " + j.id.String()
	}
	if ids != "" {
		q.do("XQ.TOUCH jobs g %s IDS %d%s", worker.name, len(worker.jobs), ids)
	}
}

// reportProgress sends a heartbeat for a worker's first job, and releases the job if it is lost.
func (q *jobQueue) reportProgress(worker *jobWorker) {
	if len(worker.jobs) == 0 || !q.rules.queue {
		return
	}
	j, text := worker.jobs[0], q.newText("progress")
	if listOf(q.do("XQ.TOUCH jobs g %s IDS 1 %v PROGRESS %s", worker.name, j.id, text))[0] != int64(1) {
		q.reject(worker, "SILENT")
		return
	}
	q.require(!j.cancelled && j.consumer == worker.name, "%v accepts a heartbeat from a worker that has lost it", j)
	j.reports.progress = text
	q.heartbeat(worker)
}

func (w *jobWorker) idle() bool { return len(w.jobs) == 0 && !w.reconnected }

// claim reclaims jobs before ACKWAIT has passed, as some client libraries do.
func (q *jobQueue) claim(worker *jobWorker) {
	ids := ""
	for _, j := range q.pending() {
		if !j.fatal && oneOf(q, true, true, false) {
			ids += " " + j.id.String()
		}
	}
	if ids == "" || !worker.idle() {
		return
	}
	q.receive(worker, listOf(q.do("XCLAIM jobs g %s 20%s", worker.name, ids)))
	for _, row := range listOf(q.query("XPENDING jobs g - + 100000")) {
		if j := q.find(idOf(row)); q.strict && q.rules.deliveries > 0 && slices.Contains(worker.jobs, j) {
			q.require(listOf(row)[3].(int64) <= int64(q.rules.deliveries), "%v exceeds the delivery limit", j)
		}
	}
}

func (q *jobQueue) autoClaim(worker *jobWorker) {
	if worker.idle() {
		q.receive(worker, listOf(listOf(q.do("XAUTOCLAIM jobs g %s 20 0 COUNT 10", worker.name))[1]))
	}
}

// startRead sends a blocking read on a new connection. The returned function waits for the reply.
func (q *jobQueue) startRead(worker *jobWorker, ms int64) (await func() any) {
	c := q.connect()
	line := fmt.Sprintf("XREADGROUP GROUP g %s COUNT 2 BLOCK %d STREAMS jobs >", worker.name, ms)
	q.log = append(q.log, line)
	q.require(c.Send(strings.Fields(line)) == nil, "the read was not sent")
	synctest.Wait()
	return func() any {
		defer c.Close()
		reply, err := c.Receive()
		q.log = append(q.log, fmt.Sprint("the blocking read => ", reply))
		q.require(err == nil && (reply == nil || listOf(reply) != nil), "the blocking read failed: %v", err)
		return reply
	}
}

// abandonRead reconnects a worker. A read on its old connection runs afterwards, and the reply is lost.
func (q *jobQueue) abandonRead(worker *jobWorker) {
	if !worker.idle() {
		return
	}
	q.read(worker)
	name := worker.name
	q.crash(worker)
	worker.name = name
	q.read(worker)
	await := q.startRead(worker, 10)
	q.produce()
	lost := entriesOfRead(await())
	q.log = append(q.log, "that reply is lost")
	q.checkDeadLetters()
	for _, entry := range lost {
		q.countDelivery(worker, q.find(idOf(entry)))
		worker.lostReply = true
	}
}

// block checks that a blocked worker wakes when a job becomes deliverable. The read outlasts every
// timer, so no job becomes due just as it ends.
func (q *jobQueue) block(worker *jobWorker) {
	if !worker.idle() {
		return
	}
	q.read(worker)
	if !worker.idle() || worker.lostReply || !q.rules.queue {
		return
	}
	await := q.startRead(worker, 2*jobLifetime.Milliseconds()+7)
	if other := oneOf(q, q.workers...); len(other.jobs) > 0 {
		q.work(other)
	} else {
		oneOf(q, q.produce, q.seek, q.redrive, q.configure, q.pause)()
	}
	q.receiveNew(worker, await())
	if worker.idle() && q.strict {
		q.read(worker)
		q.require(worker.idle(), "a blocked worker slept on %v", worker.jobs)
	}
}
