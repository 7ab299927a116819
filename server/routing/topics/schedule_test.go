package topics_test

import (
	"fmt"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/nodetest"
	"github.com/millrace-io/millrace/server/servertest"
)

func TestTopicKeepsOneRecurringScheduleOfAName(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *nodetest.Node, c *servertest.Client) {
		c.Expect(t, `
			XQ.SCHEDULE t a AT 9000000000000 EVERY 5000 * k 3 => ^1$
			XQ.SCHEDULE t a NX AT 9000000000001 EVERY 5000 * k 2 => ^0$
			XQ.SCHEDULED t - + => ^..a 9000000000000 5000 .k 3...$
			XQ.SCHEDULE t a IN 0 EVERY 5000 KEEPDUE * k 2 => ^0$
			XQ.SCHEDULED t - + => ^..a 9000000000000 5000 .k 2...$
			XQ.SCHEDULE t a AT 9000000000002 EVERY 6000 KEEPDUE * other 1 => ^0$
			XQ.SCHEDULED t - + => ^..a 9000000000002 6000 .other 1...$
			XQ.SCHEDULE t a CRON @daily FROM 8640000000000 * k 0 => ^0$
			XQ.SCHEDULE t a CRON @daily * k 3 => ^0$
			XQ.SCHEDULED t - + => ^..a 8640000000000 0 .k 3...$
			XQ.SCHEDULE t a EVERY 5 IN 0 * k 2 => ^ERR
			XQ.CANCEL t a => ^1$
			XQ.SCHEDULE t a NX CRON @yearly * k 1 => ^1$
			MULTI
			XQ.SCHEDULE t a CRON @yearly * k 2
			EXEC => ^.1.$
			XQ.SCHEDULE t a IN 9000000 * k 0
			ACL SETUSER ann on >secret ~t +xq.schedule
			ACL SETUSER bob on >secret ~t +@all
			AUTH ann secret
			XQ.SCHEDULE t a AT 9000000000003 EVERY 5000 * k 1 => ^0$
			AUTH bob secret
			XQ.SCHEDULED t - + => ^..a 9000000000003 5000 .k 1...$
			XLEN t => ^0$
			DEL t
			XQ.SCHEDULE t a CRON @yearly * k 1 => ^1$`)
	})
}

func TestTopicKeepsOneScheduleOfConcurrentSenders(t *testing.T) {
	onTopic(t, func(t *testing.T, p *nodetest.Node, c *servertest.Client) {
		senders := []*servertest.Client{nodetest.Dial(t, p), nodetest.Dial(t, p), nodetest.Dial(t, p), nodetest.Dial(t, p)}
		for round := range 10 {
			for k, s := range senders {
				must.OK(t, s.SendLines(fmt.Sprintf("XQ.SCHEDULE t a%d IN 9000000 EVERY 5000 * k %d", round/2, k)))
			}
			for _, s := range senders {
				s.ExpectNext(t, "^[01]$")
			}
			if all := c.Must(t, "XQ.SCHEDULED t - +").([]any); len(all) != round/2+1 {
				t.Fatal(round, all)
			}
		}
	})
}

func TestSuccessorsMayChangeTheirKeyValue(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *nodetest.Node, c *servertest.Client) {
		c.Must(t, "XQ.SET t GROUP g ACKWAIT 9000000 HISTORY 9000000")
		newest := func() any { return c.Must(t, "XREVRANGE t + - COUNT 1").([]any)[0].([]any)[0] }
		for _, name := range []string{"plain DEDUP", "typed DEDUP ONCE"} {
			c.Expect(t, "XQ.SCHEDULE t "+name+" IN 0 * k 0 => ^1$")
			for n := 1; n <= 8; n++ {
				add := fmt.Sprintf("XQ.SCHEDULE t %s EXCEPT %s IN 0 * k %d", name, newest(), n%4)
				c.Expect(t, add+" => ^1$")
				c.Expect(t, add+" => ^0$") // a retry of the handler
			}
			last := newest()
			for k := range 4 { // other jobs do not free the name
				other := c.Must(t, fmt.Sprintf("XADD t * k %d", k))
				c.Expect(t, fmt.Sprintf("XQ.SCHEDULE t %s EXCEPT %s IN 0 * k 0 => ^0$", name, other))
				c.Must(t, fmt.Sprintf("XQ.SCHEDULE t other-%d DEDUP EXCEPT %s IN 9000000 * k %d", k, last, k))
			}
			c.Expect(t, "XQ.SCHEDULE t "+name+" IN 0 * k 0 => ^0$")
		}
	})
}
