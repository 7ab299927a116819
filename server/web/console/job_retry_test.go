package console_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/nodetest"
	"github.com/millrace-io/millrace/server/servertest"
)

// failedJobs starts a node whose queue has the jobs 1-1 to n-1. All have failed once in the given way,
// FAIL or FATAL, and the newest has failed first.
func failedJobs(t *testing.T, n int, how string) (*servertest.Client, *servertest.Reader) {
	t.Parallel()
	p := startNode(t)
	c := nodetest.Dial(t, p)
	c.Expect(t, `XGROUP CREATE s g 0 MKSTREAM
		XQ.SET s GROUP g ACKWAIT 900000 HISTORY 900000 BACKOFF 900000 900000 DEADLETTER 5 {s}.dead`)
	servertest.AddEntries(t, c, "s", 1, n)
	const batch = 100
	for range (n + batch - 1) / batch {
		c.Must(t, fmt.Sprint("XREADGROUP GROUP g ann COUNT ", batch, " STREAMS s >"))
	}
	for last := n; last > 0; last -= batch {
		var ids []string
		for id := last; id > max(last-batch, 0); id-- {
			ids = append(ids, fmt.Sprint(id, "-1"))
		}
		c.Must(t, fmt.Sprint("XQ.NACK s g ann ", how, " IDS ", len(ids), " ", strings.Join(ids, " ")))
	}
	return c, p.Reader(t, "")
}

func TestRetryAllHasNoLimit(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "retries 12,000 jobs")
	for state, how := range map[string]string{"retrying": "FAIL", "dead": "FATAL"} {
		t.Run(state, func(t *testing.T) {
			c, r := failedJobs(t, 12_000, how)
			r.Shows(queuePath+"&state="+state, "Retry all")
			r.Submits("/job/retry?key=s&group=g", "all="+state, "Retried 12,000 jobs.")
			c.Expect(t, "XQ.INFO s g => held 0\nXLEN {s}.dead => ^0$")
		})
	}
}

func TestRetryAllRedrivesInTheOrderOfTheJobs(t *testing.T) {
	c, r := failedJobs(t, 3, "FATAL")
	c.Must(t, "XTRIM s MAXLEN 0") // so each job is appended
	r.Submits("/job/retry?key=s&group=g", "all=dead", "Retried 3 jobs.")
	var got []string
	for _, entry := range c.Must(t, "XRANGE s - +").([]any) {
		got = append(got, fmt.Sprint(entry.([]any)[1].([]any)[1]))
	}
	want := []string{servertest.ValueOf(1), servertest.ValueOf(2), servertest.ValueOf(3)}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("the stream has %q, want %q", got, want)
	}
}

func TestFilterLimitsWhatIsListedRetriedAndCancelled(t *testing.T) {
	c, r := failedJobs(t, 1, "FAIL")
	c.Expect(t, `XADD s 2-1 type mail
		XADD s 3-1 type sms
		XADD s 4-1 type mail
		XREADGROUP GROUP g ann STREAMS s >
		XQ.NACK s g ann FAIL IDS 3 2-1 3-1 4-1 ERROR boom`)
	page := r.Open(queuePath+"&state=retrying&filter=type%3Dmail", nil)
	r.Says(page, "4-1", true)
	r.Says(page, "3-1", false)
	r.Shows(queuePath+"&filter=mail", "Invalid filter")
	r.Shows("/job?key=s&group=g&id=2-1", "Failed attempts", "ann")
	r.Submits("/job/retry?key=s&group=g", "all=retrying&filter=type%3Dsms", "Retried 1 job.")
	const cancel = "all=retrying&filter=type%3Dmail"
	r.Submits("/job/cancel?key=s&group=g", cancel, "Cancel 2 retrying jobs of s with type=mail?")
	r.Submits("/job/cancel?key=s&group=g", cancel+"&yes=1&last=4-1&count=1", "Cancel 2 retrying jobs")
	r.Submits("/job/cancel?key=s&group=g", cancel+"&yes=1&last=2-1&count=1", "Cancelled 1 job.")
	c.Expect(t, "XQ.JOB s g 2-1 => cancelled\nXQ.JOB s g 4-1 => retrying\nXACK s g 1-1 3-1")
	r.Submits("/group/remove?key=s&group=g", "", "would then run up to 2 finished jobs again")
}
