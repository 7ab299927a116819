package stats

import "time"

// Log describes the node's log. Syncs, Writes and Written count since startup.
type Log struct {
	Syncs, Writes uint64
	Written       uint64 // bytes
	Segments      int    // number of segment files
	Bytes         int64  // size of the log
	Fsync         string // the fsync setting
	Refuses       bool   // the log rejects writes because it is out of disk space
	Loading       bool   // the node is starting, and does not serve clients yet
	DiskFree      int64  // free bytes on the data directory's disk; -1 if unknown
	DiskSize      int64  // size of that disk; 0 if unknown
	DiskScarce    bool   // DiskFree may be too small for the next snapshot plus the log until then

	SyncTook   Histogram // latency of each sync
	CommitTook Histogram // per batch, from submission to the log until all its requests are committed
}

// Snapshots describes the snapshots taken since startup.
type Snapshots struct {
	Count    int
	Last     time.Time     // time of the last successful snapshot, or the startup time before the first one
	LastTook time.Duration // time taken to write it
	Failed   bool          // the last attempt failed
	Running  bool          // a snapshot is being taken
	Runs     time.Duration // how long the running snapshot has taken so far
}

// Packs describes the cold stream entries, which are stored on disk in blocks called packs. Reads and the fields after it count since
// startup.
type Packs struct {
	Count     int64         // packs referenced by streams
	Bytes     int64         // uncompressed size of their entries
	Files     int64         // size of the pack files, in bytes
	Dead      int64         // bytes in those files that no snapshot needs
	Unwritten int64         // bytes of packs that are only in memory so far
	Behind    time.Duration // how long Unwritten has exceeded what stream-memory allows; 0 if it does not
	Damaged   int           // packs known to be unreadable, plus corruptions in files that lost no pack
	Budget    int64         // effective value of stream-memory, in bytes; 0 if all entries stay in memory
	Cached    int64         // bytes of packs in the cache
	Missing   int64         // bytes of packs that the node must fetch before it receives a leader's snapshot

	Reads, Hits uint64 // disk reads and cache hits
	Waits       uint64 // reads that blocked a partition
	LongestWait time.Duration
	Repaired    uint64 // packs rewritten because they were unreadable
	Fetched     uint64 // bytes of packs received from other nodes
}

// Backups is this node's view of the cluster's scheduled backups.
type Backups struct {
	Every time.Duration // backup interval; 0 if backups are disabled
	// Last is when the last backup was made, or was confirmed to still match the state. Before the first backup, it is when the node
	// started scheduling backups.
	Last     time.Time
	File     string // name of the last backup; empty before the first one
	Bytes    int64
	Took     time.Duration // its duration; 0 if another node or an earlier process made it
	Running  bool          // this node is making a backup
	Makes    string        // name of the running backup; empty if it is not growing or the last attempt failed, so that other nodes do not wait for it
	Failed   bool          // this node's last attempt failed
	Failures uint64        // failed attempts since startup
	Left     bool          // this node should make the backups but has no backup destination, so other nodes make them
}

// Archive describes the progress of log archiving or, on a standby, of following the archive.
type Archive struct {
	On    bool   // backup-log is set, or the cluster is not the primary
	Role  string // leads, demotes, follows or replaced
	Chain string
	By    string // the cluster that has replaced this one
	File  uint64 // the last archive file that the node knows of or has applied
	// Behind is the lag: the time since the archive last contained all writes. On a standby, it is the time since the node last had
	// all writes.
	Behind  time.Duration
	Trouble string        // why it makes no progress; empty if it does
	Cause   ArchiveCause  // category of Trouble
	Within  time.Duration // the effective lag limit; 0 means no limit
	Lost    time.Time     // time of the last gap; zero if there was none

	Writes       bool      // this node is the current archive writer
	Oldest       time.Time // the earliest recovery point; zero if unknown
	LacksBackup  bool      // no base backup covers the files after the last gap
	Loss         ArchiveLoss
	Files, Bytes uint64 // written by this process

	RecoveryPoint time.Time // the recovery point that a standby has reached
	Demoted       bool      // the archive's last file records that the primary was demoted, so no cluster accepts writes
	Seeds         uint64    // how often this standby process has restored its state from a backup
}

// ArchiveCause classifies why the log is not being archived.
type ArchiveCause uint8

// The causes. StoreFails is also used for any failure that the other causes do not cover.
const (
	StoreFails ArchiveCause = iota
	NoRecoveryPoint
	ChainMissing
)

// ArchiveLoss records the last time that archive files were found to be missing. The zero value means never.
type ArchiveLoss struct {
	At   time.Time
	What string
}

// Partition is this node's replica of a partition.
type Partition struct {
	Number int
	Slots  int
	Bytes  int64 // size of its data in memory plus its cold entries on disk
	// ToGive is the percentage of a slot migration that remains. Moving is the number of replicas still to be added or removed. Both
	// are set only on the leader.
	ToGive, Moving int
	Leads          bool   // this node is the leader
	Led            bool   // this node knows the leader and can reach it
	Applied        uint64 // applied log entries
	Unsaved        uint64 // applied log entries that are not in the newest snapshot
	SnapshotBytes  int64  // size of the newest snapshot
	QueuedBytes    int64  // size of the requests waiting to be appended to the log

	Hits, Misses  uint64 // keyspace hits and misses of reads
	Expired       uint64 // expired keys
	ExpiredFields uint64 // expired hash fields
	Redelivered   uint64 // redelivered stream entries
	Added         uint64 // entries added to streams
	Acknowledged  uint64 // entries acknowledged by any group

	Elections uint64    // leader elections observed by this node
	Forwarded uint64    // requests that this node has forwarded to the leader
	Replicas  []Replica // the replicas on other nodes, if this node is the leader

	Differing int // replicas, on any node, whose state had diverged at the last comparison
}

// Scripts holds the maximum number of scripts and functions in any partition.
type Scripts struct{ Cached, Functions int }

// Replica is a replica on another node.
type Replica struct {
	Node   string
	Behind uint64 // lag, in log entries not yet applied
}

// Database describes a database within a partition.
type Database struct {
	Partition, Number int
	Keys              int
	Expiring          int   // keys with a TTL
	ExpiringHashes    int   // hashes that have fields with a TTL
	AverageTTL        int64 // in milliseconds, because it can overflow a Duration
}
