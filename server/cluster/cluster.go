package cluster

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/mesh"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/storage/vfs"
)

// Options configures a Cluster.
type Options struct {
	Node, Boot uint64 // this node's ID, and a counter that increases with each start
	// Cluster is the ID of the cluster that the data directory belongs to.
	Cluster string
	// Partitions is the number of partitions that the data directory was created with.
	Partitions uint32
	// Databases is how many databases the node was started with; see Cluster.Databases.
	Databases int
	// Program describes this node's binary. Fresh is set if this start created the data directory.
	Program Program
	Fresh   bool
	// RaiseAfter is how long all members must have supported a newer log feature level before the cluster adopts it. Zero means one
	// hour.
	RaiseAfter time.Duration
	Addr       string // where other nodes reach this one
	Name       string // human-readable; may be empty
	Zone       string // failure domain; may be empty
	// Join lists addresses of cluster nodes. This node contacts them if it has not joined yet, or cannot reach the cluster at the
	// stored addresses.
	Join []string
	// Joins forbids bootstrapping a cluster, even if Join is empty. Founds forces bootstrapping although Join is set, because a Seeker
	// found no cluster at those addresses.
	Joins, Founds bool
	// Founders is the number of nodes that the Seeker found, including this one; see AwaitFounders.
	Founders int
	// Replicas is the replication factor of a cluster that this node creates, or 0 for all nodes.
	Replicas int

	FS  vfs.FS
	Dir string // where peers.json is

	// Rules020 is set if this node applies log entries below feature level 3 as version 0.2.0 did.
	Rules020 bool

	Secret           string
	AlternateSecret  string
	TLS              *tls.Config
	NoAuthentication bool // allows a cluster without Secret and without TLS
	// NeedsPassword, if not nil, reports whether clients must log in, and whether that is known yet.
	// With NoAuthentication, no node may then join.
	NeedsPassword func() (needs, known bool)
	// ElectionTimeout applies to the meta group. Zero means the default.
	ElectionTimeout time.Duration
	// Wall is the clock that timestamps the meta group's log entries. If nil, time.Now is used.
	Wall func() time.Time

	Listener net.Listener
	Dial     func(ctx context.Context, addr string) (net.Conn, error) // if nil, TCP is used

	Intercept replication.Interceptor // may be nil

	// Stores is the meta group's storage. CheckSpace returns an error if the log has no free space for that many bytes.
	Stores     replication.Stores
	CheckSpace func(bytes int64) error
	// LowOnDisk, if not nil, reports whether the node rejects writes that add data.
	LowOnDisk func() bool
	// CopySpace returns fitness.DiskReport.CopySpace. It is required with LowOnDisk.
	CopySpace func() int64
	Disk      Disk
	// FileStall describes the operations on all files, such as reads of cold entries. They can block a
	// partition so that nothing writes to the log. It may be nil.
	FileStall func() vfs.Stalls

	Host Host

	// Fatal is called when the node must stop, with ErrRemoved, ErrCopied or another fatal error.
	Fatal  func(error)
	Logger *slog.Logger
}

// Host is the rest of the node, as the cluster uses it. None of its methods may block.
type Host interface {
	// MetaChanged is called after each change of the meta group's state.
	MetaChanged()
	// LinkChanged is called when the link to a node comes up or goes down.
	LinkChanged(node uint64, up bool)
	// ReplicaStats returns the statistics of this node's replica of a partition, or nil if it has none. Load returns the node's
	// resource usage. Both are reported to other nodes.
	ReplicaStats(partition uint32) *ReplicaStats
	Load() Load
	// MaxVoters returns how many nodes may vote in the meta group and in partition 0, or 0 for all.
	MaxVoters() int
}

// ErrRemoved stops a node that was removed from its cluster.
var ErrRemoved = errors.New("start it with an empty data directory to rejoin as a new node")

// ErrCopied stops a process whose data directory is a copy, or an older version, of another process's directory. Both processes would
// vote and acknowledge under one node ID, and neither would know what the other has promised.
var ErrCopied = errors.New("never start a node from this data directory again, and keep the original if it exists; " +
	"to add this machine as a new node, start it with an empty data directory and --join; " +
	"if only such copies remain, run millrace recover to create a new cluster from them")

// Cluster manages a node's membership in its cluster. Call New, then Groups.AddPartition for each partition, then Run.
type Cluster struct {
	RPC        *rpc.Peers // features register their handlers here before Run
	Meta       *Meta
	Links      *Links
	Monitor    *Monitor
	Versions   *Versions
	Groups     *Groups
	joiner     *joiner
	reconciler *reconciler

	o      Options
	mesh   *mesh.Mesh
	peers  *Peers // peers.json at startup; nil if the node was in no cluster
	starts *starts
	greet  chan uint64 // queue of nodes to ask which start of this node they saw last; see compareStarts

	keeperWake syncx.Signal // wakes the goroutine that updates the links and peers.json

	mu     sync.Mutex // guards client and secure
	client string     // where clients reach this node
	secure string     // where clients reach it with TLS; empty without TLS

	restored    chan struct{} // closed by Run; see Restored
	leaving     chan struct{} // closed when the node has to leave the cluster
	leavingOnce sync.Once
	kept        chan struct{} // closed when the removal of this node was cancelled
	keptOnce    sync.Once
	ready       atomic.Bool // set once Ready has succeeded: the meta state is current, and no longer being replayed
	drained     atomic.Bool // the node is leaving, and none of its clients waits for a reply
	stopping    atomic.Bool // the node is stopping, and must not become a leader

}

// New returns a Cluster that does nothing until Run.
func New(o Options) (*Cluster, error) {
	o.Join = slices.DeleteFunc(slices.Clone(o.Join), func(addr string) bool { return addr == o.Addr }) // drop this node's own address, as all nodes may share one list
	o.Program.MaxLevel = max(o.Program.MaxLevel, feature.First)
	if o.RaiseAfter == 0 {
		o.RaiseAfter = DefaultRaiseAfter
	}
	c := &Cluster{o: o, keeperWake: syncx.NewSignal(), restored: make(chan struct{}), leaving: make(chan struct{}), kept: make(chan struct{}), greet: make(chan uint64, meta.MaxNodes)}
	c.Meta, c.Versions, c.Groups = &Meta{c: c}, &Versions{c: c}, &Groups{c: c}
	c.Links = &Links{c: c, links: map[uint64]*link{}}
	c.joiner, c.reconciler = &joiner{c}, &reconciler{c}
	var err error
	if c.peers, err = LoadPeers(o.FS, o.Dir); err != nil {
		return nil, err
	}
	if c.peers != nil && c.peers.Cluster != o.Cluster {
		return nil, fmt.Errorf("cluster ID mismatch: the data directory belongs to %s, but its %s belongs to %s; "+
			"it mixes files from two data directories", o.Cluster, PeersFile, c.peers.Cluster)
	}
	if err := c.joiner.mayJoin(); err != nil {
		return nil, err
	}
	if c.starts, err = openStarts(o.FS, o.Dir, start{o.Boot, rand.Uint64()}); err != nil {
		o.Logger.Warn("cannot load the recorded starts of the nodes", "code", "cluster-state-file-failed", "err", err)
	}
	c.Meta.state.Store(&meta.State{})
	c.mesh = mesh.New(mesh.Options{
		Self: func() mesh.Identity {
			return mesh.Identity{Node: o.Node, Boot: o.Boot, Cluster: o.Cluster, Addr: o.Addr}
		},
		Secret: o.Secret, AlternateSecret: o.AlternateSecret, TLS: o.TLS, NoAuthentication: o.NoAuthentication,
		Listener: o.Listener, Dial: o.Dial,
		Resolve: c.Links.resolve, Admit: c.Links.admit, Copied: c.copied, Logger: o.Logger,
	})
	c.RPC = rpc.New(mesh.Identity{Node: o.Node, Boot: o.Boot, Cluster: o.Cluster}, c.mesh)
	c.Meta.meta = replication.New(newMachine(c.Meta.publish), replication.Options{
		ID: replication.Meta, Origin: replication.Origin{Node: o.Node, Boot: o.Boot},
		Flush: func() {}, Refuse: o.CheckSpace, Fatal: o.Fatal, Logger: o.Logger, Send: rpc.GroupMessage.Numbered(c.RPC, metaGroup), ElectionTimeout: o.ElectionTimeout, Wall: o.Wall,
		Knows: o.Program.MaxLevel,
	})
	c.Groups.Add(metaGroup, c.Meta.meta)
	c.Monitor = newMonitor(c)
	c.handle()
	return c, nil
}

// Run opens the meta group, and runs it, the mesh and the membership of all groups until ctx ends.
// All partitions must be open.
func (c *Cluster) Run(ctx context.Context) error {
	if err := c.Meta.meta.Open(ctx, c.o.Stores, c.Membership(metaGroup)); err != nil {
		return err
	}
	if c.peers != nil {
		c.setPeers(c.peers.Nodes)
	}
	if c.wasMember() {
		close(c.restored)
	}
	var wg sync.WaitGroup
	failed := make(chan error, 2)
	run, stop := context.WithCancel(ctx)
	defer stop()
	c.Groups.beginReconciling(run)
	wg.Go(func() { failed <- c.Meta.meta.Run(run) })
	wg.Go(func() { failed <- c.mesh.Run(run) })
	wg.Go(func() { c.keep(run) })
	wg.Go(func() { c.joiner.seek(run) })
	wg.Go(func() { c.compareStarts(run) })
	wg.Go(func() { c.Links.watchMajority(run) })
	wg.Go(func() { c.Monitor.run(run) })
	wg.Go(func() { c.Monitor.logFaults(run) })
	err := <-failed // nil when ctx has ended
	stop()
	wg.Wait()
	err = errors.Join(err, <-failed, c.Meta.meta.Stop()) // first, because a reconciler may be waiting for Raft
	c.Groups.endReconciling()
	return err
}

// wasMember reports whether this node was a member before it started. The log may not yet show that its membership was committed.
func (c *Cluster) wasMember() bool {
	return c.peers != nil && slices.ContainsFunc(c.peers.Nodes, func(n meta.Node) bool { return n.ID == c.o.Node && n.Phase == meta.Member })
}

// Restored returns a channel that is closed once all Raft groups are open, if this node was a member before it started. The node then
// has the state from before its restart, but may wait a long time for a quorum to bring that state up to date.
func (c *Cluster) Restored() <-chan struct{} { return c.restored }

// Ready bootstraps or joins the cluster, and blocks until the node belongs to it and has the current meta state.
func (c *Cluster) Ready(ctx context.Context) error {
	if c.peers != nil {
		if err := c.joiner.reach(ctx); err != nil {
			return err
		}
	}
	if err := c.Meta.meta.Ready(ctx); err != nil {
		return err
	}
	if c.joiner.mustBootstrap() {
		if err := c.joiner.bootstrap(ctx); err != nil {
			return err
		}
	}
	if err := c.joiner.agreeOnDatabases(ctx); err != nil {
		return err
	}
	state := c.Meta.State()
	if err := checkLevel(state, c.o.Program.MaxLevel); err != nil {
		return err
	}
	n, ok := state.Node(c.o.Node)
	switch {
	case state.Cluster() != c.o.Cluster:
		return fmt.Errorf("cluster ID mismatch: the data directory belongs to %s, but its meta group belongs to %q", c.o.Cluster, state.Cluster())
	case state.Partitions() != c.o.Partitions:
		return fmt.Errorf("the cluster has %d partitions, but this node was started with %d", state.Partitions(), c.o.Partitions)
	case !ok:
		return c.removedError()
	}
	if len(state.Nodes()) == 1 {
		if err := c.joiner.askOthers(ctx); err != nil {
			return err
		}
	}
	if err := c.Versions.raiseToFloor(ctx); err != nil {
		return err
	}
	c.ready.Store(true)
	for _, other := range state.Nodes() {
		if other.ID != c.o.Node && c.Links.get(other.ID).up {
			c.greetLater(other.ID)
		}
	}
	c.keeperWake.Notify()
	c.o.Logger.Info("cluster membership confirmed", "cluster", c.o.Cluster, "node", meta.FormatID(n.ID), "order", n.Order, "nodes", len(state.Nodes()))
	return nil
}

// wake wakes the goroutines that act on changes of the cluster.
func (c *Cluster) wake() {
	c.keeperWake.Notify()
	for _, g := range c.Groups.groups() {
		g.wake.Notify()
	}
}

// Leaving returns a channel that is closed when the node must leave the cluster. The caller then stops accepting clients and calls
// Drained. The node keeps running until it is removed from all groups; then Options.Fatal is called with ErrRemoved.
func (c *Cluster) Leaving() <-chan struct{} { return c.leaving }

// Kept returns a channel that is closed if the node's removal is cancelled after Leaving. The node must then be restarted, because it
// no longer serves clients.
func (c *Cluster) Kept() <-chan struct{} { return c.kept }

// Drained notifies the other nodes that this leaving node has answered all of its clients.
func (c *Cluster) Drained() {
	c.drained.Store(true)
	c.Broadcast(rpc.DrainedMessage)
}

// SetClientAddr sets the addresses by which clients reach this node, without TLS and with it, and sends them to the
// other nodes.
func (c *Cluster) SetClientAddr(addr, secure string) {
	c.mu.Lock()
	c.client, c.secure = addr, secure
	c.mu.Unlock()
	c.keeperWake.Notify()
}

// TLSAddr returns the address with TLS that SetClientAddr has set.
func (c *Cluster) TLSAddr() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.secure
}
