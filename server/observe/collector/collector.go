package collector

import (
	"log/slog"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/resp"
	"github.com/millrace-io/millrace/server/backup/archiver"
	"github.com/millrace-io/millrace/server/backup/schedule"
	"github.com/millrace-io/millrace/server/backup/standby"
	"github.com/millrace-io/millrace/server/cluster/clocks"
	"github.com/millrace-io/millrace/server/cluster/membership"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/host/certs"
	"github.com/millrace-io/millrace/server/host/memory"
	"github.com/millrace-io/millrace/server/observe/diagnostics"
	"github.com/millrace-io/millrace/server/observe/recorder"
	"github.com/millrace-io/millrace/server/partitions"
	"github.com/millrace-io/millrace/server/partitions/disk"
)

// Options holds the components that a Collector reports on.
type Options struct {
	Live        *config.Live
	Table       *commands.Table
	Users       *commands.Users
	Disk        *disk.Disk
	Memory      *memory.Footprint
	Partitions  *partitions.Set
	Front       *resp.Server
	Certs       *certs.Clients
	Diagnostics *diagnostics.Recorder
	Recorder    *recorder.Recorder
	Clocks      *clocks.Monitor
	Backups     *schedule.Schedule
	Role        *standby.Role
	Standby     *standby.Standby
	Archiver    *archiver.Archiver
	Logger      *slog.Logger
	Membership  *membership.Membership // nil on a standalone node, like Cluster and RPC
	Cluster     commands.Cluster
	RPC         *rpc.Peers

	ID, RunID      string
	Started        time.Time
	Addr, HTTPAddr func() string
	Serves, Stops  func() bool          // the node serves clients, or has begun to stop
	Silent         func() time.Duration // how long the node has not answered its own PING
}

// topology returns the cluster's topology, or nil on a standalone node.
func (o *Options) topology() *commands.Topology {
	if o.Cluster == nil {
		return nil
	}
	return o.Cluster.Topology()
}

// Collector collects the status of a node. It is safe for concurrent use.
type Collector struct {
	Health  *Health
	Streams *Streams

	o         *Options
	latest    *latestStats
	overviews overviews
}

// New returns a Collector. The caller runs its Health.
func New(o *Options) *Collector {
	c := &Collector{o: o, Streams: &Streams{o: o}, overviews: overviews{mu: syncx.NewMutex()}}
	c.latest = &latestStats{set: o.Partitions, diskStall: o.Disk.StalledFor}
	c.Health = &Health{o: o, latest: c.latest}
	if o.RPC != nil {
		queryStreams.Handle(o.RPC, c.Streams.handleQueryStreams)
	}
	return c
}
