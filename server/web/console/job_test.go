package console_test

import (
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/nodetest"
	"github.com/millrace-io/millrace/server/servertest"
)

// jobConsole starts a node with the queue g of the stream s. Of its jobs, 1-0 is dead, 2-0 done,
// 3-0 retrying and 4-0 running.
func jobConsole(t *testing.T, options string) (*nodetest.Node, *servertest.Client, *servertest.Reader) {
	t.Parallel()
	p := startNode(t)
	c := nodetest.Dial(t, p)
	c.Expect(t, `XGROUP CREATE s g 0 MKSTREAM
		XQ.SET s GROUP g ACKWAIT 600000 DEADLETTER 5 {s}.dead`+options+`
		XADD s 1 f v
		XADD s 2 f v
		XADD s 3 f v
		XADD s 4 f v
		XREADGROUP GROUP g ann STREAMS s >
		XQ.NACK s g ann FATAL IDS 1 1-0 ERROR <hr>fatal
		XQ.ACK s g 2-0 <hr>result
		XQ.NACK s g ann FAIL IDS 1 3-0 ERROR <hr>failed`+"\xff"+`
		XQ.TOUCH s g ann IDS 1 4-0 PROGRESS <hr>half
		ACL SETUSER guest on >x ~s +@all -xdel`)
	return p, c, p.Reader(t, "")
}

const jobPath = "/job?key=s&group=g&id="

func TestPagesAndMetricsShowTheTypesOfJobs(t *testing.T) {
	_, c, r := jobConsole(t, " HISTORY 600000")
	c.Expect(t, `XQ.ABORT s 3-0
		XADD s 5 type <hr>mail
		XADD s 6 type report
		XREADGROUP GROUP g ann TYPES 1 report STREAMS s >
		XACKDEL s g IDS 1 6-0`)

	r.Shows("/group?key=s&group=g", "Job types", "<hr>mail")
	r.Says(r.Source("/group?key=s&group=g", nil), "<hr>", false)
	r.Shows("/group?key=s&group=g&state=done&filter=type%3Dreport", "id=6-0")
	r.Shows(jobPath+"6-0", ">report<", "Started")
	r.Shows("/metrics", `millrace_group_runnable_by_type{db="db0",stream="s",group="g",type="<hr>mail"} 1`)
	r.Shows("/v1/streams/s/groups/g", `{"type": "report", "runnable": 0}`)
	r.Shows("/v1/streams/s/groups/g/jobs/6-0", `"report"`, `"started_ms"`)
}

func TestConsoleShowsAndCancelsJobs(t *testing.T) {
	p, _, r := jobConsole(t, " HISTORY 600000")
	for path, texts := range map[string][]string{
		jobPath + "1-0":          {">Dead-lettered<", "<hr>fatal", "Show dead letter"},
		jobPath + "2-0":          {">Done<", "<hr>result"},
		jobPath + "3-0":          {">Retrying<", `<hr>failed\xff`, "Next attempt"},
		jobPath + "4-0":          {">Running<", "<hr>half", "Cancel job"},
		jobPath + "5-0":          {">Unknown<"},
		jobPath + "x":            {">Unknown<"},
		"/entry?key=s&id=1-0":    {">Dead-lettered<", "<hr>fatal"},
		"/entry?key=s&id=2-0":    {">Done<"},
		"/entry?key=none&id=2-0": {"Not found"},
		"/group?key=s&group=g":   {`<hr>failed\xff`, "/job?db=0&group=g&key=s&id=3-0"},
	} {
		r.Shows(path, texts...)
		r.Says(r.Source(path, nil), "<hr>", false)
	}
	r.Says(r.Open(jobPath+"2-0", nil), "Cancel job", false)
	r.Says(p.Reader(t, "guest:x").Open(jobPath+"4-0", nil), "Cancel job", false)

	const cancel = "/job/cancel?key=s&group=g"
	r.Submits(cancel, "id=2-0&yes=1", "Failed: job 2-0 has already finished")
	r.Submits(cancel, "id=4-0", "for all groups")
	r.Submits(cancel, "id=4-0&yes=1", "Cancelled job 4-0.")
	r.Shows(jobPath+"4-0", ">Cancelled<")
	r.Shows("/entry?key=s&id=4-0", ">Cancelled<")
	r.Shows("/group?key=s&group=g&pending=1", ">cancelled<")
}

const queuePath = "/group?key=s&group=g"

func TestQueuePageOpensWithItsJobs(t *testing.T) {
	p, c, r := jobConsole(t, " HISTORY 600000")
	c.Expect(t, "XQ.SCHEDULE s <hr>later IN 900000 * f <hr>later\nXADD s 5 f <hr>waits\nXDEL s 1")
	for state, texts := range map[string][]string{
		"":          {`aria-current="true">Retrying`, `<hr>failed\xff`, "Retry all", ">Scheduled <span class=\"\">1<", ">Parked <span class=\"soft\">0<"},
		"scheduled": {"<bdi><hr>later</bdi></a>", "</i> <bdi><hr>later"},
		"waiting":   {"<hr>waits"},
		"running":   {"<hr>half", ">ann<"},
		"done":      {"<hr>result"},
		"dead":      {"<hr>fatal", "<bdi>v</bdi>", "Retry all"},
		"cancelled": {"No cancelled jobs."},
	} {
		r.Shows(queuePath+"&state="+state, texts...)
		r.Says(r.Source(queuePath+"&state="+state, nil), "<hr>", false)
	}
	page := r.Open(queuePath, nil)
	if jobs, last := strings.Index(page, "3-0"), strings.LastIndex(page, "<button"); jobs > strings.Index(page, ">Pause<") || !strings.HasPrefix(page[last:], `<button class="danger">Delete group`) {
		t.Errorf("the page does not begin with the jobs and end with Delete group:\n%s", page)
	}
	r.Says(p.Reader(t, "guest:x").Open(queuePath, nil), "Cancel <span", false)

	r.Shows(jobPath+"%3Chr%3Elater", ">Scheduled<", "<bdi><hr>later</bdi></dd>", "Cancel job")
	r.Submits("/job/cancel?key=s&group=g", "id=%253Chr%253Elater&id=5-0&id=2-0&yes=1", "job 2-0 has already finished, or does not exist. Before that: Cancelled 2 jobs.")
}

func TestQueuePageHasPages(t *testing.T) {
	_, c, r := jobConsole(t, "")
	servertest.AddEntries(t, c, "s", 10, 39)
	next := submatches(r.Open(queuePath+"&state=waiting", nil), `href="([^"]*)">Next page`)
	if len(next) != 1 {
		t.Fatalf("links to the next page: %q", next)
	}
	page := r.Open(next[0], nil)
	r.Says(page, ">35-1<", true)
	r.Says(page, ">34-1<", false)
	r.Shows(queuePath+"&state=dead", "keeps no history", "{s}.dead")
}

func TestQueuePageShowsNoZeroForWhatIsNotRecorded(t *testing.T) {
	_, c, r := jobConsole(t, "")
	for _, tab := range []string{"Done", "Dead", "Cancelled"} {
		r.Shows(queuePath, ">"+tab+` <span class="soft" title="Not recorded`)
	}
	r.Shows(queuePath, "Dead-lettered", "{s}.dead")
	c.Must(t, "XQ.ALTER s GROUP g HISTORY 600000")
	r.Shows(queuePath+"&state=dead", `>Dead <span class="soft">0<`, "No dead jobs are recorded.", "{s}.dead")
}

func TestConsoleRetriesJobs(t *testing.T) {
	const retry = "/job/retry?key=s&group=g"
	for _, history := range []string{"", " HISTORY 600000"} {
		t.Run(history, func(t *testing.T) {
			_, c, r := jobConsole(t, " BACKOFF 900000 900000"+history)
			c.Expect(t, "XQ.ALTER s GROUP g UNSET DEADLETTER\nXQ.NACK s g ann FATAL IDS 1 4-0 ERROR boom")
			r.Shows(queuePath, ">Parked jobs<", "1 parked", `aria-current="true">Parked`)
			r.Shows(jobPath+"4-0", "Retry job")
			r.Submits(retry, "all=parked", "Retried 1 job.")
			c.Must(t, "XQ.ALTER s GROUP g DEADLETTER 5 {s}.dead")
			r.Shows(jobPath+"1-0", "Retry job")
			r.Submits(retry, "", "select at least one job")
			r.Submits(retry, "id=1-0&id=2-0&id=3-0", "1 job is no longer parked or retrying, or had no dead letter to redrive. Before that: Retried 2 jobs.")
			c.Expect(t, "XREADGROUP GROUP g bob STREAMS s > => 4-0.*3-0.*1-0")
		})
	}
}

func TestConsoleShowsMessagesInListsAndTracesOnPages(t *testing.T) {
	_, c, r := jobConsole(t, " HISTORY 600000")
	for _, job := range [][2]string{{"5-0", "mail.js"}, {"6-0", "sms.js"}} {
		id, file := job[0], job[1]
		c.Expect(t, "XADD s "+id+" f v\nXREADGROUP GROUP g ann STREAMS s >")
		must.OK(t, c.Send([]string{"XQ.NACK", "s", "g", "ann", "FATAL", "IDS", "1", id, "ERROR", "no route\n    at send (<hr>" + file + ")\nCaused by: Error: reset"}))
		c.ExpectNext(t, "2")
	}
	const trace = "<pre class=\"trace\">no route\n    at send (<hr>mail.js)\nCaused by: Error: reset</pre>"
	letter := submatches(r.Open(jobPath+"5-0", nil), `href="([^"]*)">Show dead letter`)[0]
	r.Shows(jobPath+"5-0", trace)
	r.Shows(letter, trace)
	r.Says(r.Source(letter, nil), "<hr>", false)
	r.Shows("/letters", "<bdi>no route</bdi></b>", "Redrive 2<")
	for _, list := range []string{"/letters", "/stream?key={s}.dead", queuePath + "&state=dead", "/entry?key=s&id=5-0"} {
		r.Says(r.Open(list, nil), `\x0a`, false)
	}
}

func TestConsoleNeverCallsADeadLetterDone(t *testing.T) {
	p, c, r := jobConsole(t, "")
	const entry = "/entry?key=s&id=1-0"
	r.Shows(entry, ">Dead-lettered<", "<hr>fatal")
	r.Shows(jobPath+"1-0", ">Dead-lettered<", "keeps no history")
	r.Shows(jobPath+"2-0", ">Unknown<")

	guest := p.Reader(t, "guest:x") // may not read the dead letters
	guest.Shows(entry, ">Unknown<")
	c.Must(t, "ACL SETUSER guest -xq.job")
	guest.Shows(entry, "Not pending", "or dead-lettered")
	guest.Shows("/group?key=s&group=g&pending=1", "/entry?db=0&key=s&id=3-0")

	c.Must(t, "DEL {s}.dead")
	r.Shows(entry, ">Unknown<")
	c.Must(t, "XQ.SET s GROUP g")
	r.Shows(entry, "Not pending")
	r.Shows(jobPath+"1-0", "not a work queue")
}

func TestConsoleSetsKeepsAndEndsTheHistory(t *testing.T) {
	_, c, r := jobConsole(t, "")
	const form, apply = "/stream?key=s&group=g", "/group/policy?key=s&group=g"
	for _, step := range []struct{ fields, options, asks string }{
		{"wait=9&history=600&historysize=2", " ACKWAIT 9000 HISTORY 600000 HISTORYBYTES 2000000", "Applied"},
		{"wait=8&history=600&historysize=2", " ACKWAIT 8000 HISTORY 600000 HISTORYBYTES 2000000", "Applied"},
		{"wait=8&history=60&historysize=2", " ACKWAIT 8000 HISTORY 60000 HISTORYBYTES 2000000", "beyond the new limit"},
		{"wait=8&history=60&historysize=", " ACKWAIT 8000 HISTORY 60000 HISTORYBYTES 67108864", "Applied"},
		{"wait=&history=60", "", "all finished jobs"},
		{"wait=8&history=60", " ACKWAIT 8000 HISTORY 60000", "Applied"},
		{"wait=8&history=", " ACKWAIT 8000 HISTORY 0", "all finished jobs"},
	} {
		command := "XQ.SET s GROUP g" + step.options
		r.Shows(form+"&"+step.fields, "<code>"+command+"</code>")
		r.Submits(apply, step.fields, step.asks)
		if step.asks != "Applied" {
			r.Submits(apply, "yes=1&"+step.fields, "Applied")
		}
		if step.options != "" {
			r.Shows(form, "These are the current settings.</p></td>")
		}
	}
	r.Shows(form+"&wait=8&history=0", "These are the current settings.</p></td>")
	c.Expect(t, `XQ.INFO s g => \[ACKWAIT 8000\]`)
}
