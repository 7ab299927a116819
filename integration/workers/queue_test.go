package workers

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

const (
	group = "crew"
	// neverMs exceeds waittest.Patience, so a timeout cannot stand in for a missing release.
	neverMs = 3_600_000
	// shortMs is an ACKWAIT that scenarios wait for, and that heartbeats meet on a busy machine.
	shortMs = 4000
)

var (
	kinds      = []string{"stream", "topic"}
	queueCount atomic.Int64 // makes names unique on a shared server
)

// queue is the stream or topic of one scenario.
type queue struct {
	*client
	driver   driver
	kind     string
	settings settings // for the next worker or producer
	dir      string   // has the workers' output, and the files that jobs wait for
	workers  []*worker
}

// newQueue names a queue on the server at addr. A topic is created, with the KEY customer.
func newQueue(t *testing.T, d driver, kind, addr string) *queue {
	q := &queue{client: dial(t, addr), driver: d, kind: kind, dir: t.TempDir()}
	q.settings = settings{
		URL:       "redis://" + addr,
		Stream:    fmt.Sprint("jobs", queueCount.Add(1)),
		Group:     group,
		AckWaitMs: neverMs,
		DrainMs:   neverMs,
		BackoffMs: []int{10, 10},
	}
	if kind == "topic" {
		q.do("XQ.TOPIC", q.settings.Stream, "SHARDS", 4, "KEY", "customer")
	}
	must.OK(t, os.WriteFile(q.outputFile(), nil, 0o600))
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("output of the workers:\n%s", q.output())
		}
	})
	return q
}

// add adds a job with the name n, which begins with a letter for its customer.
func (q *queue) add(n, do string, fields ...any) (id string) {
	q.t.Helper()
	args := []any{"XADD", q.settings.Stream, "*", "n", n, "customer", n[:1], "do", do, "file", filepath.Join(q.dir, n)}
	if q.driver.isGo() && (q.settings.OrderBy != "" || q.settings.Exclusive) { // it orders by this field
		args = append(args, "key", n[:1])
	}
	return q.do(append(args, fields...)...).(string)
}

// finish lets the waiting handlers of jobs return.
func (q *queue) finish(names ...string) {
	for _, n := range names {
		must.OK(q.t, os.WriteFile(filepath.Join(q.dir, n), nil, 0o600))
	}
}

// info returns the group's statistics.
func (q *queue) info() (map[string]any, error) {
	reply, err := q.try("XQ.INFO", q.settings.Stream, q.settings.Group)
	if err != nil {
		return nil, err
	}
	return pairs(pairs(reply)["groups"].([]any)[0]), nil
}

// counts are values that the group's statistics must have.
type counts map[string]int

func (q *queue) compare(want counts) error {
	info, err := q.info()
	if err != nil {
		return err
	}
	for name, n := range want {
		if info[name] != int64(n) {
			return fmt.Errorf("%s is %v, want %d: %v", name, info[name], n, info)
		}
	}
	return nil
}

func (q *queue) wantCounts(want counts) {
	q.t.Helper()
	must.OK(q.t, q.compare(want))
}

func (q *queue) awaitCounts(want counts) {
	q.t.Helper()
	q.await(func() error { return q.compare(want) })
}

// awaitDone waits until no job is left, and the given number has been acknowledged.
func (q *queue) awaitDone(acked int) {
	q.t.Helper()
	q.awaitCounts(counts{"lag": 0, "pending": 0, "acked": acked})
}

// wantDeadLetter checks that the DLQ has one entry, whose fields contain the given texts.
func (q *queue) wantDeadLetter(want map[string]string) {
	q.t.Helper()
	letters := q.do("XRANGE", "{"+q.settings.Stream+"}.dead", "-", "+").([]any)
	if len(letters) != 1 {
		q.t.Fatalf("want one dead letter, got %v", letters)
	}
	fields := pairs(letters[0].([]any)[1])
	for name, text := range want {
		if !strings.Contains(fmt.Sprint(fields[name]), text) {
			q.t.Errorf("%s of the dead letter lacks %q: %v", name, text, fields)
		}
	}
}

// outlast returns after the server has timed out a job without heartbeats, in another queue with
// this ACKWAIT.
func (q *queue) outlast(ackWaitMs int) {
	q.t.Helper()
	control := fmt.Sprint("control", queueCount.Add(1))
	q.do("XGROUP", "CREATE", control, group, 0, "MKSTREAM")
	q.do("XQ.SET", control, "GROUP", group, "ACKWAIT", ackWaitMs, "BACKOFF", 1, 1)
	q.do("XADD", control, "*", "n", "control")
	for range 2 {
		q.do("XREADGROUP", "GROUP", group, "silent", "BLOCK", 0, "STREAMS", control, ">")
	}
}

// client is the test's own connection.
type client struct {
	t    *testing.T
	addr string
	conn *resptest.Conn // nil until the first command, and after a failure
}

func dial(t *testing.T, addr string) *client {
	c := &client{t: t, addr: addr}
	t.Cleanup(c.close)
	return c
}

func (c *client) close() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
}

func (c *client) try(args ...any) (reply any, err error) {
	if c.conn == nil {
		conn, err := net.Dial("tcp", c.addr)
		if err != nil {
			return nil, err
		}
		c.conn = resptest.NewConn(conn)
	}
	_ = c.conn.SetDeadline(time.Now().Add(waittest.Patience)) // Send reports a broken connection
	err = c.conn.Send(words(args))
	if err == nil {
		reply, err = c.conn.Receive()
	}
	if err != nil {
		c.close()
	} else if refusal, ok := reply.(resptest.Error); ok {
		err = refusal
	}
	if err != nil {
		return nil, fmt.Errorf("%v: %w", args, err)
	}
	return reply, nil
}

func (c *client) do(args ...any) any {
	c.t.Helper()
	reply, err := c.try(args...)
	must.OK(c.t, err)
	return reply
}

func words(list []any) (texts []string) {
	for _, item := range list {
		texts = append(texts, fmt.Sprint(item))
	}
	return texts
}

// pairs converts a reply in which names and values alternate.
func pairs(reply any) map[string]any {
	values := map[string]any{}
	for list := reply.([]any); len(list) > 0; list = list[2:] {
		values[list[0].(string)] = list[1]
	}
	return values
}
