package stats

import "time"

// Log describes the node's log. Syncs, Writes and Written count since startup.
type Log struct {
	Syncs, Writes uint64
	Written       uint64 // bytes
	Segments      int    // number of segment files
	Bytes         int64  // size of the log
	Loading       bool   // the node is starting, and does not serve clients yet
	DiskStatus

	SyncTook   Histogram // latency of each sync
	CommitTook Histogram // per batch, from submission to the log until all its requests are committed
}

// DiskStatus is the part of Log that the overview shows.
type DiskStatus struct {
	DiskFree int64  `json:"disk_free"`       // free bytes on the data directory's disk; -1 if unknown
	DiskSize int64  `json:"disk_size"`       // 0 if unknown
	DiskLow  bool   `json:"disk_low"`        // DiskFree may be too small for the next snapshot plus the log until then
	Refuses  bool   `json:"refuses_changes"` // the log rejects writes because it is out of disk space
	Fsync    string `json:"fsync"`           // the fsync setting; empty if the node does not report it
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
	ColdEntries
	Count     int64 // packs referenced by streams
	Bytes     int64 // uncompressed size of their entries
	Dead      int64 // bytes in the pack files that no snapshot needs
	Unwritten int64 // bytes of packs that are only in memory so far
	Cached    int64 // bytes of packs in the cache
	Missing   int64 // bytes of packs that the node must fetch before it receives a leader's snapshot

	Reads, Hits uint64 // disk reads and cache hits
	Waits       uint64 // reads that blocked a partition
	LongestWait time.Duration
	Repaired    uint64 // packs rewritten because they were unreadable
	Fetched     uint64 // bytes of packs received from other nodes
}

// ColdEntries is the part of Packs that the overview shows.
type ColdEntries struct {
	Budget  int64   `json:"stream_memory"`  // effective value of stream-memory, in bytes; 0 if all entries stay in memory
	Files   int64   `json:"bytes"`          // size of the pack files
	Damaged int     `json:"damaged"`        // packs known to be unreadable, plus corruptions in files that lost no pack
	Behind  float64 `json:"behind_seconds"` // how long Packs.Unwritten has exceeded what stream-memory allows
	// Lost has the first ranges that are unreadable and have no copy. LostEntries counts the entries of all.
	Lost        []LostRange `json:"lost,omitempty"`
	LostEntries uint64      `json:"lost_entries,omitempty"`
}

// Backups adds to BackupStatus what the overview does not show.
type Backups struct {
	BackupStatus
	Took     time.Duration // by the last backup; 0 if another node or an earlier process made it
	Failures uint64        // failed attempts since startup
}

// BackupStatus is a node's view of the cluster's scheduled backups.
type BackupStatus struct {
	Every float64 `json:"every_seconds"` // backup interval; 0 if backups are disabled
	// Last is when the last backup was made, or was confirmed to still match the state. Before the first backup, it is when the node
	// started scheduling backups.
	Last    time.Time `json:"last,omitzero"`
	File    string    `json:"file"` // name of the last backup; empty before the first one
	Bytes   int64     `json:"bytes"`
	Running bool      `json:"running"` // this node is making a backup
	Makes   string    `json:"makes"`   // its name, for which other nodes wait; empty if it is not growing or the last attempt failed
	Failed  bool      `json:"failed"`  // this node's last attempt failed
	Left    bool      `json:"left"`    // this node should make the backups but has no backup-to, so other nodes make them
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

	Counts

	Elections uint64    // leader elections observed by this node
	Forwarded uint64    // requests that this node has forwarded to the leader
	Replicas  []Replica // the replicas on other nodes, if this node is the leader

	Differing int // replicas, on any node, whose state had diverged at the last comparison
}

// Counts are the counters of a partition's state machine. They are not part of the replicated state, and reset on restart.
type Counts struct {
	Hits, Misses  uint64 // successful and failed key lookups by reads
	Expired       uint64 // keys deleted because they expired
	ExpiredFields uint64 // hash fields deleted because they expired
	Redelivered   uint64 // entries delivered more than once
	Added         uint64 // entries added to streams
	Acknowledged  uint64 // entries acknowledged in any group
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
