package commands_test

import (
	"cmp"
	"fmt"
	"slices"
)

// ruleModel is a naive model of one work queue with delivery rules. It does not predict which entry is delivered, but decides for each
// entry whether the rules allow that.
type ruleModel struct {
	ruleSettings
	jobs       []*modelJob
	now, began int64
	changes    int
	served     []modelDelivery
	passed     map[string][]string // for each sub-queue that could deliver, those that were served before it
	maxValues  int                 // if not 0, ORDERBY looks ahead only until this many values can deliver
	examined   int                 // the number of jobs up to the newest one that was delivered
	typed      bool                // a read has named types
	types      []string            // of the current read; nil for all

	pausedUntil, renewed int64
	owner                string
	epoch                int
}

// ruleSettings are the optional settings; zero is off.
type ruleSettings struct {
	sortBy                                      string
	batch, keyLimit, maxInFlight, rate, keyRate int
	expire                                      int64
	filtered, exclusive                         bool
}

// The fixed settings. The window is so short that its buckets are single milliseconds.
const (
	modelAckWait  = 100
	modelWindow   = 50
	modelAttempts = 3
)

type modelJob struct {
	id, value string
	kind      string // its type
	added     int64
	done      bool
	owner     string
	since     int64 // when it was delivered, or when its delay ends
	change    int   // orders the jobs with the same time
	count     int
	retry     bool
	redriven  bool
}

type modelDelivery struct {
	at    int64
	value string
}

func (s *ruleSettings) String() string {
	text := fmt.Sprintf("ACKWAIT %d BACKOFF 0 0 DEADLETTER %d {s}.dead", modelAckWait, modelAttempts)
	add := func(on bool, format string, args ...any) {
		if on {
			text += " " + fmt.Sprintf(format, args...)
		}
	}
	add(s.sortBy != "", "%s k", s.sortBy)
	add(s.batch > 0, "BATCH %d", s.batch)
	add(s.keyLimit > 0, "KEYLIMIT %d", s.keyLimit)
	add(s.maxInFlight > 0, "MAXINFLIGHT %d", s.maxInFlight)
	add(s.rate > 0, "RATE %d %d", s.rate, modelWindow)
	add(s.keyRate > 0, "KEYRATE %d %d", s.keyRate, modelWindow)
	add(s.expire > 0, "EXPIRE %d", s.expire)
	add(s.filtered, "FILTER type yes.*")
	add(s.exclusive, "EXCLUSIVE")
	return text
}

// open returns the unfinished jobs that meet a condition, oldest first.
func (m *ruleModel) open(is func(*modelJob) bool) []*modelJob {
	return slices.DeleteFunc(slices.Clone(m.jobs), func(j *modelJob) bool { return j.done || !is(j) })
}

func (m *ruleModel) any(is func(*modelJob) bool) bool { return len(m.open(is)) > 0 }

func (m *ruleModel) find(id string) *modelJob {
	return m.jobs[slices.IndexFunc(m.jobs, func(j *modelJob) bool { return j.id == id })]
}

func (m *ruleModel) before(a, b *modelJob) bool {
	return slices.Index(m.jobs, a) < slices.Index(m.jobs, b)
}
func (m *ruleModel) ordered(j *modelJob) bool { return m.sortBy == "ORDERBY" && j.value != "" }
func (m *ruleModel) delayed(j *modelJob) bool { return j.owner == "" && j.since > m.now }
func (m *ruleModel) dead(j *modelJob) bool    { return j.count >= modelAttempts || m.expired(j, m.now) }

func (m *ruleModel) sorts() bool { return m.sortBy != "" || m.typed }

// subqueue names the jobs that share a turn with j.
func (m *ruleModel) subqueue(j *modelJob) string {
	if m.typed && !m.ordered(j) {
		return j.value + "/" + j.kind
	}
	return j.value
}

func (m *ruleModel) accepts(j *modelJob) bool {
	return m.types == nil || slices.Contains(m.types, j.kind)
}

// reaches reports whether the current read accepts a job, and all that may precede it in its order.
func (m *ruleModel) reaches(j *modelJob) bool {
	return m.accepts(j) && !m.any(func(o *modelJob) bool {
		mayPrecede := m.before(o, j) || o.redriven || j.redriven
		return m.ordered(j) && o.value == j.value && mayPrecede && !m.accepts(o)
	})
}

func (m *ruleModel) timedOut(j *modelJob) bool {
	return j.owner != "" && max(j.since, m.began)+modelAckWait <= m.now
}

func (m *ruleModel) expired(j *modelJob, at int64) bool {
	return m.expire > 0 && !j.redriven && at-j.added > m.expire
}

// overRate reports whether a limit is reached for one value, or for all if value is nil.
func (m *ruleModel) overRate(limit int, value *string) bool {
	n := 0
	for _, d := range m.served {
		if m.now-d.at <= modelWindow && (value == nil || *value == d.value) {
			n++
		}
	}
	return limit > 0 && n >= limit
}

func (m *ruleModel) closedTo(consumer string) bool {
	return m.now < m.pausedUntil || m.overRate(m.rate, nil) || m.exclusive && consumer != m.owner
}

// obstacle returns the rule that forbids the delivery of a job now, or "". batch holds the jobs that it would join.
func (m *ruleModel) obstacle(j *modelJob, consumer string, batch []*modelJob) string {
	others := m.open(func(o *modelJob) bool { return o != j && o.owner != "" })
	switch {
	case m.closedTo(consumer):
		return "a pause, RATE or EXCLUSIVE"
	case m.maxInFlight > 0 && len(others) >= m.maxInFlight:
		return "MAXINFLIGHT"
	}
	return m.ownObstacle(j, batch)
}

// ownObstacle is like obstacle for the rules that do not concern the whole group.
func (m *ruleModel) ownObstacle(j *modelJob, batch []*modelJob) string {
	sibling := func(o *modelJob) bool { return o != j && o.value == j.value && !slices.Contains(batch, o) }
	inFlight := len(m.open(func(o *modelJob) bool { return sibling(o) && o.owner != "" }))
	switch {
	case j.done || m.dead(j):
		return "it is filtered, finished or dead"
	case j.owner != "" && !m.timedOut(j), m.delayed(j):
		return "it is not due"
	case m.overRate(m.keyRate, &j.value):
		return "KEYRATE"
	case m.keyLimit > 0 && inFlight >= m.keyLimit:
		return "KEYLIMIT"
	case m.ordered(j) && (inFlight > 0 || m.any(func(o *modelJob) bool { return sibling(o) && m.delayed(o) })):
		return "its value is busy"
	case m.exclusive && m.sortBy == "" && m.any(func(o *modelJob) bool { return m.before(o, j) && o.owner == "" && (m.delayed(o) || !m.dead(o)) }):
		return "an earlier job"
	}
	return ""
}

// overtaken returns a job that a read must deliver before j, or nil. The position of a redriven job is not modeled.
func (m *ruleModel) overtaken(j *modelJob, consumer string, batch []*modelJob) *modelJob {
	for _, o := range m.open(func(o *modelJob) bool { return o != j && m.obstacle(o, consumer, batch) == "" }) {
		switch {
		case m.sortBy == "PRIORITYBY" && o.value > j.value && m.accepts(o):
			return o
		case m.sortBy != "" && o.value != j.value, m.typed && !m.ordered(j) && o.kind != j.kind, o.redriven, j.redriven:
		case m.before(o, j) && (m.sorts() || !j.retry && j.owner == ""):
			return o
		}
	}
	return nil
}

// takeTurn returns a sub-queue that has waited while that of j was served twice, by reads that accept both.
func (m *ruleModel) takeTurn(j *modelJob) (starved string, ok bool) {
	m.forgetIdleValues()
	own := m.subqueue(j)
	delete(m.passed, own)
	if m.sortBy != "FAIRBY" && m.sortBy != "ORDERBY" {
		return "", false
	}

	waiting := map[string]bool{}
	for _, o := range m.open(func(o *modelJob) bool { return m.subqueue(o) != own && m.awaitsTurn(o) && m.reaches(o) }) {
		waiting[m.subqueue(o)] = true
	}
	for name := range waiting {
		if slices.Contains(m.passed[name], own) {
			return name, true
		}
		m.passed[name] = append(m.passed[name], own)
	}
	return "", false
}

// modelValues are the values of the field k; "" stands for an entry without it.
var modelValues = []string{"1", "2", "3", ""}

// awaitsTurn reports whether a job needs only its turn. One that has timed out counts only once a read has released it.
func (m *ruleModel) awaitsTurn(j *modelJob) bool {
	return j.owner == "" && m.ownObstacle(j, nil) == "" && m.inLookahead(j)
}

// inLookahead reports whether the group has certainly examined a job.
func (m *ruleModel) inLookahead(j *modelJob) bool {
	return m.maxValues == 0 || m.sortBy != "ORDERBY" || slices.Index(m.jobs, j) < m.examined
}

func (m *ruleModel) forgetIdleValues() {
	for name := range m.passed {
		if !m.any(func(j *modelJob) bool { return m.subqueue(j) == name && m.awaitsTurn(j) }) {
			delete(m.passed, name)
		}
	}
}

func (m *ruleModel) assign(j *modelJob, consumer string) {
	m.changes++
	j.owner, j.since, j.change = consumer, m.now, m.changes
}

func (m *ruleModel) deliver(j *modelJob, consumer string) {
	m.assign(j, consumer)
	j.count++
	m.examined = max(m.examined, slices.Index(m.jobs, j)+1)
	m.served = append(m.served, modelDelivery{m.now, j.value})
}

// release takes a job from its consumer, and with it the rest of its batch.
func (m *ruleModel) release(j *modelJob, delay int64) {
	if j.owner == "" {
		return
	}
	for _, later := range m.open(func(o *modelJob) bool { return m.ordered(j) && o.value == j.value && o.owner != "" && m.before(j, o) }) {
		later.owner, later.since, later.retry = "", 0, true
		later.count--
	}
	j.owner, j.since, j.retry = "", m.now+delay, true
}

func (m *ruleModel) releaseAll(consumer string) {
	for _, j := range m.open(func(j *modelJob) bool { return j.owner == consumer }) {
		m.release(j, 0)
	}
	if m.exclusive {
		clear(m.passed) // these jobs precede all others
	}
}

func (m *ruleModel) renew(consumer string) {
	if consumer == m.owner {
		m.renewed = m.now
	}
}

// beginRead applies what a read does before it delivers.
func (m *ruleModel) beginRead(consumer string) {
	if m.types != nil && !m.typed {
		m.typed, m.examined = true, 0
		clear(m.passed)
	}
	if m.exclusive && consumer != m.owner && (m.owner == "" || max(m.renewed, m.began)+modelAckWait <= m.now) {
		m.releaseAll(m.owner)
		m.owner = consumer
		m.epoch++
	}
	if m.closedTo(consumer) || !m.sorts() && !m.exclusive {
		return
	}
	late := m.open(m.timedOut)
	slices.SortFunc(late, func(a, b *modelJob) int { return cmp.Compare(a.change, b.change) })
	for _, j := range late {
		m.release(j, 0)
	}
}
