package topics_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/nodetest"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

func TestTopicRecordsItsJobs(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *nodetest.Node, c *servertest.Client) {
		c.Expect(t, servertest.RunningJobs(t, c, "t")(`
			XQ.TOUCH t g c IDS 1 #0 PROGRESS @x => the progress has 1025 bytes
			XQ.ACK t g #0 fine #1 `+strings.Repeat("@", 65)+` => the limit is 65536
			XQ.ACK t g #0 fine #1 => each ID needs a result
			XQ.ALTER t GROUP g HISTORYBYTES 4096
			XQ.ACK t g #0 fine #1 @@@@ #2 fine #3 fine => with this group's HISTORYBYTES
			XQ.ALTER t GROUP g UNSET HISTORYBYTES
			MULTI
			XQ.TOUCH t g c IDS 1 #0 PROGRESS half
			XQ.JOB t g #0
			XQ.ACK t g #0 zero
			XQ.ABORT t #0
			EXEC => running .*progress half.* 1 .0..$
			XQ.ACK t g #1 one #0 late #2 @@ #1 again => ^2$
			XQ.ABORT t #2 #3 #1 #3 => ^.0 1 0 0.$
			XQ.TOUCH t g c IDS 1 #3 => -1
			XQ.SET t GROUP g ACKWAIT 8000000
			XQ.JOB t g #0 => done .*result zero
			XQ.JOB t g #1 => done .*result one
			XQ.JOB t g #2 => done .*result @@ dead-id
			XQ.JOB t g #3 => cancelled
			XQ.JOB t g 1-1 => unknown
			XQ.JOB t g x => Invalid stream ID
			XQ.JOB t h #0 => NOGROUP .*'t'
			XQ.JOB t h NAME n => NOGROUP .*'t'
			XQ.SET t GROUP g ACKWAIT 8000000 HISTORY 0
			XQ.ALTER t GROUP g HISTORY 9000000
			XQ.JOB t g #0 => unknown
			XQ.ALTER t GROUP g UNSET HISTORY
			XQ.INFO t => ACKWAIT 8000000]`))
	})
}

func TestTopicRecordsTheFailuresThatAWorkerHandles(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *nodetest.Node, c *servertest.Client) {
		c.Expect(t, servertest.RunningJobs(t, c, "t")(`
			XQ.TOUCH t g c IDS 2 #0 #1 ERROR boom => exactly one ID
			XQ.NACK t g c FATAL IDS 2 #0 #1 DEADID 7-7 => exactly one ID
			XQ.TOUCH t g c IDS 1 #1 ERROR @@
			XQ.JOB t g #1 => running .*error @@ progress
			XQ.NACK t g c FATAL DEADID 7-7 IDS 1 #1 ERROR bad => ^.2.$
			XQ.JOB t g #1 => dead .*error bad .*dead-id 7-7`))
	})
}

func TestTopicFindsAJobByName(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *nodetest.Node, c *servertest.Client) {
		c.Expect(t, "XQ.SET t GROUP g ACKWAIT 9000000 HISTORY 9000000\nXQ.JOB t g NAME n => unknown")
		for i, value := range []string{"1", "3", "0"} {
			c.Must(t, "XQ.SCHEDULE t n IN 1 * k "+value)
			waittest.Until(t, "the job is added", func() bool { return fmt.Sprint(c.Must(t, "XLEN t")) == fmt.Sprint(i+1) })
			latest := c.Must(t, "XREVRANGE t + - COUNT 1").([]any)[0].([]any)[0]
			c.Expect(t, fmt.Sprint("XQ.JOB t g NAME n => id ", latest, " state waiting"))
		}
		c.Expect(t, `
			XQ.SCHEDULE t n AT 9999999999999 * k 3
			XQ.SCHEDULE t n AT 9999999999998 * k 2
			XQ.JOB t g NAME n => scheduled .*due 9999999999998`)
	})
}

func TestTopicHasNoWorkflows(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *nodetest.Node, c *servertest.Client) {
		c.Expect(t, `
			XQ.SET t GROUP g ACKWAIT 9000000 HISTORY 9000000
			XQ.SCHEDULE t n IN 9000000 * k 1
			XQ.SCHEDULE t next AFTER g 3 n * cron * k 1 => AFTER is not supported on a topic
			XQ.JOB t g NAME n BLOCK 0 => cannot block with NAME on a topic
			XQ.RETRY t g NAME n other => ^.0 0.$`)
	})
}

func TestTopicForgetsTheJobOfAReusedName(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *nodetest.Node, c *servertest.Client) {
		c.Expect(t, "XQ.SET t GROUP g ACKWAIT 9000000 HISTORY 9000000\nXQ.SCHEDULE t n IN 1 * k 1\nXQ.SCHEDULE t due IN 1 * k 1")
		c.Must(t, "XQ.SCHEDULE t hourly IN 1 EVERY 3600000 * k 2")
		waittest.Until(t, "the jobs are added", func() bool { return fmt.Sprint(c.Must(t, "XLEN t")) == "3" })
		c.Expect(t, `
			XQ.SCHEDULE t n IN 9000000 * k 3
			XQ.CANCEL t due n hourly n other => ^2$
			XQ.JOB t g NAME n => unknown
			XQ.JOB t h NAME n ORNEW => unknown
			XQ.JOB t g NAME due => waiting
			XQ.JOB t h NAME due ORNEW => waiting
			XQ.JOB t g NAME hourly => waiting`)
	})
}

func TestTopicReportsAJobThatAnotherGroupHasReceived(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *nodetest.Node, c *servertest.Client) {
		c.Expect(t, "XQ.SET t GROUP g ACKWAIT 9000000\nXQ.SCHEDULE t n IN 1 * k 1")
		waittest.Until(t, "the job is added", func() bool { return fmt.Sprint(c.Must(t, "XLEN t")) == "1" })
		id := c.Must(t, "XRANGE t - +").([]any)[0].([]any)[0]
		c.Expect(t, fmt.Sprintf(`
			XREADGROUP GROUP g c STREAMS t >
			XQ.JOB t h %s ORNEW => state scheduled
			XQ.JOB t h NAME n ORNEW => id %[1]s state scheduled
			XQ.SCHEDULE t n AT 9999999999999 * k 3
			XQ.JOB t h NAME n ORNEW => scheduled .*due 9999999999999`, id))
	})
}

func TestTopicRecordsDroppedResults(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *nodetest.Node, c *servertest.Client) {
		c.Expect(t, servertest.RunningJobs(t, c, "t")(`
			XQ.ACK t g #0 - #1 - DROPPED => ^2$
			XQ.JOB t g #0 => done .*result <nil> .*result-dropped 1
			XQ.JOB t g #1 => done .*result <nil> .*result-dropped 1`))
	})
}

func TestTopicReportsTheShortestHistoryOfItsShards(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		_, c := nodetest.StartVersion(t, vfs.NewMem(), nil, 1)
		c.Expect(t, "XQ.TOPIC t SHARDS 4 KEY k\nXGROUP CREATE t g 0")
		fill := servertest.RunningJobs(t, c, "t")
		c.Expect(t, fill("XQ.INFO t => history-jobs 0 history-bytes 0 history-since 0\nXACK t g #0"))
		time.Sleep(time.Second)
		c.Must(t, fill("XACK t g #1"))
		finished := c.Must(t, fill("XQ.JOB t g #1")).([]any)[11]
		c.Expect(t, fmt.Sprint("XQ.INFO t => history-jobs 2 history-bytes 64 history-since ", finished))
	})
}

// After a restart, the router has not cached the topic, so it sends the command in another way.
func TestTopicWaitsForAJob(t *testing.T) {
	t.Parallel()
	for _, row := range [][2]string{
		{"XQ.ACK t g #1 saved", "done .*result saved"},
		{"XQ.ABORT t #1", "cancelled"},
		{"CLIENT UNBLOCK WAITER => 1", "running"},
		{"CLIENT UNBLOCK WAITER ERROR => 1", "UNBLOCKED"},
		{"XGROUP DESTROY t g", "NOGROUP .*'t'"},
		{"DEL t", "NOGROUP .*'t'"},
		{"disconnect", ""},
	} {
		for _, restarts := range []bool{false, true} {
			t.Run(fmt.Sprint(row[0], ", restarts ", restarts), func(t *testing.T) {
				disk := vfs.NewMem()
				p := nodetest.Start(t, disk, servertest.InPartitions(2))
				c := nodetest.Dial(t, p)
				c.Expect(t, "XQ.TOPIC t SHARDS 4 KEY k\nXGROUP CREATE t g 0")
				fill := servertest.RunningJobs(t, c, "t")
				c.Expect(t, fill("XQ.JOB t g #1 BLOCK 1 => running\nMULTI\nXQ.JOB t g #1 BLOCK 0\nEXEC => running"))
				if restarts {
					must.OK(t, p.Stop(t))
					p = nodetest.Start(t, disk, servertest.InPartitions(2))
				}
				waiter := nodetest.Dial(t, p)
				id := fmt.Sprint(waiter.Must(t, "CLIENT ID"))
				must.OK(t, waiter.SendLines(fill("XQ.JOB t g #1 BLOCK 0")))
				p.AwaitBlocked(t, 1)
				if row[0] == "disconnect" {
					waiter.Close()
				} else {
					nodetest.Dial(t, p).Expect(t, strings.Replace(fill(row[0]), "WAITER", id, 1))
					waiter.ExpectNext(t, row[1])
				}
				p.AwaitBlocked(t, 0)
			})
		}
	}
}
