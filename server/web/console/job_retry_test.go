//go:build !nohttp

package console_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/nodetest"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

// failedJobs starts a node whose queue has the jobs 1-1 to n-1. All have failed once in the given way,
// FAIL or FATAL, and the newest has failed first.
func failedJobs(t *testing.T, n int, how string) (*servertest.Client, *servertest.Reader) {
	t.Parallel()
	p := nodetest.Start(t, vfs.NewMem(), servertest.OnHTTP("auto"))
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
