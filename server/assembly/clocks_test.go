package assembly

import (
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/mesh/meshtest"
	"github.com/millrace-io/millrace/server/backup/archive"
	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/backup/store"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

const clockYear = 365 * 24 * time.Hour

// clockNode is a machine in a synctest bubble, whose system clock can be set.
type clockNode struct {
	*process
	*servertest.Client
	fs           *vfs.Mem
	log          servertest.Log
	ahead, slept atomic.Int64
}

// clockCluster is a cluster with two partitions, or a standalone node.
type clockCluster struct {
	t         *testing.T
	network   *meshtest.Network
	nodes     []*clockNode
	backups   vfs.FS // nil for each node's own disk
	configure func(*config.Config)
}

func newClockCluster(t *testing.T, size int) *clockCluster {
	c := &clockCluster{t: t, network: meshtest.New(), configure: func(*config.Config) {}}
	for range size {
		c.nodes = append(c.nodes, &clockNode{fs: newDisk()})
	}
	return c
}

// start starts all nodes, and waits until they have balanced their leaders.
func (c *clockCluster) start() {
	for i, n := range c.nodes {
		bus := fmt.Sprintf("n%d:7000", i)
		settings := servertest.Config(func(s *config.Config) {
			s.Addr, s.Listener, s.Partitions = fmt.Sprintf("n%d:7001", i), config.ListenerRedcon, 2
			s.ProtectedMode = false // the in-memory network has no loopback address
			if len(c.nodes) > 1 {
				s.ClusterAddr, s.ClusterSecret = bus, "open sesame"
			}
			if i > 0 {
				s.Join = "n0:7000"
			}
		}, c.configure)
		o := Outside{
			FS: n.fs, Backups: c.backups, Listen: c.network.Listen, Dial: c.network.Dial(bus),
			Wall:      func() time.Time { return time.Now().Round(0).Add(time.Duration(n.ahead.Load() + n.slept.Load())) },
			Suspended: func() time.Duration { return time.Duration(n.slept.Load()) },
		}
		logger := slog.New(slog.NewTextHandler(&n.log, nil))
		n.process = run(c.t, func() (*Node, error) { return openOn(c.t.Context(), o, settings, logger) })
	}
	for _, n := range c.nodes {
		n.Client = c.dial(n)
	}
	time.Sleep(10 * time.Second)
}

// dial returns a new connection to a node.
func (c *clockCluster) dial(n *clockNode) *servertest.Client {
	conn, err := c.network.Dial("client:1")(c.t.Context(), n.awaitReady(c.t).addr)
	must.OK(c.t, err)
	c.t.Cleanup(func() { conn.Close() })
	return servertest.NewClient(conn)
}

// crash cuts the power of all nodes.
func (c *clockCluster) crash() {
	for _, n := range c.nodes {
		n.fs = n.fs.CrashKeepNothing()
	}
	for _, n := range c.nodes {
		must.OK(c.t, n.stop(c.t))
	}
}

func (c *clockCluster) setClocks(ahead time.Duration) {
	for _, n := range c.nodes {
		n.ahead.Store(int64(ahead))
	}
}

// wantTime checks the time of a new log entry in both partitions.
func (c *clockCluster) wantTime(when string, ahead time.Duration) {
	c.t.Helper()
	n := c.nodes[0]
	for _, key := range []string{"a", "b"} {
		text, _, _ := strings.Cut(fmt.Sprint(n.Must(c.t, "XADD "+key+" * f v")), "-")
		ms, err := strconv.ParseInt(text, 10, 64)
		must.OK(c.t, err)
		if got := time.Until(time.UnixMilli(ms)); (got - ahead).Abs() > 500*time.Millisecond+ahead.Abs()/1000 {
			c.t.Errorf("%s: the partition of %s is %v ahead, want %v", when, key, got, ahead)
		}
		n.Must(c.t, "DEL "+key)
	}
}

func (c *clockCluster) findings() string {
	c.nodes[0].collector.Forget()
	r := c.nodes[0].collector.Report()
	return strings.Join(r.Lines(), "\n")
}

func (c *clockCluster) lead(n *clockNode) {
	if len(c.nodes) > 1 {
		n.Must(c.t, "MILLRACE TRANSFER "+n.id())
	}
}

// withWrongClocks runs a test with a year ahead and a year behind, for each cluster size.
func withWrongClocks(t *testing.T, sizes []int, test func(*testing.T, *clockCluster, time.Duration)) {
	for _, size := range sizes {
		for name, wrong := range map[string]time.Duration{"ahead": clockYear, "behind": -clockYear} {
			t.Run(fmt.Sprint(size, " nodes ", name), func(t *testing.T) {
				servertest.InVirtualTime(t, func(t *testing.T) { test(t, newClockCluster(t, size), wrong) })
			})
		}
	}
}

func TestSyncClockCorrectsAStartWithWrongClocks(t *testing.T) {
	withWrongClocks(t, []int{1, 3}, func(t *testing.T, c *clockCluster, wrong time.Duration) {
		n, last := c.nodes[0], c.nodes[len(c.nodes)-1]
		c.setClocks(wrong)
		c.start()
		n.Expect(t, `XADD jobs * f v
			XGROUP CREATE jobs g 0
			XQ.SET jobs GROUP g ACKWAIT 20000`)
		c.setClocks(0)
		direction := "behind"
		if wrong > 0 { // a restart corrects only a clock that is behind
			direction = "ahead"
			c.crash()
			c.start()
		}
		c.lead(n)
		time.Sleep(2 * time.Second)
		c.wantTime("before the step", wrong)
		if text := c.findings(); !strings.Contains(text, "365 days "+direction) || !n.log.Has("code=partition-clock-"+direction) {
			t.Errorf("health or the log lacks the difference: %s", text)
		}
		if got := n.collector.Stats(stats.OfPartitions).Clocks.Partition; (time.Duration(got) * time.Second).Round(time.Hour) != wrong {
			t.Errorf("the metric is %v", got)
		}

		n.Must(t, "XREADGROUP GROUP g dead STREAMS jobs >")
		delivered := time.Now()
		last.Expect(t, `MILLRACE SYNCCLOCK => ^\[0 -?3153\d{7} 1 -?3153\d{7}\]$
			MILLRACE SYNCCLOCK => ^\[\]$`)
		c.wantTime("after the step", 0)
		last.Must(t, "XREADGROUP GROUP g next BLOCK 25000 STREAMS jobs >")
		if after := time.Since(delivered).Round(time.Second); after != 20*time.Second {
			t.Errorf("redelivered after %v", after)
		}
		if text := c.findings(); strings.Contains(text, "clock") || strings.Contains(text, "in the future in jobs.") != (wrong > 0) {
			t.Errorf("after the step: %s", text)
		}
		n.Must(t, fmt.Sprint("SET k v EXAT ", time.Now().Add(time.Hour).Unix()))
		c.lead(last)
		c.wantTime("after a failover", 0)
		for _, from := range []string{"the log", "a snapshot"} {
			c.crash()
			c.start()
			c.lead(n)
			c.wantTime("after a start from "+from, 0)
			n.Expect(t, "GET k => ^v$\nSAVE")
		}
		time.Sleep(time.Second)
		if got, want := fmt.Sprint(last.hashes()), fmt.Sprint(n.hashes()); got != want {
			t.Errorf("the replicas differ: %s and %s", got, want)
		}
	})
}

func TestSettingAllClocksIsReportedButCausesNoStep(t *testing.T) {
	withWrongClocks(t, []int{1, 3}, func(t *testing.T, c *clockCluster, wrong time.Duration) {
		c.start()
		c.nodes[0].Must(t, "SET k v EX 100")
		c.setClocks(wrong)
		time.Sleep(2 * time.Second)
		c.lead(c.nodes[len(c.nodes)-1])
		c.nodes[0].Expect(t, "TTL k => ^9.$")
		if text := c.findings(); !strings.Contains(text, "sync-clock") {
			t.Errorf("health: %s", text)
		}
	})
}

func TestOneWrongClockMovesNothing(t *testing.T) {
	withWrongClocks(t, []int{3}, func(t *testing.T, c *clockCluster, wrong time.Duration) {
		c.start()
		n := c.nodes[0]
		c.lead(n)
		n.ahead.Store(int64(wrong))
		time.Sleep(10 * time.Second)
		n.Expect(t, `MILLRACE SYNCCLOCK => ^\[\]$`)
		c.wantTime("while running", 0)
		if text := c.findings(); !strings.Contains(text, "n0:7001 has a system clock that is 365 days") || !n.log.Has("node-clock-differs") {
			t.Errorf("health or the log lacks the difference: %s", text)
		}

		c.crash()
		time.Sleep(time.Minute)
		c.configure = func(s *config.Config) {
			if s.Join != "" {
				s.ElectionTimeout *= 5 // the node with the wrong clock campaigns first
			}
		}
		c.start()
		c.wantTime("after a restart of all nodes", 0)

		c.nodes[1].ahead.Store(int64(-wrong))
		n.Expect(t, "MILLRACE SYNCCLOCK => no majority of the 3 nodes agrees")
	})
}

func TestInterruptedSyncClockCanBeRepeated(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		c := newClockCluster(t, 1)
		n := c.nodes[0]
		c.setClocks(clockYear)
		c.start()
		c.wantTime("at first", clockYear)
		c.setClocks(0)
		first := n.partitions.All()[0]
		must.OK(t, first.StepClock(t.Context(), replication.ClockStep{From: first.Now(), By: -clockYear.Milliseconds()}))
		c.crash()
		c.start()
		n.Expect(t, `MILLRACE SYNCCLOCK => ^\[1 -\d+\]$`)
		c.wantTime("after the second attempt", 0)
	})
}

func TestBlockedClaimSurvivesAClockStep(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		c := newClockCluster(t, 3)
		c.setClocks(clockYear)
		c.start()
		c.nodes[0].Expect(t, `XADD jobs * f v
			XGROUP CREATE jobs g 0
			XREADGROUP GROUP g dead STREAMS jobs >`)
		must.OK(t, c.nodes[1].SendLines("XREADGROUP GROUP g next BLOCK 20000 CLAIM 5000 STREAMS jobs >"))
		c.setClocks(0)
		time.Sleep(time.Second)
		c.nodes[0].Must(t, "MILLRACE SYNCCLOCK")
		c.nodes[1].ExpectNext(t, `\[f v\] 5\d{3} 1`)
	})
}

func TestTimersFireAfterSleep(t *testing.T) {
	for _, size := range []int{1, 3} {
		servertest.InVirtualTime(t, func(t *testing.T) {
			c := newClockCluster(t, size)
			c.start()
			c.nodes[0].Expect(t, "XQ.SCHEDULE a job IN 3000000 * f v\nSET b v EX 36000")
			time.Sleep(time.Second)
			for _, n := range c.nodes {
				n.slept.Store(int64(8 * time.Hour))
			}
			time.Sleep(time.Second)
			for _, n := range c.nodes {
				n.Expect(t, "XLEN a => ^1$\nTTL b => ^719.$")
			}
			c.nodes[0].Must(t, "XQ.SCHEDULE a new IN 500 * f v")
			time.Sleep(time.Second)
			c.nodes[0].Expect(t, "XLEN a => ^2$")
		})
	}
}

func TestRecoveryPointsStayOrderedAfterAClockStep(t *testing.T) {
	for _, partitions := range []int{1, 2} {
		servertest.InVirtualTime(t, func(t *testing.T) {
			c := newClockCluster(t, 1)
			n := c.nodes[0]
			must.OK(t, n.fs.MkdirAll(backupDir, 0o700))
			c.configure = func(s *config.Config) { s.Partitions, s.BackupTo, s.BackupLog = partitions, backupDir, true }
			c.start()
			var points []time.Time // each has one more key
			write := func() {
				n.Must(t, fmt.Sprint("SET k", len(points), " v"))
				time.Sleep(10 * time.Second)
				points = append(points, time.Now())
				time.Sleep(time.Second)
			}
			write()
			c.crash()
			c.setClocks(clockYear)
			c.start()
			c.wantTime("with the wrong clock", clockYear)
			time.Sleep(10 * time.Second)
			c.setClocks(0)
			n.Must(t, "MILLRACE SYNCCLOCK")
			write()
			write()
			name := fmt.Sprint(n.Must(t, "MILLRACE BACKUP NOW"))
			write()

			from, err := archive.Location{Address: backupDir, Options: store.Options{FS: n.fs}}.Find(t.Context(), "")
			must.OK(t, err)
			if b, err := from.Newest(t.Context(), nil); err != nil || b.Name != name || !strings.Contains(name, "-s0001.2000") {
				t.Errorf("the newest backup is %+v, %v; want %s", b, err, name)
			}
			for i, at := range points {
				past, err := offline.RestoreToPoint(t.Context(), from, offline.Target{At: at}, offline.PastOptions{Table: n.outside.Table, Scratch: t.TempDir()})
				must.OK(t, err)
				content, err := offline.ExamineBackup(past)
				must.OK(t, err)
				must.OK(t, past.Close())
				if int(content.Keys) != i+1 || past.Time.After(at) {
					t.Errorf("%d partitions, point %d: %d keys; %s", partitions, i, content.Keys, past)
				}
			}
			var log strings.Builder
			shown, _, err := offline.DumpArchive(t.Context(), from, offline.DumpFilter{Since: points[1], Until: points[2]}, &log)
			if err != nil || shown != 1 || !strings.Contains(log.String(), "SET k2") {
				t.Errorf("the log between two points: %s, %v", &log, err)
			}
		})
	}
}

func TestEarliestRecoveryPointIsNotInTheFutureAfterAClockStep(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		c := newClockCluster(t, 1)
		n := c.nodes[0]
		must.OK(t, n.fs.MkdirAll(backupDir, 0o700))
		c.configure = func(s *config.Config) { s.BackupTo, s.BackupLog = backupDir, true }
		c.setClocks(clockYear)
		c.start()
		n.Must(t, "SET k v")
		time.Sleep(10 * time.Second)
		c.setClocks(0)
		n.Must(t, "MILLRACE SYNCCLOCK")
		stepped := time.Now()
		time.Sleep(10 * time.Second)
		from, err := archive.Location{Address: backupDir, Options: store.Options{FS: n.fs}}.Find(t.Context(), "")
		must.OK(t, err)
		content, err := offline.ExamineArchive(t.Context(), from)
		must.OK(t, err)
		if content.BackTo.Sub(stepped).Abs() > 5*time.Second {
			t.Errorf("the earliest point is %v, and the step was at %v", content.BackTo, stepped)
		}
	})
}

func TestStandbyFollowsAClockStep(t *testing.T) {
	withWrongClocks(t, []int{1}, func(t *testing.T, c *clockCluster, wrong time.Duration) {
		standby, shared := newClockCluster(t, 1), newDisk()
		must.OK(t, shared.MkdirAll(backupDir, 0o700))
		c.backups, standby.backups = shared, shared
		c.configure = func(s *config.Config) { s.BackupTo, s.BackupLog = backupDir, true }
		standby.configure = func(s *config.Config) { s.BackupTo, s.BackupLog, s.Follow = backupDir, true, true }
		c.setClocks(wrong)
		c.start()
		c.wantTime("at first", wrong)
		standby.start()
		c.setClocks(0)
		standby.nodes[0].Expect(t, "MILLRACE SYNCCLOCK => READONLY")
		c.nodes[0].Expect(t, "MILLRACE SYNCCLOCK\nSET k v EX 1000\nMILLRACE DEMOTE")
		standby.nodes[0].Must(t, "MILLRACE PROMOTE")
		time.Sleep(5 * time.Second)
		standby.wantTime("after the promotion", 0)
		standby.nodes[0].Expect(t, "TTL k => ^9..$")
	})
}

func TestSplitAfterAClockStepKeepsTheTime(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		c := newClockCluster(t, 3)
		c.setClocks(clockYear)
		c.start()
		c.setClocks(0)
		c.nodes[0].Expect(t, "MILLRACE SYNCCLOCK\nSET {a}k v EX 1000\nMILLRACE SPLIT 1 15000")
		time.Sleep(10 * time.Second)
		c.wantTime("after the split", 0)
		c.nodes[0].Expect(t, `TTL {a}k => ^9..$
			MILLRACE OVERVIEW => "slots":"15000-16383","bytes"
			MILLRACE SYNCCLOCK => ^\[\]$`)
	})
}
