package workload

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/history"
)

// The consumer groups of a Topic.
const (
	sharedGroup    = "shared"
	exclusiveGroup = "exclusive"
)

// Topic is a topic with pipelining producers, readers that keep one cursor, and two consumer groups. All clients keep changing nodes.
// Call Create, Start, Drain, Stop and Check in this order, and repeat Drain until it returns nil.
type Topic struct {
	Seed    uint64
	Key     string
	AckWait time.Duration // the ACKWAIT of the groups
	// Jumps indicates that the nodes' clocks jump, which disables timing checks.
	Jumps   bool
	Connect func(rng *rand.Rand) (Conn, error)

	over      chan struct{} // closed by Stop
	idle      atomic.Bool   // no more entries are added
	producing atomic.Int32  // the number of pipelines that may be in progress
	work      sync.WaitGroup

	mu      sync.Mutex                 // guards the fields below
	adds    []history.Op               // in the order of each producer, which is Conn; Key is the value of KEY
	cursors map[string][]history.Entry // what each reader has received, by its command
	groups  map[string]*topicGroup
}

// topicGroup is what the clients know about one consumer group.
type topicGroup struct {
	deliveries []topicDelivery          // in the order of back
	acking     map[history.ID]time.Time // when a worker sent the first XACK
}

type topicDelivery struct {
	history.Entry
	consumer   string
	call, back time.Time
}

// Create creates the topic and its groups. It needs feature level 4.
func (t *Topic) Create(c Conn) error {
	t.over = make(chan struct{})
	t.cursors = map[string][]history.Entry{"XREAD": nil, "XRANGE": nil}
	t.groups = map[string]*topicGroup{}
	lines := []string{"XQ.TOPIC " + t.Key + " SHARDS 8 KEY k"}
	for _, g := range []struct{ name, rule string }{{sharedGroup, ""}, {exclusiveGroup, "EXCLUSIVE"}} {
		t.groups[g.name] = &topicGroup{acking: map[history.ID]time.Time{}}
		lines = append(lines,
			fmt.Sprintf("XGROUP CREATE %s %s 0", t.Key, g.name),
			fmt.Sprintf("XQ.SET %s GROUP %s ACKWAIT %d BACKOFF 50 50 %s", t.Key, g.name, t.AckWait.Milliseconds(), g.rule))
	}
	return runLines(c, lines...)
}

// Start starts the clients.
func (t *Topic) Start() {
	shared := func(c *topicClient) { c.consume(sharedGroup) }
	exclusive := func(c *topicClient) { c.consume(exclusiveGroup) }
	produce, follow, page := (*topicClient).produce, (*topicClient).follow, (*topicClient).page
	for i, turn := range []func(*topicClient){produce, produce, follow, page, shared, shared, exclusive, exclusive, exclusive} {
		c := &topicClient{Topic: t, session: newSession(t.Connect, t.Seed, 2000+i), number: i}
		t.work.Go(func() {
			c.repeat(t.over, 400*time.Millisecond, func() {
				turn(c)
				if c.rng.IntN(5) == 0 {
					_ = c.Close()
				}
			})
		})
	}
}

// Drain stops the producers, and returns nil once all readers and groups have reached the end of the topic.
func (t *Topic) Drain(c Conn) error {
	t.idle.Store(true)
	if n := t.producing.Load(); n > 0 {
		return fmt.Errorf("%d producers of the topic await replies", n)
	}
	reply, err := One(c, "XINFO", "GROUPS", t.Key)
	if err != nil {
		return err
	}
	for _, g := range reply.([]any) {
		if info := Pairs(g); info["lag"] != int64(0) || info["pending"] != int64(0) {
			return fmt.Errorf("a group of the topic has jobs left: %v", g)
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for reader, seen := range t.cursors {
		for _, op := range t.acknowledged() {
			if id := op.Entries[0].ID; lastID(seen).Compare(id) < 0 {
				return fmt.Errorf("%s is at %v, and has not reached %v", reader, lastID(seen), id)
			}
		}
	}
	return nil
}

// Stop stops the clients.
func (t *Topic) Stop() {
	close(t.over)
	t.work.Wait()
}

// String summarizes the history. Call it after Stop.
func (t *Topic) String() string {
	return fmt.Sprintf("%d of %d entries of the topic were acknowledged", len(t.acknowledged()), len(t.adds))
}

type topicClient struct {
	*Topic
	*session
	number int
	made   int
	cursor history.ID
}

// produce sends a pipeline in which values of KEY repeat.
func (c *topicClient) produce() {
	c.producing.Add(1)
	defer c.producing.Add(-1)
	if c.idle.Load() {
		return
	}
	ops := make([]history.Op, 1+c.rng.IntN(8))
	commands := make([][]string, len(ops))
	values := [2]int{c.rng.IntN(32), c.rng.IntN(32)}
	for i := range ops {
		c.made++
		value, payload := fmt.Sprint(values[c.rng.IntN(2)]), fmt.Sprint(c.number, "-", c.made)
		ops[i] = history.Op{Kind: history.Add, Conn: c.number, Key: value, Payload: payload, Outcome: history.Unknown}
		commands[i] = []string{"XADD", c.Key, "*", "k", value, "p", payload}
	}
	replies, _ := c.Do(commands...) // without a reply, the outcome stays unknown
	for i, reply := range replies {
		ops[i].Outcome = history.OK
		recordReply(&ops[i], reply)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.adds = append(c.adds, ops...)
}

func (c *topicClient) follow() {
	c.advance(history.Deliver, "XREAD", "COUNT", c.count(), "BLOCK", "500", "STREAMS", c.Key, c.cursor.String())
}

func (c *topicClient) page() {
	c.advance(history.All, "XRANGE", c.Key, "("+c.cursor.String(), "+", "COUNT", c.count())
}

// count returns a COUNT that sometimes cuts a reply short, and sometimes clears a backlog.
func (c *topicClient) count() string { return fmt.Sprint(1 << c.rng.IntN(9)) }

// read returns the entries of a reply that has the format of kind, or none if the command fails.
func (c *topicClient) read(kind history.Kind, args ...string) []history.Entry {
	op := history.Op{Kind: kind}
	if reply, err := One(c, args...); err == nil {
		recordReply(&op, reply)
	}
	return op.Entries
}

// advance runs a read by ID, and moves the cursor to its last entry.
func (c *topicClient) advance(kind history.Kind, args ...string) {
	entries := c.read(kind, args...)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cursors[args[0]] = append(c.cursors[args[0]], entries...)
	c.cursor = lastID(c.cursors[args[0]])
}

// consume holds its jobs for a while. Sometimes it stalls, so that its shards move away and later back.
func (c *topicClient) consume(group string) {
	// After a failure, EXCLUSIVE delivers one job per read, so draining must not pause between reads.
	for again := true; again; {
		again = c.consumeOnce(group) && c.idle.Load()
	}
}

// consumeOnce reports whether it has acknowledged jobs.
func (c *topicClient) consumeOnce(group string) bool {
	g, name, called := c.groups[group], fmt.Sprint("c", c.number), time.Now()
	entries := c.read(history.Deliver, "XREADGROUP", "GROUP", group, name, "COUNT", c.count(), "BLOCK", "500", "STREAMS", c.Key, ">")
	if len(entries) == 0 {
		return false
	}
	c.mu.Lock()
	for _, e := range entries {
		g.deliveries = append(g.deliveries, topicDelivery{e, name, called, time.Now()})
	}
	c.mu.Unlock()
	if !c.idle.Load() {
		if c.rng.IntN(10) == 0 {
			time.Sleep(3 * c.AckWait / 2)
			return false
		}
		time.Sleep(time.Duration(c.rng.Int64N(int64(c.AckWait / 3))))
	}
	ack := []string{"XACK", c.Key, group}
	c.mu.Lock()
	for _, e := range entries {
		ack = append(ack, e.ID.String())
		g.acking[e.ID] = cmp.Or(g.acking[e.ID], time.Now())
	}
	c.mu.Unlock()
	_, err := One(c, ack...) // after a failure, the jobs are redelivered
	return err == nil
}
