package servertest

import (
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/internal/testing/waittest"
)

// Client is a plain connection, without pool or retries.
type Client struct{ *resptest.Conn }

// NewClient returns a client that uses conn.
func NewClient(conn net.Conn) *Client { return &Client{resptest.NewConn(conn)} }

// Dial connects to an address until the test ends.
func Dial(t testing.TB, addr string) *Client {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	must.OK(t, err)
	t.Cleanup(func() { conn.Close() })
	return NewClient(conn)
}

// SendLines writes commands in one piece; words are separated by blanks.
func (cl *Client) SendLines(commands ...string) error {
	var all [][]string
	for _, command := range commands {
		all = append(all, strings.Fields(command))
	}
	return cl.Send(all...)
}

// SendWords sends one command whose words may hold anything.
func (cl *Client) SendWords(words ...string) error { return cl.Send(words) }

// Next reads a reply of RESP2: string, int64, []any, nil or resptest.Error.
func (cl *Client) Next() (any, error) {
	if err := cl.SetReadDeadline(time.Now().Add(waittest.Patience)); err != nil {
		return nil, err
	}
	return cl.Receive()
}

// Do runs one command. It returns an error reply as a value.
func (cl *Client) Do(t testing.TB, command string) any {
	t.Helper()
	if err := cl.SendLines(command); err != nil {
		t.Fatalf("%s: %v", command, err)
	}
	v, err := cl.Next()
	if err != nil {
		t.Fatalf("%s: %v", command, err)
	}
	return v
}

// Must runs a command that has to succeed at the first attempt.
func (cl *Client) Must(t testing.TB, command string) any {
	t.Helper()
	v := cl.Do(t, command)
	if err, bad := v.(resptest.Error); bad {
		t.Fatalf("%s: %v", command, err)
	}
	return v
}

// DoWords is like Do for a command whose arguments may contain spaces.
func (cl *Client) DoWords(t *testing.T, words ...string) any {
	t.Helper()
	must.OK(t, cl.SendWords(words...))
	reply, err := cl.Next()
	must.OK(t, err)
	return reply
}

// Replies reads n replies.
func (cl *Client) Replies(t testing.TB, n int) (replies []any) {
	t.Helper()
	for range n {
		reply, err := cl.Next()
		must.OK(t, err)
		replies = append(replies, reply)
	}
	return replies
}

// Exchange sends lines in one write, and returns their replies.
func (cl *Client) Exchange(t testing.TB, lines ...string) []any {
	t.Helper()
	must.OK(t, cl.SendLines(lines...))
	return cl.Replies(t, len(lines))
}

// ExchangeSorted is like Exchange, but sorts the replies of KEYS, whose elements have no order.
func (cl *Client) ExchangeSorted(t testing.TB, lines ...string) []any {
	t.Helper()
	replies := cl.Exchange(t, lines...)
	for i, reply := range replies {
		if list, ok := reply.([]any); ok && strings.HasPrefix(lines[i], "KEYS") {
			slices.SortFunc(list, func(a, b any) int { return strings.Compare(a.(string), b.(string)) })
		}
	}
	return replies
}

// Expect pipelines the lines "command => pattern", and matches each reply with its regular expression. A line without a pattern must
// succeed.
func (cl *Client) Expect(t *testing.T, script string) {
	t.Helper()
	var commands, patterns []string
	for line := range strings.Lines(strings.TrimSpace(script)) {
		command, pattern, _ := strings.Cut(strings.TrimSpace(line), " => ")
		commands, patterns = append(commands, command), append(patterns, pattern)
	}
	for i, reply := range cl.Exchange(t, commands...) {
		if _, failed := reply.(resptest.Error); failed && patterns[i] == "" || !regexp.MustCompile(patterns[i]).MatchString(fmt.Sprint(reply)) {
			t.Errorf("%s: %v, want %s", commands[i], reply, patterns[i])
		}
	}
}

// ExpectNext matches the next reply with a regular expression.
func (cl *Client) ExpectNext(t *testing.T, pattern string) {
	t.Helper()
	if reply, err := cl.Next(); err != nil || !regexp.MustCompile(pattern).MatchString(fmt.Sprint(reply)) {
		t.Errorf("received %v, %v, want %s", reply, err, pattern)
	}
}

// ExpectLines runs lines of the form "command; command => start of the last reply". With three partitions, the keys b, c and a are in
// partitions 0, 1 and 2.
func (cl *Client) ExpectLines(t *testing.T, lines string) {
	t.Helper()
	for line := range strings.Lines(strings.TrimSpace(lines)) {
		sent, want, _ := strings.Cut(strings.TrimSpace(line), " => ")
		replies := cl.ExchangeSorted(t, LinesOf(sent)...)
		if got := fmt.Sprint(replies[len(replies)-1]); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %v, want %s", sent, replies, want)
		}
	}
}

// WantReplies sends the commands of a pipeline in one write, and compares their replies.
func (cl *Client) WantReplies(t *testing.T, pipeline, want string) {
	t.Helper()
	if got := fmt.Sprint(cl.Exchange(t, LinesOf(pipeline)...)); got != want {
		t.Errorf("%s: got %s, want %s", pipeline, got, want)
	}
}

// LinesOf splits commands that are separated by semicolons.
func LinesOf(unit string) []string { return strings.Split(unit, "; ") }
