package millracetest

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/millrace-io/millrace/internal/testing/inprocess"
	"github.com/millrace-io/millrace/server/assembly"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/storage/vfs"
)

// Server is a Millrace node that a test can restart, crash and suspend.
type Server struct {
	Addr string // client address; unchanged by restarts

	t          testing.TB
	partitions int
	disk       *vfs.Mem
	power      *atomic.Bool // whether the disk has power
	slept      atomic.Int64 // total simulated suspend time, in ns
	process    *inprocess.Process
}

// Run starts a server, and stops it when the test ends.
func Run(t testing.TB) *Server {
	t.Helper()
	return RunPartitioned(t, 0)
}

// RunPartitioned is like Run, with a number of partitions; 0 means the server's default. With several, a transaction over keys or shards
// of different partitions fails as it would in production.
func RunPartitioned(t testing.TB, partitions int) *Server {
	t.Helper()
	s := &Server{Addr: "127.0.0.1:0", t: t, partitions: partitions, disk: vfs.NewMem()}
	s.start()
	t.Cleanup(func() {
		if err := s.process.Stop(s.t); err != nil {
			t.Errorf("the server exited with an error: %v", err)
		}
	})
	return s
}

// URL returns the address for millrace.Open, and for other clients.
func (s *Server) URL() string { return "redis://" + s.Addr }

// Advance moves the server's clock forward, as if its machine had been suspended for d: keys expire, and scheduled entries become due.
// A blocked command notices that within a second. Leases restart, as after any server outage; to test lease expiry, give the Consumer
// a short Lease.
func (s *Server) Advance(d time.Duration) { s.slept.Add(int64(d)) }

// Restart stops the server gracefully, as SIGTERM does, and starts it again.
func (s *Server) Restart() {
	s.t.Helper()
	if err := s.process.Stop(s.t); err != nil {
		s.t.Fatalf("the server exited with an error: %v", err)
	}
	s.start()
}

// Crash simulates a power loss, and starts the server again. Only synced data survives, which includes everything that was
// acknowledged.
func (s *Server) Crash() {
	s.t.Helper()
	s.power.Store(false)    // before the node stops: otherwise it could acknowledge changes that the crashed disk lacks
	_ = s.process.Stop(s.t) // returns an error, because the disk has no power
	s.disk = s.disk.CrashKeepNothing()
	s.start()
}

var errNoPower = errors.New("simulated power failure")

func (s *Server) start() {
	s.t.Helper()
	power := new(atomic.Bool)
	power.Store(true)
	s.power = power
	fs := vfs.WithFaults(s.disk, func(vfs.Op) error {
		if power.Load() {
			return nil
		}
		return errNoPower
	})
	c := config.Default()
	c.Dir, c.Addr, c.HTTPAddr, c.LogSegmentBytes = "/data", s.Addr, "", 1<<20
	if s.partitions != 0 {
		c.Partitions, c.AutoPartitions = s.partitions, false
	}
	sleeping := func() time.Duration { return time.Duration(s.slept.Load()) }
	outside := assembly.Outside{FS: fs, Wall: func() time.Time { return time.Now().Add(sleeping()) }, Suspended: sleeping}

	s.process = inprocess.Launch(inprocess.Open(func(ctx context.Context) (inprocess.Node, error) {
		return assembly.Open(ctx, outside, c, slog.New(slog.DiscardHandler))
	}))
	s.Addr = s.process.AwaitReady(s.t).Addr
}
