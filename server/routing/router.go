package routing

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/internal/state/hashslot"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/resp"
)

// Partition is the part of replication.Partition that a router needs.
type Partition interface {
	Submit([]*replication.Request)
	Queue([]*replication.Request)
	ReadNow([]*replication.Request) (taken int, later bool)
	Cancel(*replication.Request)
	Unblock(r *replication.Request, withError bool, done func(unblocked bool))
	Waits(*replication.Request) bool
	Stepwise(db int, key []byte) bool
	ReturnWaiters()
}

// Options holds the node's partitions, and the other dependencies of a router.
type Options struct {
	Partitions []Partition // on a standalone node; they keep their initial slots
	// Routes returns the cluster's partitions that own slots, as far as this node knows. Versions never decrease.
	Routes func() []Route
	// Leads reports whether this node leads a partition, and Moving returns the slots of each migration. Both are nil on a standalone node.
	Leads  func(replication.PartitionID) bool
	Moving func() []hashslot.Range
	// HasLeader reports whether this node knows a leader of a partition. It is nil on a standalone node.
	HasLeader func(replication.PartitionID) bool
	// Lock acquires the lock for destructive commands in all partitions.
	Lock func(context.Context) (unlock func() (held bool), err error)
	// TwoPhase runs such commands in all partitions or in none. It may be nil.
	TwoPhase TwoPhase
	Flush    func()              // called after the router has filled replies
	Solo     *replication.Solo   // runs all partitions of a standalone node; nil in a cluster
	Rounds   *replication.Rounds // makes the partitions of a cluster node propose together; nil on a standalone node
	IsFull   func() bool         // reports whether client connections must be paused for backpressure
	// Prefetch makes a request wait for the cold entries that it needs, by setting its Load and Holds. It is called before each
	// request is routed, while HasPacks is true. Both fields may be nil.
	HasPacks *atomic.Bool
	Prefetch func(*replication.Request)
	// Full lists the partitions that are out of memory, and reject commands that may use more. It may be nil.
	Full *atomic.Pointer[[]replication.PartitionID]
	// CrossSlotUse records the slots that commands use together. It may be nil.
	CrossSlotUse *CrossSlotUse
	Cursors      func() keyspace.Cursors // returns the cursor format for SCAN
	Modes
}

// TwoPhase is the coordinator of package broadcast.
type TwoPhase interface {
	// Execute runs a request while the caller holds Options.Lock. It returns false if the node stops first.
	Execute(*replication.Request) (Answer, bool)
}

// Broadcaster is what that coordinator needs from a router with several partitions.
type Broadcaster interface {
	// Pause holds back the requests that are submitted until Resume.
	Pause()
	Resume()
	// Drain blocks until the requests before the pause have their replies, or ctx ends.
	Drain(ctx context.Context)
	// RunEverywhere runs an idempotent request in all partitions that have slots, despite a pause. It
	// repeats the request if a route has changed, and returns all answers. One is Dropped if ctx ends first.
	RunEverywhere(context.Context, *replication.Request) []Answer
	// Broadcasting reports whether a write to all partitions has no reply yet, or the router is paused.
	// Requests may then be in no partition's queue.
	Broadcasting() bool
}

// Modes points to the current modes of the databases. With the zero value, all databases are sharded.
type Modes struct {
	Current *atomic.Pointer[keyspace.Sharding]
}

func (m Modes) sharding() *keyspace.Sharding {
	if m.Current == nil {
		return nil
	}
	return m.Current.Load()
}

func (o *Options) prefetch(q *replication.Request) {
	if o.HasPacks != nil && o.HasPacks.Load() {
		o.Prefetch(q)
	}
}

// Router is a resp.Router that also corrects the node's count of blocked requests.
type Router interface {
	resp.Router
	// Surplus returns by how much the partitions overcount blocked requests: a request that is blocked in three partitions is counted
	// three times.
	Surplus() int
	// PartitionOf returns the partition that owns a slot, as far as the router knows.
	PartitionOf(slot uint16) replication.PartitionID
}

// ClusterRouter is the Router of a cluster, in which slots migrate and partitions are added and removed.
type ClusterRouter interface {
	Router
	Broadcaster
	// Run keeps the routing table in sync with Options.Routes until ctx ends. Refresh triggers an update.
	Run(ctx context.Context)
	Refresh()
	// Returned reroutes a request that its partition has not run. It does not block.
	Returned(*replication.Request)
	// Uses reports whether requests may still be submitted to a partition.
	Uses(Partition) bool
	// InTransit returns how long migrating slots have been waiting for their target, or 0.
	InTransit() time.Duration
	// Rerouting returns how long the requests for some slots have been held back for any reason, or 0.
	Rerouting() time.Duration
	// AwaitVersion blocks until the router uses the given version of a partition's slots, or a later one.
	AwaitVersion(ctx context.Context, id replication.PartitionID, version uint64) error
	// PauseBroadcasts is like AwaitVersion, but also waits until no write to all partitions is running. It then holds back such writes until
	// the partition has its next version, or PauseDuration has passed.
	PauseBroadcasts(ctx context.Context, source replication.PartitionID, version uint64) error
}

// NewClusterRouter returns the router of a node in a cluster.
func NewClusterRouter(o Options) ClusterRouter { return newSlotRouter(o) }

// New returns the router of a standalone node.
func New(o Options) Router {
	if p, ok := o.Partitions[0].(*replication.Partition); ok && len(o.Partitions) == 1 {
		return &singleRouter{p, o}
	}
	return newSlotRouter(o)
}

// singleRouter is the router of a node with one partition, which owns all slots. It calls the partition directly, because another
// interface call would cost 3 % of a GET.
type singleRouter struct {
	*replication.Partition
	o Options
}

// Route implements resp.Router.
func (r *singleRouter) Route(q *replication.Request) error {
	if q.Sequence {
		return r.o.prefetchSequence(q)
	}
	r.o.prefetch(q)
	return nil
}

// Full implements resp.Router.
func (r *singleRouter) Full() bool { return r.o.IsFull() }

// Surplus implements Router.
func (r *singleRouter) Surplus() int { return 0 }

// PartitionOf implements Router.
func (r *singleRouter) PartitionOf(uint16) replication.PartitionID { return 0 }
