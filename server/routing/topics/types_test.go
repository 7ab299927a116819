package topics_test

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/nodetest"
	"github.com/millrace-io/millrace/server/servertest"
)

// onTypedQueues runs a test on the topic t and on the stream s. Their groups g are ordered by k, and sort by type.
func onTypedQueues(t *testing.T, test func(t *testing.T, p *nodetest.Node, c *servertest.Client, key string)) {
	onTopic(t, func(t *testing.T, p *nodetest.Node, c *servertest.Client) {
		c.Must(t, "XGROUP CREATE s g 0 MKSTREAM")
		for _, key := range []string{"t", "s"} {
			c.Must(t, "XQ.SET "+key+" GROUP g ACKWAIT 9000000 ORDERBY k")
			c.Must(t, "XREADGROUP GROUP g first TYPES 1 none STREAMS "+key+" >")
			test(t, p, c, key)
		}
	})
}

// startReader begins a blocking read of one type. The returned function waits for the ID of its job.
func startReader(t *testing.T, p *nodetest.Node, key, jobType string) (await func() any) {
	c := nodetest.Dial(t, p)
	c.Must(t, fmt.Sprintf("XGROUP CREATECONSUMER %s g %s", key, jobType))
	must.OK(t, c.SendLines(fmt.Sprintf("XREADGROUP GROUP g %s COUNT 1 BLOCK 0 TYPES 1 %[1]s STREAMS %s >", jobType, key)))
	return func() any { return entriesRead(c.Replies(t, 1)[0])[0].([]any)[0] }
}

func TestNoReaderStaysBlockedBesideItsJob(t *testing.T) {
	onTypedQueues(t, func(t *testing.T, p *nodetest.Node, c *servertest.Client, key string) {
		for k, unblock := range []string{"XACK %s g %s", "XDEL %s %s", "XQ.ABORT %s %s", "XREADGROUP GROUP g w NOACK TYPES 1 before STREAMS %[1]s >"} {
			other := startReader(t, p, key, "other")
			p.AwaitBlocked(t, 1)
			own := startReader(t, p, key, "own")
			p.AwaitBlocked(t, 2)

			before := c.Must(t, fmt.Sprintf("XADD %s * type before k %d", key, k))
			id := c.Must(t, fmt.Sprintf("XADD %s * type own k %d", key, k))
			if k == 0 {
				c.Must(t, "XREADGROUP GROUP g w TYPES 1 before STREAMS "+key+" >")
			}
			c.Must(t, fmt.Sprintf(unblock, key, before))
			if got := own(); got != id {
				t.Errorf("%s: after %s: got %v, want %v", key, unblock, got, id)
			}

			id = c.Must(t, "XADD "+key+" * type other")
			if got := other(); got != id {
				t.Errorf("%s: the other reader got %v, want %v", key, got, id)
			}
		}
	})
}

var replOffset = regexp.MustCompile(`master_repl_offset:(\d+)`)

func logEntries(t *testing.T, c *servertest.Client) int {
	return must.Get(strconv.Atoi(replOffset.FindStringSubmatch(c.Must(t, "INFO replication").(string))[1]))(t)
}

func TestJobsOfOtherTypesCauseNoLogEntriesOfAReader(t *testing.T) {
	const jobs, partitions = 200, 4
	onTypedQueues(t, func(t *testing.T, p *nodetest.Node, c *servertest.Client, key string) {
		own := startReader(t, p, key, "own")
		p.AwaitBlocked(t, 1)
		c.Must(t, "XREADGROUP GROUP g polling TYPES 1 own STREAMS "+key+" >")

		began, before := time.Now(), logEntries(t, c)
		for i := range jobs {
			c.Must(t, fmt.Sprintf("XADD %s * type other k %d", key, i))
			c.Must(t, "XREADGROUP GROUP g polling TYPES 1 own STREAMS "+key+" >")
		}
		logged := logEntries(t, c) - before
		maintenance := partitions * (4 + int(time.Since(began)/(250*time.Millisecond)))
		if logged > jobs+maintenance {
			t.Errorf("%s: %d jobs have caused %d log entries", key, jobs, logged)
		}

		if id := c.Must(t, "XADD "+key+" * type own"); own() != id {
			t.Errorf("%s: the reader did not get %v", key, id)
		}
	})
}

func TestTopicServesAllShardsToEachType(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *nodetest.Node, c *servertest.Client) {
		c.Must(t, "XQ.SET t GROUP g ACKWAIT 9000000")
		for i := range 80 {
			c.Must(t, fmt.Sprintf("XADD t * k %d type %d", i%4, i/4%2))
		}

		served := []servedTenants{{}, {}}
		for i := range 24 {
			read := c.Must(t, fmt.Sprintf("XREADGROUP GROUP g w%d COUNT 1 TYPES 1 %[1]d STREAMS t >", i%2))
			served[i%2][entriesRead(read)[0].([]any)[1].([]any)[1]]++
		}
		if len(served[0]) != 4 || len(served[1]) != 4 {
			t.Errorf("the readers have read from the shards %v", served)
		}
	})
}

func TestTopicCountsRunnableJobsByTypeWithoutAReader(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *nodetest.Node, c *servertest.Client) {
		c.Must(t, "XQ.SET t GROUP g ACKWAIT 9000000")
		c.Must(t, "XREADGROUP GROUP g w TYPES 1 mail STREAMS t >")
		for k := range 4 {
			c.Must(t, fmt.Sprint("XADD t * type mail k ", k))
		}
		c.Must(t, "XADD t * type report k 0")

		waittest.Until(t, "the jobs are counted", func() bool {
			return strings.Contains(fmt.Sprint(c.Must(t, "XQ.INFO t g")), "runnable-by-type [mail 4 report 1]")
		})
	})
}

func TestTopicKeepsTheRecurringScheduleOfAnotherType(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *nodetest.Node, c *servertest.Client) {
		c.Expect(t, `
			XQ.SCHEDULE t a SAMETYPE CRON @daily * type charge k 3 => ^1$
			XQ.SCHEDULE t a SAMETYPE CRON @daily * type mail k 2 => ^ERR the name 'a' belongs to a job of type 'charge'
			XQ.SCHEDULE t a SAMETYPE CRON @daily * type charge k 2 => ^0$
			XQ.SCHEDULED t - + => ^..a \d+ 0 .type charge k 2...$`)
	})
}
