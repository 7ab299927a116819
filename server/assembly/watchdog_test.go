package assembly

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/millrace-io/millrace/internal/testing/must"
	"github.com/millrace-io/millrace/internal/testing/ports"
	"github.com/millrace-io/millrace/internal/testing/suite"
	"github.com/millrace-io/millrace/internal/testing/waittest"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/servertest"
	"github.com/millrace-io/millrace/storage/vfs"
)

// stallingDisk holds a data directory and a log file. Once it stalls, changes block until the test ends.
type stallingDisk struct {
	t      *testing.T
	stalls atomic.Bool
}

func (d *stallingDisk) hook(op vfs.Op) error {
	if op.Kind.Changes() && d.stalls.Load() {
		<-d.t.Context().Done()
	}
	return nil
}

func (d *stallingDisk) Write(b []byte) (int, error) { return len(b), d.hook(vfs.Op{Kind: vfs.OpWrite}) }

func startWithStallingDisk(t *testing.T, nodes, faulty int) (*process, *stallingDisk) {
	disk, all := &stallingDisk{t: t}, make([]*process, nodes)
	for i, member := range founding(t, nodes) {
		c := servertest.Config(func(c *config.Config) { c.Addr = ports.Reserve(t) })
		if nodes > 1 {
			member(c)
			c.Partitions = 1
		}
		if i != faulty {
			all[i] = launch(t, newDisk(), c)
			continue
		}
		all[i] = run(t, func() (*Node, error) {
			return openFS(vfs.WithFaults(newDisk(), disk.hook), c, slog.New(slog.NewTextHandler(disk, nil)))
		})
	}
	for _, p := range all {
		p.awaitReady(t)
	}
	if nodes > 1 {
		inOneCluster(t, all...)
	}
	return all[faulty], disk
}

// The test runs in real time, because a goroutine that waits for a mutex stops a simulated clock.
func TestNodeWithStalledDiskStops(t *testing.T) {
	suite.Heavy(t, suite.Gate, "waits for six seconds; see TestWatchdogWaitsOnlyForADiskThatMakesProgress")
	t.Parallel()
	const signal = "SIGTERM"
	for _, row := range []struct {
		nodes, faulty int
		pending, stop string
	}{
		{1, 0, "", signal},
		{1, 0, "SET k v", signal},
		{1, 0, "SET k v", "SHUTDOWN"},
		{1, 0, "", "SHUTDOWN SAVE"},
		{1, 0, "SET k v", "MILLRACE RESTART"},
		{1, 0, "SAVE", "MILLRACE RESTART"},
		{3, 0, "", signal},
		{3, 1, "SET k v", "MILLRACE RESTART"},
	} {
		t.Run(fmt.Sprint(row), func(t *testing.T) {
			t.Parallel()
			p, disk := startWithStallingDisk(t, row.nodes, row.faulty)
			c := dial(t, p)
			c.Must(t, "SET k first")
			disk.stalls.Store(true)
			if row.pending != "" {
				must.OK(t, c.SendLines(row.pending))
				waittest.Until(t, "the disk is stalled", func() bool { return p.watchdog.check() != nil })
			}
			if row.stop == signal {
				p.Cancel()
			} else {
				must.OK(t, dial(t, p).SendLines(row.stop))
			}
			if err := p.wait(t); EndingOf(err) != DiskStalled {
				t.Fatalf("the node ended with %v", err)
			}
			if reply, _ := c.Next(); reply == "OK" && row.nodes == 1 {
				t.Errorf("%s was acknowledged", row.pending)
			}
			waittest.Until(t, "the node no longer listens", func() bool {
				nc, err := net.Dial("tcp", p.addr)
				return err != nil || nc.Close() != nil
			})
		})
	}
}

func TestOpeningAStalledDiskCanBeCanceled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		fs := vfs.WithFaults(newDisk(), func(vfs.Op) error {
			<-t.Context().Done()
			return vfs.ErrStopped
		})
		if _, err := openOn(ctx, Outside{FS: fs}, servertest.Config(), discard); EndingOf(err) != DiskStalled {
			t.Errorf("got %v", err)
		}
	})
}

func TestWatchdogWaitsOnlyForADiskThatMakesProgress(t *testing.T) {
	for _, row := range []struct {
		sync             time.Duration
		stops, abandoned bool
	}{
		{sync: 4 * time.Second, stops: true},
		{sync: 6 * time.Second, stops: true, abandoned: true},
		{sync: time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := watchdog{life: newLifecycle(servertest.DataDir)}
			fs, _ := w.watch(vfs.WithFaults(newDisk(), func(vfs.Op) error {
				time.Sleep(row.sync)
				return vfs.ErrSkip
			}), "the disk")
			if row.stops {
				w.life.shutDown()
			}
			err := w.run(t.Context(), func() error {
				for range 10 {
					must.OK(t, fs.SyncDir(servertest.DataDir))
				}
				return nil
			})
			if (err != nil) != row.abandoned {
				t.Errorf("%+v: got %v", row, err)
			}
			time.Sleep(10 * row.sync) // abandoned work ends
		})
	}
}
