package redisimport

import (
	"bytes"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/integration/node"
	"github.com/millrace-io/millrace/internal/redisconn"
	"github.com/millrace-io/millrace/internal/testing/must"
)

func TestMain(m *testing.M) { os.Exit(node.Tests{M: m}.Run()) }

// newDeadlineFixture returns a loader for a new node, a function that replays Redis commands on the node, and one that runs a command
// with an integer reply.
func newDeadlineFixture(t *testing.T) (l *Loader, play func(...string), ask func(string) int64) {
	conn, err := Dial(node.Standalone(t))
	must.OK(t, err)
	l = NewLoader(conn, true)
	l.postponed = &postponed{owns: ownsAll}
	t.Cleanup(func() {
		l.Close()
		_ = conn.Close()
	})
	p := &player{node: l, rejected: func(_ command, err error) error { return err }}
	var commands sequencer
	play = func(lines ...string) {
		for _, line := range lines {
			must.OK(t, commands.next(bytes.Fields([]byte(line)), func(c command) error { return p.play(c, c.keys()) }))
		}
	}
	return l, play, func(line string) int64 {
		reply := l.do(toAny(strings.Fields(line))...)
		if fields := listOf(reply.Val()); fields != nil {
			reply = redisconn.Value(fields[0])
		}
		n, err := reply.Int64()
		must.OK(t, err)
		return n
	}
}

// Late deadlines are restored before the switch and all others during it, whatever happens to the keys in between.
func TestEachDeadlineIsRestoredInTheEnd(t *testing.T) {
	for name, between := range map[string][]string{
		"stays":    {"SET other v EX 7200"},
		"renamed":  {"RENAME short other"},
		"copied":   {"COPY short other"},
		"queued":   {"EXEC"},
		"moved":    {"SELECT 1", "SET other v EX 7200", "MOVE other 0", "SELECT 0"},
		"exchange": {"SELECT 1", "SET other v EX 7200", "SWAPDB 0 1", "SWAPDB 0 1", "COPY other other DB 0", "SELECT 0"},
	} {
		t.Run(name, func(t *testing.T) {
			l, play, ask := newDeadlineFixture(t)
			play("SET long v EX 7200", "SET short v EX 119", "HSETEX hash EX 7200 FIELDS 1 long v", "HSETEX hash EX 119 FIELDS 1 short v")
			if name == "queued" {
				play("MULTI", "SET other v EX 7200")
			}
			must.OK(t, l.restoreLateDeadlines())
			for _, read := range []string{"TTL %", "HTTL hash FIELDS 1 %"} {
				long, short := ask(strings.Replace(read, "%", "long", 1)), ask(strings.Replace(read, "%", "short", 1))
				if long > 7200 || short <= 7200 {
					t.Errorf("%s: before the switch they live for %d and %d s", read, long, short)
				}
			}
			play(between...)
			must.OK(t, errors.Join(l.restoreAllDeadlines(), l.use(0)))
			other, short, field := ask("TTL other"), ask("TTL short"), ask("HTTL hash FIELDS 1 short")
			if other <= 0 || other > 7200 || short > 119 || field <= 0 || field > 119 {
				t.Errorf("after the switch they live for %d, %d and %d s", other, short, field)
			}
		})
	}
}

// A key whose deadline was restored may expire while a command that extends the deadline is in flight.
func TestSwitchThatComesTooLateFails(t *testing.T) {
	l, play, _ := newDeadlineFixture(t)
	play("SET long v EX 600")
	must.OK(t, l.restoreLateDeadlines())
	l.postponed.until -= time.Hour.Milliseconds() // as if that time had passed
	if err := l.restoreAllDeadlines(); !errors.Is(err, errTooSlow) {
		t.Errorf("got %v", err)
	}
}
