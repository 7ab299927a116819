package console_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/stepname"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/nodetest"
	"github.com/millrace-io/millrace/server/servertest"
)

const (
	workflowQuery = "?key=s&id=%3Chr%3Edoc"
	workflowPath  = "/workflow" + workflowQuery
)

// workflowConsole is like jobConsole, with the blocked workflow <hr>doc. Its step upload is done, and has
// added the step <hr>page, which is dead, and index, which waits for that.
func workflowConsole(t *testing.T) (*nodetest.Node, *servertest.Client, *servertest.Reader) {
	p, c, r := jobConsole(t, " HISTORY 600000")
	const receive = "XREADGROUP GROUP g ann COUNT 1 BLOCK 60000 STREAMS s >"
	added := "<hr>doc/~" + stepname.Hash("<hr>doc/upload/0")
	c.Expect(t, `XQ.ABORT s 3-0
		XSETID s 9999999999999-0
		XQ.SCHEDULE s <hr>doc/upload/0 AFTER g 0 * type upload
		`+receive+`
		XQ.SCHEDULE s `+added+`/<hr>page/0 AFTER g 0 * type <hr>page
		XQ.SCHEDULE s `+added+`/index/0 AFTER g 1 `+added+`/<hr>page/0 * type index
		XACK s g 9999999999999-1
		`+receive+`
		XQ.NACK s g ann FATAL IDS 1 9999999999999-2 ERROR <hr>torn
		XQ.WORKFLOW INFO s <hr>doc BLOCK 60000 => state blocked`)
	return p, c, r
}

func TestConsoleLinksAndDrawsAWorkflow(t *testing.T) {
	_, _, r := workflowConsole(t)
	const link = "/workflow?db=0&key=s&id=%3Chr%3Edoc"
	for path, texts := range map[string][]string{
		queuePath:                    {"/workflows?db=0&key=s"},
		queuePath + "&state=done":    {"<hr>doc/upload/0"},
		"/workflows?key=s":           {link, "1 dead", "1 blocked"},
		"/workflows?key=s&blocked=1": {link},
		"/workflows?key=other":       {"No unfinished workflows"},
		"/find?text=%3Chr%3Edoc":     {link},
		jobPath + "9999999999999-1":  {link, "<hr>doc/upload/0"},
		jobPath + "%3Chr%3Edoc":      {link, "but a workflow does"},
		"/workflow?key=s&id=none":    {"Not found", "has no workflow none"},
		workflowPath: {
			">Blocked<", "1 of 3", `class="box is-dead"`, `class="added"`, "Follows <bdi>upload", `<g class="failed"><rect`,
			"<hr>torn", "added by", "/job?db=0&group=g&key=s&id=%3Chr%3Edoc%2Fupload%2F0",
		},
	} {
		r.Shows(path, texts...)
		r.Says(r.Source(path, nil), "<hr>", false)
	}

	page := r.Open(workflowPath, nil)
	for _, absent := range []string{"partial", "has dropped", "Forget workflow", "ZgotmplZ"} {
		r.Says(page, absent, false)
	}
}

func TestWorkflowPageReportsDroppedRecords(t *testing.T) {
	_, c, r := workflowConsole(t)
	c.Must(t, "XQ.ALTER s GROUP g UNSET HISTORY")
	r.Shows(workflowPath, "has dropped the attempts and errors of 2 finished steps", "1 dead")
}

func TestConsoleRetriesCancelsAndForgetsAWorkflow(t *testing.T) {
	_, c, r := workflowConsole(t)
	r.Shows(workflowPath, "Retry failed steps", "Cancel workflow")
	r.Submits("/workflow/forget"+workflowQuery, "yes=1", "has not ended")
	r.Submits("/workflow/cancel"+workflowQuery, "", "This prevents the redrive of 1 dead step.")
	r.Submits("/workflow/retry"+workflowQuery, "", "Retried 1 step of workflow <hr>doc of s.")
	r.Submits("/workflow/retry"+workflowQuery, "", "Failed: no step is parked")

	r.Submits("/workflow/cancel"+workflowQuery, "yes=1", "Cancelled workflow <hr>doc of s.")
	c.Expect(t, "XQ.WORKFLOW INFO s <hr>doc BLOCK 60000 => state cancelled")
	r.Shows(workflowPath, "it has ended", "Forget workflow")
	r.Shows("/workflows?key=s", "No unfinished workflows")

	r.Submits("/workflow/forget"+workflowQuery, "", "deletes the names and states of 3 steps")
	r.Submits("/workflow/forget"+workflowQuery, "yes=1", "Forgot workflow")
	r.Shows(workflowPath, "Not found")
}

func TestWorkflowPagesCauseNoDenials(t *testing.T) {
	p, c, _ := workflowConsole(t)
	guest := p.Reader(t, "guest:x")
	for _, row := range []struct{ rules, path, shown, hidden string }{
		{"-xdel", workflowPath, "no permission for XDEL and XQ.REDRIVE", "<button class="},
		{"-xq.job", workflowPath, "<hr>torn", "/job?"},
		{"-xq.workflow|steps", workflowPath, "1 dead", "Timeline"},
		{"+xq.job -xq.workflow|info", "/workflows?key=s", "<hr>doc", "/workflow?"},
		{"~{s}.dead", jobPath + "9999999999999-1", "of the workflow", "/workflow?"},
		{"-xq.workflow", jobPath + "%3Chr%3Edoc", "Unknown", "/workflow?"},
		{"-xq.workflow", "/find?text=%3Chr%3Edoc", "No results", "/workflow?"},
		{"-xq.workflow", queuePath, "Work queue", "/workflows?"},
	} {
		c.Must(t, "ACL SETUSER guest "+row.rules)
		_, main, _ := strings.Cut(guest.Open(row.path, nil), "<main")
		guest.Says(main, row.shown, true)
		guest.Says(main, row.hidden, false)
		c.Expect(t, `ACL LOG => ^\[\]$`)
	}
}

// addWaiting adds n steps of the type part, which wait for a schedule. format has a verb for their number.
func addWaiting(t *testing.T, c *servertest.Client, format string, n int) {
	var script strings.Builder
	script.WriteString("XQ.SCHEDULE s gate NX IN 3600000 * f v\n")
	for i := range n {
		fmt.Fprintf(&script, "XQ.SCHEDULE s "+format+" AFTER g 1 gate * type part\n", i)
		if i%1000 == 999 || i == n-1 {
			c.Expect(t, script.String())
			script.Reset()
		}
	}
}

func TestConsolePagesStepsAndWorkflows(t *testing.T) {
	_, c, r := workflowConsole(t)
	addWaiting(t, c, "<hr>doc/part/%d", 60)
	r.Shows(workflowPath, "60 steps", "60 scheduled", "1 to 50 of 63", "<hr>torn", "skip=50", "box=%3Chr%3Edoc%2Fpart%2F0")
	r.Shows(workflowPath+"&skip=50&box=%3Chr%3Edoc%2Fpart%2F0", "51 to 60 of 60 in the box", ">part/59<", "Previous page")
	r.Shows(workflowPath+"&skip=999&box=none", "1 to 50 of 63")

	addWaiting(t, c, "w%02d/part/0", 60)
	_, next, _ := strings.Cut(r.Open("/workflows?key=s", nil), `href="/workflows?cursor=`)
	next, _, _ = strings.Cut(next, `"`)
	r.Shows("/workflows?cursor="+next, ">w59<", "First page")
	r.Says(r.Open("/workflows?key=s&blocked=1", nil), ">w00<", false)
}

func TestPartialViewOfAWorkflowHasItsFailedSteps(t *testing.T) {
	suite.Heavy(t, suite.Gate, "adds 20,000 steps")
	_, c, r := workflowConsole(t)
	addWaiting(t, c, "<hr>doc/part/%d", 20_000)
	r.Shows(workflowPath, "This view is partial", "20,001 of 20,003 steps", "<hr>torn")
}
