package collector

import (
	"time"

	"github.com/millrace-io/millrace/commands/control"
	"github.com/millrace-io/millrace/internal/machine"
	"github.com/millrace-io/millrace/internal/release"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/cluster/fitness"
	"github.com/millrace-io/millrace/server/observe/overview"
)

// Stats collects the node's statistics for INFO and other commands. It holds each lock only briefly, and reads per-key data
// from read-only views of the state, so it does not block a partition. It does not wait for a long
// command or a stalled disk; see latestStats.
func (c *Collector) Stats(of stats.Kinds) *stats.Node {
	f, l := new(stats.Node), c.latest
	ofPartitions := func() []stats.Partition { return c.o.Partitions.Stats.Partitions(c.o.topology()) }
	gather := func(kind stats.Kinds, fill func()) {
		if of&kind != 0 {
			fill()
		}
	}
	gather(stats.OfServer, func() { f.Server = c.serverStats() })
	gather(stats.OfProcess, func() { f.Process = processStats(c.o.Disk.Pacer) })
	gather(stats.OfCPU, func() { f.CPU.User, f.CPU.System = machine.CPUTime() })
	gather(stats.OfClients, func() { f.Clients = l.clients.Get(c.clientStats, l.overdue) })
	gather(stats.OfPubSub, func() { f.PubSub = c.o.Front.PubSub().Stats() })
	gather(stats.OfTracking, func() { f.Tracking = c.o.Front.Tracked().Stats() })
	gather(stats.OfTraffic, func() { f.Traffic = c.trafficStats() })
	gather(stats.OfCommands, func() { f.Commands = c.o.Front.Commands() })
	gather(stats.OfErrors, func() { f.Errors = c.o.Front.Errors() })
	gather(stats.OfLatencies, func() { f.Latencies = c.latencyStats() })
	gather(stats.OfMemory, func() { f.Memory = c.memoryStats() })
	gather(stats.OfLog, func() { f.Log = c.logStats() })
	gather(stats.OfSnapshots, func() { f.Snapshots = c.o.Partitions.Snapshotter.Stats() })
	gather(stats.OfPacks, func() { f.Packs = l.readPacks() })
	gather(stats.OfBackups, func() { f.Backups = l.backups.Get(c.backupStats, l.overdue) })
	gather(stats.OfArchive, func() { f.Archive = l.archive.Get(c.archiveStats, l.overdue) })
	gather(stats.OfPartitions, func() { f.Partitions = l.partitions.Get(ofPartitions, l.overdue) })
	gather(stats.OfPartitions, func() { f.Clocks = c.o.Clocks.Stats() })
	gather(stats.OfDatabases, func() { f.Databases = c.databaseStats(of) })
	gather(stats.OfScripts, func() { f.Scripts = l.scripts.Get(c.o.Partitions.Stats.Scripts, l.overdue) })
	gather(stats.OfStreams, func() { f.Streams = l.streams.Get(c.Streams.streamMetrics, l.blocked) })
	gather(stats.OfReplication, func() { f.Replication = control.ReplicationStats(c.o.Cluster) })
	gather(stats.OfCluster, func() { f.Cluster = control.ClusterStats(c.o.Cluster) })
	gather(stats.OfWrites, func() { f.Writes = string(c.Health.Writes().State) })
	f.DiskStall, f.Running = c.o.Disk.StalledFor(), c.o.Partitions.Stats.Running()
	return f
}

func (c *Collector) backupStats() stats.Backups {
	f := c.o.Backups.Stats()
	if c.o.Membership != nil {
		c.o.Membership.Observer.AddNewestBackup(&f)
	}
	return f
}

func (c *Collector) databaseStats(of stats.Kinds) []stats.Database {
	if of&stats.Exact != 0 {
		return c.o.Partitions.Stats.Databases()
	}
	return c.latest.readDatabases()
}

func (c *Collector) serverStats() stats.Server {
	conf := c.o.Live.Config()
	_, level := c.o.Partitions.Levels()
	return stats.Server{
		RedisVersion: conf.RedisVersion, Version: release.Version, Level: level, MaxLevel: c.o.Table.Level(),
		Node: c.o.Disk.DataDir.Node().ID, Cluster: c.o.Disk.DataDir.Node().ClusterID, Clustered: c.o.Cluster != nil, Redirects: c.o.Cluster != nil && c.o.Cluster.Redirects(),
		RunID: c.o.RunID, Addr: c.o.Addr(), CertExpires: c.o.Certs.Expires(), Listener: string(conf.Listener), ConfigFile: conf.File(),
		Started: c.o.Started, Now: time.Now(),
	}
}

// Faults returns the cluster's assessment, or the stalled disk of a standalone node.
func (c *Collector) Faults() (f overview.Faults) {
	if c.o.Membership != nil {
		return c.o.Membership.Observer.Faults()
	}
	if stall := c.o.Disk.StalledFor(); stall >= StalledAfter {
		fault := overview.DiskFault{Condition: fitness.Stalled, Latency: stall.Seconds()}
		f.Disks = []overview.FaultyDisk{{Node: c.o.ID, Addr: c.o.Addr(), DiskFault: fault}}
	}
	return f
}

func (c *Collector) clientStats() stats.Clients {
	f, b := c.o.Front.ClientStats(), c.o.Partitions.Stats.Blocked()
	f.Max = c.o.Live.Config().MaxClients
	f.Blocked += b.Requests
	f.BlockedWithDeadline = b.WithDeadline
	f.BlockingKeys, f.BlockingKeysOfGroups = b.Keys, b.KeysOfGroups
	return f
}

func (c *Collector) trafficStats() stats.Traffic {
	f := c.o.Front.Traffic()
	f.Denied, f.SlowCommands, f.Recent = c.o.Diagnostics.Denied.Denials(), c.o.Diagnostics.Slow.Len(), c.o.Diagnostics.Rates()
	return f
}

func (c *Collector) latencyStats() []stats.Latency {
	conf := c.o.Live.Config()
	if !conf.LatencyTracking {
		return nil
	}
	var percents []float64
	conf.LatencyPercentiles.Each(func(_ string, percent float64) { percents = append(percents, percent) })
	return c.o.Front.Latencies(percents)
}

func (c *Collector) memoryStats() stats.Memory {
	m := c.o.Memory.Stats()
	m.Dataset, m.Machine = c.o.Partitions.Dataset(), machine.Memory()
	m.Scarce = m.Limit > 0 && c.Health.scarce.is() // the alarm can be a second old
	return m
}

func (c *Collector) logStats() stats.Log {
	s, space := c.o.Disk.Log.Stats(), c.o.Disk.Space()
	return stats.Log{
		Syncs: s.Syncs, Writes: s.Writes, Written: s.Bytes, Segments: s.Segments, Bytes: s.LogBytes, Loading: !c.o.Serves(),
		DiskStatus: stats.DiskStatus{
			DiskFree: space.Free, DiskSize: space.Size, DiskLow: c.Health.space.is(),
			Refuses: space.Full || c.o.Disk.Low(), Fsync: string(c.o.Live.Config().Fsync),
		},
		SyncTook: c.o.Diagnostics.Syncs.Stats(), CommitTook: c.o.Diagnostics.Commits.Stats(),
	}
}

func (c *Collector) archiveStats() stats.Archive {
	f := c.o.Archiver.Stats()
	c.o.Standby.Describe(&f)
	if !f.On {
		return stats.Archive{}
	}
	return f
}
