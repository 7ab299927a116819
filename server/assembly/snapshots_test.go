package assembly

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/mesh/meshtest"
	"github.com/millrace-io/millrace/replication/raftstore"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

func smallSnapshots(c *config.Config) { c.SnapshotLogBytes, c.LogSegmentBytes = 16<<10, 64<<10 }

// withSnapshots runs a node that takes snapshots between writes, and stops it. It returns the disk
// and the hash of the state.
func withSnapshots(t *testing.T, rng *rand.Rand) (*vfs.Mem, uint64) {
	t.Helper()
	disk := newDisk()
	p := start(t, disk, smallSnapshots)
	w := newWorker(0)
	w.dead = new(atomic.Bool)
	c := dial(t, p)
	for i := range 4 {
		w.work(c, rng, 10, func(int) {
			w.steps, w.acked = w.steps[:0], 0
			c.Must(t, "XADD big * f "+strings.Repeat("y", 9<<10))
			if p.partitions.Snapshotter.Due(p.partitions.All()[0]) {
				if err := p.Snapshot(); err != nil {
					t.Fatalf("snapshot %d: %v", i, err)
				}
			}
		})
	}
	if taken := p.partitions.Snapshotter.Stats().Count; taken < 3 {
		t.Fatalf("%d snapshots", taken)
	}
	c.Must(t, "XADD s0 * f last")
	hash, _ := p.hash()
	must.OK(t, p.stop(t))
	return disk, hash
}

// snapshotFiles returns the partition's snapshots, newest first.
func snapshotFiles(t *testing.T, disk *vfs.Mem) []string {
	t.Helper()
	dir := filepath.Join(servertest.DataDir, "snapshots", fmt.Sprint(raftstore.GroupOf(replication.PartitionID(0))))
	names, err := disk.ReadDir(dir)
	must.OK(t, err)
	var paths []string
	for _, n := range names {
		paths = append([]string{filepath.Join(dir, n)}, paths...)
	}
	return paths
}

// damage flips a bit in the middle of a file.
func damage(t *testing.T, disk *vfs.Mem, path string, off int64) {
	t.Helper()
	f, err := disk.OpenFile(path, os.O_RDWR, 0)
	must.OK(t, err)
	defer f.Close()
	b := make([]byte, 1)
	if _, err := f.ReadAt(b, off); err != nil {
		t.Fatal(err)
	}
	b[0] ^= 4
	if _, err := f.WriteAt(b, off); err != nil {
		t.Fatal(err)
	}
}

func middle(t *testing.T, disk *vfs.Mem, path string) int64 {
	info, err := disk.Stat(path)
	must.OK(t, err)
	return info.Size() / 2
}

// A start from snapshot and log has the same state as before. If the newest snapshot is damaged,
// the start uses the one before it. A damaged snapshot is never used.
func TestStartFromSnapshots(t *testing.T) {
	t.Parallel()
	disk, hash := withSnapshots(t, rand.New(rand.NewPCG(firstSeed(t), 0)))
	files := snapshotFiles(t, disk)
	if len(files) != 2 {
		t.Fatalf("snapshots %v, want two", files)
	}
	for i, name := range []string{"whole", "newest damaged"} {
		t.Run(name, func(t *testing.T) {
			m := disk.KillProcess()
			if i > 0 {
				damage(t, m, files[0], middle(t, m, files[0]))
			}
			p := start(t, m, smallSnapshots)
			if again, _ := p.hash(); again != hash {
				t.Errorf("hash %x after the restart, was %x", again, hash)
			}
			if v := dial(t, p).Must(t, "XREVRANGE s0 + - COUNT 1"); !strings.Contains(fmt.Sprint(v), "last") {
				t.Errorf("last entry %v", v)
			}
		})
	}
	t.Run("both damaged", func(t *testing.T) {
		m := disk.KillProcess()
		for _, f := range files {
			damage(t, m, f, middle(t, m, f))
		}
		p := launch(t, m, servertest.Config(smallSnapshots))
		err := p.wait(t)
		if err == nil || !strings.Contains(err.Error(), "no intact snapshot") || strings.Contains(err.Error(), "\n") {
			t.Errorf("start: %v; want one line that says that no snapshot is left", err)
		}
	})
}

// The node serves while it verifies the older snapshot. It then reports the damage.
func TestOlderSnapshotIsVerifiedAfterStart(t *testing.T) {
	t.Parallel()
	disk := newDisk()
	p := start(t, disk)
	c := dial(t, p)
	c.Must(t, "SETRANGE big 1500000 x") // longer than the read that gets the header
	for range 2 {
		c.Must(t, "XADD s * f v")
		must.OK(t, p.Snapshot())
	}
	must.OK(t, p.stop(t))
	older := snapshotFiles(t, disk)[1]
	damage(t, disk, older, middle(t, disk, older))

	paused, resume := context.WithCancel(t.Context())
	defer resume()
	slow := vfs.WithFaults(disk, func(op vfs.Op) error {
		if op.Kind == vfs.OpRead && op.Path == older && op.Offset > 0 {
			<-paused.Done()
		}
		return nil
	})
	log := new(servertest.Log)
	p = launchHeard(t, slow, servertest.Config(), log).awaitReady(t)
	dial(t, p).Must(t, "XADD s * f v")
	reported := func() bool { return strings.Contains(log.End(), "snapshot-damaged") }
	if reported() {
		t.Error("the damage was reported before the snapshot was read")
	}
	resume()
	waittest.Until(t, "the damage is reported", reported)
}

// The state that was restored from the newest snapshot while the log was read is the one that the
// node uses.
func TestSnapshotIsRestoredAhead(t *testing.T) {
	t.Parallel()
	disk, hash := withSnapshots(t, rand.New(rand.NewPCG(firstSeed(t), 0)))
	n, err := openFS(disk, servertest.Config(smallSnapshots), discard)
	must.OK(t, err)
	pt := n.partitions.All()[0]
	made := pt.Ahead.State
	if made == nil {
		t.Fatal("nothing was made")
	}
	ctx, stop := context.WithCancel(t.Context())
	err = n.Run(ctx, func(string) {
		if again, _ := (&process{Node: n}).hash(); again != hash {
			t.Errorf("hash %x after the restart, was %x", again, hash)
		}
		if pt.Machine.State() != made || pt.Ahead.State != nil {
			t.Error("the state was made again")
		}
		stop()
	})
	if err := errors.Join(err, n.Close()); err != nil {
		t.Error(err)
	}
}

// The damaged snapshot may hold all of the log. The snapshot before it and the log still give the
// state.
func TestDamagedSnapshotOfTheWholeLog(t *testing.T) {
	t.Parallel()
	disk := newDisk()
	p := start(t, disk)
	c := dial(t, p)
	for range 2 {
		c.Must(t, "XADD s * f v")
		must.OK(t, p.Snapshot())
	}
	hash, _ := p.hash()
	must.OK(t, p.stop(t))
	files := snapshotFiles(t, disk)
	if len(files) != 2 {
		t.Fatalf("snapshots %v, want two", files)
	}
	damage(t, disk, files[0], middle(t, disk, files[0]))
	sameAfterReplay(t, disk.KillProcess(), hash)
	damage(t, disk, files[1], middle(t, disk, files[1]))
	sameAfterReplay(t, disk, hash) // the log is complete
}

// A crash at any step of a snapshot, or while the log behind it is deleted, does not change the
// state.
func TestCrashWithinSnapshot(t *testing.T) {
	suite.Heavy(t, suite.Gate, "two starts for each disk operation; see TestStartFromSnapshots")
	t.Parallel()
	first := firstSeed(t)
	base, _ := withSnapshots(t, rand.New(rand.NewPCG(first, 0)))
	for step := 0; ; step++ {
		rng := rand.New(rand.NewPCG(first, uint64(step)))
		disk := base.KillProcess()
		fz := newFreezer(never)
		p := start(t, vfs.WithFaults(disk, fz.hook), smallSnapshots)
		c := dial(t, p)
		for range 3 {
			c.Must(t, "XADD big * f "+strings.Repeat("z", 9<<10))
		}
		hash, _ := p.hash()
		fz.in(step)
		taken := make(chan error, 1)
		go func() { taken <- p.Snapshot() }()
		whole := false
		select {
		case <-fz.reached:
		case err := <-taken:
			whole = true
			taken <- err
		}
		next := disk.Crash(rng)
		fz.release()
		if err := <-taken; err != nil {
			t.Fatalf("snapshot: %v", err)
		}
		p.stop(t)
		q := start(t, next, smallSnapshots)
		if again, _ := q.hash(); again != hash {
			t.Fatalf("hash %x after a crash at step %d, was %x", again, step, hash)
		}
		q.stop(t)
		if whole {
			t.Logf("%d steps", step)
			return
		}
	}
}

func TestSnapshotWaitsForARunningOne(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		p := launchOn(t.Context(), t, meshtest.New(), newDisk()).awaitReady(t)
		finish := p.partitions.Snapshotter.Begin(nil)
		time.AfterFunc(time.Second, func() { _ = finish() })
		must.OK(t, p.Snapshot())
		if got := p.partitions.Snapshotter.Stats(); got.Count != 1 {
			t.Errorf("success without a snapshot: %+v", got)
		}
	})
}
