package server

import (
	"bytes"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/replication/mesh/meshtest"
	"github.com/millrace-io/millrace/server/backup/schedule"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/storage/vfs"
)

// backingUp is a node in a bubble.
type backingUp struct {
	*process
	log   bytes.Buffer
	ahead atomic.Int64 // by how much its clock is; at first a day, as that of all
}

func (b *backingUp) wall() time.Time {
	return time.Now().Round(0).Add(time.Duration(b.ahead.Load()))
}

func (b *backingUp) leaderless() bool {
	return slices.ContainsFunc(b.membership.Observer.Topology().Partitions, func(p commands.ClusterPartition) bool { return p.Leader == 0 })
}

func (b *backingUp) turn() int { return b.backups.Turn() }

// threeBackUp starts a cluster inside a bubble. Its nodes share a disk, and are in the order in which they make backups.
func threeBackUp(t *testing.T, disk vfs.FS) (nodes []*backingUp) {
	t.Helper()
	network := meshtest.New()
	for i := range 3 {
		bus, b := fmt.Sprintf("n%d:7000", i), new(backingUp)
		b.ahead.Store(int64(24 * time.Hour))
		c := testConfig(clustered(nil), func(c *config.Config) {
			c.Dir, c.Addr, c.ClusterAddr, c.Listener, c.Partitions = fmt.Sprint(dataDir, i), fmt.Sprintf("n%d:6379", i), bus, config.ListenerRedcon, 1
			if i > 0 {
				c.Join = "n0:7000"
			}
		})
		o := Outside{FS: disk, Listen: network.Listen, Dial: network.Dial(bus), Wall: b.wall}
		b.process = run(t, func() (*Node, error) { return OpenOn(t.Context(), o, c, slog.New(slog.NewTextHandler(&b.log, nil))) }).awaitReady(t)
		nodes = append(nodes, b)
	}
	time.Sleep(10 * time.Second) // the cluster moves leaderships once all are there
	waittest.Until(t, "all know the leader, and each has its turn", func() bool {
		slices.SortFunc(nodes, func(a, b *backingUp) int { return a.turn() - b.turn() })
		return !slices.ContainsFunc(nodes, func(b *backingUp) bool {
			return !b.votersEverywhere(3) || b.leaderless() || nodes[max(b.turn(), 0)] != b
		})
	})
	return nodes
}

// The first node does not know where backups go. The second one makes them, by the time of the cluster though its own clock shows another one.
func TestNextNodeBacksUp(t *testing.T) {
	suite.Heavy(t, suite.Gate, "simulates a day of a cluster; see TestNodeBacksItselfUp")
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		disk := newDisk()
		if err := disk.MkdirAll(backupDir, 0o700); err != nil {
			t.Fatal(err)
		}
		nodes := threeBackUp(t, disk)
		defer func() {
			for _, b := range nodes {
				if t.Failed() {
					t.Logf("turn %d: %s", b.turn(), b.log.String())
				}
			}
		}()
		nodes[1].ahead.Store(0)
		for _, b := range nodes[1:] {
			b.backups.Schedule.SetPlan(schedule.Plan{To: backupDir, Every: 6 * time.Hour, Keep: 9})
		}
		has := func(want ...string) {
			t.Helper()
			synctest.Wait()
			names, _ := disk.ReadDir(backupDir)
			if !slices.Equal(names, want) {
				t.Errorf("after %v there are %s, want %s", time.Since(nodes[1].start.at), names, want)
			}
		}
		time.Sleep(10*time.Minute - time.Second)
		has()
		time.Sleep(10 * time.Second)
		has("millrace-" + nodes[0].disk.DataDir.Node().ClusterID + "-20000102T000000Z.backup")
		if !strings.Contains(nodes[1].log.String(), "backup completed") {
			t.Error("the second node has not made it")
		}
		if !strings.Contains(nodes[0].log.String(), "has no backup-to") {
			t.Error("the first node does not log what it lacks")
		}
		if r := nodes[2].overviews.newest(); !slices.ContainsFunc(r.Findings, func(i overview.Finding) bool {
			return i.Kind == overview.BackupLeft && i.About == "Node "+nodes[0].addr
		}) {
			t.Errorf("worth a look: %+v", r.Findings)
		}
	})
}
