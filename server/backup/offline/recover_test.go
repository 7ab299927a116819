package offline_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/storage"
	"github.com/millrace-io/millrace/storage/vfs"
)

// diskWith returns a disk with data directories, each of another cluster and with one key.
func diskWith(t *testing.T, dirs ...string) *vfs.Mem {
	disk := vfs.NewMem()
	for _, dir := range dirs {
		from := os.DirFS(restored(t, backupOf(t, nil, "SET k v"), offline.RestoreOptions{}))
		must.OK(t, fs.WalkDir(from, ".", func(name string, entry fs.DirEntry, err error) error {
			must.OK(t, err)
			path := filepath.Join(dir, name)
			if entry.IsDir() {
				return errors.Join(disk.MkdirAll(path, 0o700), disk.SyncDir(filepath.Dir(path)))
			}
			b, err := fs.ReadFile(from, name)
			must.OK(t, err)
			f, err := disk.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
			must.OK(t, err)
			_, err = f.WriteAt(b, 0)
			return errors.Join(err, f.Sync(), f.Close(), disk.SyncDir(filepath.Dir(path)))
		}))
	}
	return disk
}

func recoverTo(ctx context.Context, disk vfs.FS, to string, from ...string) error {
	_, err := offline.Recover(ctx, offline.RecoverOptions{FS: disk, Table: table, Logger: discard, Databases: 16}, from, to)
	return err
}

func TestRecoverRejectsDirectories(t *testing.T) {
	disk := diskWith(t, "/old", "/other")
	for _, row := range []struct{ from, to, want string }{
		{"/old /other", "/new", "all directories must be from the same cluster"},
		{"/old", "/old", "is inside"},
		{"/old", "/old/new", "is inside"},
		{"/old", "/", "is not empty"},
	} {
		if err := recoverTo(t.Context(), disk, row.to, strings.Fields(row.from)...); !strings.Contains(fmt.Sprint(err), row.want) {
			t.Errorf("from %s to %s: %v", row.from, row.to, err)
		}
	}
}

func TestRecoverDeletesNothingOfTheUser(t *testing.T) {
	for _, theirs := range []string{"/new.part/photos", "/used.part/log/segment"} {
		disk := diskWith(t, "/old", "/used.part")
		must.OK(t, disk.MkdirAll(theirs, 0o700))
		to, _, _ := strings.Cut(theirs, ".part")
		err := recoverTo(t.Context(), disk, to, "/old")
		if _, gone := disk.Stat(theirs); err == nil || gone != nil {
			t.Errorf("%s: %v, %v", theirs, err, gone)
		}
	}
}

func TestRecoverOnAFullDiskChangesNothing(t *testing.T) {
	disk := diskWith(t, "/old")
	used := disk.Used()
	disk.SetLimit(used + used/2)
	if err := recoverTo(t.Context(), disk, "/new", "/old"); !errors.Is(err, syscall.ENOSPC) || disk.Used() != used {
		t.Errorf("%v; the disk holds %d bytes, want %d", err, disk.Used(), used)
	}
}

// A recovery that is killed at any step leaves no new directory, or a whole one. The next try works.
func TestKilledRecoveryLeavesNoDirectory(t *testing.T) {
	disk := diskWith(t, "/old")
	want := firstState(t, disk, "/old").Hash()
	for steps, finished := 0, false; !finished; steps++ {
		image := disk.KillProcess()
		hook, passed := vfs.StopAfter(steps)
		err := recoverTo(t.Context(), vfs.WithFaults(image, hook), "/new", "/old")
		finished = passed() <= steps
		if (err == nil) != finished {
			t.Fatalf("%d steps: %v", steps, err)
		}
		image = image.CrashKeepNothing()
		if _, err := image.Stat("/new"); err != nil && !finished {
			must.OK(t, recoverTo(t.Context(), image, "/new", "/old"))
		}
		if got := firstState(t, image, "/new").Hash(); got != want {
			t.Fatalf("%d steps: hash %x, want %x", steps, got, want)
		}
	}
}

// A mount point cannot be replaced. After a kill at any step, no node starts on a part of the data.
func TestRecoveryIntoAMountPoint(t *testing.T) {
	disk := diskWith(t, "/old")
	want := firstState(t, disk, "/old").Hash()
	must.OK(t, errors.Join(disk.MkdirAll("/new/lost+found", 0o700), disk.SyncDir("/new"), disk.SyncDir("/")))
	for steps, finished := 0, false; !finished; steps++ {
		image := disk.KillProcess()
		hook, passed := vfs.StopAfter(steps)
		err := recoverTo(t.Context(), vfs.WithFaults(image, hook), "/new", "/old")
		finished = passed() <= steps
		if (err == nil) != finished {
			t.Fatalf("%d steps: %v", steps, err)
		}
		image = image.CrashKeepNothing()
		if _, err := image.Stat("/new/node.json"); err != nil && !finished {
			if begun, _ := image.ReadDir("/new/restore.part"); len(begun) > 0 {
				_, err := storage.Open(image, "/new", storage.Options{Identity: storage.NewIdentity})
				if !errors.Is(err, storage.ErrDamaged) {
					t.Fatalf("%d steps: a node that starts gets %v", steps, err)
				}
			}
			must.OK(t, recoverTo(t.Context(), image, "/new", "/old"))
		}
		if got := firstState(t, image, "/new").Hash(); got != want {
			t.Fatalf("%d steps: hash %x, want %x", steps, got, want)
		}
	}
}

func TestInterruptedRecoveryLeavesNoDirectory(t *testing.T) {
	disk := diskWith(t, "/old")
	ctx, interrupt := context.WithCancelCause(t.Context())
	err := recoverTo(ctx, vfs.WithFaults(disk, func(op vfs.Op) error {
		if strings.HasPrefix(op.Path, "/new.part/snapshots") && strings.HasSuffix(op.Path, ".tmp") {
			interrupt(errors.New("interrupted")) // when the state was found, and is about to be written
		}
		return nil
	}), "/new", "/old")
	if left, _ := disk.ReadDir("/"); fmt.Sprint(err) != "interrupted" || len(left) != 1 {
		t.Errorf("the recovery ends with %v, and leaves %v", err, left)
	}
}

func TestRecoverySaysWhatIsMissing(t *testing.T) {
	at := time.Date(2026, 12, 21, 3, 12, 44, 120e6, time.Local)
	one := offline.Recovery{Cluster: "9f0c22e1", Dir: "/data-new", From: []string{"/data"}, Keys: 512304, Databases: 16, Partitions: []offline.RecoveredPartition{
		{Last: 15490, Time: at, Uncertain: 3, Voters: 3, Lacks: []string{"10.0.0.3:7379", "10.0.0.2:7379"}},
		{Partition: 1, Last: 7, Time: at, Uncertain: 1, Voters: 3, Lacks: []string{"10.0.0.2:7379"}},
	}}
	two := offline.Recovery{Cluster: "9f0c22e1", Dir: "/data-new", From: []string{"/a", "/b"}, Databases: 32, Partitions: []offline.RecoveredPartition{
		{From: "/b", Last: 7, Time: at, Voters: 3},
	}}
	for want, r := range map[string]offline.Recovery{
		"partition 0: recovered to log entry 15490, 2026-12-21 03:12:44.120; the last 3 entries are kept, although they may never have been acknowledged\n" +
			"partition 1: recovered to log entry 7, 2026-12-21 03:12:44.120; the last entry is kept, although it may never have been acknowledged\n" +
			"possibly lost: later writes that 10.0.0.2:7379 and 10.0.0.3:7379 acknowledged without this node; these cannot be detected from the surviving data\n" +
			"new cluster 9f0c22e1 in /data-new: 512304 keys. /data is unchanged. Start a node on the new directory, then start empty nodes with --join\n": one,
		"partition 0: recovered to log entry 7, 2026-12-21 03:12:44.120, from /b\n" +
			"no acknowledged writes are lost, unless one of the directories is an outdated copy\n" +
			"new cluster 9f0c22e1 in /data-new: 0 keys. /a and /b are unchanged. Start a node on the new directory, then start empty nodes with --join\n" +
			"the old cluster had 32 databases: start the first node with --databases 32\n": two,
	} {
		if got := r.String(); got != want {
			t.Errorf("it says\n%s\nwant\n%s", got, want)
		}
	}
}
