package standalone

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// event returns the message that a subscriber to all keyevent channels of database 0 gets.
func event(frame func(...string) string, name, key string) string {
	return frame("pmessage", "__keyevent@0__:*", "__keyevent@0__:"+name, key)
}

const listen = "PSUBSCRIBE __keyevent@0__:*\r\n"

// notifyRows are pipelines from a client that receives its own events.
var notifyRows = []row{
	{name: "each behind its reply", send: "HELLO 3\r\n" + listen + "XADD k 1-0 f v\r\nXLEN k\r\nXADD k MAXLEN 1 2-0 f v\r\nDEL k none\r\nPING\r\n",
		want: hello3 + push("psubscribe", "__keyevent@0__:*", ":1") + "$3\r\n1-0\r\n" + event(push, "xadd", "k") + ":1\r\n" +
			"$3\r\n2-0\r\n" + event(push, "xadd", "k") + event(push, "xtrim", "k") + ":1\r\n" + event(push, "del", "k") + "+PONG\r\n"},
	{name: "behind EXEC", send: "HELLO 3\r\n" + listen + "MULTI\r\nSET k v\r\nGET none\r\nPING\r\nEXEC\r\nPING\r\n",
		want: hello3 + push("psubscribe", "__keyevent@0__:*", ":1") + "+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n*3\r\n+OK\r\n_\r\n+PONG\r\n" +
			event(push, "set", "k") + event(push, "keymiss", "none") + "+PONG\r\n"},
	{name: "behind a missed read", send: "HELLO 3\r\n" + listen + "GET none\r\nPING\r\nSET k v\r\nGET none\r\nGET k\r\n",
		want: hello3 + push("psubscribe", "__keyevent@0__:*", ":1") + "_\r\n" + event(push, "keymiss", "none") + "+PONG\r\n" +
			"+OK\r\n" + event(push, "set", "k") + "_\r\n" + event(push, "keymiss", "none") + "$1\r\nv\r\n"},
	{name: "beside its own messages", send: "HELLO 3\r\n" + listen + "SUBSCRIBE a\r\nSET k v\r\nPUBLISH a m\r\nSET k w\r\n",
		want: hello3 + push("psubscribe", "__keyevent@0__:*", ":1") + push("subscribe", "a", ":2") + "+OK\r\n" + event(push, "set", "k") +
			":1\r\n" + push("message", "a", "m") + "+OK\r\n" + event(push, "set", "k")},
	{name: "while replies are off", send: "HELLO 3\r\n" + listen + "CLIENT REPLY OFF\r\nSET k v\r\nSET k w\r\nCLIENT REPLY ON\r\n",
		want: hello3 + push("psubscribe", "__keyevent@0__:*", ":1") + event(push, "set", "k") + event(push, "set", "k") + "+OK\r\n"},
	{name: "no event, nothing behind", send: "HELLO 3\r\n" + listen + "XDEL k 1-1\r\nXADD k NOMKSTREAM * f v\r\nSET k v XX\r\nPING\r\n",
		want: hello3 + push("psubscribe", "__keyevent@0__:*", ":1") + ":0\r\n_\r\n_\r\n+PONG\r\n"},
}

func TestNotifyRows(t *testing.T) {
	t.Parallel()
	node.OnEachListener(t, []string{"--redis-version", "7.4.0", "--notify-keyspace-events", "EAm"}, func(t *testing.T, p *node.Server) { playEnded(t, p, notifyRows) })
}

// Many clients write concurrently and receive each other's events. All receive the same events in the same order, including their own.
func TestSubscribersGetEventsInTheSameOrder(t *testing.T) {
	t.Parallel()
	const clients, each = 8, 300
	node.OnEachListener(t, []string{"--notify-keyspace-events", "Et"}, func(t *testing.T, p *node.Server) {
		heard := make([][]string, clients)
		done := make(chan error, clients)
		ready := make([]node.RawConn, clients)
		for i := range clients {
			c := node.DialRaw(t, p.Addr)
			c.Send("HELLO 3\r\n" + listen + "PING\r\n")
			c.SkipPast("+PONG\r\n")
			ready[i] = c
		}
		for i, c := range ready {
			var pipeline strings.Builder
			for n := range each {
				pipeline.WriteString(node.Encode("XADD", fmt.Sprintf("s%d-%03d", i, n), "*", "f", "v"))
			}
			go func() {
				c.Write([]byte(pipeline.String()))
				var err error
				heard[i], err = readEvents(c, clients*each)
				done <- err
			}()
		}
		for range clients {
			if err := <-done; err != nil {
				t.Fatal(err)
			}
		}
		for i := range heard {
			if !slices.Equal(heard[i], heard[0]) {
				t.Errorf("client %d got the events in another order than client 0", i)
			}
		}
	})
}

// readEvents reads n events and returns their keys.
func readEvents(c io.Reader, n int) (keys []string, err error) {
	const key = len("s0-000")
	var rest string
	buf := make([]byte, 1<<16)
	for len(keys) < n {
		m, err := c.Read(buf)
		if err != nil {
			return nil, fmt.Errorf("%d of %d events: %w", len(keys), n, err)
		}
		rest += string(buf[:m])
		const before = "__keyevent@0__:xadd\r\n$6\r\n"
		for {
			i := strings.Index(rest, before)
			if i < 0 || len(rest) < i+len(before)+key {
				break
			}
			keys = append(keys, rest[i+len(before):i+len(before)+key])
			rest = rest[i+len(before)+key:]
		}
	}
	return keys, nil
}

// A client that does not read its events is disconnected, and does not block writers.
func TestSlowListenerIsCutOff(t *testing.T) {
	suite.Heavy(t, suite.Gate, "fills buffers of many megabytes; package resp tests the limits")
	t.Parallel()
	node.OnEachListener(t, []string{"--client-output-buffer-limit", "pubsub 1mb 0 0", "--notify-keyspace-events", "KEA"}, func(t *testing.T, p *node.Server) {
		slow, c := dialSmall(t, p.Addr), p.Client()
		slow.Send(listen)
		slow.Expect(reply("psubscribe", "__keyevent@0__:*", ":1"), false, false)
		long := strings.Repeat("k", 64<<10)
		waittest.Until(t, "it is cut off", func() bool {
			node.MustDo(t, c, "SET", long, "v")
			return c.InfoMap(t.Context(), "stats").Val()["Stats"]["client_output_buffer_limit_disconnections"] == "1"
		})
		node.MustDo(t, c, "SET", long, "v")
	})
}
