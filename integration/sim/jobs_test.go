package sim

import (
	"flag"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/millrace-io/millrace/commands/commandstest"
	"github.com/millrace-io/millrace/integration/chaos/workload"
	"github.com/millrace-io/millrace/internal/testing/suite"
)

var jobSteps = flag.Int("job-steps", 300, "how many steps the workers and operators of a queue take")

// Random workers and operators use a queue through the protocol. The checks state what the manual
// promises, and never predict which job a read returns.
func TestJobsAreConserved(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends its commands one at a time")
	eachSeed(t, 2, func(t *testing.T, seed uint64) {
		for _, kind := range []string{"stream", "topic"} {
			t.Run(kind, func(t *testing.T) {
				q := &jobQueue{topic: kind == "topic", oldLevel: seed%3 == 1, strict: seed%3 != 1, quiet: seed%2 == 0}
				q.records, q.cluster, q.batches = !q.oldLevel, seed%3 == 2, seed%5 == 3
				q.typed = !q.oldLevel && seed%4 != 0
				simulateWith(t, seed, q.run)
				q.checkExports(t)
			})
		}
	})
}

// Level 4 keeps the behavior of version 0.4.0, which breaks the promises.
func TestJobsAreNotConservedAtLevel4(t *testing.T) {
	for _, topic := range []bool{false, true} {
		simulateWith(t, 1, func(w *world) []string {
			q := &jobQueue{topic: topic, oldLevel: true, strict: true}
			found := q.run(w)
			if len(found) == 0 || !strings.HasPrefix(found[0], "job ") {
				return append(found, "want a violation that names a job")
			}
			return nil
		})
	}
}

// A reply has jobs of all shards, and two of them crash the worker each time.
func TestJobsOfOtherShardsSurviveACrashLoop(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "slow with -race; it sends its commands one at a time")
	for _, rules := range []string{"EXCLUSIVE", "EXCLUSIVE ORDERBY k"} {
		for _, recovery := range []string{"read", "reread", "claim", "autoclaim"} {
			t.Run(rules+"/"+recovery, func(t *testing.T) {
				simulateWith(t, 1, func(w *world) []string {
					defer w.end()
					q := &jobQueue{w: w, topic: true}
					return q.catch(func() {
						q.create(8)
						for limit := 1; limit <= 3; limit++ {
							q.do("XQ.SET jobs GROUP g ACKWAIT 500 BACKOFF 1 1 DEADLETTER %d {jobs}.dead %s", limit, rules)
							q.crashLoop(recovery, limit)
						}
					})
				})
			})
		}
	}
}

func (q *jobQueue) crashLoop(recovery string, limit int) {
	crashes := map[any]int{}
	for k := range 22 {
		if id := q.do("XADD jobs * k %d", k%15); k%11 == 0 {
			crashes[id] = 0
		}
		q.sleep(time.Millisecond)
	}
	var read []any
	for range 60 {
		if len(read) > 0 {
			read = q.recover(recovery, read)
		} else {
			q.sleep(ackWait / 2)
			read = entriesOfRead(q.do("XREADGROUP GROUP g w COUNT 50 STREAMS jobs >"))
		}
		for ; len(read) > 0; read = read[1:] {
			if n, poison := crashes[idOf(read[0])]; poison {
				q.require(n < limit, "%s exceeds the delivery limit", idOf(read[0]))
				crashes[idOf(read[0])]++
				break
			}
			q.do("XACK jobs g %s", idOf(read[0]))
		}
	}
	info := fmt.Sprint(q.do("XQ.INFO jobs"))
	q.require(strings.Contains(info, fmt.Sprintf("acked %d dead %d ", 20*limit, 2*limit)), "want two more dead letters: %s", info)
}

// recover returns what a restarted worker gets back of its unfinished jobs.
func (q *jobQueue) recover(how string, unfinished []any) []any {
	switch how {
	case "reread":
		return entriesOfRead(q.do("XREADGROUP GROUP g w COUNT 50 STREAMS jobs 0"))
	case "claim":
		line := "XCLAIM jobs g w 20"
		for _, entry := range unfinished {
			line += " " + idOf(entry)
		}
		q.sleep(ackWait / 10)
		return listOf(q.do("%s", line))
	case "autoclaim":
		q.sleep(ackWait + time.Millisecond)
		return listOf(listOf(q.do("XAUTOCLAIM jobs g w 20 0"))[1])
	}
	return nil
}

// Key b has the next turn, but the reply of a topic begins with the older job of key a.
func TestJobsOfATopicFailInTheOrderOfTheReply(t *testing.T) {
	simulateWith(t, 1, func(w *world) []string {
		defer w.end()
		q := &jobQueue{w: w, topic: true}
		return q.catch(func() {
			const read = "XREADGROUP GROUP g w STREAMS jobs >"
			q.create(1)
			q.do("XQ.SET jobs GROUP g ACKWAIT 500 EXCLUSIVE ORDERBY k DEADLETTER 1 {jobs}.dead")
			a, b := q.do("XADD jobs * k a"), q.do("XADD jobs * k b")
			q.do("XADD jobs * k a")
			q.do("XADD jobs * k b")
			q.do(read)
			q.do("XACK jobs g %s", b)
			q.do("XACK jobs g %s", a)
			q.do(read)
			q.sleep(2 * ackWait)
			q.require(strings.Contains(fmt.Sprint(q.do(read)), "[k b]"), "want the job that had not started")
		})
	})
}

// jobQueue drives the group g of the key jobs, from one goroutine.
type jobQueue struct {
	jobClient
	w        *world
	topic    bool
	oldLevel bool // the node starts at level 4
	typed    bool // workers first ask for one type
	strict   bool // the promises of level 5 are checked
	quiet    bool // operators act rarely, so that failures run their course
	records  bool // the level is 6 or higher
	cluster  bool // three nodes, instead of a standalone one
	batches  bool // every queue has ORDERBY and BATCH, where an abort affects other jobs

	node     int         // to which the clients connect
	elected  atomic.Bool // a leader may not have written yet
	tookOver time.Time   // the last change of leaders, which restarts ACKWAIT

	rules     jobRules
	retention string
	epoch     int // increases when an operator changes the rules or the order
	workers   []*jobWorker
	names     int // the number of consumer names used
	jobs      []*job
	dead      map[string]*job // by the ID of the dead letter
	exports   []jobExport
}

// run returns the first violation, followed by the commands.
func (q *jobQueue) run(w *world) []string {
	defer w.end()
	q.w = w
	q.dead = map[string]*job{}
	samples := new(workload.Coldness)
	return q.catch(func() {
		q.create(oneOf(q, 2, 4))
		for step := range *jobSteps {
			if step == *jobSteps/4 || step == *jobSteps*3/4 {
				q.export()
			}
			if step == *jobSteps/4 && !q.strict {
				q.raiseLevel()
			}
			if step == *jobSteps/2 && q.cluster {
				q.failOver()
			}
			if step == *jobSteps*2/3 && q.cluster {
				q.split()
			}
			q.step()
			q.checkCounts()
			q.checkSomeStates(step)
			if step%10 == 6 {
				q.checkLists()
			}
			if step%10 == 5 {
				q.do("DEBUG PACK ALL")
				samples.Add(q.do("MILLRACE STREAMS"))
			}
		}
		q.checkStates(q.jobs...)
		q.drain()
		q.checkStates(q.jobs...)
		q.require(samples.Check() == nil, "only %v", samples)
	})
}

func (q *jobQueue) startStandalone() {
	w := q.w
	w.members = w.members[:1]
	w.nodes, w.standalone = 1, true
	w.network.Delay(clientAddr, w.members[0].addr, 0)
	if q.oldLevel {
		w.members[0].table = commandstest.TableAt(4)
	}
	q.restart()
}

// start starts the nodes, and creates the stream or topic with a plain group.
func (q *jobQueue) start(shards int) {
	q.w.parts = 2
	q.w.trace.setWatch(q.noteElection)
	if q.cluster {
		q.formCluster()
	} else {
		q.startStandalone()
	}
	if q.topic {
		q.do("XQ.TOPIC jobs SHARDS %d KEY k", shards)
	}
	q.do("XGROUP CREATE jobs g 0 MKSTREAM")
}

func (q *jobQueue) create(shards int) {
	q.start(shards)
	for range 3 {
		q.workers = append(q.workers, &jobWorker{name: q.newName()})
	}
	q.configure()
}

func (q *jobQueue) step() {
	worker := oneOf(q, q.workers...)
	switch n := q.w.rng.IntN(100); {
	case n < 10:
		q.produce()
	case n < 14 && q.records:
		q.abort()
	case n < 20 && q.records:
		q.reportProgress(worker)
	case n < 70:
		q.work(worker)
	case n < 84:
		oneOf(q, q.claim, q.claim, q.autoClaim, q.crash, q.heartbeat, q.abandonRead, q.block)(worker)
	case n < 90:
		q.sleep(oneOf(q, ackWait/20, ackWait/3, ackWait*11/10))
	case q.quiet && q.w.rng.IntN(5) > 0:
		q.work(worker)
	case n < 99:
		oneOf(q, q.configure, q.configure, q.trim, q.seek, q.redrive, q.redriveWithinLimit, q.pause, q.retain, q.unpark)()
	default:
		oneOf(q, q.restart, q.deleteConsumer, q.deleteJob)()
	}
}

// drain lets one reliable worker finish all jobs, under the last rules.
func (q *jobQueue) drain() {
	q.do("XQ.RESUME jobs g")
	worker := &jobWorker{name: q.newName()}
	for idle := 0; len(q.unfinished()) > 0; idle++ {
		q.require(idle < 10, "%v is stranded", q.unfinished()[0])
		q.read(worker)
		if !q.rules.queue {
			q.autoClaim(worker)
		}
		if len(worker.jobs) == 0 {
			q.sleep(ackWait / 2)
		}
		for _, j := range worker.jobs {
			q.acknowledge(j)
			idle = 0
		}
		worker.jobs = nil
		q.checkCounts()
	}
	q.checkStored()
}

func (q *jobQueue) sleep(d time.Duration) {
	q.log = append(q.log, fmt.Sprint("sleep ", d))
	time.Sleep(d)
}

func (q *jobQueue) connect() *conn {
	c, err := q.w.connect(q.node)
	q.require(err == nil, "connect: %v", err)
	return c
}

func oneOf[T any](q *jobQueue, choices ...T) T { return choices[q.w.rng.IntN(len(choices))] }

// jobClient is a connection that records its commands, and panics with the first violation.
type jobClient struct {
	conn *conn
	log  []string
}

type jobViolation string

func (c *jobClient) require(ok bool, format string, args ...any) {
	if !ok {
		panic(jobViolation(fmt.Sprintf(format, args...)))
	}
}

// catch returns the violation that ends fn, followed by the commands.
func (c *jobClient) catch(fn func()) (found []string) {
	defer func() {
		switch v := recover().(type) {
		case nil:
		case jobViolation:
			found = append([]string{string(v)}, c.log...)
		default:
			panic(v)
		}
	}()
	fn()
	return nil
}

func (c *jobClient) try(line string) (any, error) {
	reply, err := workload.One(c.conn, strings.Fields(line)...)
	if err != nil {
		reply = err
	}
	c.log = append(c.log, fmt.Sprint(line, " => ", reply))
	return reply, err
}

// do runs a command that must succeed.
func (c *jobClient) do(format string, args ...any) any {
	reply, err := c.try(fmt.Sprintf(format, args...))
	c.require(err == nil, "the last command failed")
	return reply
}

// query is like do, but does not record the command.
func (c *jobClient) query(line string) any {
	reply := c.do("%s", line)
	c.log = c.log[:len(c.log)-1]
	return reply
}

func (c *jobClient) groupInfo() map[string]any {
	return fieldsOf(listOf(c.query("XINFO GROUPS jobs"))[0])
}

func listOf(reply any) []any {
	list, _ := reply.([]any)
	return list
}

func fieldsOf(reply any) map[string]any {
	fields := map[string]any{}
	for list := listOf(reply); len(list) > 0; list = list[2:] {
		fields[list[0].(string)] = list[1]
	}
	return fields
}

// idOf returns the ID of an entry, or of a row of XPENDING.
func idOf(entry any) string { return listOf(entry)[0].(string) }

// entriesOfRead returns the entries in a reply to XREADGROUP.
func entriesOfRead(reply any) []any {
	if len(listOf(reply)) == 0 {
		return nil
	}
	return listOf(listOf(listOf(reply)[0])[1])
}
