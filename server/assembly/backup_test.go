package assembly

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/replication/mesh/meshtest"
	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/backup/schedule"
	"github.com/millrace-io/millrace/server/backup/store"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

func TestManualBackupPausesUnlessFast(t *testing.T) {
	t.Parallel()
	var lines bytes.Buffer
	p := run(t, func() (*Node, error) {
		return openFS(newDisk(), servertest.Config(), slog.New(slog.NewTextHandler(&lines, nil)))
	}).awaitReady(t)
	c := dial(t, p)
	c.Must(t, "SET k v")
	for _, command := range []string{"MILLRACE BACKUP", "MILLRACE BACKUP FAST"} {
		part := c.Must(t, fmt.Sprint("MILLRACE BACKUP ", c.Must(t, command)))
		content, err := offline.ExamineBackup(strings.NewReader(fmt.Sprint(part)))
		if err != nil || content.Keys != 1 {
			t.Errorf("%s: %+v, %v", command, content, err)
		}
	}
	must.OK(t, p.stop(t))
	if text := lines.String(); strings.Count(text, "pauses=true") != 1 || strings.Count(text, "pauses=false") != 1 {
		t.Errorf("want one backup with pauses and one without: %s", text)
	}
}

const backupDir = "/backups"

// onlyBackup returns the content of the only backup on disk, or nil if no backup is complete.
func onlyBackup(t *testing.T, disk vfs.FS) *offline.BackupContent {
	t.Helper()
	names, err := disk.ReadDir(backupDir)
	if err != nil || len(names) > 1 {
		t.Fatal(names, err)
	}
	if len(names) == 0 || strings.HasSuffix(names[0], ".part") {
		return nil
	}
	file, err := disk.OpenFile(backupDir+"/"+names[0], os.O_RDONLY, 0)
	must.OK(t, err)
	defer file.Close()
	size, _ := file.Size()
	content, err := offline.ExamineBackup(io.NewSectionReader(file, 0, size))
	must.OK(t, err)
	return content
}

func TestAutomaticBackup(t *testing.T) {
	disk := newDisk()
	must.OK(t, disk.MkdirAll(backupDir, 0o700))
	p := start(t, disk)
	c := dial(t, p)
	if reply := fmt.Sprint(c.Do(t, "MILLRACE BACKUP NOW")); !strings.Contains(reply, "ERR backup-to is not set") {
		t.Error(reply)
	}
	if reply := fmt.Sprint(c.Do(t, "CONFIG SET backup-to /none")); !strings.Contains(reply, "cannot access the backup location") {
		t.Errorf("missing directory: %s", reply)
	}
	for i := range 100 {
		c.Must(t, fmt.Sprintf("SETRANGE large%d 10000 x", i))
	}
	c.Must(t, "CONFIG SET backup-to "+backupDir)
	waittest.Until(t, "a backup is complete", func() bool { return onlyBackup(t, disk) != nil })
	if content := onlyBackup(t, disk); content.Keys != 100 {
		t.Errorf("the backup contains %d keys, want 100", content.Keys)
	}
	waittest.Until(t, "INFO reports the backup", func() bool {
		info := fmt.Sprint(c.Must(t, "INFO persistence"))
		return strings.Contains(info, "backup_in_progress:0") && strings.Contains(info, "backup_last_status:ok") && strings.Contains(info, "backup_last_file:millrace-")
	})
	upToDate := func() bool {
		names, _ := disk.ReadDir(backupDir)
		file, err := store.Open(backupDir, store.Options{FS: disk})
		must.OK(t, err)
		r, err := file.Open(t.Context(), names[0])
		must.OK(t, err)
		defer r.Close()
		return p.backups.Holds(r)
	}
	if !upToDate() {
		t.Error("the backup is reported as stale although no data changed")
	}
	c.Must(t, "SET k v")
	if upToDate() {
		t.Error("the backup is reported as up to date after a write")
	}
}

// Startup rejects invalid backup settings, but does not wait for an unreachable backup location.
func TestStartupValidatesBackupSettings(t *testing.T) {
	for setting, change := range map[string]func(*config.Config){
		"backup-to":  func(c *config.Config) { c.BackupTo = "s3:///no-bucket" },
		"backup-key": func(c *config.Config) { c.BackupKey = "AGE-SECRET-KEY-1SESAME" },
	} {
		err := launch(t, newDisk(), servertest.Config(change)).wait(t)
		if invalid, ok := errors.AsType[*config.Error](err); !ok || invalid.Origin != setting {
			t.Errorf("with an invalid %s: %v", setting, err)
		}
	}
	p := start(t, newDisk(), func(c *config.Config) { c.BackupTo = "/none" })
	waittest.Until(t, "INFO reports the failure", func() bool {
		return strings.Contains(fmt.Sprint(dial(t, p).Must(t, "INFO persistence")), "backup_last_status:err")
	})
}

// backupNode is a node in a synctest bubble.
type backupNode struct {
	*process
	log   bytes.Buffer
	ahead atomic.Int64 // offset of the wall clock; initially one day on every node
}

func (b *backupNode) wall() time.Time {
	return time.Now().Round(0).Add(time.Duration(b.ahead.Load()))
}

func (b *backupNode) leaderless() bool {
	return slices.ContainsFunc(b.membership.Observer.Topology().Partitions, func(p commands.ClusterPartition) bool { return p.Leader == 0 })
}

func (b *backupNode) turn() int { return b.backups.Turn() }

// startBackupCluster starts three nodes that share a disk in a synctest bubble. It returns them in order of backup priority.
func startBackupCluster(t *testing.T, disk vfs.FS) (nodes []*backupNode) {
	t.Helper()
	network := meshtest.New()
	for i := range 3 {
		bus, b := fmt.Sprintf("n%d:7000", i), new(backupNode)
		b.ahead.Store(int64(24 * time.Hour))
		c := servertest.Config(clustered(nil), func(c *config.Config) {
			c.Dir, c.Addr, c.ClusterAddr, c.Listener, c.Partitions = fmt.Sprint(servertest.DataDir, i), fmt.Sprintf("n%d:6379", i), bus, config.ListenerRedcon, 1
			if i > 0 {
				c.Join = "n0:7000"
			}
		})
		o := Outside{FS: disk, Listen: network.Listen, Dial: network.Dial(bus), Wall: b.wall}
		b.process = run(t, func() (*Node, error) { return openOn(t.Context(), o, c, slog.New(slog.NewTextHandler(&b.log, nil))) }).awaitReady(t)
		nodes = append(nodes, b)
	}
	time.Sleep(10 * time.Second) // the cluster rebalances leaders after all nodes have joined
	waittest.Until(t, "every node has a leader and a distinct backup priority", func() bool {
		slices.SortFunc(nodes, func(a, b *backupNode) int { return a.turn() - b.turn() })
		return !slices.ContainsFunc(nodes, func(b *backupNode) bool {
			return !b.votersEverywhere(3) || b.leaderless() || nodes[max(b.turn(), 0)] != b
		})
	})
	return nodes
}

// The first node has no backup-to, so the second node creates the backup. It uses the cluster's time, not its own skewed clock.
func TestNextNodeBacksUp(t *testing.T) {
	suite.Heavy(t, suite.Gate, "simulates a day of a cluster; see TestAutomaticBackup")
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		disk := newDisk()
		must.OK(t, disk.MkdirAll(backupDir, 0o700))
		nodes := startBackupCluster(t, disk)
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
				t.Errorf("after %v the backups are %s, want %s", time.Since(nodes[1].start.at), names, want)
			}
		}
		time.Sleep(10*time.Minute - time.Second)
		has()
		time.Sleep(10 * time.Second)
		has("millrace-" + nodes[0].disk.DataDir.Node().ClusterID + "-20000102T000000Z.backup")
		if !strings.Contains(nodes[1].log.String(), "backup completed") {
			t.Error("the second node did not complete the backup")
		}
		if !strings.Contains(nodes[0].log.String(), "has no backup-to") {
			t.Error("the first node did not log that backup-to is unset")
		}
		if r := nodes[2].collector.Report(); !slices.ContainsFunc(r.Findings, func(i overview.Finding) bool {
			return i.Kind == "backup-left" && i.About == "Node "+nodes[0].addr
		}) {
			t.Errorf("no BackupLeft warning for the first node: %+v", r.Findings)
		}
	})
}

func TestEveryNodeShowsTheNewestBackup(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		disk := newDisk()
		must.OK(t, disk.MkdirAll(backupDir, 0o700))
		nodes := startBackupCluster(t, disk)
		for _, b := range nodes {
			b.backups.Schedule.SetPlan(schedule.Plan{To: backupDir, Every: 6 * time.Hour, Keep: 9})
			time.Sleep(time.Second) // the later nodes find the first backup in the store
		}
		time.Sleep(5 * time.Second)
		name, err := nodes[1].backups.Schedule.Now()
		must.OK(t, err)
		time.Sleep(5 * time.Second)
		for i, b := range nodes {
			if got := b.collector.Stats(stats.OfBackups).Backups.File; got != name {
				t.Errorf("node %d shows %q, want %q", i, got, name)
			}
		}
	})
}
