package membership

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/raftstore"
	"github.com/millrace-io/millrace/resp"
	"github.com/millrace-io/millrace/server/cluster"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/cluster/subcount"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/observe/overview"
	"github.com/millrace-io/millrace/server/partitions"
	"github.com/millrace-io/millrace/server/partitions/disk"
	"github.com/millrace-io/millrace/server/partitions/reshard"
	"github.com/millrace-io/millrace/storage/log"
	"github.com/millrace-io/millrace/storage/snapshot"
	"github.com/millrace-io/millrace/storage/vfs"
)

// metaGroup is the number of the meta group in the node's log and snapshots.
const metaGroup log.GroupID = 0

const handOverWithin = 3 * time.Second

// Node is the rest of the node, as a Membership uses it.
type Node interface {
	// Overview, Clients and Import return what the node reports about itself. They are called only while it serves clients.
	Overview() overview.Node
	Clients() overview.Clients
	Import() *overview.Import // status of the Redis import that reports to this node; nil if there is none
	ControlImport(action overview.Action, id string) error
	// Restart makes the node stop and start again.
	Restart() error
	// Memory returns the memory in use as maxmemory counts it, and whether writes are rejected.
	Memory() (used int64, full bool)
	// Backups returns the node's own backup statistics. It must not block.
	Backups() stats.Backups
	// MetaChanged receives each state of the meta group. It must not block.
	MetaChanged(*meta.State)
	// AwaitRole blocks until the partitions match the cluster's role, primary or standby. It is called during startup.
	AwaitRole(ctx context.Context) error
}

// Options holds the dependencies of a Membership.
type Options struct {
	Live      *config.Live
	Disk      *disk.Disk
	Bootstrap *Bootstrap
	Origin    replication.Origin
	Program   cluster.Program
	Node      Node
	Fail      func(error) // stops the node
	Wall      func() time.Time
	FileStall func() vfs.Stalls // see cluster.Options

	NeedsPassword func() (needs, known bool) // see cluster.Options

	Logger *slog.Logger
}

// Membership is the node's membership in its cluster. A standalone node has none.
type Membership struct {
	Cluster  *cluster.Cluster
	Observer *Observer
	Replicas *Replicas
	Admin    *Admin
	Remote   Remote

	o          Options
	partitions *partitions.Set // set by Serve
	front      *resp.Server    // set by Serve

	group         *log.Group // log of the meta group
	snapshots     *raftstore.Snapshots
	subscriptions *subcount.Counter

	resharder *reshard.Resharder // set by Serve

	lastBelowLimit atomic.Pointer[time.Time] // when the node was last seen below maxmemory

	markCopied sync.Once         // marks the data directory as a copy that must not be started again
	runCtx     context.Context   // outlives client connections; the context of administrative commands and RPCs
	running    *sync.WaitGroup   // Start's caller waits for the goroutines in it; set before there are clients
	own        map[string]string // the settings from when the node was standalone; owned by MoveSettingsToCluster

}

// CheckStandalone returns an error if the data directory belongs to a cluster member.
func CheckStandalone(d *disk.Disk) error {
	if d.Log.Group(metaGroup).End() > 0 {
		return fmt.Errorf("data directory %s belongs to a member of cluster %s: cluster-addr must be set", d.DataDir.Dir(), d.DataDir.Node().ClusterID)
	}
	return nil
}

// Open opens the meta group, and creates the node's cluster.Cluster.
func Open(o Options) (*Membership, error) {
	c, e, dir := o.Live.Config(), o.Bootstrap, o.Disk.DataDir
	store, err := snapshot.Open(dir.FS(), dir.Dir(), uint32(metaGroup))
	if err != nil {
		return nil, err
	}
	store.SetPacer(o.Disk.Pacer)
	m := &Membership{o: o, group: o.Disk.Log.Group(metaGroup)}
	m.Observer, m.Admin, m.Remote = &Observer{m: m}, &Admin{m}, Remote{m}
	m.Replicas = &Replicas{m: m, changed: syncx.NewSignal(), reconciling: syncx.NewMutex()}
	m.snapshots = raftstore.NewSnapshots(store, m.group)

	if err := raftstore.Reconcile(m.group, m.snapshots, o.Logger.With("partition", replication.Meta)); err != nil {
		return nil, err
	}
	m.Cluster, err = cluster.New(cluster.Options{
		Node: o.Origin.Node, Boot: o.Origin.Boot, Cluster: dir.Node().ClusterID, Partitions: uint32(dir.Node().Partitions), Databases: c.Databases,
		Program: o.Program, Fresh: o.Origin.Boot == 1, Zone: c.Zone, Rules020: o.Disk.Before030,
		Addr: c.ClusterAddress(e.Listener.Addr().String()), Join: c.JoinAddrs(), Joins: c.Join != "", Founds: e.Founds, Founders: e.Founders,
		Replicas: c.ReplicasIn(true), FS: dir.FS(), Dir: dir.Dir(),
		Secret: c.ClusterSecret, AlternateSecret: c.ClusterSecretAlternate, TLS: e.TLS, NoAuthentication: c.ClusterSecret == "" && e.TLS == nil,
		NeedsPassword: o.NeedsPassword, Listener: e.Listener, Dial: e.o.Dial, Intercept: e.o.Intercept, ElectionTimeout: c.ElectionTimeout, Wall: o.Wall,
		Stores:     replication.Stores{Log: raftstore.NewLog(m.snapshots), Stable: raftstore.NewStable(m.group), Snapshots: m.snapshots},
		CheckSpace: o.Disk.Refuse, LowOnDisk: o.Disk.Low, CopySpace: o.Disk.CopySpace,
		Disk: o.Disk.Log, FileStall: o.FileStall, Host: clusterHost{m}, Fatal: m.fatal, Logger: o.Logger,
	})
	if err != nil {
		return nil, err
	}
	o.Disk.Packs.Join(m.Cluster.RPC, m.Cluster.Links)
	if has := m.Cluster.Databases(); has != c.Databases {
		o.Logger.Info("the cluster keeps the number of databases that it was created with", "databases", has, "asked", c.Databases)
		o.Live.Adopt(func(c *config.Config) { c.Databases = has })
	}
	return m, nil
}

// Serve connects the membership to the node's clients and partitions. It must be called before Start.
func (m *Membership) Serve(front *resp.Server, set *partitions.Set) {
	m.front, m.partitions = front, set
	m.subscriptions = subcount.New(m.Cluster.RPC, front.PubSub(), m.Admin.Redirects)
	m.resharder = reshard.New(reshard.Options{
		Live: m.o.Live, RPC: m.Cluster.RPC, Meta: m.Cluster.Meta, Links: m.Cluster.Links, Observer: m.Observer, Replicas: reshardReplicas{set}, Router: set.ClusterRouter,
		CrossSlotUse: &set.CrossSlotUse, Pacer: m.o.Disk.Pacer, Logger: m.o.Logger,
	})
	m.Remote.handle()
	isRemoved.Handle(m.Cluster.RPC, m.Replicas.handleIsRemoved)
}

// reshardReplicas implements reshard.Replicas.
type reshardReplicas struct{ *partitions.Set }

func (r reshardReplicas) Replica(id replication.PartitionID) reshard.Replica {
	if pt := r.Get(id); pt != nil {
		return pt
	}
	return nil
}

// fatal stops the node. If its data directory is a copy, fatal marks the directory so that it cannot be started again.
func (m *Membership) fatal(err error) {
	if errors.Is(err, cluster.ErrCopied) {
		m.markCopied.Do(func() { // other callers block until the marker is on disk, because the process may exit right after Fail
			if failed := m.o.Disk.DataDir.MarkRejected(strings.TrimSuffix(err.Error(), ": "+cluster.ErrCopied.Error())); failed != nil {
				m.o.Logger.Error("cannot mark the data directory as a copy that must never be started again",
					"code", "node-copy-not-marked", "path", m.o.Disk.DataDir.Dir(), "err", failed)
			}
		})
	}
	m.o.Fail(err)
}

// Meta returns the meta group in the form that the snapshotter needs.
func (m *Membership) Meta() *partitions.Meta {
	return &partitions.Meta{Log: m.group, Snapshots: m.snapshots, Snapshot: m.Cluster.Meta.Snapshot}
}

// Start opens all groups, and runs them until runCtx ends. It blocks until the node belongs to its cluster, and its replicas have all
// previously acknowledged writes.
func (m *Membership) Start(ctx, runCtx context.Context, wg *sync.WaitGroup) error {
	m.runCtx, m.running = runCtx, wg
	if err := m.Cluster.Versions.CheckPeers(ctx); err != nil {
		return err
	}
	if err := m.partitions.OpenIn(ctx, m.Cluster.Membership); err != nil {
		return err
	}
	m.Replicas.addPartitions()
	m.partitions.Run(runCtx, wg)
	wg.Go(func() { m.subscriptions.Run(runCtx) })
	wg.Go(func() { m.o.Disk.Packs.Repair(runCtx) })
	wg.Go(func() {
		if err := m.Cluster.Run(runCtx); err != nil {
			m.o.Fail(err)
		}
	})
	m.Observer.refresh()
	wg.Go(func() { m.Observer.watch(runCtx) })
	if m.o.Disk.Log.Short() { // on a full disk, a replica cannot catch up until a snapshot has freed space
		wg.Go(func() { m.partitions.Snapshotter.Run(ctx) })
	}
	if err := m.Cluster.Ready(ctx); err != nil {
		return err
	}
	m.Cluster.RPC.SetStage(rpc.Joined)
	if err := m.o.Node.AwaitRole(ctx); err != nil {
		return err
	}
	m.Replicas.reconcileOnce(runCtx)
	wg.Go(func() { m.Replicas.reconcile(runCtx) })
	wg.Go(func() { m.resharder.RunMigrations(runCtx) })
	for waited := (*partitions.Partition)(nil); waited != m.partitions.All()[0]; { // wait again if the replicas were replaced during the wait, as in a change of the cluster role
		waited = m.partitions.All()[0]
		if err := errors.Join(m.partitions.Ready(ctx, m.Replicas.waitsFor), m.o.Node.AwaitRole(ctx)); err != nil {
			return err
		}
	}
	m.Observer.Poll(ctx)
	wg.Go(func() { m.resharder.RunRebalancer(runCtx) })
	return nil
}

// HandOver transfers the leadership of all groups to other nodes before this node stops. It never prevents the stop: if the cluster
// needs this node, it only logs a warning.
func (m *Membership) HandOver(ctx context.Context) {
	m.warnStop()
	ctx, cancel := context.WithTimeout(ctx, handOverWithin)
	defer cancel()
	m.Cluster.HandOver(ctx)
}

// warnStop logs a warning if writes will stop without this node. It uses local knowledge only, because other nodes may be slow to
// respond.
func (m *Membership) warnStop() {
	var r overview.Report
	m.Observer.Describe(&r, 0)
	if why := r.Without(m.o.Disk.DataDir.Node().ID).Restart; why != "" && len(r.Nodes) > 1 {
		m.o.Logger.Warn("writes will be unavailable until this node is back", "code", "node-stop-blocks-writes", "why", why)
	}
}
