package reshard

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/syncx"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/cluster"
	"github.com/millrace-io/millrace/server/cluster/meta"
	"github.com/millrace-io/millrace/server/cluster/rpc"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/server/routing"
)

// Replica is this node's replica of a partition.
type Replica interface {
	Leads() bool
	Level() uint32
	Applied() uint64
	LastIndex() uint64
	Voters() []uint64 // of the last committed configuration
	Ownership() keyspace.Ownership
	Clock() int64 // the partition's replicated clock, in Unix ms
	// WithMachine calls f under the replica's read lock.
	WithMachine(f func(*commands.Machine))
	// Commands returns a view of the replica's state that can be used without its lock.
	Commands() *commands.View
	// Propose appends internal commands to the log, and blocks until they are applied.
	Propose(ctx context.Context, requests ...*replication.Request) error
	// SaveBatch blocks until a migration batch is in a durable snapshot of the replica.
	SaveBatch(ctx context.Context, id keyspace.BatchID) error
	// Unarchived reports whether any of the replica's log entries up to index have yet to be archived.
	Unarchived(index uint64) bool
}

// Replicas is the set of replicas on this node.
type Replicas interface {
	// Replica returns nil if the node has no replica of the partition.
	Replica(id replication.PartitionID) Replica
	// Follows reports whether the node belongs to a standby.
	Follows() bool
	// RestartNeedsSnapshot reports whether the node must take a snapshot before it can restart.
	RestartNeedsSnapshot() bool
}

// Router routes the requests of this node's clients. routing.ClusterRouter implements it, and documents the methods.
type Router interface {
	AwaitVersion(ctx context.Context, id replication.PartitionID, version uint64) error
	PauseBroadcasts(ctx context.Context, id replication.PartitionID, version uint64) error
}

// Meta is the meta group: the Raft group that stores the cluster's partitions, and the splits, merges and moves in progress.
type Meta interface {
	State() *meta.State
	Operate(ctx context.Context, words ...string) error
	IsLeader() bool
	Spreads() bool
	EndFirstPlacement(context.Context) error
}

// Links reports which nodes are reachable.
type Links interface {
	UpNodes() []uint64
	// HasInterrupted reports whether a link between two running nodes is broken, or has been recently.
	HasInterrupted() bool
}

// Observer reports the state of the other nodes' replicas.
type Observer interface {
	Topology() *commands.Topology
	// Polled returns the result of the last poll of all nodes, and Poll polls them now.
	Polled() *cluster.Status
	Poll(ctx context.Context) *cluster.Status
}

// Options has the parts of the node that a Resharder uses.
type Options struct {
	Live         *config.Live
	RPC          *rpc.Peers
	Meta         Meta
	Links        Links
	Observer     Observer
	Replicas     Replicas
	Router       Router
	CrossSlotUse *routing.CrossSlotUse
	Pacer        *pacer.Pacer // may be nil
	Logger       *slog.Logger
}

// Resharder splits, merges and moves partitions. It is safe for concurrent use.
type Resharder struct {
	Options
	changed syncx.Signal             // the meta group's state has changed
	waits   atomic.Pointer[obstacle] // what blocks the migration that this node drives; nil if nothing does
	unsplit atomic.Pointer[unsplit]
}

// New returns a Resharder that answers other nodes. It starts no goroutine.
func New(o Options) *Resharder {
	r := &Resharder{Options: o, changed: syncx.NewSignal()}
	prepareBatch.Handle(o.RPC, r.handlePrepare)
	saveBatch.Handle(o.RPC, r.handleSave)
	awaitVersion.Handle(o.RPC, r.handleAwaitVersion)
	splitPoint.Handle(o.RPC, r.handleSplitPoint)
	crossSlotUse.Handle(o.RPC, r.handleCrossSlotUse)
	brokenBy.Handle(o.RPC, r.handleBrokenBy)
	r.CrossSlotUse.Turn(time.Now())
	return r
}

// MetaChanged must be called after each change of the meta group's state. It never blocks.
func (r *Resharder) MetaChanged() { r.changed.Notify() }

// Obstacle returns what blocks the migration out of a partition that this node leads, and whether that has lasted for some seconds.
func (r *Resharder) Obstacle(partition uint32) (reason string, stalled bool) {
	if waits, all := r.waits.Load(), r.Meta.State().Migrations(); waits != nil && len(all) > 0 && all[0].From == partition {
		return waits.reason, waits.stalled
	}
	return "", false
}

// Unsplit returns why automatic splits have failed, by partition. Only the leader of the meta group knows that.
func (r *Resharder) Unsplit() map[uint32]string {
	if why := r.unsplit.Load(); why != nil && r.Meta.IsLeader() {
		return *why
	}
	return nil
}

func (r *Resharder) replica(partition uint32) Replica {
	return r.Replicas.Replica(replication.PartitionID(partition))
}
