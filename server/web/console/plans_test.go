package console_test

import (
	"fmt"
	"html"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/nodetest"
	"github.com/millrace-io/millrace/server/servertest"
)

// backlog starts a console with ten waiting jobs in the work queue s / g. Later jobs have higher priorities.
func backlog(t *testing.T, settings string) (*servertest.Client, *servertest.Reader) {
	t.Parallel()
	p := startNode(t)
	c := nodetest.Dial(t, p)
	c.Expect(t, "XGROUP CREATE s g 0 MKSTREAM\nXQ.SET s GROUP g ACKWAIT 900000"+settings)
	for i := range 10 {
		c.Must(t, fmt.Sprintf("XADD s 160000000000%d type mail p %d", i, i))
	}
	return c, p.Reader(t, "")
}

var hiddenInput = regexp.MustCompile(`<input type="hidden" name="([a-z]+)" value="([^"]*)">`)

// asks checks the question about an action, and returns the form that confirms it.
func asks(t *testing.T, r *servertest.Reader, path, form string, texts ...string) string {
	t.Helper()
	values, _ := url.ParseQuery(form)
	page, confirmed := r.Source(path, values), url.Values{"yes": {"yes"}}
	for _, text := range append(texts, `name="yes"`) {
		r.Says(html.UnescapeString(page), text, true)
	}
	for _, input := range hiddenInput.FindAllStringSubmatch(page, -1) {
		if input[1] != "to" {
			confirmed.Add(input[1], html.UnescapeString(input[2]))
		}
	}
	return confirmed.Encode()
}

func TestConsoleRejectsAPositionInTheFuture(t *testing.T) {
	c, r := backlog(t, "")
	const at = "2099-01-01T00:00"
	r.Shows(queuePath+"&at="+at, "is in the future")
	r.Submits("/group/move?key=s&group=g", "yes=1&at="+at, "is in the future")
	r.Submits("/group/make?key=s", "yes=1&name=new&from=time&at="+at, "is in the future")
	r.Submits("/stream/trim?key=s", "yes=1&since="+at, "is in the future")
	c.Expect(t, `XINFO GROUPS s => ^\[\[name g .* lag 10[^\[]*$`)
}

func TestConsoleAsksBeforeASettingLosesJobs(t *testing.T) {
	c, r := backlog(t, " DEADLETTER 5 {s}.dead")
	c.Expect(t, "XQ.SET s MAXLEN 0 ACKED\nXADD rows * k 1\nXQ.SET rows COMPACTBY k")
	const policy, edit = "/group/policy?key=s&group=g", "was=wait%3D1&wait=1&"
	asks(t, r, policy, edit+"filter=type%3Dmial", "can skip up to 10 entries", "lets retention delete them", "FILTER type mial")
	asks(t, r, policy, edit+"expire=1", "dead-letters up to 10 unfinished jobs")
	asks(t, r, "/stream/keep?key=rows", "was=&entries=100", "keys that rarely change lose their values")
	c.Expect(t, "XLEN s => ^10$")
}

func TestConsoleSeeksAsConfirmed(t *testing.T) {
	c, r := backlog(t, " PRIORITYBY p")
	for i := 9; i > 0; i-- {
		c.Expect(t, fmt.Sprintf("XREADGROUP GROUP g ann COUNT 1 STREAMS s >\nXACK s g 160000000000%d-0 => 1", i))
	}
	r.Shows(queuePath+"&at=2020-01-01T00:00", "9 entries would be redelivered")
	asks(t, r, "/group/move?key=s&group=g", "at=2020-01-01T00:00", "Redeliver 9 entries")
	skip := asks(t, r, "/group/skip?key=s&group=g", "", "Skip 1 undelivered entry", "XGROUP SETID s g 1600000000009-0")
	trim := asks(t, r, "/stream/trim?key=s", "keep=8", "Trim the oldest 2 entries")
	for range 50 {
		c.Must(t, "XADD s * type mail")
	}
	r.Submits("/group/skip?key=s&group=g", skip, "Skipped 1 entry.")
	r.Submits("/stream/trim?key=s", trim, "Trimmed 2 entries.")
	c.Expect(t, "XINFO GROUPS s => lag 50")
}

func TestConsoleNamesBothEffectsOfASeek(t *testing.T) {
	c, r := backlog(t, " PRIORITYBY p")
	c.Expect(t, "XADD s 1700000000000 p 99\nXREADGROUP GROUP g ann COUNT 1 STREAMS s >\nXACK s g 1700000000000-0 => 1")
	asks(t, r, "/group/move?key=s&group=g", "at=2022-01-01T00:00", "10 entries and redeliver up to 1 entry</button>")
}

func TestConsoleOffersToCancelAFailingJob(t *testing.T) {
	c, r := backlog(t, "")
	const id, pending = "1600000000000-0", "/group/pending?key=s&group=g"
	c.Expect(t, "XREADGROUP GROUP g ann COUNT 2 STREAMS s >\nXCLAIM s g ann 0 "+id+" RETRYCOUNT 9")
	waittest.Until(t, "the overview has the warning", func() bool { return strings.Contains(r.Open("/", nil), "or cancel the job") })
	r.Shows("/", "/job/cancel")
	r.Says(r.Open("/", nil), "Acknowledge for", false)
	r.Shows(queuePath+"&pending=1", `value="cancel"`)
	asks(t, r, pending, "do=acknowledge&id="+id, "counts as the success")
	all := asks(t, r, pending, "do=cancel&all=2", "Cancel 2 jobs")
	c.Must(t, "XREADGROUP GROUP g ann COUNT 1 STREAMS s >")
	r.Submits(pending, all, "Cancelled 2 jobs.")
}

func TestConsoleShowsBlockedJobsAndHeldRetention(t *testing.T) {
	t.Parallel()
	p := startNode(t)
	c, r := nodetest.Dial(t, p), p.Reader(t, "")
	c.Expect(t, `XGROUP CREATE s g 0 MKSTREAM
		XQ.SET s GROUP g ACKWAIT 900000 HISTORY 900000
		XQ.SET s MAXLEN 1
		XQ.SCHEDULE s a AFTER g 0 * f v
		XQ.SCHEDULE s b AFTER g 1 a * f v
		XADD s * f v`)
	waittest.Until(t, "a is added", func() bool { return c.Must(t, "XLEN s") == int64(2) })
	everywhere := func(status string) {
		for _, path := range []string{"/groups", "/stream?key=s", queuePath} {
			waittest.Until(t, path+" shows "+status, func() bool { return strings.Contains(r.Open(path, nil), ">"+status+"<") })
		}
		waittest.Until(t, "/streams shows "+status, func() bool { return strings.Contains(r.Open("/streams", nil), ">"+status+": <") })
	}
	everywhere("Holds retention")
	r.Submits("/stream/trim?key=s", asks(t, r, "/stream/trim?key=s", "keep=0", "loses up to 2 unfinished jobs", "blocks the jobs that wait"), "Trimmed 2 entries.")
	everywhere("Blocked jobs")
}
