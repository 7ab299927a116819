package clocks

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/partitions"
)

const (
	checkEvery = time.Second
	// measureEvery is the interval between surveys while nothing indicates a wrong clock.
	measureEvery = 10 * time.Second
	// warnEvery is how often a lasting difference is logged.
	warnEvery = time.Hour
)

// Cluster is the node's view of its cluster.
type Cluster interface {
	State() *meta.State
	// Current is like State, but includes all that was committed before the call.
	Current(context.Context) (*meta.State, error)
	UpNodes() []uint64
}

// Options holds the dependencies of a Monitor.
type Options struct {
	Self       uint64
	Cluster    Cluster    // nil on a standalone node
	RPC        *rpc.Peers // nil on a standalone node
	Partitions func() []*partitions.Partition
	Wall       func() time.Time // defaults to time.Now
	Logger     *slog.Logger
}

// Monitor watches the clocks. It is safe for concurrent use.
type Monitor struct {
	o    Options
	skew atomic.Pointer[replication.Skew]
}

// New returns a Monitor, and registers its calls.
func New(o Options) *Monitor {
	if o.Wall == nil {
		o.Wall = time.Now
	}
	m := &Monitor{o: o}
	m.skew.Store(new(replication.Skew))
	if o.RPC != nil {
		readClock.Handle(o.RPC, func(context.Context, mesh.Identity, rpc.None) (int64, error) { return o.Wall().UnixMilli(), nil })
		stepClocks.Handle(o.RPC, m.handleStep)
	}
	return m
}

// Skew implements replication.Options.Skew.
func (m *Monitor) Skew() replication.Skew { return *m.skew.Load() }

// MeasureSkew implements replication.Options.MeasureSkew.
func (m *Monitor) MeasureSkew() { m.measure(context.Background()) }

// Stats returns the current offsets. It does not block.
func (m *Monitor) Stats() stats.Clocks {
	f := m.offsets()
	return stats.Clocks{Now: time.Now(), System: f.System.Seconds(), Partition: f.Partition.Seconds()}
}

type offsets struct{ System, Partition time.Duration }

func (m *Monitor) offsets() offsets {
	skew := m.Skew()
	f := offsets{System: -larger(skew.Min, skew.Max)}
	for _, pt := range m.o.Partitions() {
		if pt.Leads() {
			offset := time.Duration(pt.Now()-m.o.Wall().UnixMilli()) * time.Millisecond
			f.Partition = larger(f.Partition, skew.Excess(offset))
		}
	}
	return f
}

// larger returns the offset that is further from zero.
func larger(a, b time.Duration) time.Duration {
	if b.Abs() > a.Abs() {
		return b
	}
	return a
}

// Run keeps Skew up to date and logs differences, until ctx ends.
func (m *Monitor) Run(ctx context.Context) {
	var measured time.Time // by the wall clock, so that setting it causes a survey
	var w warnings
	check := func() {
		now, f := m.o.Wall().Round(0), m.offsets()
		if now.Sub(measured).Abs() >= measureEvery || larger(f.System, f.Partition).Abs() > agreeWithin {
			m.measure(ctx)
			measured, f = now, m.offsets()
		}
		if ctx.Err() == nil {
			w.log(m.o.Logger, f)
		}
	}
	check()
	syncx.EveryTick(ctx, checkEvery, check)
}

// warnings limits how often each difference is logged.
type warnings struct{ ahead, behind, system warning }

func (w *warnings) log(to *slog.Logger, f offsets) {
	if w.ahead.due(f.Partition) {
		to.Warn("partition clock is ahead of the system time; if the system time is correct, run millrace cluster sync-clock",
			"code", "partition-clock-ahead", "ahead", f.Partition.Round(time.Second))
	}
	if w.behind.due(-f.Partition) {
		to.Warn("partition clock is behind the system time; if the system time is correct, run millrace cluster sync-clock",
			"code", "partition-clock-behind", "behind", -f.Partition.Round(time.Second))
	}
	if w.system.due(f.System.Abs()) {
		to.Warn("system clock differs from those of other nodes; check time synchronization",
			"code", "node-clock-differs", "offset", f.System.Round(time.Second))
	}
}

type warning struct{ logged time.Time }

func (w *warning) due(offset time.Duration) bool {
	if offset <= agreeWithin {
		w.logged = time.Time{}
	}
	if offset <= stats.ClockTolerance || time.Since(w.logged) < warnEvery {
		return false
	}
	w.logged = time.Now()
	return true
}
