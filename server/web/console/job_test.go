//go:build !nohttp

package console_test

import (
	"testing"

	"github.com/millrace-io/millrace/server/nodetest"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

// jobConsole starts a node with the queue g of the stream s. Of its jobs, 1-0 is dead, 2-0 done,
// 3-0 retrying and 4-0 running.
func jobConsole(t *testing.T, options string) (*nodetest.Node, *servertest.Client, *servertest.Reader) {
	t.Parallel()
	p := nodetest.Start(t, vfs.NewMem(), servertest.OnHTTP("auto"))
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

func TestConsoleShowsAndCancelsJobs(t *testing.T) {
	p, _, r := jobConsole(t, " HISTORY 600000")
	for path, texts := range map[string][]string{
		jobPath + "1-0":          {">Dead-lettered<", "<hr>fatal", "Show dead letter"},
		jobPath + "2-0":          {">Done<", "<hr>result"},
		jobPath + "3-0":          {">Retrying<", `<hr>failed\xff`, "Next attempt"},
		jobPath + "4-0":          {">Running<", "<hr>half", "Cancel job"},
		jobPath + "5-0":          {">Unknown<"},
		jobPath + "x":            {"Invalid entry ID"},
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
	r.Submits(cancel, "id=4-0", "for all consumer groups")
	r.Submits(cancel, "id=4-0&yes=1", "Cancelled job 4-0.")
	r.Shows(jobPath+"4-0", ">Cancelled<")
	r.Shows("/entry?key=s&id=4-0", ">Cancelled<")
	r.Shows("/group?key=s&group=g", ">cancelled<")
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
	guest.Shows("/group?key=s&group=g", "/entry?db=0&key=s&id=3-0")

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
		r.Submits(apply, "command="+command, step.asks)
		r.Submits(apply, "yes=1&command="+command, "Applied")
		if step.options != "" {
			r.Shows(form, "These are the current settings.</p></td>")
		}
	}
	r.Shows(form+"&wait=8&history=0", "These are the current settings.</p></td>")
	c.Expect(t, `XQ.INFO s g => \[ACKWAIT 8000\]`)
}
