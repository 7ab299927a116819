package assembly

import (
	"bytes"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

// recordJobs gives the stream a and the topic t records of each kind. It returns the script for
// client.expect that checks them.
func recordJobs(t *testing.T, c *servertest.Client) (check string) {
	c.Expect(t, "XGROUP CREATE a g 0 MKSTREAM\nXQ.TOPIC t SHARDS 4 KEY k\nXGROUP CREATE t g 0")
	for _, key := range []string{"a", "t"} {
		fill := servertest.RunningJobs(t, c, key)
		c.Expect(t, fill(`
			XQ.ACK KEY g #0 saved
			XQ.TOUCH KEY g c IDS 1 #1 PROGRESS half
			XQ.NACK KEY g c FATAL IDS 1 #2 ERROR boom
			XQ.ABORT KEY #3`))
		check += fill(`
			XQ.JOB KEY g #0 => done .*result saved
			XQ.JOB KEY g #1 => running .*progress half
			XQ.JOB KEY g #2 => parked .*error boom
			XQ.JOB KEY g #3 => cancelled`)
	}
	return check
}

func TestJobRecordsSurviveCopiesAndBackups(t *testing.T) {
	t.Parallel()
	p := start(t, newDisk(), servertest.InPartitions(2))
	c := dial(t, p)
	check := recordJobs(t, c)
	c.Expect(t, "COPY a {a}2\nXQ.SET a GROUP g ACKWAIT 1000 HISTORY 0\nRENAME {a}2 a"+check)
	c.DoWords(t, "RESTORE", "a", "0", fmt.Sprint(c.Must(t, "DUMP a")), "REPLACE")
	c.Expect(t, check)
	dir := filepath.Join(t.TempDir(), "restored")
	_, err := offline.Restore(bytes.NewReader(backupOf(t, p)), dir, offline.RestoreOptions{Partitions: 3})
	must.OK(t, err)
	dial(t, start(t, vfs.OS(), servertest.InPartitions(3), func(c *config.Config) { c.Dir = dir })).Expect(t, check)
}

func TestJobRecordsSurviveASplit(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		c := newClockCluster(t, 3)
		c.start()
		check := recordJobs(t, c.nodes[0].Client)
		c.nodes[0].Must(t, "MILLRACE SPLIT 1 9000")
		time.Sleep(10 * time.Second)
		c.nodes[1].Expect(t, `MILLRACE OVERVIEW => "slots":"9000-16383","bytes"`+check)
	})
}

func TestJobRecordsReachAStandby(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		c, standby, shared := newClockCluster(t, 1), newClockCluster(t, 1), newDisk()
		must.OK(t, shared.MkdirAll(backupDir, 0o700))
		c.backups, standby.backups = shared, shared
		c.configure = func(s *config.Config) { s.BackupTo, s.BackupLog = backupDir, true }
		standby.configure = func(s *config.Config) { s.BackupTo, s.BackupLog, s.Follow = backupDir, true, true }
		c.start()
		time.Sleep(5 * time.Second)
		standby.start()
		check := recordJobs(t, c.nodes[0].Client)
		c.nodes[0].Must(t, "MILLRACE DEMOTE")
		time.Sleep(5 * time.Second)
		standby.nodes[0].Expect(t, check)
		standby.nodes[0].Must(t, "MILLRACE PROMOTE")
		standby.nodes[0].Expect(t, check)
	})
}

func TestAckWaitOfAJobRestartsWithTheCluster(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		servertest.InVirtualTime(t, func(t *testing.T) {
			c := newClockCluster(t, nodes)
			c.start()
			c.nodes[0].Expect(t, `
				XGROUP CREATE a g 0 MKSTREAM
				XQ.SET a GROUP g ACKWAIT 60000
				XADD a 1 k v
				XREADGROUP GROUP g c STREAMS a >`)
			time.Sleep(30 * time.Second)
			c.crash()
			time.Sleep(time.Minute)
			c.start()
			for _, n := range c.nodes {
				n.Expect(t, "XQ.JOB a g 1 BLOCK 1 => running\nXQ.JOB a g 1 => running")
			}
			time.Sleep(2 * time.Minute)
			c.nodes[0].Expect(t, "XQ.JOB a g 1 => retrying\nXADD a 2 k v\nXQ.JOB a g 1 => retrying")
		})
	}
}
