package server

import (
	"os"
	"runtime"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/commands/control"
	"github.com/millrace-io/millrace/internal/clients/pubsub"
	"github.com/millrace-io/millrace/internal/machine"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/server/cluster/fitness"
)

// collectStats collects the node's statistics for INFO and other commands. It holds each lock only briefly, and reads per-key data
// from read-only views of the state, so it does not block a partition. It does not wait for a long
// command or a stalled disk; see latestStats.
func (n *Node) collectStats(of stats.Kinds) *stats.Node {
	f, l := new(stats.Node), n.latest
	ofPartitions := func() []stats.Partition { return n.partitions.Stats.Partitions(n.topology()) }
	gather := func(kind stats.Kinds, fill func()) {
		if of&kind != 0 {
			fill()
		}
	}
	gather(stats.OfServer, func() { f.Server = n.serverStats() })
	gather(stats.OfProcess, func() { f.Process = processStats() })
	gather(stats.OfCPU, func() { f.CPU.User, f.CPU.System = machine.CPUTime() })
	gather(stats.OfClients, func() { f.Clients = l.clients.Get(n.clientStats, l.overdue) })
	gather(stats.OfPubSub, func() { f.PubSub = n.pubSubStats() })
	gather(stats.OfTracking, func() { f.Tracking = n.trackingStats() })
	gather(stats.OfTraffic, func() { f.Traffic = n.trafficStats() })
	gather(stats.OfCommands, func() { f.Commands = n.front.Commands() })
	gather(stats.OfErrors, func() { f.Errors = n.front.Errors() })
	gather(stats.OfLatencies, func() { f.Latencies = n.latencyStats() })
	gather(stats.OfMemory, func() { f.Memory = n.memoryStats() })
	gather(stats.OfLog, func() { f.Log = n.logStats() })
	gather(stats.OfSnapshots, func() { f.Snapshots = n.partitions.Snapshotter.Stats() })
	gather(stats.OfPacks, func() { f.Packs = l.readPacks() })
	gather(stats.OfBackups, func() { f.Backups = l.backups.Get(n.backupStats, l.overdue) })
	gather(stats.OfArchive, func() { f.Archive = l.archive.Get(n.archiveStats, l.overdue) })
	gather(stats.OfPartitions, func() { f.Partitions = l.partitions.Get(ofPartitions, l.overdue) })
	gather(stats.OfPartitions, func() { f.Clocks = n.clocks.Stats() })
	gather(stats.OfDatabases, func() { f.Databases = n.databaseStats(of) })
	gather(stats.OfScripts, func() { f.Scripts = l.scripts.Get(n.partitions.Stats.Scripts, l.overdue) })
	gather(stats.OfStreams, func() { f.Streams = l.streams.Get(topicReporter{n}.streamMetrics, l.blocked) })
	gather(stats.OfReplication, func() { f.Replication = control.ReplicationStats(n.cluster) })
	gather(stats.OfCluster, func() { f.Cluster = n.clusterStats() })
	gather(stats.OfWrites, func() { f.Writes = string(n.health.writes().State) })
	f.DiskStall, f.Running = n.disk.StalledFor(), n.partitions.Stats.Running()
	return f
}

func (n *Node) backupStats() stats.Backups {
	f := n.backups.Schedule.Stats()
	if n.membership != nil {
		n.membership.Observer.AddNewestBackup(&f)
	}
	return f
}

func (n *Node) databaseStats(of stats.Kinds) []stats.Database {
	if of&stats.Exact != 0 {
		return n.partitions.Stats.Databases()
	}
	return n.latest.readDatabases()
}

func (n *Node) serverStats() stats.Server {
	c := n.live.Config()
	_, level := n.partitions.Levels()
	return stats.Server{
		RedisVersion: c.RedisVersion, Version: Version, Level: level, MaxLevel: n.outside.Table.Level(),
		Node: n.disk.DataDir.Node().ID, Cluster: n.disk.DataDir.Node().ClusterID, Clustered: n.cluster != nil, Redirects: n.redirects(),
		RunID: n.start.runID, Addr: n.addrs.first(), CertExpires: n.certs.Expires(), Listener: string(c.Listener), ConfigFile: c.File(),
		Started: n.start.at, Now: time.Now(),
	}
}

func (n *Node) clusterStats() stats.Cluster {
	f := control.ClusterStats(n.cluster)
	if n.membership != nil {
		f.Faults = n.membership.Observer.Faults()
	} else {
		f.Faults = n.standaloneFaults()
	}
	return f
}

// standaloneFaults reports a stalled disk. In a cluster, the assessment does that.
func (n *Node) standaloneFaults() (f stats.Faults) {
	if stall := n.disk.StalledFor(); stall >= stalledAfter {
		self := stats.NodeName{ID: commands.NodeID(n.start.origin.Node).String(), Addr: n.addrs.first()}
		f.Disks = []stats.DiskFault{{Node: self, Condition: string(fitness.Stalled), Latency: stall}}
	}
	return f
}

func processStats() stats.Process {
	exe, _ := os.Executable()
	return stats.Process{ID: os.Getpid(), Executable: exe, GoVersion: runtime.Version(), System: systemName(), WordBits: strconv.IntSize,
		Goroutines: runtime.NumGoroutine()}
}

func (n *Node) clientStats() stats.Clients {
	f, b := n.front.ClientStats(), n.partitions.Stats.Blocked()
	f.Max = n.live.Config().MaxClients
	f.Blocked += b.Requests
	f.BlockedWithDeadline = b.WithDeadline
	f.BlockingKeys, f.BlockingKeysOfGroups = b.Keys, b.KeysOfGroups
	return f
}

func (n *Node) pubSubStats() stats.PubSub {
	c := n.front.PubSub().Stats()
	return stats.PubSub{
		Clients: c.Clients, Channels: c.Topics[pubsub.Channel], Patterns: c.Topics[pubsub.Pattern], ShardChannels: c.Topics[pubsub.Shard],
	}
}

func (n *Node) trackingStats() stats.Tracking {
	c := n.front.Tracked().Stats()
	return stats.Tracking{Clients: c.Trackers, Keys: c.Keys, Items: c.Items, Prefixes: c.Prefixes}
}

func (n *Node) trafficStats() stats.Traffic {
	f := n.front.Traffic()
	f.Denied, f.SlowCommands, f.Recent = n.diagnostics.Denied.Denials(), n.diagnostics.Slow.Len(), n.diagnostics.Rates()
	return f
}

func (n *Node) latencyStats() []stats.Latency {
	c := n.live.Config()
	if !c.LatencyTracking {
		return nil
	}
	var percents []float64
	c.LatencyPercentiles.Each(func(_ string, percent float64) { percents = append(percents, percent) })
	return n.front.Latencies(percents)
}
