package standby

import (
	"context"
	"time"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/replication"
	"github.com/millrace-io/millrace/server/backup"
	"github.com/millrace-io/millrace/server/backup/archive"
	"github.com/millrace-io/millrace/server/backup/chain"
	"github.com/millrace-io/millrace/server/cluster/meta"
)

// Replica is this node's replica of a partition. replication.Partition documents most methods.
type Replica interface {
	Position() replication.Position
	Applied() uint64
	Ownership() keyspace.Ownership
	StoredTerm() uint64
	Leader() (node, term uint64, known bool)
	Leads() bool
	Sealed() bool
	Seal(replication.Replier)
	Unseal(replication.Replier)
	RefuseWaiters()
	Takeover(term uint64, voters []uint64, also ...[][]byte) []replication.LogEntry
}

// Replicas is the set of replicas on this node. partitions.Follower documents most methods.
type Replicas interface {
	All() []Replica
	Now() time.Time
	Follows() bool
	CoversAllSlots() bool
	Positions() chain.Positions

	// These methods feed replicas that follow the archive.
	Store(ctx context.Context, partition uint32, entries []chain.Entry) error
	Apply(ctx context.Context, upto chain.Positions) error
	CheckReseed(stateBytes, packBytes int64) error
	Reseed(ctx context.Context, from *archive.Reader, of []backup.Linked) error
	DropUnless(ctx context.Context, wanted func(partition uint32) bool) error
	SetLoading(bool) // while it is set, reads are rejected

	// These methods switch the replicas between following the archive and running Raft.
	Follow(ctx context.Context) error
	SaveBatches(ctx context.Context) error
	Empty(ctx context.Context) error
	Lead(ctx context.Context, anew bool) error
}

// Cluster is the cluster that the node belongs to.
type Cluster interface {
	State() *meta.State
	Current(ctx context.Context) (*meta.State, error)
	UpNodes() []uint64
	// StandbyObstacle returns why the nodes could not run as a standby, or "".
	StandbyObstacle() string
}

// Archiver writes the archive while the cluster is the primary. archiver.Archiver documents the methods.
type Archiver interface {
	Stats() stats.Archive
	Flush()
	DemotionObstacle(ctx context.Context) string
}

// Log is the node's write-ahead log.
type Log interface{ Sync() error }

// Packs is the node's tiered storage. tiered.Store documents the methods.
type Packs interface {
	Has(name []byte) bool
	CheckFiles()
	Unrepairable() bool
	Stats() stats.Packs
}
