package assembly

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/resptest"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/cluster"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

func segments(size int64) func(*config.Config) {
	return func(c *config.Config) { c.LogSegmentBytes = size }
}

// unmeasuredDisk does not report its free space.
type unmeasuredDisk struct{ vfs.FS }

func (unmeasuredDisk) FreeBytes(string) (int64, error) { return vfs.UnknownFree, nil }

// On a full disk writes are refused with an error that names the directory, and reads go on. Nothing
// is damaged, and writes work again when there is space. The disk fills without notice, as under a
// quota, so the node cannot reject growth early.
func TestFullDisk(t *testing.T) {
	t.Parallel()
	disk := newDisk()
	p := start(t, unmeasuredDisk{disk}, segments(2<<20))
	c := dial(t, p)
	c.Must(t, "XADD s * f first")
	waittest.Until(t, "a spare segment", func() bool { return p.disk.Log.Stats().Spare })
	disk.SetLimit(5 << 20)

	value, written := strings.Repeat("x", 100<<10), int64(1)
	var refused resptest.Error
	for range 100 {
		v := c.Do(t, "XADD s * f "+value)
		if err, bad := v.(resptest.Error); bad {
			refused = err
			break
		}
		written++
	}
	if !strings.HasPrefix(string(refused), "MISCONF") || !strings.Contains(string(refused), filepath.Join(servertest.DataDir, "log")) {
		t.Fatalf("behind %d entries the error is %q; want MISCONF with the directory", written, refused)
	}
	if v := c.Must(t, "XLEN s"); v != written {
		t.Errorf("XLEN %v on a full disk, want %d", v, written)
	}
	if v := c.Must(t, "PING"); v != "PONG" {
		t.Errorf("PING: %v", v)
	}
	if v := fmt.Sprint(c.Must(t, "INFO persistence")); !strings.Contains(v, "aof_last_write_status:err") {
		t.Errorf("who watches the node is not told: %s", v)
	}
	hash, _ := p.hash()
	// If there is no room for another segment either, nor for a snapshot, the start fails with an
	// error that says so. It damages nothing, and the next start works when there is space.
	image := disk.KillProcess()
	// The node keeps trying to write a spare segment and a snapshot. A part of one, which the next start removes, would
	// leave it some room.
	unfinished := []string{filepath.Join(servertest.DataDir, "log", "spare.seg")}
	snapshots := filepath.Join(servertest.DataDir, "snapshots", "1")
	names, err := image.ReadDir(snapshots)
	must.OK(t, err)
	for _, name := range names {
		if strings.HasSuffix(name, ".tmp") {
			unfinished = append(unfinished, filepath.Join(snapshots, name))
		}
	}
	for _, path := range unfinished {
		if err := image.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
			t.Fatal(err)
		}
	}
	used := image.Used()
	for i, free := range []int64{0, 200 << 10, 200 << 10, 200 << 10} {
		image.SetLimit(used + free)
		p := launch(t, image, servertest.Config(segments(2<<20)))
		select {
		case <-p.Ready:
			t.Fatalf("start %d: it works on a full disk", i)
		case <-p.Done:
		}
		wantMentions(t, "start on a full disk", p.Err, filepath.Join(servertest.DataDir, "log"), "no space", "free 2097152 bytes")
		if strings.Contains(p.Err.Error(), "\n") {
			t.Errorf("more than one line: %v", p.Err)
		}
		if files, err := image.ReadDir(filepath.Join(servertest.DataDir, "log")); len(files) > 3 { // one more if the first snapshot had room
			t.Errorf("start %d leaves %v, %v: want the two segments that were there", i, files, err)
		}
	}
	image.SetLimit(0)
	sameAfterReplay(t, image, hash)

	disk.SetLimit(0)
	waittest.Until(t, "writes go on", func() bool { _, bad := c.Do(t, "XADD s * f again").(resptest.Error); return !bad })
	hash, _ = p.hash()
	if err := p.stop(t); err != nil {
		t.Errorf("stop: %v", err)
	}
	sameAfterReplay(t, disk, hash)
}

// A node that dies as soon as its disk is full has taken no snapshot yet. The next start takes it,
// and the node works. Nothing is lost, wherever that start is killed.
func TestStartOnAFullDiskMakesRoom(t *testing.T) {
	suite.Heavy(t, suite.Gate, "waits for 10 s or more")
	t.Parallel()
	for _, member := range []bool{false, true} {
		t.Run(fmt.Sprintf("member=%v", member), func(t *testing.T) {
			settings, stride := []func(*config.Config){segments(2 << 20)}, 7
			if member { // a member elects a leader at its start, which takes more steps
				settings, stride = append(settings, func(c *config.Config) { c.ClusterAddr = "127.0.0.1:0" }), 23
			}
			disk, written := fillDisk(t, settings...)
			for steps := 4; ; steps += stride {
				image := disk.KillProcess()
				fz := newFreezer(steps)
				p := launch(t, vfs.WithFaults(image, fz.hook), servertest.Config(settings...))
				alive := false
				select {
				case <-fz.reached:
				case <-p.Ready:
					alive = true
				case <-p.Done:
					t.Fatalf("the start after %d steps: %v", steps, p.Err)
				}
				next := image.KillProcess()
				fz.release()
				if alive {
					p.stop(t)
				} else {
					p.Cancel()
				}
				q := start(t, next, settings...)
				c := dial(t, q)
				if v := c.Must(t, "GET last"); v != written {
					t.Errorf("killed after %d steps: the last acknowledged number is %v, want %s", steps, v, written)
				}
				waittest.Until(t, "writes go on", func() bool { return c.Do(t, "SET again 1") == "OK" })
				q.stop(t)
				if alive {
					t.Logf("%d steps", steps)
					return
				}
			}
		})
	}
}

// A snapshot of the meta group lets go of the log that the one before needs. It must be taken on a full disk also
// when entries have come since the newest, as they do at each start: nothing else would ever free the log.
func TestStartOnAFullDiskWithAnOldMetaSnapshot(t *testing.T) {
	suite.Heavy(t, suite.Gate, "a further case of TestFullDisk")
	t.Parallel()
	settings := []func(*config.Config){segments(2 << 20), func(c *config.Config) { c.ClusterAddr = "127.0.0.1:0" }}
	disk, written := fillDisk(t, settings...)
	disk.SetLimit(0)
	p := start(t, disk, settings...)
	c := dial(t, p)
	for range 16 { // most of a third segment
		c.Must(t, "SET {last}value "+strings.Repeat("x", 100<<10))
	}
	if _, err := p.membership.Cluster.Meta.Snapshot(); err != nil {
		t.Fatal(err)
	}
	full := disk.KillProcess()
	if err := full.Remove(filepath.Join(servertest.DataDir, "log", "spare.seg")); err != nil && !errors.Is(err, os.ErrNotExist) {
		t.Fatal(err)
	}
	full.SetLimit(full.Used() + 700<<10)
	c = dial(t, start(t, full, settings...))
	if v := c.Must(t, "GET last"); v != written {
		t.Errorf("the last acknowledged number is %v, want %s", v, written)
	}
	waittest.Until(t, "writes go on", func() bool { return c.Do(t, "SET again 1") == "OK" })
}

func TestStartOnAFullDiskKeepsUnarchivedLog(t *testing.T) {
	t.Parallel()
	disk, _ := fillDisk(t, segments(2<<20))
	must.OK(t, cluster.SaveSettings(disk, servertest.DataDir, map[string]string{"backup-to": "/backups", "backup-log": "yes"}))
	p := launch(t, disk, servertest.Config(segments(2<<20)))
	select {
	case <-p.Ready:
		t.Fatal("the node has deleted its log")
	case <-p.Done:
	}
	wantMentions(t, "start", p.Err, "free 2097152 bytes")
}

// fillDisk returns the disk of a node that was killed as soon as there was no room for a spare
// segment. Its log is large and its state small. written is the last acknowledged value of the key.
func fillDisk(t *testing.T, settings ...func(*config.Config)) (disk *vfs.Mem, written string) {
	p := start(t, newDisk(), settings...)
	c := dial(t, p)
	for i := range 36 { // most of two segments
		written = fmt.Sprint(i)
		c.Must(t, "MSET {last}value "+strings.Repeat("x", 100<<10)+" last "+written)
	}
	disk = p.outside.FS.(*vfs.Mem).KillProcess()
	if err := disk.Remove(filepath.Join(servertest.DataDir, "log", "spare.seg")); err != nil && !errors.Is(err, os.ErrNotExist) {
		t.Fatal(err)
	}
	disk.SetLimit(disk.Used() + 700<<10)
	return disk, written
}

func TestFailedSnapshotIsTriedAgain(t *testing.T) {
	t.Parallel()
	var full atomic.Bool
	p := start(t, vfs.WithFaults(newDisk(), func(o vfs.Op) error {
		if full.Load() && o.Kind == vfs.OpCreate && strings.Contains(o.Path, "snapshots") {
			return syscall.ENOSPC
		}
		return nil
	}))
	dial(t, p).Must(t, "XADD s * f v")
	full.Store(true)
	if err := p.Snapshot(); err == nil || !p.partitions.Snapshotter.Stats().Failed {
		t.Fatalf("a snapshot without room: %v", err)
	}
	full.Store(false)
	waittest.Until(t, "a snapshot", func() bool { return !p.partitions.Snapshotter.Stats().Failed })
}

// A failed write or sync of the log ends the node with one line. Nothing behind it was
// acknowledged, and everything before it is still there.
func TestFailedLogEndsTheNode(t *testing.T) {
	t.Parallel()
	for _, kind := range []vfs.OpKind{vfs.OpWrite, vfs.OpDataSync} {
		t.Run(kind.String(), func(t *testing.T) {
			seeds(t, func(t *testing.T, rng *rand.Rand) { failLog(t, rng, kind) })
		})
	}
}

func failLog(t *testing.T, rng *rand.Rand, kind vfs.OpKind) {
	disk := newDisk()
	var left atomic.Int64
	left.Store(never)
	p := start(t, vfs.WithFaults(disk, func(op vfs.Op) error {
		if op.Kind == kind && strings.HasSuffix(op.Path, ".seg") && left.Add(-1) < 0 {
			return &os.PathError{Op: op.Kind.String(), Path: op.Path, Err: syscall.EIO}
		}
		return nil
	}))
	w := newWorker(0)
	w.dead = new(atomic.Bool)
	c := dial(t, p)
	left.Store(int64(rng.IntN(40)))
	w.work(c, rng, 200, func(int) {})
	err := p.wait(t)
	if err == nil || !errors.Is(err, syscall.EIO) || strings.Contains(err.Error(), "\n") {
		t.Errorf("the node ended with %v; want one line with the cause", err)
	}
	for _, next := range []*vfs.Mem{disk.KillProcess(), disk.Crash(rng)} {
		q := start(t, next)
		again := *w
		again.check(t, dial(t, q), w.acked)
		q.stop(t)
	}
}

// A changed byte in synced data stops the start, with an error that names file and offset. Examine
// reports it, too, and the log before it can still be read.
func TestDamageStopsTheStart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	onDisk := func(c *config.Config) { c.Dir, c.LogSegmentBytes = filepath.Join(dir, "node"), 64<<10 }
	p := start(t, vfs.OS(), onDisk)
	c := dial(t, p)
	for i := range 40 {
		c.Must(t, fmt.Sprintf("XADD s * number %d f %s", i, strings.Repeat("x", 5000)))
	}
	must.OK(t, p.stop(t))
	dataDir := filepath.Join(dir, "node")
	names, err := filepath.Glob(filepath.Join(dataDir, "log", "0*.seg"))
	if err != nil || len(names) < 3 {
		t.Fatalf("segments %v, %v", names, err)
	}
	path := names[0]
	b, err := os.ReadFile(path)
	must.OK(t, err)
	b[40<<10] ^= 1
	must.OK(t, os.WriteFile(path, b, 0o600))

	place := []string{path, "offset"}
	advice := []string{"millrace restore", "millrace cluster remove", "with an empty data directory and --join"}
	_, err = openFS(vfs.OS(), servertest.Config(onDisk), discard)
	wantMentions(t, "start", err, append(advice, place...)...)
	if err != nil && strings.Contains(err.Error(), "\n") || EndingOf(err) != Damaged {
		t.Errorf("start: %v: more than one line, or the ending %d", err, EndingOf(err))
	}
	_, err = offline.Examine(dataDir)
	wantMentions(t, "check", err, append(advice, place...)...)
	var out bytes.Buffer
	wantMentions(t, "dump", offline.DumpLog(dataDir, offline.DumpOptions{Group: -1, To: 1 << 60}, &out), place...)
	if !strings.Contains(out.String(), " db 0 XADD s * number 3 f xxx") {
		t.Errorf("dump shows no commands before the damage: %.500s", out.String())
	}
}

func wantMentions(t *testing.T, what string, err error, words ...string) {
	t.Helper()
	for _, w := range words {
		if err == nil || !strings.Contains(err.Error(), w) {
			t.Errorf("%s: %v; want it to mention %q", what, err, w)
		}
	}
}

// Deletions continue in the active segment after another program has taken all free space.
func TestDeletionsNeedNoSpareSegment(t *testing.T) {
	t.Parallel()
	disk := newDisk()
	p := start(t, vfs.WithFaults(disk, func(o vfs.Op) error {
		if o.Kind == vfs.OpAllocate && strings.HasSuffix(o.Path, "spare.seg") {
			return syscall.ENOSPC
		}
		return nil
	}), segments(16<<20))
	waittest.Until(t, "there is no spare segment", func() bool { return p.disk.Log.SpaceErr() != nil })
	c := dial(t, p)
	c.Must(t, "XADD s * f v")
	disk.SetLimit(disk.Used())
	waittest.Until(t, "growth is rejected", func() bool {
		return strings.HasSuffix(fmt.Sprint(c.Do(t, "XADD s * f v")), "B on that disk")
	})
	c.Must(t, "XTRIM s MAXLEN 0")
}
