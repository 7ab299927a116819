package sim

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/millrace-io/millrace/storage/vfs"
)

const (
	ackWait     = 500 * time.Millisecond
	jobLifetime = 3 * ackWait // with EXPIRE
)

// jobRules are the settings of a group on which promises depend.
type jobRules struct {
	queue, exclusive, filter bool
	orderBy                  string
	deliveries               int
	history                  time.Duration
	tight                    bool // HISTORYBYTES has space for only a few records
}

func (r jobRules) skips(j *job) bool { return r.filter && j.fields["is"] == "other" }

// randomRules returns rules, and the options of XQ.SET for them.
func (q *jobQueue) randomRules() (r jobRules, options string) {
	if q.w.rng.IntN(8) == 0 {
		return r, ""
	}
	r = jobRules{queue: true, deliveries: oneOf(q, 0, 0, 1, 2, 3), filter: q.w.rng.IntN(6) == 0}
	options = fmt.Sprintf("ACKWAIT %d BACKOFF 50 200", ackWait.Milliseconds())
	options += oneOf(q, "", "", "", " MAXINFLIGHT 3", " RATE 5 200")
	field := oneOf(q, "k", "p")
	if q.topic {
		field = "k"
		options += " PERSHARD"
	}
	switch n := q.w.rng.IntN(4); {
	case q.batches:
		r.orderBy, r.exclusive = field, n == 0
		options += " ORDERBY " + field + " BATCH 3"
	case n == 0:
		r.exclusive = oneOf(q, true, true, false)
	case n == 1:
		options += oneOf(q, " PRIORITYBY p", " FAIRBY "+field, " FAIRBY "+field+" KEYLIMIT 2")
	default:
		r.orderBy, r.exclusive = field, oneOf(q, true, false, false)
		options += " ORDERBY " + field + oneOf(q, "", " BATCH 3") + oneOf(q, "", "", " KEYRATE 2 200")
	}
	if r.exclusive {
		options += " EXCLUSIVE"
	}
	if q.records && !strings.Contains(options, "FAIRBY") && !strings.Contains(options, "PRIORITYBY") { // XQ.SET keeps an omitted order
		r.orderBy, r.exclusive = cmp.Or(r.orderBy, q.rules.orderBy), r.exclusive || q.rules.exclusive
	}
	if r.filter {
		options += " FILTER is good FILTER is poison"
	}
	if r.deliveries > 0 {
		options += fmt.Sprintf(" DEADLETTER %d {jobs}.dead", r.deliveries)
		options += oneOf(q, "", "", "", fmt.Sprint(" EXPIRE ", jobLifetime.Milliseconds()))
	}
	if q.records {
		options += q.randomHistory(&r)
	}
	return r, options
}

// randomHistory completes rules, and returns the options. XQ.SET keeps those that it omits.
func (q *jobQueue) randomHistory(r *jobRules) (options string) {
	r.history, r.tight = q.rules.history, q.rules.tight
	if r.history > 0 && oneOf(q, true, false) {
		return ""
	}
	r.history = oneOf(q, 0, 4*ackWait, time.Hour, time.Hour, time.Hour, time.Hour)
	bytes := oneOf(q, 1024, 1<<26, 1<<26, 1<<26, 1<<26, 1<<26)
	r.tight = bytes == 1024
	return fmt.Sprintf(" HISTORY %d HISTORYBYTES %d", r.history.Milliseconds(), bytes)
}

func (q *jobQueue) configure() {
	for _, j := range q.pending() {
		j.delivered = true // at level 4, a blocked job stays pending when ORDERBY ends
	}
	rules, options := q.randomRules()
	q.do("XQ.SET jobs GROUP g %s", options)
	q.leaveRules(rules)
	q.rules = rules
	for _, j := range q.jobs {
		j.filtered = j.filtered || rules.skips(j)
	}
	q.newEpoch()
}

// newEpoch exempts the reads in flight from the promises that depend on the rules.
func (q *jobQueue) newEpoch() {
	q.epoch++
	q.forgetExcuses()
	for _, worker := range q.workers {
		worker.reconnected = worker.reconnected || worker.lostReply
	}
}

// trim trims in the ways that the manual calls safe.
func (q *jobQueue) trim() {
	limit := jobID(q.groupInfo()["last-delivered-id"])
	if pending := q.pending(); len(pending) > 0 && pending[0].id.Less(limit) {
		limit = pending[0].id
	}
	q.do("XTRIM jobs %s", oneOf(q, "MINID "+limit.String(), "MAXLEN 0 ACKED"))
	q.checkStored()
}

func (q *jobQueue) retain() {
	q.retention = oneOf(q, "", "MAXLEN 0 ACKED", "MAXAGE 500 ACKED")
	q.do("XQ.SET jobs %s", q.retention)
}

// seek discards the undelivered jobs up to an ID, and replays the later ones.
func (q *jobQueue) seek() {
	if len(q.jobs) == 0 {
		return
	}
	to := oneOf(q, q.jobs[max(0, len(q.jobs)-12):]...).id
	q.sleep(time.Millisecond) // later jobs get higher IDs in every shard
	pending := q.pending()
	q.do("XGROUP SETID jobs g %v", to)
	stored := q.stored()
	for _, j := range q.jobs {
		j.replayed = j.replayed || to.Less(j.id) // also a deleted job, which a redrive may reinsert
		if to.Less(j.id) && slices.Contains(stored, j) {
			j.finished, j.revived = false, true
		} else if !to.Less(j.id) && !slices.Contains(pending, j) {
			j.finished = true
		}
	}
	q.newEpoch()
}

// redrive checks that each dead letter stays, or becomes a job again.
func (q *jobQueue) redrive() {
	if len(q.dead) == 0 {
		return
	}
	for _, id := range slices.Sorted(maps.Keys(q.dead)) {
		if j := q.dead[id]; j.cancelled {
			q.checkStates(j)
		}
	}
	reply, err := q.try(fmt.Sprint("XQ.REDRIVE {jobs}.dead jobs g - + COUNT ", oneOf(q, 2, 100)))
	q.require(err == nil || strings.HasPrefix(err.Error(), "FULL"), "the redrive failed")
	moved := maps.Clone(q.dead)
	for _, letter := range listOf(q.query("XRANGE {jobs}.dead - +")) {
		delete(moved, idOf(letter))
	}
	q.require(err != nil && len(moved) == 0 || err == nil && listOf(reply)[1] == int64(len(moved)),
		"the redrive has removed %d dead letters", len(moved))
	appended := map[any][]any{} // the new IDs, by the field n
	for _, entry := range listOf(q.query("XRANGE jobs - +")) {
		if fields := listOf(entry)[1]; q.find(idOf(entry)) == nil {
			q.addJob(idOf(entry), fields).delivered = true
			n := fieldsOf(fields)["n"]
			appended[n] = append(appended[n], idOf(entry))
		}
	}
	for _, id := range slices.Sorted(maps.Keys(moved)) {
		j := moved[id]
		q.require(j.state != "cancelled" || j.stateEpoch != q.epoch || j.droppable, "%v is redriven after an abort", j)
		delete(q.dead, id)
		ids := appended[j.fields["n"]]
		if len(ids) == 0 {
			j.revive()
			continue
		}
		appended[j.fields["n"]] = ids[1:]
		if j.outcome.deadID == id {
			j.outcome.deadID, j.outcome.redrivenAs = nil, ids[0]
		}
	}
	q.newEpoch()
	q.checkStored()
}

// revive records a redrive under the job's own ID.
func (j *job) revive() {
	if j.parked {
		j.reports = jobReports{}
	}
	j.finished, j.parked, j.cancelled = false, false, false
	j.revived, j.delivered = true, true
	j.fatal = j.fatal && j.replayed // it may have failed again meanwhile
	j.outcome, j.state, j.holder = jobOutcome{}, "", nil
}

// redriveWithinLimit redrives under a retention without ACKED. Setting the limit may discard jobs,
// but the redrive may not.
func (q *jobQueue) redriveWithinLimit() {
	if !q.strict || len(q.dead) == 0 {
		return
	}
	q.checkStored()
	limit := oneOf(q, "MAXLEN 3", "MAXLEN 10", "MAXBYTES 300")
	for range 2 { // a trim can increase the stored size of the remaining entries
		q.do("XQ.SET jobs")
		q.do("XQ.SET jobs %s", limit)
		q.sleep(time.Second)
	}
	stored := q.stored()
	for _, j := range q.jobs {
		if !slices.Contains(stored, j) {
			j.finished, j.parked = true, false
		}
	}
	q.checkDeadLetters()
	q.redrive()
	q.sleep(2 * time.Second)
	q.checkStored()
	q.do("XQ.SET jobs %s", q.retention)
}

func (q *jobQueue) pause() {
	q.do("%s", oneOf(q, "XQ.PAUSE jobs g 100", "XQ.PAUSE jobs g 700", "XQ.RESUME jobs g"))
}

// unpark runs a parked job by hand.
func (q *jobQueue) unpark() {
	if i := slices.IndexFunc(q.jobs, func(j *job) bool { return j.parked }); i >= 0 {
		j := q.jobs[i]
		claimed := listOf(q.do("XCLAIM jobs g operator 0 %v", j.id))
		q.checkDeadLetters()
		q.require(len(claimed) == 1 || j.finished, "%v cannot be claimed", j)
		if len(claimed) == 1 {
			j.startAttempt("operator")
		}
		q.acknowledge(j)
	}
}

func (q *jobQueue) deleteConsumer() {
	if worker := oneOf(q, q.workers...); q.rules.queue { // a plain group would drop its jobs
		q.crash(worker)
		q.do("XGROUP DELCONSUMER jobs g %s", worker.name)
		q.letGo(worker.name, nil)
	}
}

func (q *jobQueue) deleteJob() {
	if left := q.unfinished(); len(left) > 0 {
		j := oneOf(q, left...)
		q.do("XDEL jobs %v", j.id)
		j.finished = true
		q.newEpoch()
	}
}

// restart kills or stops the node, and starts it.
func (q *jobQueue) restart() {
	if q.cluster {
		q.failOver()
		return
	}
	q.log = append(q.log, "the node starts")
	m := q.w.members[0]
	if oneOf(q, true, false) {
		m.kill((*vfs.Mem).KillProcess)
	}
	m.stop()
	m.start()
	err := m.ready()
	q.require(err == nil, "start: %v", err)
	q.conn = q.connect()
}

func (q *jobQueue) raiseLevel() {
	q.w.members[0].table = nil
	q.restart()
	q.do("MILLRACE UPGRADE")
	q.sleep(2 * time.Second) // maintenance converts the group
	q.leaveRules(q.rules)
	q.strict, q.records = true, true
	q.newEpoch()
}
