package commands_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

// ruleWalk sends random commands to a machine, and checks each delivery against the model. A replica applies the same log, and is
// restored from snapshots.
type ruleWalk struct {
	ruleModel
	leader, replica *queueMachine
	typeSets        [][]string // the TYPES that reads may have
}

func TestDeliveryRulesAgreeWithModel(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; one goroutine")
	rapid.Check(t, func(t *rapid.T) {
		w := &ruleWalk{leader: &queueMachine{applier: newApplier()}, replica: &queueMachine{applier: newApplier()}}
		if seed := rapid.Uint64Range(0, 3).Draw(t, "packs"); seed == 1 {
			w.leader.packing(seed, 2).packer.Shared = true
			w.replica.packing(seed, 2).packer.Shared = true
		}
		w.ruleModel = ruleModel{ruleSettings: drawRules(t), now: commandstest.CoreTime, passed: map[string][]string{}}
		w.typeSets = [][]string{nil}
		if w.exclusive || rapid.Bool().Draw(t, "level 4") { // the model has the EXCLUSIVE of that level
			w.leader.setLevel(4)
			w.replica.setLevel(4)
		} else {
			w.limitValues(t, rapid.IntRange(0, 3).Draw(t, "max values"))
			if rapid.IntRange(0, 2).Draw(t, "typed") > 0 {
				w.typeSets = append(w.typeSets, []string{"yes.a"}, []string{"yes.b"}, []string{"no.a", "yes.b"})
			}
		}
		w.do(t, "XGROUP CREATE s g 0 MKSTREAM")
		w.do(t, "XQ.SET s %s", maybe(t, "", "MAXLEN 0 ACKED"))
		w.do(t, "XQ.SET s GROUP g %s", &w.ruleSettings)
		w.add(t)
		for range 2 {
			t.Repeat(map[string]func(*rapid.T){
				"add": w.add, "read": w.read, "read again": w.read, "read more": w.read, "autoclaim": w.autoClaim, "settle": w.settle,
				"settle again": w.settle, "pass": w.pass, "disturb": w.disturb, "": w.compare,
			})
		}
	})
}

func (w *ruleWalk) limitValues(t *rapid.T, n int) {
	w.maxValues = n
	w.leader.limitValues(t, n)
	w.replica.limitValues(t, n)
}

func drawRules(t *rapid.T) (s ruleSettings) {
	limit := func(allowed bool, name string) int {
		if !allowed {
			return 0
		}
		return rapid.SampledFrom([]int{0, 3, 0, 2, 0, 1}).Draw(t, name)
	}
	s.sortBy = rapid.SampledFrom([]string{"ORDERBY", "", "FAIRBY", "PRIORITYBY"}).Draw(t, "sub-queues")
	ordered, fair := s.sortBy == "ORDERBY", s.sortBy == "FAIRBY"
	s.batch, s.keyLimit, s.keyRate = limit(ordered, "batch"), limit(fair, "keylimit"), limit(ordered || fair, "keyrate")
	s.rate, s.maxInFlight, s.expire = 2*limit(true, "rate"), 2*limit(true, "maxinflight"), 150*int64(limit(true, "expire"))
	s.filtered, s.exclusive = limit(true, "filter") > 0, limit(ordered || s.sortBy == "", "exclusive") > 0
	return s
}

func (w *ruleWalk) do(t *rapid.T, format string, args ...any) string {
	line := strings.Fields(fmt.Sprintf(format, args...))
	reply := w.leader.do(line...)
	t.Logf("%d: %s => %s", w.now-commandstest.CoreTime, line, reply)
	if other := w.replica.do(line...); other != reply || reply[0] == '-' {
		t.Fatalf("the replica replied %s", other)
	}
	return reply
}

func (w *ruleWalk) add(t *rapid.T) {
	for range rapid.IntRange(1, 8).Draw(t, "jobs") {
		j := &modelJob{value: rapid.SampledFrom(modelValues).Draw(t, "value"), added: w.now}
		j.kind = rapid.SampledFrom([]string{"yes.a", "no.a", "yes.b"}).Draw(t, "type")
		fields := "type " + j.kind
		j.done = w.filtered && strings.Contains(fields, "no")
		if j.value != "" {
			fields += " k " + j.value
		}
		j.id = strings.Trim(w.do(t, "XADD s * %s", fields), `"`)
		w.jobs = append(w.jobs, j)
	}
}

var (
	modelConsumer = rapid.SampledFrom([]string{"a", "b"})
	entryIDs      = regexp.MustCompile(`\["(\d+-\d+)", \["type"`)
	deadIDs       = regexp.MustCompile(`"dead-id", "(\d+-\d+)".*?"dead-reason", "(\w+)"`)
)

func (w *ruleWalk) jobsIn(reply string) (jobs []*modelJob) {
	for _, match := range entryIDs.FindAllStringSubmatch(reply, -1) {
		jobs = append(jobs, w.find(match[1]))
	}
	return jobs
}

// read logs the command only if a partition would.
func (w *ruleWalk) read(t *rapid.T) {
	consumer, count := modelConsumer.Draw(t, "consumer"), rapid.SampledFrom([]int{3, 1, 100}).Draw(t, "count")
	w.types = rapid.SampledFrom(w.typeSets).Draw(t, "types")
	defer func() { w.types = nil }()
	line := fmt.Sprintf("XREADGROUP GROUP g %s COUNT %d %s STREAMS s >", consumer, count, w.typesOption())
	quiet := func() bool { return w.leader.machine.Quiet(w.leader.request(strings.Fields(line)...), w.now) }
	w.beginRead(consumer)
	var jobs []*modelJob
	if !quiet() {
		w.renew(consumer)
		jobs = w.jobsIn(w.do(t, "%s", line))
	}
	if consumer == w.owner && w.now-w.renewed >= modelAckWait/3 {
		t.Fatal("the owner's read did not renew its lease")
	}
	w.checkDeadLetters(t)
	w.checkDeliveries(t, consumer, jobs)
	if len(jobs) == count {
		return
	}
	if left := w.open(func(j *modelJob) bool { return w.obstacle(j, consumer, nil) == "" && w.reaches(j) }); len(left) > 0 {
		t.Fatalf("%s did not deliver %+v", line, left[0])
	}
	if w.leader.packer != nil {
		return // a read that lacks a pack is always logged, and the packer empties the cache after each command
	}
	if !quiet() {
		t.Fatal("a blocked reader would be logged again and again")
	}
	w.checkWakeup(t, consumer)
}

func (w *ruleWalk) typesOption() string {
	if w.types == nil {
		return ""
	}
	return fmt.Sprint("TYPES ", len(w.types), " ", strings.Join(w.types, " "))
}

// checkWakeup checks that a blocked reader has nothing to do before its next poll.
func (w *ruleWalk) checkWakeup(t *rapid.T, consumer string) {
	r := w.leader.request(strings.Fields("XREADGROUP GROUP g " + consumer + " BLOCK 0 " + w.typesOption() + " STREAMS s >")...)
	r.Woken = true
	_, wait, err := w.leader.machine.Read(r, w.now, false, nil)
	if err != nil || wait.PollAt <= w.now || !w.leader.machine.Quiet(r, wait.PollAt-1) {
		t.Fatalf("the next poll is in %d ms: %v", wait.PollAt-w.now, err)
	}
}

func (w *ruleWalk) checkDeliveries(t *rapid.T, consumer string, jobs []*modelJob) {
	var batch []*modelJob
	for i, j := range jobs {
		sharesTurn := i > 0 && w.typed && w.sortBy != "FAIRBY" && !w.ordered(j) && w.subqueue(jobs[i-1]) == w.subqueue(j)
		if len(batch) == 0 || len(batch) >= w.batch || batch[0].value != j.value || batch[0].retry || j.retry || !w.ordered(j) {
			batch = nil
		}
		if batch == nil && !sharesTurn {
			if value, starved := w.takeTurn(j); starved {
				t.Fatalf("%+v was served twice before the sub-queue %q", j, value)
			}
		}
		if !w.accepts(j) {
			t.Fatalf("%+v was delivered to a reader of %v", j, w.types)
		}
		if rule := w.obstacle(j, consumer, batch); rule != "" {
			t.Fatalf("%+v was delivered despite: %s", j, rule)
		}
		if first := w.overtaken(j, consumer, batch); first != nil {
			t.Fatalf("%+v has overtaken %+v", j, first)
		}
		w.deliver(j, consumer)
		batch = append(batch, j)
	}
}

func (w *ruleWalk) autoClaim(t *rapid.T) {
	consumer := modelConsumer.Draw(t, "consumer")
	w.renew(consumer)
	for _, j := range w.jobsIn(w.do(t, "XAUTOCLAIM s g %s 0 0", consumer)) {
		if rule := w.obstacle(j, consumer, nil); rule != "" {
			t.Fatalf("%+v was claimed despite: %s", j, rule)
		}
		w.deliver(j, consumer)
		delete(w.passed, w.subqueue(j))
	}
}

func (w *ruleWalk) settle(t *rapid.T) {
	jobs := w.open(func(j *modelJob) bool { return j.owner != "" })
	if len(jobs) == 0 {
		t.Skip("nothing in flight")
	}
	j := jobs[rapid.IntRange(0, len(jobs)-1).Draw(t, "job")]
	w.renew(j.owner)
	switch how := rapid.SampledFrom([]string{"XACK", "FAIL", "SILENT", "FATAL", "XQ.TOUCH"}).Draw(t, "how"); how {
	case "XACK":
		w.do(t, "XACK s g %s", j.id)
		j.done = true
	case "XQ.TOUCH":
		w.do(t, "XQ.TOUCH s g %s IDS 1 %s", j.owner, j.id)
		w.assign(j, j.owner)
	default:
		delay := rapid.SampledFrom([]int64{0, 30, 1000}).Draw(t, "delay")
		w.do(t, "XQ.NACK s g %s %s IDS 1 %s DELAY %d", j.owner, how, j.id, delay)
		w.release(j, delay)
		j.count += map[string]int{"SILENT": -1, "FATAL": modelAttempts}[how]
	}
}

func (w *ruleWalk) pass(t *rapid.T) {
	const second = 1000
	ms := rapid.SampledFrom([]int64{modelWindow, 1, modelAckWait, 20, second}).Draw(t, "ms")
	w.now += ms
	w.leader.now, w.replica.now = w.now, w.now
	runMaintenance(w.leader.applier, w.replica.applier)
	w.checkDeadLetters(t)
	late := w.open(func(j *modelJob) bool { return j.owner == "" && w.expired(j, w.now) })
	if ms == second && len(late) > 0 {
		t.Fatalf("%+v has not expired", late[0])
	}
}

func (w *ruleWalk) disturb(t *rapid.T) {
	switch rapid.IntRange(0, 5).Draw(t, "how") {
	case 0:
		w.replica.restore(t)
	case 1:
		w.do(t, "XQ.PAUSE s g 60")
		w.pausedUntil = w.now + 60
	case 2:
		w.do(t, "XQ.RESUME s g")
		w.pausedUntil = 0
	case 3:
		w.began, w.replica.led = w.now, w.now
		w.leader.machine.SetTenure(w.now, false)
		w.replica.machine.SetTenure(w.now, false)
	case 4:
		w.do(t, "XGROUP DELCONSUMER s g a")
		w.releaseAll("a")
		w.owner = strings.TrimPrefix(w.owner, "a")
	case 5:
		for _, match := range deadIDs.FindAllStringSubmatch(w.peek("XRANGE {s}.dead - +"), -1) {
			j := w.find(match[1])
			*j = modelJob{id: j.id, value: j.value, kind: j.kind, redriven: true}
		}
		w.do(t, "XQ.REDRIVE {s}.dead s g - + COUNT 1000")
	}
}

func (w *ruleWalk) peek(line string) string {
	r := w.leader.request(strings.Fields(line)...)
	r.InExec = true // it may then wait for packs
	reply, _, _ := w.leader.machine.Read(r, w.now, false, nil)
	text, _, _ := commandstest.Render(reply)
	return text
}

func (w *ruleWalk) checkDeadLetters(t *rapid.T) {
	for _, match := range deadIDs.FindAllStringSubmatch(w.peek("XRANGE {s}.dead - +"), -1) {
		j := w.find(match[1])
		if !j.done && (!w.dead(j) || j.owner != "" && !w.timedOut(j) || (match[2] == "expired") != (j.count < modelAttempts)) {
			t.Fatalf("%+v is a dead letter for the reason %s", j, match[2])
		}
		if !j.done {
			delete(w.passed, w.subqueue(j)) // its sub-queue may have been empty in between
		}
		j.done = true
	}
}

func (w *ruleWalk) compare(t *rapid.T) {
	w.checkDeadLetters(t)
	w.forgetIdleValues()
	info, pending := strings.ReplaceAll(w.peek("XQ.INFO s g"), "]", ",]"), w.peek("XPENDING s g - + 1000")
	inFlight := w.open(func(j *modelJob) bool { return j.owner != "" })
	for _, j := range inFlight {
		if !strings.Contains(pending, fmt.Sprintf("[%q, %q, %d, %d]", j.id, j.owner, w.now-j.since, j.count)) {
			t.Fatalf("%+v is not in %s", j, pending)
		}
	}
	wants := []string{fmt.Sprintf(`"in-flight", %d,`, len(inFlight)), fmt.Sprintf(`"owner", %q, "epoch", %d,`, w.owner, w.epoch)}
	if !w.filtered {
		open := w.open(func(j *modelJob) bool { return !strings.Contains(pending, `"`+j.id+`"`) })
		wants = append(wants, fmt.Sprintf(`"lag", %d,`, len(open)))
	}
	for _, want := range wants {
		if !strings.Contains(info, want) {
			t.Fatalf("%s lacks %s", info, want)
		}
	}
	if state := w.leader.machine.State(); state.Check() != nil || state.Hash() != w.replica.machine.State().Hash() {
		t.Fatalf("the replicas differ, or the state is invalid: %v", state.Check())
	}
}
