package assembly

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"path/filepath"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/release"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/resp"
	"github.com/millrace-io/millrace/server/backup/chain"
	"github.com/millrace-io/millrace/server/backup/offline"
	"github.com/millrace-io/millrace/server/backup/online"
	"github.com/millrace-io/millrace/server/cluster"
	"github.com/millrace-io/millrace/server/cluster/membership"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/host/certs"
	"github.com/millrace-io/millrace/server/host/supervisor"
	"github.com/millrace-io/millrace/server/observe/collector"
	"github.com/millrace-io/millrace/server/observe/diagnostics"
	"github.com/millrace-io/millrace/server/observe/history"
	"github.com/millrace-io/millrace/server/observe/recorder"
	"github.com/millrace-io/millrace/server/partitions"
	"github.com/millrace-io/millrace/server/partitions/disk"
)

// Open opens the data directory and all components of a node. Node.Run starts them. If the directory is empty and there is a cluster
// to join, Open blocks until a node of that cluster responds, or ctx ends.
func Open(ctx context.Context, outside Outside, c *config.Config, logger *slog.Logger) (*Node, error) {
	n := &Node{outside: outside.withDefaults(), live: config.NewLive(c), start: startIdentity{at: time.Now()}, life: newLifecycle(c.Dir)}
	n.preview = supervisor.PreviewOf(ctx)
	n.watchdog = &watchdog{life: n.life, prepares: syncx.NewSignal()}
	n.fs, n.fileStall = n.watchdog.watch(n.outside.FS, "the data directory "+c.Dir)
	n.outside.Backups, _ = n.watchdog.watch(n.outside.Backups, "the directory in backup-to")
	opened := make(chan error, 1)
	err := n.watchdog.run(ctx, func() error {
		err := n.openComponents(ctx, c, n.logQueue.Logger(logger))
		opened <- err
		return err
	})
	if errors.Is(err, ErrDiskStalled) {
		go func() {
			if <-opened == nil {
				_ = n.abandon(err) // the caller has already received the error
			}
		}()
	}
	if err != nil {
		return nil, err
	}
	return n, nil
}

// openComponents opens all components, or none.
func (n *Node) openComponents(ctx context.Context, c *config.Config, logger *slog.Logger) error {
	n.diagnostics = diagnostics.New(c, node{n}, func(of *commands.Command) *resp.Histogram { return n.front.Latency(of) })
	n.logger = n.diagnostics.WrapLogger(logger)
	n.users = commands.NewUsers(n.outside.Table)
	n.users.Withhold(c.Withheld())
	n.warnSettings(c)
	if disk.Lacks(n.fs, c.Dir, "node.json") { // a new directory has no user with a password yet
		n.warnProtected(c)
		if err := tryAddrs(c, n.outside); err != nil {
			return err
		}
	}
	if err := checkKeys(c); err != nil {
		return err
	}
	n.certs = certs.New(n.logger)
	if err := n.certs.Load(c); err != nil {
		return err
	}
	for _, step := range []func() error{
		func() error { return n.openDisk(ctx) },
		n.openUsers,
		n.openRole,
		n.openMembership,
		n.openPartitions,
		n.openSettings,
		n.openRecorder,
		n.openArchive,
		n.openFront,
		n.openBackups,
		n.openCollector,
		n.listen,
		func() error { return openSentinel(n) },
	} {
		if err := step(); err != nil {
			return n.abandon(err)
		}
	}
	n.warnRedisDump(c)
	return nil
}

// abandon cleans up after a failed start. No other node or client has seen what this start wrote to the log, so its segment is
// removed. Otherwise a supervisor's restart loop would fill the directory with segments.
func (n *Node) abandon(err error) error {
	if n.disk != nil {
		n.disk.Log.RollBackOnClose()
	}
	return errors.Join(offline.ExplainDamage(err), n.closeComponents())
}

// openDisk opens the data directory. A new directory gets its IDs from the cluster that the node joins, so the cluster listener is
// opened first.
func (n *Node) openDisk(ctx context.Context) (err error) {
	c := n.live.Config()
	n.bootstrap, err = membership.NewBootstrap(membership.BootstrapOptions{
		Config: c, FS: n.fs, Listen: n.outside.Listen, Dial: n.outside.Dial, Intercept: n.outside.Intercept, Logger: n.logger,
	})
	if err != nil {
		return err
	}
	stop := n.outside.Web.serveWaiting(ctx, c, n.webTLS())
	identity, err := n.bootstrap.Identity(ctx, n.start.at)
	stop()
	if err == nil {
		err = n.asStandby(ctx, &identity)
	}
	if err != nil {
		return err
	}
	n.disk, err = disk.Open(n.live.Config(), disk.Options{FS: n.fs, Identity: identity, Diagnostics: n.diagnostics, Fatal: n.life.fail, Logger: n.logger})
	if err != nil {
		return err
	}
	if err := n.start.number(n.disk.DataDir); err != nil {
		return err
	}
	return n.disk.Settle(n.live, n.logger)
}

// openMembership opens the node's membership, if the node belongs to a cluster.
func (n *Node) openMembership() (err error) {
	if !n.live.Config().Clustered() {
		return membership.CheckStandalone(n.disk)
	}
	n.membership, err = membership.Open(membership.Options{
		Live: n.live, Disk: n.disk, Bootstrap: n.bootstrap, Origin: n.start.origin, Program: cluster.Program{Version: release.Version, MaxLevel: n.outside.Table.Level()},
		Node: clusterNode{n}, NeedsPassword: n.needsPassword, Fail: n.life.fail, Wall: n.outside.Wall, FileStall: n.fileStall, Logger: n.logger,
	})
	if err == nil {
		n.cluster, n.observer, n.rpc = n.membership.Admin, n.membership.Observer, n.membership.Cluster.RPC
		n.role.UseMetaGroup(n.membership.Cluster.Meta)
	}
	return err
}

// openPartitions opens all partitions that the data directory lists.
func (n *Node) openPartitions() (err error) {
	n.memory = newMemoryUse(func() int64 { return n.partitions.Bytes() })
	n.memory.SetMax(n.live.Config().MaxMemory)
	n.clocks = newClocks(n)
	o := partitions.Options{
		Live: n.live, Disk: n.disk, Table: n.outside.Table, Users: n.users, Diagnostics: n.diagnostics, Memory: n.memory.Footprint,
		Origin: n.start.origin, Started: n.start.at, Program: release.Version, Fail: n.life.fail, Broken: n.life.broken, Logger: n.logger,
		Wall: n.outside.Wall, Suspended: n.outside.Suspended, CompareEvery: n.outside.CompareEvery,
		Skew: n.clocks.Skew, MeasureSkew: n.clocks.MeasureSkew,
		ReadOnly: n.readOnly, Archived: func() (*chain.Head, bool) { return n.archiver.Archived() },
	}
	if at := n.role.Position(); at != nil {
		o.Follows = chain.Positions{}
		maps.Copy(o.Follows, at.Moment.At)
	}
	if n.membership != nil {
		o.Cluster, o.RPC, o.Meta = n.observer, n.rpc, n.membership.Meta()
	}
	if n.partitions, err = partitions.Open(o); err != nil {
		return err
	}
	n.compactor = newCompactor(n)
	found, dataDir := n.disk.Log.Stats(), n.disk.DataDir
	n.logger.Info("data directory opened", "version", release.Version, "path", dataDir.Dir(), "node", dataDir.Node().ID, "start", n.start.origin.Boot,
		"partitions", len(n.partitions.All()), "log-entries", found.LogEntries, "log-bytes", found.LogBytes)
	return nil
}

// openFront creates the RESP server.
func (n *Node) openFront() (err error) {
	n.lowerMaxClients()
	n.disk.Packs.KeepOpen(packDescriptors(maxDescriptors()))
	n.front, err = resp.NewServer(n.frontOptions(n.live.Config()), n.outside.Table, node{n}, n.partitions.Router, n.logger)
	if err != nil {
		return err
	}
	if n.membership != nil {
		n.membership.Serve(n.front, n.partitions)
	}
	n.partitions.Serve(n.front)
	return nil
}

func (n *Node) openBackups() (err error) {
	n.backups, err = online.New(online.Options{
		Live: n.live, Disk: n.disk, Partitions: n.partitions, Cluster: n.observer, RPC: n.rpc, Place: n.backupLocation, Role: n.role, Archiver: n.archiver,
		Origin: n.start.origin.Node, RunID: n.start.runID, Program: release.Version, Logger: n.logger,
	})
	return err
}

// listen binds the client addresses, and then the HTTP address, which may be derived from them.
func (n *Node) listen() (err error) {
	n.watchSettings()
	if n.addrs, err = listenForClients(n.front, n.live, n.certs); err != nil {
		return err
	}
	n.http, err = n.outside.Web.listen(n.live.Config(), n.addrs.first(), n, n.logger)
	return err
}

func (n *Node) openRecorder() error {
	dataDir := n.disk.DataDir
	o := recorder.Options{
		History: history.Open(dataDir.FS(), filepath.Join(dataDir.Dir(), history.DirName)),
		Node:    func() (id, addr string) { return commands.NodeID(n.start.origin.Node).String(), n.addrs.first() },
		Stats:   func(of stats.Kinds) *stats.Node { return n.collector.Stats(of) },
		Streams: func() ([]stats.Stream, time.Duration) { return n.collector.Streams.Tracked() },
		Seen:    func() stats.Seen { return n.collector.Seen() },
		Logger:  n.logger,
	}
	if n.membership != nil {
		o.Cluster, o.RPC, o.Throughput = n.observer, n.rpc, n.membership.Observer.Throughput
	}
	n.recorder = recorder.New(o)
	return nil
}

// openCollector must follow the components that it reports on.
func (n *Node) openCollector() error {
	n.pulse = &pulse{front: n.front, life: n.life}
	n.collector = collector.New(&collector.Options{
		Live: n.live, Table: n.outside.Table, Users: n.users, Disk: n.disk, Memory: n.memory.Footprint,
		Partitions: n.partitions, Front: n.front, Certs: n.certs, Diagnostics: n.diagnostics, Recorder: n.recorder,
		Clocks: n.clocks, Backups: n.backups.Schedule, Role: n.role, Standby: n.standby, Archiver: n.archiver,
		Logger: n.logger, Membership: n.membership, Cluster: n.cluster, RPC: n.rpc,
		ID: commands.NodeID(n.start.origin.Node).String(), RunID: n.start.runID, Started: n.start.at,
		Serves: n.life.serves, Stops: n.life.stops, Silent: n.pulse.silent,
		Addr:     func() string { return n.addrs.first() },
		HTTPAddr: func() string { return n.http.addr() },
	})
	n.disk.Pacer.WatchScarcity(n.partitions.IsScarce)
	return nil
}
