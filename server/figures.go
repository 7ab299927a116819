package server

import (
	"os"
	"runtime"
	"strconv"
	"time"

	"github.com/millrace-io/millrace/commands/control"
	"github.com/millrace-io/millrace/internal/front/figures"
	"github.com/millrace-io/millrace/internal/front/pubsub"
)

// figures gathers the node's figures for INFO and other commands. It holds each lock for a moment
// only: what it reads of single keys it reads on views, so it does not make a partition wait.
func (n *Node) figures(of figures.Kinds) *figures.Node {
	f := new(figures.Node)
	gather := func(kind figures.Kinds, fill func()) {
		if of&kind != 0 {
			fill()
		}
	}
	gather(figures.OfWrites, func() { f.Writes = string(n.health.writes().State) })
	gather(figures.OfServer, func() { f.Server = n.serverFigures() })
	gather(figures.OfProcess, func() { f.Process = processFigures() })
	gather(figures.OfCPU, func() { f.CPU.User, f.CPU.System = cpuTime() })
	gather(figures.OfClients, func() { f.Clients = n.clientFigures() })
	gather(figures.OfPubSub, func() { f.PubSub = n.pubSubFigures() })
	gather(figures.OfTracking, func() { f.Tracking = n.trackingFigures() })
	gather(figures.OfTraffic, func() { f.Traffic = n.trafficFigures() })
	gather(figures.OfCommands, func() { f.Commands = n.front.Commands() })
	gather(figures.OfErrors, func() { f.Errors = n.front.Errors() })
	gather(figures.OfLatencies, func() { f.Latencies = n.latencyFigures() })
	gather(figures.OfMemory, func() { f.Memory = n.memoryFigures() })
	gather(figures.OfLog, func() { f.Log = n.logFigures() })
	gather(figures.OfSnapshots, func() { f.Snapshots = n.partitions.Saver.Figures() })
	gather(figures.OfPacks, func() { f.Packs = n.partitions.Packer.Figures() })
	gather(figures.OfBackups, func() { f.Backups = n.backups.Schedule.Figures() })
	gather(figures.OfArchive, func() { f.Archive = n.archiveFigures() })
	gather(figures.OfPartitions, func() { f.Partitions = n.partitions.Figures(n.topology()) })
	gather(figures.OfDatabases, func() { f.Databases = n.partitions.Databases() })
	gather(figures.OfScripts, func() { f.Scripts = n.partitions.Scripts() })
	gather(figures.OfStreams, func() { f.Streams = n.partitions.Streams() })
	gather(figures.OfReplication, func() { f.Replication = control.ReplicationFigures(n.cluster) })
	gather(figures.OfCluster, func() { f.Cluster = control.ClusterFigures(n.cluster) })
	return f
}

func (n *Node) serverFigures() figures.Server {
	c := n.live.Config()
	_, level := n.partitions.Levels()
	return figures.Server{
		RedisVersion: c.RedisVersion, Version: Version, Level: level, Knows: n.outside.Table.Level(),
		Node: n.disk.Folder.Node().ID, Cluster: n.disk.Folder.Node().ClusterID, Clustered: n.cluster != nil, Redirects: n.redirects(),
		RunID: n.start.runID, Addr: n.addrs.first(), CertExpires: n.certs.Expires(), Listener: string(c.Listener), ConfigFile: c.File(),
		Started: n.start.at, Now: time.Now(),
	}
}

func processFigures() figures.Process {
	exe, _ := os.Executable()
	return figures.Process{ID: os.Getpid(), Executable: exe, GoVersion: runtime.Version(), System: systemName(), WordBits: strconv.IntSize,
		Goroutines: runtime.NumGoroutine()}
}

func (n *Node) clientFigures() figures.Clients {
	f, b := n.front.ClientFigures(), n.partitions.Blocked()
	f.Max = n.live.Config().MaxClients
	f.Blocked += b.Requests
	f.BlockedWithDeadline = b.WithDeadline
	f.BlockingKeys, f.BlockingKeysOfGroups = b.Keys, b.KeysOfGroups
	return f
}

func (n *Node) pubSubFigures() figures.PubSub {
	c := n.front.PubSub().Census()
	return figures.PubSub{
		Clients: c.Clients, Channels: c.Topics[pubsub.Channel], Patterns: c.Topics[pubsub.Pattern], ShardChannels: c.Topics[pubsub.Shard],
	}
}

func (n *Node) trackingFigures() figures.Tracking {
	c := n.front.Tracked().Census()
	return figures.Tracking{Clients: c.Trackers, Keys: c.Keys, Items: c.Items, Prefixes: c.Prefixes}
}

func (n *Node) trafficFigures() figures.Traffic {
	f := n.front.Traffic()
	f.Denied, f.SlowCommands, f.Lately = n.lately.Denied.Denials(), n.lately.Slow.Len(), n.lately.Rates()
	return f
}

func (n *Node) latencyFigures() []figures.Latency {
	c := n.live.Config()
	if !c.LatencyTracking {
		return nil
	}
	var percents []float64
	c.LatencyPercentiles.Each(func(_ string, percent float64) { percents = append(percents, percent) })
	return n.front.Latencies(percents)
}
