package main

import (
	"fmt"
	"io"
	"strings"
	"testing"
)

// The ID of the first step that order releases, and that of the first dead letter.
const payID, letterID = "99999999999999-1", "88888888888888-1"

// order adds the workflow o, in which ship waits for pay, and delivers pay.
const order = `XADD {q}.dead 88888888888888-0 k v; XDEL {q}.dead 88888888888888-0;
	XADD q 99999999999999-0 k v; XREADGROUP GROUP g c STREAMS q >;
	XQ.SCHEDULE q o/pay/0 AFTER g 0 * type pay; XQ.SCHEDULE q o/ship/0 AFTER g 1 o/pay/0 * type ship;` + receive

const (
	receive = "XREADGROUP GROUP g c COUNT 1 BLOCK 60000 STREAMS q >"
	failPay = "XQ.NACK q g c FATAL IDS 1 " + payID + " ERROR declined\x1b"
)

func TestWorkflowIsShownAndRetried(t *testing.T) {
	playJobRows(t, []jobRow{
		{"", 0, "workflow list q", "No unfinished workflows."},
		{"", 1, "workflow list typo", "no such stream"},
		{order, 0, "workflow list q", "o g running"},
		{"", 0, "workflow list q --blocked", "No blocked workflows."},
		{"", 6, "workflow wait q o --timeout 50ms", "still running"},
		{"", 0, "workflow retry q o", "Retried 0 steps: the workflow is running."},
		{failPay, 3, "workflow wait q o", "blocked: see millrace workflow show q o"},
		{"", 0, "workflow list q --blocked", "1 dead, 1 blocked"},
		{"", 0, "workflow show q o", "steps 2: 1 dead, 1 blocked TYPE STEPS STATES pay 1 1 dead ship 1 1 blocked"},
		{"", 0, "workflow show q o", `declined\x1b o/ship/0 blocked`},
		{"", 0, "workflow show q o --json", `"blocked_by": "o/pay/0", "after": [ "o/pay/0" ]`},
		{"ACL SETUSER ann on nopass ~q +@stream", 1, "workflow retry q o --user ann", `dead-letter stream "{q}.dead"`},
		{"", 0, "workflow retry q o", "Retried 1 step."},
		{receive + "; XACK q g " + payID + ";" + receive + "; XACK q g 99999999999999-2", 0, "workflow wait q o", "state done"},
		{"", 1, "workflow cancel q o --yes", "has already ended: it is done"},
		{"", 1, "workflow show q other", "no workflow 'other'"},
		{"", 5, "workflow wait q other", "no workflow 'other'"},
	})
}

func TestWorkflowIsCanceledAndForgotten(t *testing.T) {
	playJobRows(t, []jobRow{
		{order + ";" + failPay + "; XDEL {q}.dead " + letterID, 1, "workflow retry q o", "or cancel the workflow"},
		{"", 1, "workflow forget q o --yes", "has not ended"},
		{"", 64, "workflow cancel q o", "cancels up to 2 unfinished steps"},
		{"", 0, "workflow cancel q o --yes", "Canceled workflow o."},
		{"", 4, "workflow wait q o", "the workflow is cancelled"},
		{"", 0, "workflow cancel q o", "was already canceled"},
		{"", 64, "workflow forget q o", "deletes the names and states of 2 steps"},
		{"", 0, "workflow forget q o --yes", "Forgot workflow o."},
		{"", 5, "workflow wait q o", "no workflow"},
	})
}

func TestBlockedWorkflowsAreCanceledByAUserWithOneKey(t *testing.T) {
	const running = "XQ.SCHEDULE q p/pay/0 AFTER g 0 * type pay"
	playJobRows(t, []jobRow{
		{order + ";" + failPay + ";" + running, 3, "workflow wait q o", "blocked"},
		{"", 64, "workflow cancel q", "either the ID of a workflow or --blocked"},
		{"", 64, "workflow cancel q --blocked", "cancels 1 blocked workflow"},
		{"ACL SETUSER ann on nopass ~q +xq.workflow", 1, "workflow cancel q --blocked --yes --user ann", "xdel"},
		{"ACL SETUSER ann +xdel", 0, "workflow cancel q --blocked --yes --user ann", "Canceled 1 workflow."},
		{"", 4, "workflow wait q o", "the workflow is cancelled"},
		{"", 0, "workflow show q p", "state running"},
		{"", 64, "workflow forget q o", "lets a redrive run 1 dead step"},
	})
}

func TestWaitForAnIncompleteWorkflow(t *testing.T) {
	playJobRows(t, []jobRow{{order + "; XQ.CANCEL q o/ship/0; XACK q g " + payID, 4, "workflow wait q o", "is incomplete"}})
}

func TestCompletionOffersUnfinishedWorkflows(t *testing.T) {
	n := newImportNode(t)
	n.send("XQ.SCHEDULE q order-7/pay/0 AFTER g 0 * type pay; XQ.SCHEDULE q doc-1/scan/0 AFTER g 0 * type scan")

	var out strings.Builder
	run([]string{"__complete", "workflow", "show", "--addr", n.config.Addr, "q", "or"}, commandSet{}, &out, io.Discard)
	if !strings.HasPrefix(out.String(), "order-7\n:") {
		t.Errorf("got %q, want order-7", &out)
	}
}

func TestLongListsOfStepsAndWorkflowsAreCut(t *testing.T) {
	add := "XQ.SCHEDULE q gate IN 3600000 * k v; XQ.SCHEDULE q other/part/0 AFTER g 1 gate * type part"
	var steps strings.Builder
	for i := range 25 {
		fmt.Fprintf(&steps, "; XQ.SCHEDULE q big/part/%d AFTER g 1 gate * type part", i)
	}

	playJobRows(t, []jobRow{
		{add + steps.String(), 0, "workflow show q big", "part 25 25 scheduled"},
		{"", 0, "workflow show q big", "gate - And 5 more steps: pass --all"},
		{"", 0, "workflow show q big --limit 3 --json", `"truncated": true`},
		{"", 0, "workflow show q big --all", "big/part/24"},
		{"", 64, "workflow show q big --all --limit 3", "cannot be combined"},
		{"", 0, "workflow list q --limit 1", "There are more"},
		{"", 0, "workflow list q --limit 2 --json", `"truncated": false`},
	})
}

func TestJobCommandsPointToTheWorkflow(t *testing.T) {
	playJobRows(t, []jobRow{
		{order, 0, "job show q " + payID, "name o/pay/0 workflow o type pay"},
		{"", 0, "job show q o/ship/0 --json", `"name": "o/ship/0", "workflow": "o"`},
		{"", 0, "job list q running --json", `"name": "o/pay/0"`},
		{"", 0, "job show q o", "o is a workflow: use millrace workflow show q o"},
		{"", 5, "job wait q o", "use millrace workflow wait q o"},
		{"", 1, "job retry q o", "use millrace workflow retry q o"},
		{"", 1, "job cancel q o", "use millrace workflow cancel q o"},
		{"", 1, "dlq redrive q o", "use millrace workflow retry q o"},
		{"XQ.SCHEDULE new o/pay/0 AFTER g 0 * type pay", 1, "job show new o", "use millrace workflow show new o"},
	})
}

func TestDeadStepIsNamedInAnyWay(t *testing.T) {
	for _, ref := range []string{"o/pay/0", payID, letterID} {
		t.Run(ref, func(t *testing.T) {
			playJobRows(t, []jobRow{
				{order + ";" + failPay, 0, "job show q " + ref, "state dead"},
				{"", 3, "job wait q " + ref, "the job is dead"},
				{"", 0, "job retry q o/pay/0 " + ref, "Retried 1 job."},
				{receive + "; XDEL {q}.dead " + letterID, 1, "dlq redrive q o/pay/0", "has no dead letter: it is running"},
			})
			playJobRows(t, []jobRow{{order + ";" + failPay, 0, "dlq redrive q " + ref, "Redrove 1 dead letter."}})
			playJobRows(t, []jobRow{
				{order + ";" + failPay, 0, "job cancel q --json " + ref, `This also cancels 1 dependent job (o/ship/0)."`},
				{"", 1, "job retry q o/pay/0", "still dead"},
			})
		})
	}
}

func TestDeadLetterNamesItsJobWithoutAHistory(t *testing.T) {
	const dead = "XQ.ALTER q GROUP g UNSET HISTORY; XADD {q}.dead 88888888888888-0 k v; XQ.NACK q g c FATAL IDS 2 1-1 2-1 ERROR boom"
	playJobRows(t, []jobRow{
		{dead, 0, "job show q " + letterID, "is the dead letter of job 1-1. id 1-1"},
		{"", 1, "job retry q 1-1", "pass the ID that millrace dlq list shows"},
		{"", 1, "dlq redrive q 1-1", "use the ID that millrace dlq list shows"},
		{"", 0, "job retry q " + letterID, "Retried 1 job."},
		// A job's own ID has precedence, also after the job has finished.
		{"XADD q 88888888888888-2 k v; XREADGROUP GROUP g c NOACK STREAMS q >", 0, "job show q 88888888888888-2", "state unknown"},
	})
}
