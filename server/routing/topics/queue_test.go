package topics_test

import (
	"strings"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/nodetest"
	"github.com/millrace-io/millrace/server/servertest"
)

func TestTopicRedrivesBesideAFullShard(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *nodetest.Node, c *servertest.Client) {
		ids := c.Must(t, "XADD t * k 3").(string) + " " + c.Must(t, "XADD t * k 0").(string)
		c.Expect(t, `
			XQ.SET t GROUP g ACKWAIT 9000000 DEADLETTER 1 dead
			XADD dead * k 3 of another-group
			XREADGROUP GROUP g c STREAMS t >
			XQ.NACK t g c FAIL IDS 2 `+ids+` => 2 2
			XDEL t `+ids+`
			XQ.SET t GROUP g
			XQ.SET t MAXLEN 1 PERSHARD
			XADD t * k 3 is live`)
		reply := c.Must(t, "XQ.REDRIVE dead t g - +").([]any)
		if reply[1] != int64(1) {
			t.Fatalf("got %v, want one moved", reply)
		}
		next := reply[0].(string)
		c.Expect(t, `
			XRANGE dead `+next+` `+next+` => k 3 dead-stream
			XQ.REDRIVE dead t g `+next+` + => ^FULL
			XREADGROUP GROUP g c NOACK STREAMS t > => is live
			XQ.REDRIVE dead t g `+next+` + => 0-0 1`)
	})
}

func TestTopicKeepsTheOrderAfterAReconnect(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *nodetest.Node, c *servertest.Client) {
		c.Expect(t, `
			XQ.SET t GROUP g ACKWAIT 9000000 EXCLUSIVE
			XREADGROUP GROUP g c STREAMS t > => nil
			XREADGROUP GROUP g c STREAMS t 0
			XADD t * k 1 n first
			XADD t * k 1 n second
			XREADGROUP GROUP g c COUNT 1 STREAMS t > => first
			XREADGROUP GROUP g c COUNT 1 STREAMS t > => nil
			XQ.INFO t => blocked-by inflight .* backlog 2
			XADD t * k 0
			XQ.INFO t => blocked-by +owner`)
	})
}

func TestTopicWakesWorkersAfterASeek(t *testing.T) {
	onTopic(t, func(t *testing.T, p *nodetest.Node, c *servertest.Client) {
		c.Expect(t, "XADD t * k 1\nXGROUP SETID t g $\nXQ.SET t GROUP g ACKWAIT 9000000")
		worker := nodetest.Dial(t, p)
		must.OK(t, worker.SendLines("XREADGROUP GROUP g c BLOCK 0 STREAMS t >"))
		p.AwaitBlocked(t, 1)
		c.Must(t, "XGROUP SETID t g 0")
		worker.ExpectNext(t, "k 1")
	})
}

func TestAlterValidatesSettingsOfAMissingGroupOfATopic(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *nodetest.Node, c *servertest.Client) {
		c.Expect(t, `
			XQ.ALTER t GROUP missing ACKWAIT 1000 BATCH 2 => BATCH needs ORDERBY
			XQ.ALTER t GROUP missing ACKWAIT 1000 DEADLETTER 1 dead => ^NOGROUP
			EXISTS dead => ^0$`)
	})
}

func TestQueueSettingsRespectMaxMemory(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *nodetest.Node, c *servertest.Client) {
		name := strings.Repeat("x", 1000)
		c.Expect(t, "XGROUP CREATE s g 0 MKSTREAM\nXQ.TOPIC dead SHARDS 4 KEY k")
		for _, key := range []string{"s", "t"} {
			c.Must(t, "XQ.SET "+key+" GROUP g FILTER "+name+" "+name)
		}
		c.Must(t, "CONFIG SET maxmemory 1mb")
		waittest.Until(t, "memory is full", func() bool { return c.Do(t, "SET k v") != "OK" })
		for _, key := range []string{"s", "t"} {
			c.Expect(t, strings.NewReplacer("@", name, "KEY", key).Replace(`
				XQ.SET KEY GROUP g FILTER @ @
				XQ.ALTER KEY GROUP g FILTER @ @ FILTER k @ => ^OOM
				XQ.SET KEY GROUP g ACKWAIT 1000 ORDERBY k
				XQ.SET KEY MAXAGE 1000
				XREADGROUP GROUP g new STREAMS KEY >`))
		}
		c.Expect(t, strings.ReplaceAll(`
			XQ.SET t GROUP g ACKWAIT 1000 DEADLETTER 1 dead
			XQ.SET s GROUP g ACKWAIT 1000 ORDERBY @@ => ^OOM
			XQ.ALTER s GROUP g DEADLETTER 1 {s}@@ => ^OOM
			XQ.SET missing MAXLEN 1 => ^OOM
			XREADGROUP GROUP g @@ STREAMS s > => ^OOM
			XCLAIM s g @@ 0 1 => ^OOM
			XAUTOCLAIM s g @@ 0 0 => ^OOM
			EVAL return(redis.call(unpack(ARGV))) 1 s XQ.ALTER s GROUP g ORDERBY @@ => OOM
			EVAL return(redis.call(unpack(ARGV))) 1 s XQ.ALTER s GROUP g FILTER @ @ => OOM
			EVAL return(redis.call(unpack(ARGV))) 1 s XQ.ALTER s GROUP g ORDERBY other
			MULTI
			XQ.ALTER s GROUP g ORDERBY @@ => ^OOM
			EXEC => EXECABORT`, "@", name))
	})
}

func TestParkedJobsMoveToANewDeadLetterTopicWithoutAWarning(t *testing.T) {
	onTopic(t, func(t *testing.T, p *nodetest.Node, c *servertest.Client) {
		c.Must(t, "XQ.SET t GROUP g ACKWAIT 9000000")
		for _, key := range []string{"0", "1", "2", "3"} {
			id := c.Must(t, "XADD t * k "+key).(string)
			c.Expect(t, "XREADGROUP GROUP g c STREAMS t >\nXQ.NACK t g c FATAL IDS 1 "+id)
		}
		c.Must(t, "XQ.ALTER t GROUP g DEADLETTER 1 dead")
		waittest.Until(t, "the parked jobs have moved", func() bool { return c.Must(t, "XLEN dead") == int64(4) })
		if p.Log.Has("queue-dead-letter-failed") {
			t.Error("a shard got the settings before the dead-letter topic existed")
		}
	})
}

func TestDeadLettersKeepFlowingAfterTheirTopicIsDeleted(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *nodetest.Node, c *servertest.Client) {
		id := c.Must(t, "XADD t * k 2").(string)
		c.Expect(t, `
			XQ.SET t GROUP g ACKWAIT 9000000 DEADLETTER 5 dead
			XGROUP CREATE dead alerts 0
			XADD dead IDMP p 1 * k old
			XQ.SCHEDULE dead later AT 9999999999999 * k old
			DEL dead => ^1$
			XLEN dead => ^0$
			XQ.SCHEDULED dead - + => ^..$
			XGROUP CREATE dead alerts 0 MKSTREAM
			XREADGROUP GROUP g c STREAMS t > => k 2
			XQ.NACK t g c FATAL ERROR declined IDS 1 `+id+` => 2
			XREADGROUP GROUP alerts c STREAMS dead > => dead-error declined
			XADD dead IDMP p 1 * k old
			XLEN dead => ^2$
			XQ.SET t GROUP g ACKWAIT 8000000 DEADLETTER 5 dead
			DEL dead t => ^2$
			DBSIZE => ^0$`)
	})
}
