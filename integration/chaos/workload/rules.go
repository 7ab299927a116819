package workload

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/millrace-io/millrace/integration/chaos/history"
)

// A Queue has a second stream, whose groups have delivery rules.

const (
	rateWindow = 500 * time.Millisecond
	groupRate  = 8
	keyRate    = 3
)

// ruledGroups are the settings of the groups by name.
var ruledGroups = map[string]string{
	"batch":     "ORDERBY k BATCH 3",
	"fair":      fmt.Sprint("FAIRBY k KEYRATE ", keyRate, " ", rateWindow.Milliseconds()),
	"exclusive": fmt.Sprint("EXCLUSIVE RATE ", groupRate, " ", rateWindow.Milliseconds()),
}

// ruledEvent is an entry of that stream.
type ruledEvent struct {
	id      history.ID
	value   string
	matches bool
}

// ruledRead is a read that has returned entries.
type ruledRead struct {
	consumer   string
	call, back time.Time
	events     []ruledEvent
}

// ruledHistory is what the clients know about one group.
type ruledHistory struct {
	reads  []ruledRead
	acking map[history.ID]time.Time // when a worker sent the first XACK
}

func (q *Queue) eventsKey() string { return q.Prefix + "ruled" }

func (q *Queue) createRules(c Conn) (err error) {
	q.ruled = map[string]*ruledHistory{}
	for group, rules := range ruledGroups {
		q.ruled[group] = &ruledHistory{acking: map[history.ID]time.Time{}}
		err = errors.Join(err, runLines(c,
			fmt.Sprintf("XGROUP CREATE %s %s 0 MKSTREAM", q.eventsKey(), group),
			fmt.Sprintf("XQ.SET %s GROUP %s ACKWAIT %d BACKOFF 50 50 FILTER wanted true %s", q.eventsKey(), group, q.AckWait.Milliseconds(), rules)))
	}
	return errors.Join(err, runLines(c, fmt.Sprintf("XQ.SET %s MAXLEN 0 ACKED REFUSE %d", q.eventsKey(), maxJobs/2)))
}

// publish adds a burst of events, so that the limits are reached.
func (c *queueClient) publish() {
	c.publishing.Store(true)
	defer c.publishing.Store(false)
	if c.isIdle() || c.rng.IntN(40) > 0 {
		return
	}
	for range 2 * groupRate {
		e := ruledEvent{value: fmt.Sprint(c.rng.IntN(3)), matches: c.rng.IntN(4) > 0}
		id, _, err := c.do("XADD", c.eventsKey(), "*", "k", e.value, "wanted", fmt.Sprint(e.matches))
		if err != nil {
			return
		}
		e.id, _ = history.ParseID(id.(string))
		c.mu.Lock()
		c.events = append(c.events, e)
		c.mu.Unlock()
	}
}

func (c *queueClient) subscribe(group string) {
	reply, called, err := c.do("XREADGROUP", "GROUP", group, c.name, "COUNT", "6", "BLOCK", "300", "STREAMS", c.eventsKey(), ">")
	streams, _ := reply.([]any)
	if err != nil || len(streams) == 0 {
		return
	}
	read := ruledRead{consumer: c.name, call: called, back: time.Now()}
	for _, entry := range streams[0].([]any)[1].([]any) {
		id, _ := history.ParseID(entry.([]any)[0].(string))
		fields := Pairs(entry.([]any)[1])
		read.events = append(read.events, ruledEvent{id, fields["k"].(string), fields["wanted"] == "true"})
	}
	c.mu.Lock()
	c.ruled[group].reads = append(c.ruled[group].reads, read)
	c.mu.Unlock()
	if !c.isIdle() && c.rng.IntN(15) == 0 {
		time.Sleep(c.AckWait) // a stalled worker loses its entries and its ownership
		return
	}
	c.settle(group, read.events)
}

// settle acknowledges the entries of a read. After a failure it abandons the rest of that batch.
func (c *queueClient) settle(group string, events []ruledEvent) {
	ack, failed, h := []string{"XACK", c.eventsKey(), group}, map[string]bool{}, c.ruled[group]
	for _, e := range events {
		switch {
		case failed[e.value]:
		case c.rng.IntN(10) == 0:
			failed[e.value] = group == "batch"
			_, _, _ = c.do("XQ.NACK", c.eventsKey(), group, c.name, "FAIL", "IDS", "1", e.id.String())
		default:
			ack = append(ack, e.id.String())
			c.mu.Lock()
			h.acking[e.id] = cmp.Or(h.acking[e.id], time.Now())
			c.mu.Unlock()
		}
	}
	_, _, _ = c.do(append(ack, "0-1")...) // XACK needs at least one ID
}
