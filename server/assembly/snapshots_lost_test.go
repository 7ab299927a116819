package assembly

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/snapshot"
	"github.com/millrace-io/millrace/storage/vfs"
)

// snapshotHarms are the ways in which another program or the disk can destroy a snapshot.
var snapshotHarms = map[string]func(t *testing.T, disk *vfs.Mem, path string){
	"deleted": func(t *testing.T, disk *vfs.Mem, path string) {
		must.OK(t, disk.Remove(path))
		if len(must.Get(disk.ReadDir(filepath.Dir(path)))(t)) == 0 {
			must.OK(t, disk.Remove(filepath.Dir(path)))
		}
	},
	"truncated": func(t *testing.T, disk *vfs.Mem, path string) {
		must.OK(t, must.Get(disk.OpenFile(path, os.O_RDWR|os.O_TRUNC, 0))(t).Close())
	},
	"flipped bit": func(t *testing.T, disk *vfs.Mem, path string) { damage(t, disk, path, middle(t, disk, path)) },
}

// harmSnapshots destroys all snapshots, and returns the groups that had any.
func harmSnapshots(t *testing.T, disk *vfs.Mem, harm string) []uint32 {
	groups := must.Get(snapshot.Groups(disk, servertest.DataDir))(t)
	for _, group := range groups {
		dir := filepath.Join(servertest.DataDir, "snapshots", fmt.Sprint(group))
		for _, name := range must.Get(disk.ReadDir(dir))(t) {
			snapshotHarms[harm](t, disk, filepath.Join(dir, name))
		}
	}
	return groups
}

func haveIntactSnapshots(t *testing.T, disk *vfs.Mem, groups []uint32) bool {
	return !slices.ContainsFunc(groups, func(group uint32) bool {
		store := must.Get(snapshot.OpenReadOnly(disk, servertest.DataDir, group))(t)
		return len(store.List()) < snapshot.Retained || len(store.Damaged()) > 0
	})
}

// outgrowLog starts a node whose log no longer has its first writes. It has written nothing since
// its last start, so only the snapshots describe its position.
func outgrowLog(t *testing.T, fs vfs.FS, settings ...func(*config.Config)) *process {
	p := start(t, fs, settings...)
	c := dial(t, p)
	for i := range 4 {
		c.Must(t, fmt.Sprintf("SET k%d %s", i, strings.Repeat("v", 40<<10)))
	}
	for range snapshot.Retained {
		must.OK(t, p.Snapshot())
	}
	must.OK(t, p.stop(t))
	return start(t, fs, settings...)
}

func TestCleanStopReplacesLostSnapshots(t *testing.T) {
	t.Parallel()
	for harm := range snapshotHarms {
		for _, partitions := range []int{1, 3} {
			t.Run(fmt.Sprintf("%s/partitions=%d", harm, partitions), func(t *testing.T) {
				disk := newDisk()
				settings := []func(*config.Config){segments(64 << 10), func(c *config.Config) { c.Partitions = partitions }}
				p := outgrowLog(t, disk, settings...)
				groups := harmSnapshots(t, disk, harm)
				must.OK(t, p.stop(t))
				if !haveIntactSnapshots(t, disk, groups) {
					t.Error("the stop has not replaced the snapshots")
				}
				dialogue{"DBSIZE", int64(4)}.play(t, start(t, disk, settings...))
			})
		}
	}
}

func TestRunningNodeReplacesLostSnapshots(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "waits for the periodic check, and for the retry of a snapshot")
	t.Parallel()
	disk := newDisk()
	var full atomic.Bool
	p := outgrowLog(t, vfs.WithFaults(disk, func(op vfs.Op) error {
		if full.Load() && op.Kind == vfs.OpCreate && strings.Contains(op.Path, "/snapshots/") {
			return syscall.ENOSPC
		}
		return nil
	}), segments(64<<10))
	c := dial(t, p)
	reports := func(text string) func() bool {
		return func() bool { return strings.Contains(fmt.Sprintf("%s", c.Must(t, "MILLRACE OVERVIEW")), text) }
	}
	full.Store(true)
	harmSnapshots(t, disk, "deleted")
	waittest.Until(t, "health reports the loss", reports("has missing or damaged snapshot files"))
	full.Store(false)
	waittest.Until(t, "health reports the replacement", reports("and has replaced them"))
	dialogue{"DBSIZE", int64(4)}.play(t, start(t, disk.KillProcess(), segments(64<<10)))
}

func TestClusterMemberReplacesLostSnapshotsOfAllGroups(t *testing.T) {
	suite.Heavy(t, suite.NoRace, "waits for the periodic check")
	t.Parallel()
	disk := newDisk()
	p := start(t, disk, clustered(nil))
	dial(t, p).Must(t, "SET k v")
	must.OK(t, p.partitions.Snapshotter.ReplaceAll(t.Context()))
	groups := harmSnapshots(t, disk, "deleted")
	if len(groups) < 2 {
		t.Fatalf("groups %v, want the meta group and a partition", groups)
	}
	waittest.Until(t, "the snapshots are replaced", func() bool { return haveIntactSnapshots(t, disk, groups) })
}
