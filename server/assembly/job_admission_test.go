package assembly

import (
	"strings"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/replication/mesh/meshtest"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
)

// callInScript is followed by a key and a command.
const callInScript = "EVAL return(redis.call(unpack(ARGV))) 1 "

func TestAbortNeedsPermissionForXDEL(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *process, c *servertest.Client) {
		c.Must(t, "XGROUP CREATE s g 0 MKSTREAM")
		for _, key := range []string{"s", "t"} {
			c.Expect(t, servertest.RunningJobs(t, c, key)(`
				ACL SETUSER ann reset on >x allkeys allcommands -xdel (+xdel ~other)
				ACL DRYRUN ann XQ.ABORT KEY #0 => no permissions
				AUTH ann x
				XQ.ABORT KEY #0 => ^NOPERM
				ACL SETUSER ann clearselectors
				XQ.ABORT KEY #0 => ^NOPERM .*'xdel'
				`+callInScript+`s XQ.ABORT s #0 => ACL failure .*'xdel'
				MULTI
				XQ.ABORT KEY #0 => ^NOPERM
				EXEC => EXECABORT
				ACL SETUSER ann +xdel -xq.abort
				XQ.ABORT KEY #0 => ^NOPERM .*'xq.abort'
				ACL SETUSER ann +xq.abort
				XQ.ABORT KEY #0 => ^.1.$`))
		}
	})
}

const (
	jobsWithoutSpace = `
		XQ.ACK KEY g #0 @x => ^(OOM|MISCONF) .*limited to 1024 bytes.*XACK
		XQ.TOUCH KEY g c IDS 1 #0 PROGRESS @ => ^.1.$
		XQ.TOUCH KEY g c IDS 1 #0 ERROR @@ => ^.1.$
		XQ.JOB KEY g #0 => error x{256} progress
		XQ.ACK KEY g #0 @ => ^1$
		XQ.NACK KEY g c FAIL ERROR @@ IDS 1 #1 => ^.1.$
		XQ.JOB KEY g #1 => error x{256} progress
		MULTI
		XQ.NACK KEY g c FATAL IDS 1 #2 ERROR @
		EXEC
		XQ.JOB KEY g #2 => error x{256} progress
		XQ.ABORT KEY #1 #2 => ^.1 1.$`
	scriptsWithoutSpace = `
		` + callInScript + `KEY XQ.ACK KEY g #3 @x => limited to 1024 bytes
		` + callInScript + `KEY XQ.NACK KEY g c FAIL IDS 1 #3 ERROR @
		XQ.JOB KEY g #3 => error x{256} progress`
)

func TestJobsFinishAboveMaxMemory(t *testing.T) {
	onTopic(t, func(t *testing.T, _ *process, c *servertest.Client) {
		c.Must(t, "XGROUP CREATE s g 0 MKSTREAM")
		plain, sharded := servertest.RunningJobs(t, c, "s"), servertest.RunningJobs(t, c, "t")
		c.Expect(t, sharded("XQ.NACK t g c FAIL IDS 1 #3 ERROR @\nXQ.JOB t g #3 => error @"))
		c.Must(t, "CONFIG SET maxmemory 1mb")
		waittest.Until(t, "memory is full", func() bool { return c.Do(t, "SET k v") != "OK" })
		c.Expect(t, plain(jobsWithoutSpace+scriptsWithoutSpace)+sharded(jobsWithoutSpace))
	})
}

func TestJobsFinishOnAFullDisk(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		network := meshtest.New()
		nodes, disks := startOnSmallDisks(t, network, func(*config.Config) {})
		conn, err := network.Dial("client:1")(t.Context(), nodes[0].addr)
		must.OK(t, err)
		defer conn.Close()
		c := servertest.NewClient(conn)
		c.Expect(t, "XGROUP CREATE s g 0 MKSTREAM\nXQ.TOPIC t SHARDS 4 KEY k\nXGROUP CREATE t g 0")
		plain, sharded := servertest.RunningJobs(t, c, "s"), servertest.RunningJobs(t, c, "t")
		c.Must(t, "SET big "+strings.Repeat("v", 1<<20))
		time.Sleep(spaceReportDelay)
		disks[0].SetLimit(disks[0].Used() + nodes[0].disk.LogMargin(nodes[0].disk.Space()))
		time.Sleep(spaceReportDelay)
		c.Expect(t, "SET k v => ^MISCONF"+plain(jobsWithoutSpace+scriptsWithoutSpace)+sharded(jobsWithoutSpace))
	})
}
