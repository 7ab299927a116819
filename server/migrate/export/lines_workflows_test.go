package export_test

import (
	"os"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/testing/must"
)

func (n *node) maintain() {
	for args := n.machine.Maintenance(now); args != nil; args = n.machine.Maintenance(now) {
		n.index++
		n.machine.Begin(n.index, now)
		must.OK(n, n.machine.ApplyInternal(commands.Request{Args: args}, 0))
	}
}

// withWorkflows returns a node with a dependency in each state.
func withWorkflows(t *testing.T) *node {
	n := newNode(t)
	n.run("XGROUP CREATE jobs g 0 MKSTREAM; XSETID jobs 4000000000000-0; XQ.SET jobs GROUP g ACKWAIT 60000 HISTORY 60000")
	for name := range strings.FieldsSeq("done dropped parked running deleted") {
		n.run("XQ.SCHEDULE jobs " + name + " AFTER g 0 * f v")
	}
	n.run(`XQ.SCHEDULE jobs later AT 4102444800000 * f v; XQ.SCHEDULE jobs cancelled AT 4102444800000 * f v;
		XQ.SCHEDULE jobs sum AFTER g 3 done dropped running * f v; XQ.SCHEDULE jobs blocked AFTER g 3 done parked deleted * f v;
		XQ.SCHEDULE jobs clean AFTER g 4 sum blocked later cancelled ALWAYS * f v`)
	n.maintain()
	n.run(`XREADGROUP GROUP g c COUNT 4 STREAMS jobs >; XQ.ACK jobs g 4000000000000-1 42; XQ.ACK jobs g 4000000000000-2 - DROPPED;
		XQ.NACK jobs g c FATAL IDS 1 4000000000000-3; XDEL jobs 4000000000000-5; XQ.CANCEL jobs cancelled`)
	n.maintain()
	n.run("XQ.SCHEDULE jobs ready AFTER g 0 * f v; XQ.ALTER jobs GROUP g HISTORY 0")
	return n
}

func TestLinesKeepWorkflows(t *testing.T) {
	file, _ := withWorkflows(t).lines()
	golden, err := os.ReadFile("testdata/workflows.jsonl")
	if err != nil || file != string(golden) {
		t.Errorf("the export differs from the golden file (%v):\n%s", err, file)
	}
	to := newNode(t)
	must.OK(t, to.load(file))
	if got, _ := to.lines(); got != file {
		t.Errorf("imported\n%s", got)
	}
	to.maintain()
	if got := to.run("XQ.JOBS jobs g"); !strings.Contains(got, "scheduled :4 $7 waiting :1") {
		t.Errorf("only the job that was ready may be released: %s", got)
	}
	to.run("XQ.ACK jobs g 4000000000000-4 7")
	to.maintain()
	if got := to.run("XREVRANGE jobs + - COUNT 1"); !strings.HasSuffix(got, "after:done $2 42 $15 dropped:dropped $0  $13 after:running $1 7 ") {
		t.Errorf("released %s", got)
	}
}

func TestLinesWithABrokenWorkflowAreRejected(t *testing.T) {
	file, _ := withWorkflows(t).lines()
	for _, row := range [][3]string{
		{`"name": "running", "id"`, `"name": "other", "id"`, `waits for "running", which no earlier line`},
		{`"every": 0`, `"every": 1000`, `waits for "later"`},
		{`"state": "parked"`, `"state": "fine"`, "invalid ID, state or result"},
		{`"after": []`, `"after": "sum"`, `expected "after" as an array`},
		{`"after": [], `, ``, `requires "after"`},
		{`"always": true`, `"always": 1`, `"always" must be true or false`},
		{`"name": "ready"`, `"name": "sum"`, "occurs twice"},
	} {
		if err := newNode(t).load(strings.Replace(file, row[0], row[1], 1)); err == nil || !strings.Contains(err.Error(), row[2]) {
			t.Errorf("with %s: %v", row[1], err)
		}
	}
}

func TestLinesKeepTheDeadLetterOfAStep(t *testing.T) {
	from, to := newNode(t), newNode(t)
	from.run(`XGROUP CREATE jobs g 0 MKSTREAM; XSETID jobs 4000000000000-0; XADD {jobs}.dead 5000000000000-0 f v;
		XQ.SET jobs GROUP g ACKWAIT 60000 HISTORY 60000 DEADLETTER 1 {jobs}.dead;
		XQ.SCHEDULE jobs w/a/0 AFTER g 0 * type a; XQ.SCHEDULE jobs w/b/0 AFTER g 1 w/a/0 * type b`)
	from.maintain()
	from.run("XREADGROUP GROUP g c STREAMS jobs >; XQ.NACK jobs g c FATAL IDS 1 4000000000000-1")

	file, _ := from.lines()
	must.OK(t, to.load(file))
	if got := to.run("XQ.WORKFLOW STEPS jobs w FAILED"); !strings.Contains(got, "dead-id $15 5000000000000-1") {
		t.Errorf("the failed steps are %s", got)
	}
}
