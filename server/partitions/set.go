package partitions

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/replication/raftstore"
	"github.com/millrace-io/millrace/resp"
	"github.com/millrace-io/millrace/server/backup/chain"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/host/memory"
	"github.com/millrace-io/millrace/server/observe/diagnostics"
	"github.com/millrace-io/millrace/server/partitions/disk"
	"github.com/millrace-io/millrace/server/partitions/fsm"
	"github.com/millrace-io/millrace/server/partitions/tiered"
	"github.com/millrace-io/millrace/server/routing"
	"github.com/millrace-io/millrace/server/routing/broadcast"
	"github.com/millrace-io/millrace/server/routing/forward"
	"github.com/millrace-io/millrace/server/routing/topics"
)

// Options holds the dependencies of a Set.
type Options struct {
	Live        *config.Live
	Disk        *disk.Disk
	Table       *commands.Table
	Users       *commands.Users       // kept in sync with partition 0's state
	Diagnostics *diagnostics.Recorder // records slow operations
	Memory      *memory.Footprint
	Origin      replication.Origin
	Program     string     // the version of this binary
	Cluster     Cluster    // nil on a standalone node
	RPC         *rpc.Peers // nil on a standalone node
	Meta        *Meta      // nil on a standalone node
	Started     time.Time
	Logger      *slog.Logger

	Fail   func(error)     // stops the node
	Broken <-chan struct{} // closed when the node has failed

	ReadOnly func() error // returns why writes are rejected, or nil if they are allowed
	// Follows, if not nil, opens the partitions as a standby, with their logs applied up to these indexes.
	Follows chain.Positions
	// Archived returns the header of the last file of the archived log, or nil if it is not known yet. waits reports whether later log
	// entries must be retained; it is false if there is no archive.
	Archived func() (last *chain.Head, waits bool)

	Wall         func() time.Time
	Suspended    func() time.Duration
	Skew         func() replication.Skew
	MeasureSkew  func()
	CompareEvery time.Duration
}

// Cluster is the cluster of the node.
type Cluster interface {
	forward.Cluster
	// UpNodes returns this node, and the nodes to which it has a link.
	UpNodes() []uint64
	// LowOnDisk returns the nodes that reject growth for lack of disk space.
	LowOnDisk() []uint64
	// CopySpaceOf returns how many bytes of rewritten packs one of those nodes can store.
	CopySpaceOf(node uint64) int64
	// LevelError returns the error for a command whose feature level the cluster has not reached yet.
	LevelError(level uint32, what string) error
}

// Set is all partitions of a node.
type Set struct {
	CrossSlotUse routing.CrossSlotUse // used only in a cluster

	o             Options
	Solo          *replication.Solo  // commits for all partitions of a standalone node; nil in a cluster
	Forwarder     *forward.Forwarder // nil on a standalone node
	Layout        *Layout
	Follower      *Follower
	Settings      *Settings
	Modes         *Modes
	Broadcasts    *broadcast.Coordinator
	Stats         *Stats
	Snapshotter   *Snapshotter
	Packer        *tiered.Packer
	Router        *topics.Router        // routes requests to their partitions
	ClusterRouter routing.ClusterRouter // below Router in a cluster; nil on a standalone node

	all         atomic.Pointer[[]*Partition] // see All
	cuts        *replication.Cuts            // brings the partitions of a cluster node to a consistent cut
	rounds      *replication.Rounds          // nil on a standalone node
	broadcaster broadcastNode
	space       *spaceGuard
	batches     fsm.BatchStore
	resharded   atomic.Bool // the node's partitions have changed since its data directory was created

	archiveLags atomic.Bool // log segments are retained only because they are not archived
	resting     atomic.Bool // a replica is stopped but will be reopened, so its log and packs must be kept

	follows   atomic.Bool      // see Follows
	switching atomic.Bool      // the replicas are being replaced, and requests wait for the new ones
	runs      func(*Partition) // starts a replica's goroutines under the context of Run, which sets this field

	changing syncx.Mutex // guards the fields below; held while a replica is added or dropped
	stopped  bool
	remains  map[replication.PartitionID]replication.Remains // lets a later replica continue the batch numbering of a dropped one

	front   *resp.Server  // set by Serve
	allowed atomic.Uint32 // the highest feature level known to be allowed in the logs; see Allows

	held atomic.Bool // sessions are paused because the backlog is full

}

// Open opens the logs and snapshots of all partitions. Their states are empty until Start or OpenIn.
func Open(o Options) (*Set, error) {
	s := &Set{o: o, changing: syncx.NewMutex(), remains: map[replication.PartitionID]replication.Remains{}}
	s.Follower = &Follower{set: s, applying: syncx.NewMutex()}
	s.Stats, s.Settings, s.Layout = &Stats{s}, &Settings{set: s}, &Layout{set: s}
	s.Modes = newModes(s)
	s.broadcaster.set = s
	s.Broadcasts = broadcast.New(&s.broadcaster, o.Table, o.RPC, o.Logger)
	s.space = newSpaceGuard(s)
	s.resharded.Store(o.Disk.Resharded())
	s.follows.Store(o.Follows != nil)
	s.Packer = o.Disk.Packs.NewPacker(tiered.PackerOptions{
		Live: o.Live, Node: packerNode{s}, Disk: o.Disk, Memory: o.Memory, Table: o.Table, Standalone: o.Cluster == nil, Logger: o.Logger,
	})
	o.Memory.SetThrottle(s.Packer.Throttle)
	replicas := o.Disk.Replicas()
	if o.Cluster == nil {
		s.Solo = replication.NewSolo(raftstore.NewJournal(o.Disk.Log))
	} else {
		s.cuts, s.rounds = replication.NewCuts(len(replicas)), replication.NewRounds()
		s.Forwarder = forward.New(forward.Options{
			RPC: o.RPC, Boot: o.Origin.Boot, Table: o.Table, Front: forwardingFront{s}, Router: forwardingFront{s}, Cluster: o.Cluster,
			Rounds: s.rounds,
		})
	}
	var all []*Partition
	for _, r := range replicas {
		pt, err := s.open(r)
		if err != nil {
			return nil, err
		}
		all = append(all, pt)
	}
	s.setAll(all)
	s.Snapshotter = newSnapshotter(s)
	s.openRouter()
	return s, nil
}

// All returns the node's replicas, sorted by partition number. The first is partition 0. The caller must not change the slice.
func (s *Set) All() []*Partition { return *s.all.Load() }

// maintains reports whether this node proposes a partition's background changes: it leads the partition, and is not a standby.
func (s *Set) maintains(pt *Partition) bool {
	return !pt.Follows() && !pt.awaitsFloor() && (s.Solo != nil || pt.Leads())
}

// Get returns the node's replica of a partition, or nil.
func (s *Set) Get(id replication.PartitionID) *Partition {
	all := s.All()
	if at, found := slices.BinarySearchFunc(all, id, func(pt *Partition, id replication.PartitionID) int { return cmp.Compare(pt.ID, id) }); found {
		return all[at]
	}
	return nil
}

// Serve sets the server that handles client connections. It must be called before Start or OpenIn.
func (s *Set) Serve(front *resp.Server) {
	s.front = front
	for _, pt := range s.All() {
		pt.watcher.of.Store(front)
	}
}

// Start starts the Raft groups of a standalone node. After an error, some of them may be open.
func (s *Set) Start(ctx context.Context) error {
	return s.eachConcurrently(func(pt *Partition) error { return s.start(ctx, pt, nil) })
}

// OpenIn opens the Raft groups in a cluster. When it fails, some of them may be open.
func (s *Set) OpenIn(ctx context.Context, member func(group uint32) replication.Membership) error {
	return s.eachConcurrently(func(pt *Partition) error { return s.start(ctx, pt, member) })
}

// start opens a replica in standby, standalone or cluster mode. member is nil on a standalone node.
func (s *Set) start(ctx context.Context, pt *Partition, member func(group uint32) replication.Membership) (err error) {
	switch {
	case s.Follows():
		err = pt.Follower.OpenFollowing(ctx, pt.stores(), s.o.Follows[uint32(pt.ID)])
	case member == nil:
		err = pt.Start(ctx)
	default:
		err = pt.Open(ctx, pt.stores(), member(uint32(raftstore.GroupOf(pt.ID))))
	}
	pt.opened = err == nil
	return err
}

// Ready blocks until the replicas for which needed returns true have all previously acknowledged writes, and have reached
// the floor. It is for cluster nodes.
func (s *Set) Ready(ctx context.Context, needed func(*Partition) bool) error {
	return s.eachConcurrently(func(pt *Partition) error {
		for needed(pt) { // the partition may be placed on other nodes meanwhile
			ready := pt.ready
			if syncx.Closed(ready) && pt.unready == nil && pt.awaitsFloor() {
				ready = nil // until the next tick
			}
			select {
			case <-ctx.Done():
				return ctx.Err()
			case <-ready:
				if (pt.unready != nil || !pt.awaitsFloor()) && needed(pt) {
					return pt.unready
				}
			case <-pt.replaces:
				return nil // the replica was replaced, and the caller retries with the new one
			case <-syncx.NextTick(syncx.Tick):
			}
		}
		return nil
	})
}

// Run runs all partitions in goroutines of wg, until ctx ends.
func (s *Set) Run(ctx context.Context, wg *sync.WaitGroup) {
	s.runs = func(pt *Partition) { s.run(ctx, wg, pt) }
	for _, pt := range s.All() {
		s.runs(pt)
	}
	wg.Go(func() { s.Router.Run(ctx) })
	wg.Go(func() { s.space.run(ctx) })
	wg.Go(func() { s.Modes.coordinator.Run(ctx) })
	wg.Go(func() { s.Broadcasts.Run(ctx) })
	if s.Solo != nil {
		wg.Go(func() { s.Solo.Run(ctx) })
	} else {
		wg.Go(func() { s.ClusterRouter.Run(ctx) })
	}
}

func (s *Set) run(ctx context.Context, wg *sync.WaitGroup, pt *Partition) {
	ctx, pt.end = context.WithCancel(ctx)
	pt.running.Go(func() {
		if err := pt.Run(ctx); err != nil {
			s.o.Fail(err)
		}
	})
	if s.Solo == nil {
		pt.running.Go(func() { s.awaitReady(ctx, pt) })
	}
	if pt.forwardServer != nil {
		pt.forwardServer.Open()
		pt.running.Go(func() {
			<-ctx.Done()
			pt.forwardServer.Close()
		})
	}
	wg.Go(pt.running.Wait)
}

// awaitReady closes pt.ready once a replica in a cluster has all previously acknowledged writes.
func (s *Set) awaitReady(ctx context.Context, pt *Partition) {
	var err error
	if !pt.Follows() {
		err = pt.Partition.Ready(ctx)
	}
	if ctx.Err() != nil {
		return
	}
	pt.unready = err
	close(pt.ready)
	if err != nil && s.Settings.initialized.Load() { // stop the node, except during startup, when Ready returns the error instead
		s.o.Fail(err)
	}
	s.ClusterRouter.Refresh()
}

// End aborts running snapshots. They may take long, and the next start does not need them.
func (s *Set) End() {
	for _, pt := range s.All() {
		pt.End()
	}
}

// Stop stops the partitions that are open.
func (s *Set) Stop() (err error) {
	s.changing.Lock()
	defer s.changing.Unlock()
	s.stopped = true
	for _, pt := range s.All() {
		if pt.opened {
			pt.opened = false
			err = errors.Join(err, pt.Stop())
		}
	}
	return err
}

// eachConcurrently calls do for all partitions concurrently, and waits for all calls to return.
func (s *Set) eachConcurrently(do func(*Partition) error) error {
	return syncx.Each(s.All(), do)
}
