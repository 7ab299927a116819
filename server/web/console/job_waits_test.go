package console_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/waittest"
)

func TestConsoleShowsAndRunsABlockedJob(t *testing.T) {
	p, c, r := jobConsole(t, " HISTORY 600000")
	names := ""
	for i := range 101 {
		c.Must(t, fmt.Sprintf("XQ.SCHEDULE s d%d IN 900000 * f v", i))
		names += fmt.Sprint(" d", i)
	}
	c.Expect(t, `XQ.SCHEDULE s <hr>mail AFTER g 0 * type mail
		XQ.SCHEDULE s ship AFTER g 102`+names+` <hr>mail * type parcel`)
	r.Shows(jobPath+"ship", ">Scheduled<", "102 of 102 remaining", "parcel", "id=d0", "And 2 more.")
	r.Submits("/job/retry?key=s&group=g", "id=ship&anyway=1&yes=1", "job ship is not blocked")

	waittest.Until(t, "mail is added", func() bool { return c.Must(t, "XLEN s") == int64(5) })
	c.Expect(t, "XTRIM s MAXLEN 0\nXQ.JOB s g NAME ship BLOCK 60000 => blocked-by <hr>mail")
	r.Shows(jobPath+"ship", ">Blocked<", "Blocked by", "<hr>mail", "Run anyway", "Cancel job")
	r.Says(r.Source(jobPath+"ship", nil), "<hr>", false)
	waittest.Until(t, "the cached overview has the warning", func() bool {
		return strings.Contains(fmt.Sprint(c.Must(t, "MILLRACE OVERVIEW")), "jobs-blocked")
	})
	r.Shows(queuePath+"&state=scheduled&filter=type%3Dparcel", "blocked by <hr>mail", "1 job that is blocked")
	r.Shows("/", "blocked by a failed dependency", "state=scheduled")
	r.Shows(queuePath, ">1 blocked<")
	r.Shows("/stream?key=s", "includes any jobs that wait for other jobs")
	c.Must(t, "ACL SETUSER guest -xq.retry")
	r.Says(p.Reader(t, "guest:x").Open(jobPath+"ship", nil), "Run anyway", false)

	r.Submits("/job/cancel?key=s&group=g", "id=<hr>mail", "This also cancels 1 dependent job (ship).")
	r.Submits("/job/retry?key=s&group=g", "all=scheduled", "Retried 0 jobs.")
	r.Submits("/job/retry?key=s&group=g", "id=ship", "Failed")
	r.Submits("/job/retry?key=s&group=g", "id=ship&anyway=1", "without its failed dependencies?")
	r.Submits("/job/retry?key=s&group=g", "id=ship&anyway=1&yes=1", "Released job ship.")
}
