package assembly

import (
	"log/slog"
	"math/rand/v2"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/millrace-io/millrace/internal/release"
	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage"
	"github.com/millrace-io/millrace/storage/vfs"
)

func TestStartSaysWhatItFound(t *testing.T) {
	disk := newDisk()
	p := start(t, disk)
	dial(t, p).Must(t, "XADD s * f v")
	log := &servertest.Log{}
	n, err := openOn(t.Context(), Outside{FS: disk.KillProcess()}, servertest.Config(), slog.New(slog.NewTextHandler(log, nil)))
	must.OK(t, err)
	if err := n.Close(); err != nil {
		t.Error(err)
	}
	for _, words := range []string{`msg="data directory opened" version=` + release.Version + " path=" + servertest.DataDir, " start=2 ", " log-entries="} {
		if !log.Has(words) {
			t.Errorf("does not say %s: %s", words, log)
		}
	}
}

func TestSegmentWithoutPermissionComesWithAdvice(t *testing.T) {
	disk := newDisk()
	start(t, disk).stop(t)
	err := launch(t, vfs.WithFaults(disk.KillProcess(), func(op vfs.Op) error {
		if op.Kind == vfs.OpOpen && strings.Contains(op.Path, storage.LogDirName+"/") {
			return syscall.EACCES
		}
		return nil
	}), servertest.Config()).wait(t)
	wantMentions(t, "a segment of another user", err, "permission denied", "readable and writable for the user that runs Millrace")
}

// A first start may die at any step, by kill -9 or power loss. The next start works, with the
// settings of its configuration.
func TestFirstStartMayDieAnywhere(t *testing.T) {
	suite.Heavy(t, suite.Gate, "two starts for each disk operation; see TestPowerLossLosesNothingAcknowledged")
	t.Parallel()
	first := firstSeed(t)
	settings := func(c *config.Config) { c.StreamNodeMaxBytes, c.StreamNodeMaxEntries = 777, 7 }
	for step := 0; ; step++ {
		rng := rand.New(rand.NewPCG(first, uint64(step)))
		disk := newDisk()
		fz := newFreezer(step)
		p := launch(t, vfs.WithFaults(disk, fz.hook), servertest.Config(settings))
		select {
		case <-fz.reached:
		case <-p.Ready:
			fz.release()
			t.Logf("%d steps", step)
			return
		}
		next := disk.Crash(rng)
		if step%2 == 0 {
			next = disk.KillProcess()
		}
		fz.release()
		p.stop(t)
		q := start(t, next, settings)
		c := dial(t, q)
		c.Must(t, "XADD s * f v")
		for name, want := range map[string]string{"stream-node-max-bytes": "777", "stream-node-max-entries": "7"} {
			if v := pairs(c.Must(t, "CONFIG GET "+name))[name]; v != want {
				t.Errorf("step %d: %s is %v, want %s", step, name, v, want)
			}
		}
		q.stop(t)
		if t.Failed() {
			return
		}
	}
}

// A disk that fails while the node starts ends the start with an error, never
// with a panic of a library.
func TestFailedStartIsAnError(t *testing.T) {
	t.Parallel()
	disk := newDisk()
	p := start(t, disk)
	dial(t, p).Must(t, "XADD s * f v")
	hash, _ := p.hash()
	p.stop(t)
	for step := 0; ; step++ {
		next := disk.KillProcess()
		var steps atomic.Int64
		var failed atomic.Bool
		q := launch(t, vfs.WithFaults(next, func(op vfs.Op) error {
			if op.Kind.Changes() && steps.Add(1) > int64(step) {
				failed.Store(true)
				return syscall.EIO
			}
			return nil
		}), servertest.Config())
		select {
		case <-q.Ready:
			if !failed.Load() {
				q.stop(t)
				sameAfterReplay(t, disk, hash)
				t.Logf("%d steps", step)
				return
			}
			q.stop(t)
		case <-q.Done:
			if q.Err == nil {
				t.Errorf("step %d failed and the start did not", step)
			}
		}
	}
}

// A supervisor may start a node again and again while another process has its address. The log must
// not grow by that.
func TestFailedStartsLeaveNothingBehind(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	must.OK(t, err)
	defer taken.Close()
	disk := newDisk()
	for _, takes := range []func(*config.Config){
		func(c *config.Config) { c.Addr = taken.Addr().String() }, func(c *config.Config) { c.HTTPAddr = taken.Addr().String() },
	} {
		if err := launch(t, disk, servertest.Config(takes)).wait(t); EndingOf(err) != AddressTaken {
			t.Fatalf("the first start ended with %v", err)
		}
		if _, err := disk.Stat(servertest.DataDir); err == nil {
			t.Error("the first start has left a directory")
		}
	}
	p := start(t, disk)
	dial(t, p).Must(t, "XADD s * f v")
	hash, _ := p.hash()
	p.stop(t)
	var before []string
	for i := range 4 {
		err := launch(t, disk, servertest.Config(func(c *config.Config) { c.Addr = taken.Addr().String() })).wait(t)
		if EndingOf(err) != AddressTaken {
			t.Fatalf("ended with %v", err)
		}
		files, err := disk.ReadDir(servertest.DataDir + "/" + storage.LogDirName)
		must.OK(t, err)
		if i > 0 && len(files) > len(before) {
			t.Errorf("start %d has left a file: %q, before %q", i, files, before)
		}
		before = files
	}
	sameAfterReplay(t, disk, hash)
}

// A supervisor must know when it makes no sense to start a node again.
func TestEndingTellsWhatTheNextStartWillMeet(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	must.OK(t, err)
	defer taken.Close()
	first := start(t, newDisk(), clustered(nil))
	for name, row := range map[string]struct {
		set  func(*config.Config)
		want Ending
	}{
		"another secret":        {func(c *config.Config) { c.ClusterSecret = "guessed" }, Refused},
		"address for clients":   {func(c *config.Config) { c.Addr = taken.Addr().String() }, AddressTaken},
		"address for the nodes": {func(c *config.Config) { c.ClusterAddr = taken.Addr().String() }, AddressTaken},
	} {
		t.Run(name, func(t *testing.T) {
			err := launch(t, newDisk(), servertest.Config(clustered(first), row.set)).wait(t)
			if got := EndingOf(err); err == nil || got != row.want {
				t.Errorf("ending %d, want %d: %v", got, row.want, err)
			}
		})
	}
}
