package workers

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

type scenario struct {
	name         string
	run          func(*queue)
	failover     *failover // replaces run, and has a cluster of its own
	quick        bool      // a plain go test runs it
	packagesOnly bool      // the command line lacks the feature
	notInGo      string    // why it does not apply to the Go library
}

var scenarios = []scenario{
	{name: "long job runs once", run: longJob, quick: true},
	{name: "heartbeats cover a batch", run: longBatch},
	{name: "reads only what it can start", run: readsOnlyForFreeSlots, quick: true, notInGo: "it prefetches"},
	{name: "retry", run: retry, quick: true},
	{name: "permanent failure", run: permanentFailure},
	{name: "retry after", run: retryAfter, packagesOnly: true},
	{name: "poison job", run: poisonJob},
	{name: "lost job is cancelled", run: lostJob},
	{name: "ORDERBY", run: orderBy},
	{name: "BATCH", run: batch, quick: true},
	{name: "EXCLUSIVE", run: exclusive},
	{name: "SIGTERM drains", run: drain},
	{name: "SIGTERM releases a cancelled job", run: drainCancels, quick: true},
	{name: "second signal ends the drain", run: secondSignal, notInGo: "the program handles signals"},
	{name: "SIGTERM leaves a stubborn job", run: drainLeavesStubbornJob, packagesOnly: true},
	{name: "worker is killed", run: killedWorker},
	{name: "settings of the operator are kept", run: operatorSettings},
	{name: "documented rights", run: documentedRights, quick: true},
	{name: "rejected acknowledgment uses up the attempt", run: rejectedAck, packagesOnly: true, notInGo: "it needs whole ACL categories"},
	{name: "denied dead-letter queue is named", run: deniedDeadLetters, packagesOnly: true, notInGo: "it needs whole ACL categories"},
	{name: "add with ID, delay and cron", run: addOptions, quick: true, packagesOnly: true},
	{name: "repeated add with ID and delay", run: repeatedDelay, packagesOnly: true, notInGo: "only its typed jobs have both"},
	{name: "successor from another thread", run: detachedSuccessor, packagesOnly: true, notInGo: "it has no plain jobs with an ID and a delay"},
	{name: "failover by URL, leader is killed", failover: &failover{}},
	{name: "failover by URL, own node is killed", failover: &failover{restart: true}},
	{name: "failover by Sentinel, master is killed", failover: &failover{sentinel: true}},
	{name: "failover by Sentinel, master is frozen", failover: &failover{sentinel: true, freeze: true}},
}

const failovers = 4 // the last of the scenarios above

func TestWorkerScenarios(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "the workers are other processes")
	t.Parallel()
	runScenarios(t, append(drivers, goLibrary), slices.Concat(scenarios, faultScenarios, jobScenarios, answerScenarios, serverScenarios,
		typedWorkerScenarios, groupScenarios))
}

func runScenarios(t *testing.T, drivers []driver, scenarios []scenario) {
	addr := node.Standalone(t, "--partitions", "2")
	for i, s := range scenarios {
		for j, d := range drivers {
			if s.packagesOnly && !d.isPackage() || s.notInGo != "" && d.isGo() {
				continue
			}
			for k, kind := range kinds {
				t.Run(s.name+"/"+d.name+"/"+kind, func(t *testing.T) {
					if !s.quick {
						suite.Heavy(t, suite.Gate, "waits for timeouts, or starts several processes")
					}
					if (i+j/2+k)%2 == 1 && (d.isPackage() || !s.quick) {
						suite.Heavy(t, suite.Trials, "the gate runs it on the other kind of queue")
					}
					if s.failover != nil && i%failovers != j%failovers {
						suite.Heavy(t, suite.Trials, "the gate runs this failover with another worker, and this worker in another failover")
					}
					if d.isPackage() {
						d.program(t) // skips before a cluster is started
					}
					t.Parallel()
					if s.failover != nil {
						s.failover.run(t, d, kind)
						return
					}
					s.run(newQueue(t, d, kind, addr))
				})
			}
		}
	}
}

func longJob(q *queue) {
	q.settings.AckWaitMs = shortMs
	q.start()
	q.start()
	q.awaitCounts(counts{"consumers": 2})
	q.add("a", "wait")
	q.awaitEvent("START a 1")
	q.outlast(shortMs * 5 / 4)
	q.finish("a")
	q.awaitDone(1)
	q.wantCounts(counts{"deliveries": 1})
	q.wantEvents("", "START a 1", "END a")
}

func longBatch(q *queue) {
	q.settings.AckWaitMs = shortMs
	q.settings.OrderBy, q.settings.Batch, q.settings.Concurrency = "customer", 3, 4
	q.add("a1", "wait")
	q.add("a2", "ok")
	q.add("a3", "ok")
	q.start()
	q.awaitEvent("START a1 1")
	q.outlast(shortMs * 5 / 4)
	q.finish("a1")
	q.awaitDone(3)
	q.wantCounts(counts{"deliveries": 3})
	q.wantEvents("", "START a1 1", "END a1", "START a2 1", "END a2", "START a3 1", "END a3")
}

func readsOnlyForFreeSlots(q *queue) {
	q.settings.Concurrency = 2
	names := []string{"a", "b", "c", "d", "e"}
	for _, n := range names {
		q.add(n, "wait")
	}
	q.start()
	running := q.awaitStarts(2)
	q.wantCounts(counts{"deliveries": 2})
	q.finish(running[0])
	q.awaitStarts(3)
	q.awaitCounts(counts{"acked": 1})
	q.wantCounts(counts{"deliveries": 3})
	q.finish(names...)
	q.awaitDone(len(names))
}

func retry(q *queue) {
	q.settings.MaxAttempts = 3
	q.add("a", "fail-once")
	q.add("b", "fail")
	q.start()
	q.awaitDone(1)
	q.wantEvents("a", "START a 1", "START a 2", "END a")
	q.wantEvents("b", "START b 1", "START b 2", "START b 3")
	q.wantDeadLetter(map[string]string{"n": "b", "dead-reason": "deliveries", "dead-error": "boom"})
}

func permanentFailure(q *queue) {
	q.settings.MaxAttempts = 3
	q.add("a", "permanent")
	q.start()
	q.awaitDone(0)
	q.wantEvents("", "START a 1")
	q.wantDeadLetter(map[string]string{"n": "a", "dead-reason": "fatal", "dead-error": "boom"})
}

func retryAfter(q *queue) {
	q.settings.BackoffMs = []int{neverMs, neverMs}
	q.start()
	q.awaitCounts(counts{"consumers": 1})
	added := time.Now()
	q.add("a", "retry-after", "ms", 1000)
	q.awaitDone(1)
	if took := time.Since(added); took < 900*time.Millisecond { // a slow machine only takes longer
		q.t.Errorf("a retry after 1 s was done after %v", took)
	}
	q.wantEvents("", "START a 1", "START a 2", "END a")
	q.wantCounts(counts{"deliveries": 2}) // the job has waited in the server
}

func poisonJob(q *queue) {
	q.settings.AckWaitMs, q.settings.MaxAttempts = shortMs, 2
	q.add("a", "crash")
	q.start().awaitExit(-1)
	q.start().awaitExit(-1)
	q.add("b", "ok")
	q.start()
	q.awaitDone(1)
	q.wantEvents("", "START a 1", "START a 2", "START b 1", "END b")
	q.wantDeadLetter(map[string]string{"n": "a", "dead-reason": "deliveries"})
}

// expectHeartbeats makes the Go library renew every 2 s, as the other workers do.
func expectHeartbeats(q *queue) {
	if q.driver.isGo() {
		q.settings.HistoryMs = neverMs
	}
}

func lostJob(q *queue) {
	expectHeartbeats(q)
	id := q.add("a", "wait")
	w := q.start()
	q.awaitEvent("START a 1")
	q.do("XCLAIM", q.settings.Stream, group, "other", 0, id)
	q.awaitEvent("CANCELLED a")
	q.add("b", "ok")
	q.awaitEvent("END b")
	w.stop()
	q.wantCounts(counts{"acked": 1, "in-flight": 1}) // the new owner keeps it
	q.wantEvents("", "START a 1", "CANCELLED a", "START b 1", "END b")
}

// addSequence adds four jobs of a customer: the first waits, and the third fails once. It returns
// the events of a worker that keeps their order.
func addSequence(q *queue, customer string) (events []string) {
	for i, do := range []string{"wait", "ok", "fail-once", "ok"} {
		n := fmt.Sprint(customer, i+1)
		q.add(n, do)
		events = append(events, "START "+n+" 1")
		if do == "fail-once" {
			events = append(events, "START "+n+" 2")
		}
		events = append(events, "END "+n)
	}
	return events
}

func orderBy(q *queue) {
	q.settings.OrderBy, q.settings.Concurrency = "customer", 8
	a, b := addSequence(q, "a"), addSequence(q, "b")
	q.start()
	q.finish("b1")
	q.awaitEvent("START a1 1")
	q.awaitEvent("END b4") // one customer does not wait for another
	if q.driver.isPackage() && q.settings.Batch > 0 {
		q.awaitCounts(counts{"in-flight": q.settings.Batch}) // millrace consume reads single jobs
	}
	q.finish("a1")
	q.awaitDone(8)
	q.wantEvents("a", a...)
	q.wantEvents("b", b...)
}

func batch(q *queue) {
	q.settings.Batch = 4
	orderBy(q)
}

func exclusive(q *queue) {
	q.settings.Exclusive, q.settings.Concurrency = true, 4
	q.start()
	q.start()
	q.awaitCounts(counts{"consumers": 2})
	want := addSequence(q, "a")
	q.awaitEvent("START a1 1")
	q.outlast(1000) // longer than a read
	q.finish("a1")
	q.awaitDone(4)
	q.wantEvents("", want...)
}

// wantFirstAttempts checks that n jobs can be read at once, and that none has used up an attempt.
func wantFirstAttempts(q *queue, n int) {
	q.t.Helper()
	for range n {
		reply := q.do("XREADGROUP", "GROUP", group, "next", "COUNT", 1, "CLAIM", neverMs, "STREAMS", q.settings.Stream, ">")
		if reply == nil {
			q.t.Fatal("a job was not released")
		}
		entry := reply.([]any)[0].([]any)[1].([]any)[0].([]any)
		if entry[3] != int64(0) {
			q.t.Errorf("a released job has used up an attempt: %v", entry)
		}
		q.do("XACK", q.settings.Stream, group, entry[0])
	}
}

func drain(q *queue) {
	q.settings.OrderBy, q.settings.Batch, q.settings.Concurrency = "customer", 2, 2
	q.add("a1", "wait")
	q.add("a2", "ok")
	q.add("a3", "ok")
	w := q.start()
	q.awaitEvent("START a1 1")
	w.signal(syscall.SIGTERM)
	q.outlast(1000)
	q.finish("a1")
	w.awaitExit(0)
	q.wantEvents("", "START a1 1", "END a1")
	q.wantCounts(counts{"acked": 1, "in-flight": 0, "consumers": 0})
	wantFirstAttempts(q, 2)
}

func drainCancels(q *queue) {
	q.settings.DrainMs = 50
	q.add("a", "wait")
	w := q.start()
	q.awaitEvent("START a 1")
	w.stop()
	q.wantEvents("", "START a 1", "CANCELLED a")
	wantFirstAttempts(q, 1)
}

func secondSignal(q *queue) {
	q.settings.DrainMs = 3_600_000
	q.add("a", "wait")
	w := q.start()
	q.awaitEvent("START a 1")
	w.signal(syscall.SIGINT) // two signals of the same kind could be merged
	w.stop()
	q.wantEvents("", "START a 1", "CANCELLED a")
	wantFirstAttempts(q, 1)
}

func drainLeavesStubbornJob(q *queue) {
	q.settings.DrainMs = 50
	q.add("a", "stubborn")
	w := q.start()
	q.awaitEvent("START a 1")
	w.stop()
	q.wantEvents("", "START a 1")
	q.wantCounts(counts{"in-flight": 1, "consumers": 1})
}

func killedWorker(q *queue) {
	q.settings.AckWaitMs = shortMs
	q.add("a", "wait")
	w := q.start()
	q.awaitEvent("START a 1")
	w.signal(syscall.SIGKILL)
	w.awaitExit(-1)
	q.start()
	q.awaitEvent("START a 2")
	q.finish("a")
	q.awaitDone(1)
}

func operatorSettings(q *queue) {
	stream := q.settings.Stream
	set := []any{"ACKWAIT", neverMs, "BACKOFF", 7, 9, "ORDERBY", "customer", "CONSUMERIDLE", neverMs}
	q.do("XGROUP", "CREATE", stream, group, 0, "MKSTREAM")
	q.do(append([]any{"XQ.SET", stream, "GROUP", group}, set...)...)
	q.settings.AckWaitMs, q.settings.BackoffMs, q.settings.MaxAttempts = 0, nil, 4
	q.add("a", "ok")
	q.start()
	q.awaitDone(1)
	info, err := q.info()
	must.OK(q.t, err)
	got := words(info["settings"].([]any))
	want := words(append(set, "DEADLETTER", 4, "{"+stream+"}.dead"))
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		q.t.Errorf("the settings are %v, want %v", got, want)
	}
}

// logIn makes the next processes use a user with the rights that the manual gives to a role.
func logIn(q *queue, role string) {
	page, err := os.ReadFile("../../docs/build/workers.md")
	must.OK(q.t, err)
	line := regexp.MustCompile(`(?m)^    > ACL SETUSER ` + role + ` (.*)$`).FindSubmatch(page)
	if line == nil {
		q.t.Fatalf("the manual has no ACL for a %s", role)
	}
	logInWith(q, role, string(line[1]))
}

func logInWith(q *queue, role, rules string) {
	if q.driver.isGo() {
		rules = releasedGo
	}
	user := role + "-" + q.settings.Stream
	args := []any{"ACL", "SETUSER", user}
	for rule := range strings.FieldsSeq(rules) {
		args = append(args, strings.Replace(rule, "jobs", q.settings.Stream, 1))
	}
	q.do(append(args, "on", ">password")...)
	q.settings.URL = "redis://" + user + ":password@" + q.addr
}

// The fewest rights that the manual of 0.8.0 names, which must remain sufficient.
const (
	releasedGo       = "~jobs ~{jobs}.dead +@stream +@transaction +@connection -@dangerous"
	releasedProducer = "~jobs +xadd +xq.schedule +xq.cancel"
	releasedWorker   = "~jobs %W~{jobs}.dead +xreadgroup +xack +xpending +xq.nack +xq.touch +xq.info +xgroup|create +xgroup|delconsumer +xq.alter"
)

func logInAsReleasedWorker(q *queue) {
	if !q.driver.isPackage() { // its flags for settings need the rights of millrace group set
		stream := q.settings.Stream
		q.do("XGROUP", "CREATE", stream, group, 0, "MKSTREAM")
		q.do("XQ.SET", stream, "GROUP", group, "ACKWAIT", q.settings.AckWaitMs, "BACKOFF", 10, 10, "DEADLETTER", q.settings.MaxAttempts, "{"+stream+"}.dead")
		q.settings.AckWaitMs, q.settings.BackoffMs, q.settings.MaxAttempts = 0, nil, 0
	}
	logInWith(q, "worker", releasedWorker)
}

// documentedRights makes a worker send each command that needs no new option. addOptions does so for a producer.
func documentedRights(q *queue) {
	expectHeartbeats(q)
	q.settings.MaxAttempts = 1
	logInAsReleasedWorker(q)
	w := q.start()
	q.add("a", "ok")
	q.add("b", "fail")
	q.awaitDone(1)
	id := q.add("c", "wait")
	q.awaitEvent("START c 1")
	q.do("XCLAIM", q.settings.Stream, group, "other", 0, id, "JUSTID")
	q.awaitEvent("CANCELLED c") // only a heartbeat detects that
	w.stop()
	q.wantCounts(counts{"dead": 1, "consumers": 1})
	if strings.Contains(q.output(), "NOPERM") {
		q.t.Error("the worker lacks a right")
	}
}

// Otherwise the job would run again at each restart of the worker, without a limit.
func rejectedAck(q *queue) {
	q.settings.Concurrency = 2
	logInWith(q, "worker", releasedWorker+" -xack")
	id := q.add("a", "ok")
	q.start().awaitExit(1)
	q.wantEvents("a", "START a 1", "END a")
	if job := pairs(q.do("XQ.JOB", q.settings.Stream, group, id)); job["attempts"] != int64(1) {
		q.t.Errorf("the job has run once, but is %v", job)
	}
}

func deniedDeadLetters(q *queue) {
	q.settings.MaxAttempts = 3
	logInWith(q, "worker", releasedWorker+" resetkeys ~jobs")
	q.start().awaitExit(1)
	if !strings.Contains(q.output(), "{"+q.settings.Stream+"}.dead") {
		q.t.Error("the error does not name the key")
	}
}

func addOptions(q *queue) {
	logInWith(q, "producer", releasedProducer)
	stream := q.settings.Stream
	once := request{Fields: job("a"), ID: "once"}
	later := request{Fields: job("b"), ID: "later", DelayMs: neverMs}
	yearly := request{Fields: job("c"), ID: "yearly", Cron: "0 9 29 2 *", TimeZone: "Europe/Berlin"}
	before := time.Now().UnixMilli()
	got := q.produce(q.driver, once, once, later, later, yearly, yearly,
		request{Fields: job("d")}, request{Fields: job("d")}, request{Fields: job("e"), DelayMs: 50})
	if got[0] != got[1] || got[6] == got[7] || !slices.Equal(got[2:6], []string{"later", "later", "yearly", "yearly"}) {
		q.t.Errorf("the results are %q", got)
	}
	q.await(func() error {
		if info := pairs(q.do("XQ.INFO", stream)); info["length"] != int64(4) || info["scheduled"] != int64(2) {
			return fmt.Errorf("want 4 jobs and 2 schedules: %v", info)
		}
		return nil
	})
	if schedules := fmt.Sprint(q.do("XQ.SCHEDULED", stream, "-", "+", "WITHCRON")); !strings.Contains(schedules, yearly.Cron+" "+yearly.TimeZone) {
		q.t.Errorf("no schedule has the rule and the zone: %s", schedules)
	}
	q.do("XQ.CANCEL", stream, "yearly")
	due := pairs(q.do("XQ.INFO", stream))["next-scheduled"].(int64)
	if due < before+neverMs-1000 || due > time.Now().UnixMilli()+neverMs+1000 {
		q.t.Errorf("a job with a delay of %d ms is due after %d ms", neverMs, due-before)
	}
}
