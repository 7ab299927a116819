package server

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
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/replication/mesh/meshtest"
	"github.com/millrace-io/millrace/server/backup/schedule"
	"github.com/millrace-io/millrace/server/backup/store"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/storage/vfs"
)

func TestBackupByHandPausesUnlessFast(t *testing.T) {
	t.Parallel()
	var lines bytes.Buffer
	p := run(t, func() (*Node, error) {
		return OpenFS(newDisk(), testConfig(), slog.New(slog.NewTextHandler(&lines, nil)))
	}).awaitReady(t)
	c := dial(t, p)
	c.must(t, "SET k v")
	for _, ask := range []string{"MILLRACE BACKUP", "MILLRACE BACKUP FAST"} {
		part := c.must(t, fmt.Sprint("MILLRACE BACKUP ", c.must(t, ask)))
		content, err := ExamineBackup(strings.NewReader(fmt.Sprint(part)))
		if err != nil || content.Keys != 1 {
			t.Errorf("%s: %+v, %v", ask, content, err)
		}
	}
	must.OK(t, p.stop(t))
	if text := lines.String(); strings.Count(text, "pauses=true") != 1 || strings.Count(text, "pauses=false") != 1 {
		t.Errorf("one backup should pause and one not: %s", text)
	}
}

const backupDir = "/backups"

// backedUp returns what the only backup on a disk holds, or nil.
func backedUp(t *testing.T, disk vfs.FS) *BackupContent {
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
	content, err := ExamineBackup(io.NewSectionReader(file, 0, size))
	must.OK(t, err)
	return content
}

func TestNodeBacksItselfUp(t *testing.T) {
	disk := newDisk()
	must.OK(t, disk.MkdirAll(backupDir, 0o700))
	p := start(t, disk)
	c := dial(t, p)
	if reply := fmt.Sprint(c.do(t, "MILLRACE BACKUP NOW")); !strings.Contains(reply, "ERR backup-to is not set") {
		t.Error(reply)
	}
	if reply := fmt.Sprint(c.do(t, "CONFIG SET backup-to /none")); !strings.Contains(reply, "cannot access the backup location") {
		t.Errorf("a directory that is not there: %s", reply)
	}
	for i := range 100 {
		c.must(t, fmt.Sprintf("SETRANGE large%d 10000 x", i))
	}
	c.must(t, "CONFIG SET backup-to "+backupDir)
	waittest.Until(t, "a backup", func() bool { return backedUp(t, disk) != nil })
	if content := backedUp(t, disk); content.Keys != 100 {
		t.Errorf("the backup holds %d keys", content.Keys)
	}
	waittest.Until(t, "INFO tells of it", func() bool {
		info := fmt.Sprint(c.must(t, "INFO persistence"))
		return strings.Contains(info, "backup_in_progress:0") && strings.Contains(info, "backup_last_status:ok") && strings.Contains(info, "backup_last_file:millrace-")
	})
	holds := func() bool {
		names, _ := disk.ReadDir(backupDir)
		file, err := store.Open(backupDir, store.Options{FS: disk})
		must.OK(t, err)
		r, err := file.Open(t.Context(), names[0])
		must.OK(t, err)
		defer r.Close()
		return p.backups.Holds(r)
	}
	if !holds() {
		t.Error("without a change since then, the backup does not hold all there is")
	}
	c.must(t, "SET k v")
	if holds() {
		t.Error("after a change the backup still holds all there is")
	}
}

// A start finds a mistake in the address. It does not wait for the place, which may be away.
func TestStartWithBackupsToNowhere(t *testing.T) {
	for setting, change := range map[string]func(*config.Config){
		"backup-to":  func(c *config.Config) { c.BackupTo = "s3:///no-bucket" },
		"backup-key": func(c *config.Config) { c.BackupKey = "AGE-SECRET-KEY-1SESAME" },
	} {
		err := launch(t, newDisk(), testConfig(change)).wait(t)
		if invalid, ok := errors.AsType[*config.Error](err); !ok || invalid.Origin != setting {
			t.Errorf("with an invalid %s: %v", setting, err)
		}
	}
	p := start(t, newDisk(), func(c *config.Config) { c.BackupTo = "/none" })
	waittest.Until(t, "the failure is told", func() bool {
		return strings.Contains(fmt.Sprint(dial(t, p).must(t, "INFO persistence")), "backup_last_status:err")
	})
}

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
		must.OK(t, disk.MkdirAll(backupDir, 0o700))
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
