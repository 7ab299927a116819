package server

import (
	"net"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/storage"
	"github.com/millrace-io/millrace/storage/vfs"
)

// A disk that fails while the node starts ends the start with an error, never
// with a panic of a library.
func TestFailedStartIsAnError(t *testing.T) {
	disk := newDisk()
	p := start(t, disk)
	dial(t, p).must(t, "XADD s * f v")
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
		}), testConfig())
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
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	disk := newDisk()
	for _, takes := range []func(*config.Config){
		func(c *config.Config) { c.Addr = taken.Addr().String() }, func(c *config.Config) { c.HTTPAddr = taken.Addr().String() },
	} {
		if err := launch(t, disk, testConfig(takes)).wait(t); EndingOf(err) != AddressTaken {
			t.Fatalf("the first start ended with %v", err)
		}
		if _, err := disk.Stat(dataDir); err == nil {
			t.Error("the first start has left a directory")
		}
	}
	p := start(t, disk)
	dial(t, p).must(t, "XADD s * f v")
	hash, _ := p.hash()
	p.stop(t)
	var before []string
	for i := range 4 {
		err := launch(t, disk, testConfig(func(c *config.Config) { c.Addr = taken.Addr().String() })).wait(t)
		if EndingOf(err) != AddressTaken {
			t.Fatalf("ended with %v", err)
		}
		files, err := disk.ReadDir(dataDir + "/" + storage.LogDirName)
		if err != nil {
			t.Fatal(err)
		}
		if i > 0 && len(files) > len(before) {
			t.Errorf("start %d has left a file: %q, before %q", i, files, before)
		}
		before = files
	}
	sameAfterReplay(t, disk, hash)
}
