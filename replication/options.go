package replication

import (
	"context"
	"log/slog"
	"time"

	"github.com/millrace-io/millrace/internal/pacer"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/internal/state/hashslot"
)

// Options are what a partition needs from its node.
type Options struct {
	ID     PartitionID
	Origin Origin
	// Flush is called after one or more replies were filled.
	Flush func()
	// Emit is called on every node with a request's notifications (Request.Caused). Calls are made in log order, after the entry is
	// applied and before the request's reply is filled. to is the request's Replier, or nil if no client is waiting or the reply's
	// position is not known yet. Notifications of reads may come from any goroutine. Emit must not block; Flush follows. If Emit is
	// nil, no client is notified.
	Emit func(to Replier, caused any)
	// Returned receives, in order, the requests that did not run because they were routed with an outdated slot assignment. It must
	// not block or call the partition. If it is nil, their outcome is Elsewhere.
	Returned func(*Request)
	// Before carries over the batch numbering of the previous replica of this partition in this process. Retire returns it.
	Before Remains
	// Committed, if not nil, is called for each committed batch of this node, with the time since the batch was proposed. It must not
	// block.
	Committed func(took time.Duration)
	// Refuse returns an error if the log currently has no space for an entry of the given size.
	Refuse func(bytes int64) error
	// MaxGrowth, if not nil, returns the size of the largest write that may add data now. Restrict is called for each larger write of
	// a client before it is logged, possibly more than once. It returns the error that rejects the write, or may change its Note.
	MaxGrowth func() int64
	Restrict  func(r *Request, bytes int64) error
	// ReadOnly, if not nil, returns an error while clients must not write. The node's internal commands still run, unless the
	// partition is a standby.
	ReadOnly func() error
	// Loads, if not nil, reports whether a standby partition is being reloaded, and must therefore reject reads as well as writes.
	Loads func() bool
	// Share, if not nil, returns the hash slots that the state machine owns, for Position.Slots. It is called with the state's lock
	// held.
	Share func() hashslot.Assignment
	// TooLarge returns an error if a request of the given size can never be logged. It must accept every size up to maxEntryBytes. If
	// it is nil, all sizes are accepted.
	TooLarge func(bytes int64) error
	// Held, if not nil, reports whether time-driven changes such as key expiry are paused. When the pause ends, the node calls
	// CheckMaintenance.
	Held func() bool
	// Fatal is called when the partition cannot continue and the node must stop. It may be called from any goroutine.
	Fatal func(error)
	// Solo commits and applies the partition's entries on a standalone node. If it is nil, Raft is used.
	Solo *Solo
	// Rounds makes the partitions of a cluster node propose together. If it is nil, each proposes as soon as it can.
	Rounds *Rounds
	// Cuts coordinates consistent cuts across the node's partitions. It is nil if there is only one partition, or with Solo.
	Cuts *Cuts
	Wall func() time.Time // defaults to time.Now
	// Suspended returns how long the machine has been suspended since boot, which only its wall clock counts. It defaults to the value
	// reported by the operating system.
	Suspended func() time.Duration
	// Skew returns how far the cluster's clocks differ from Wall. It must not block. MeasureSkew updates its result, and may block
	// briefly. Both may be nil.
	Skew        func() Skew
	MeasureSkew func()
	Logger      *slog.Logger // nil discards the log

	// Send sends a message to Receive of the same partition on another node. It copies the message and does not block. It returns
	// false if the message is lost; Linked then signals when to retry. Send is nil if there are no other nodes.
	Send func(to uint64, body ...[]byte) bool
	// Supply blocks until a node has the files that this replica's newest snapshot refers to, and returns that snapshot's index. It is
	// nil if snapshots refer to no files.
	Supply func(ctx context.Context, node uint64) (index uint64, err error)
	// RefuseSnapshot returns an error if a leader's snapshot of that size does not fit on the disk. It may be nil.
	RefuseSnapshot func(bytes int64) error
	// Whole reports whether all files that snapshots refer to are readable, as far as is known. It is nil if this is unknown.
	Whole func() bool
	// Preamble returns the arguments of an internal request with which the next batch begins, or nil. It may be nil.
	Preamble func() [][]byte
	// Skips persists which requests the replica skips because their data is unreadable. If it is nil, none are skipped.
	Skips StateFile
	// ReadBound lets the replica vote to skip a request after a crash. It may be nil.
	ReadBound StateFile
	// Diverged exists while the state is known to differ from that of the other replicas. It may be nil.
	Diverged StateFile
	// ReadsFrom returns the consistency level of reads. The default is ReadsLinearizable.
	ReadsFrom func() Reads
	// Elapsed is the clock that measures leases. It must be monotonic and keep running while the machine is suspended. It defaults to
	// the system's clock.
	Elapsed func() time.Duration
	// ElectionTimeout is Raft's election and heartbeat timeout. The default is half a second.
	ElectionTimeout time.Duration
	// GiveUp is the request timeout: how long a request may have no outcome before its client gets an error. The default is
	// defaultGiveUp.
	GiveUp time.Duration
	// Pacer paces long reads. It may be nil.
	Pacer *pacer.Pacer
	// CompareEvery is how often the replicas' states are compared. The default is once a day.
	CompareEvery time.Duration
	// Program names the program and its version. Only replicas that run the same one compare their states.
	Program string
	// Knows is the highest feature level of log entries that this program can apply. The default is feature.First.
	Knows uint32
}

// withDefaults returns the options with the defaults filled in, and adds the partition ID to the logger.
func (o Options) withDefaults() Options {
	if o.ElectionTimeout == 0 {
		o.ElectionTimeout = DefaultElectionTimeout
	}
	if o.Elapsed == nil {
		o.Elapsed = elapsed
	}
	if o.GiveUp == 0 {
		o.GiveUp = defaultGiveUp
	}
	if o.Committed == nil {
		o.Committed = func(time.Duration) {}
	}
	if o.Preamble == nil {
		o.Preamble = func() [][]byte { return nil }
	}
	if o.Loads == nil {
		o.Loads = func() bool { return false }
	}
	if o.ReadOnly == nil {
		o.ReadOnly = func() error { return nil }
	}
	if o.Returned == nil {
		o.Returned = func(r *Request) { r.To.Fill(Elsewhere, nil) }
	}
	if o.Wall == nil {
		o.Wall = time.Now
	}
	if o.Skew == nil {
		o.Skew = noSkew
	}
	if o.Suspended == nil {
		o.Suspended = suspended
	}
	if o.CompareEvery == 0 {
		o.CompareEvery = defaultCompareEvery
	}
	o.Knows = max(o.Knows, feature.First)
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	o.Logger = o.Logger.With("partition", o.ID)
	return o
}
