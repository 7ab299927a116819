package workload

import (
	"errors"
	"fmt"
	"hash/fnv"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/history"
)

const (
	maxTries    = 3  // deliveries of a job before it becomes a dead letter
	maxInFlight = 3  // maximum number of jobs that the workers hold at a time
	maxJobs     = 60 // queue length at which new jobs are rejected
)

// Queue is a work queue with its clients. Some jobs are scheduled, and some fail on every worker. Call Create, Start, Drain, Stop and
// Check in this order, and repeat Drain until it returns nil.
type Queue struct {
	Seed    uint64
	Prefix  string        // key prefix
	AckWait time.Duration // the ACKWAIT of the queue
	// Jumps indicates that the nodes' clocks jump, which disables timing checks.
	Jumps   bool
	Connect func(rng *rand.Rand) (Conn, error)

	over       chan struct{} // closed by Stop
	work       sync.WaitGroup
	publishing atomic.Bool // a burst of events may be in progress
	mu         sync.Mutex  // guards the fields below
	idle       bool        // no more jobs are added
	jobs       map[string]*queuedJob

	ruled  map[string]*ruledHistory // by group; nil without delivery rules
	events []ruledEvent             // those whose XADD succeeded
}

// queuedJob is what the clients know about one job. Jobs are identified by payload.
type queuedJob struct {
	added      bool   // the server acknowledged the job; otherwise it may or may not exist
	refused    bool   // XADD reported that the queue was full
	dead       bool   // the job became a dead letter; set only by Check
	value      string // value of the ORDERBY field
	id         history.ID
	deliveries []delivery
	acking     time.Time // when a worker sent the first XACK; zero if none did
	finished   time.Time // when a worker learned that its XACK succeeded; zero if none did
	unsure     bool      // some XACK has an unknown outcome
	later      time.Time // the job must not be delivered before this time
	// twice is set if XQ.SCHEDULE was retried after a lost reply. If nodes stall, the retry can arrive after the job was delivered,
	// which creates a second job.
	twice bool
}

func (q *Queue) key() string           { return "{" + q.Prefix + "queue}" }
func (q *Queue) deadLetterKey() string { return q.key() + "dead" }

// Create creates the queue.
func (q *Queue) Create(c Conn) error {
	q.over, q.jobs = make(chan struct{}), make(map[string]*queuedJob)
	err := runLines(c,
		"XGROUP CREATE "+q.key()+" crew 0 MKSTREAM",
		fmt.Sprintf("XQ.SET %s MAXLEN 0 ACKED REFUSE %d", q.key(), maxJobs),
		fmt.Sprintf("XQ.SET %s GROUP crew ACKWAIT %d BACKOFF 100 500 DEADLETTER %d %s ORDERBY k MAXINFLIGHT %d",
			q.key(), q.AckWait.Milliseconds(), maxTries, q.deadLetterKey(), maxInFlight))
	return errors.Join(err, q.createRules(c))
}

func runLines(c Conn, lines ...string) error {
	for _, line := range lines {
		if _, err := One(c, strings.Fields(line)...); err != nil {
			return fmt.Errorf("%s: %w", line, err)
		}
	}
	return nil
}

// Start starts the clients.
func (q *Queue) Start() {
	type role = func(*queueClient)
	roles := slices.Concat(slices.Repeat([]role{(*queueClient).produce}, 3), slices.Repeat([]role{(*queueClient).consume}, 4))
	for _, group := range slices.Sorted(maps.Keys(q.ruled)) {
		subscribe := func(c *queueClient) { c.subscribe(group) }
		roles = append(roles, subscribe, subscribe)
	}
	roles = append(roles, (*queueClient).publish)
	for i, turn := range roles {
		c := &queueClient{Queue: q, session: newSession(q.Connect, q.Seed, 1000+i), name: fmt.Sprint("c", i)}
		q.work.Go(func() { c.repeat(q.over, 100*time.Millisecond, func() { turn(c) }) })
	}
}

// Drain stops the producers from adding jobs, and returns nil once all jobs are done or dead.
func (q *Queue) Drain(c Conn) error {
	q.mu.Lock()
	q.idle = true
	q.mu.Unlock()
	reply, err := One(c, "XQ.INFO", q.key())
	if err != nil {
		return err
	}
	if info := Pairs(reply); info["length"] != int64(0) || info["scheduled"] != int64(0) {
		return fmt.Errorf("there are jobs left: %v", reply)
	}
	publishing := q.publishing.Load()
	n, err := One(c, "XLEN", q.eventsKey())
	if err == nil && (n != int64(0) || publishing) {
		reply, _ = One(c, "XQ.INFO", q.eventsKey())
		return fmt.Errorf("there are events left: %v", reply)
	}
	return err
}

func (q *Queue) isIdle() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.idle
}

// Stop stops the clients.
func (q *Queue) Stop() {
	close(q.over)
	q.work.Wait()
}

// queueClient is a producer or a worker of a Queue.
type queueClient struct {
	*Queue
	*session
	name string
	made int
}

// update updates the record of a job.
func (c *queueClient) update(payload string, change func(*queuedJob)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.jobs[payload] == nil {
		c.jobs[payload] = &queuedJob{}
	}
	change(c.jobs[payload])
}

func (c *queueClient) produce() {
	if c.isIdle() {
		return
	}
	c.made++
	payload := fmt.Sprintf("%s-%d", c.name, c.made)
	value := fmt.Sprint(c.rng.IntN(5))
	c.update(payload, func(j *queuedJob) { j.value = value })
	fields := []string{"*", "k", value, "p", payload}
	if c.rng.IntN(4) > 0 {
		_, _, err := c.do(append([]string{"XADD", c.key()}, fields...)...)
		c.update(payload, func(j *queuedJob) {
			j.added, j.refused = err == nil, err != nil && strings.HasPrefix(err.Error(), "FULL ")
		})
		return
	}
	delay := time.Duration(1+c.rng.IntN(2000)) * time.Millisecond
	for try := range 5 { // a retry is harmless until the job is delivered
		if try > 0 {
			c.update(payload, func(j *queuedJob) { j.twice = true })
		}
		reply, called, err := c.do(append([]string{"XQ.SCHEDULE", c.key(), payload, "IN", fmt.Sprint(delay.Milliseconds())}, fields...)...)
		if err == nil && reply == int64(1) {
			c.update(payload, func(j *queuedJob) { j.added, j.later = true, called.Add(delay) })
		}
		if err == nil || time.Since(called) > delay/2 {
			return
		}
	}
}

// isPoison reports whether a job fails on every worker.
func isPoison(payload string) bool {
	h := fnv.New32a()
	h.Write([]byte(payload))
	return h.Sum32()%9 == 0
}

func (c *queueClient) consume() {
	reply, called, err := c.do("XREADGROUP", "GROUP", "crew", c.name, "COUNT", "4", "BLOCK", "300", "STREAMS", c.key(), ">")
	streams, _ := reply.([]any)
	if err != nil || len(streams) == 0 {
		return
	}
	entries, _ := streams[0].([]any)[1].([]any)
	for _, e := range entries {
		id, payload := e.([]any)[0].(string), Pairs(e.([]any)[1])["p"].(string)
		back, nth := time.Now(), 0
		c.update(payload, func(j *queuedJob) {
			j.id, _ = history.ParseID(id)
			nth = len(j.deliveries)
			j.deliveries = append(j.deliveries, delivery{call: called, back: back})
		})
		switch {
		case !isPoison(payload):
			c.finish(id, payload)
		case c.rng.IntN(2) == 0:
			c.update(payload, func(j *queuedJob) { j.deliveries[nth].returned = time.Now() })
			_, _, _ = c.do("XQ.NACK", c.key(), "crew", c.name, "FAIL", "IDS", "1", id, "ERROR", "too hard")
		}
	}
}

func (c *queueClient) finish(id, payload string) {
	c.update(payload, func(j *queuedJob) {
		if j.acking.IsZero() {
			j.acking = time.Now()
		}
	})
	n, _, err := c.do("XACK", c.key(), "crew", id)
	c.update(payload, func(j *queuedJob) {
		if err != nil {
			j.unsure = true
		} else if n == int64(1) {
			j.finished = time.Now()
		}
	})
}
