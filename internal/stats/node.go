package stats

import "time"

// Kinds selects the metrics that a caller wants. Some require iterating over all clients or acquiring a contended lock, so callers
// request only what they display.
type Kinds uint

// The kinds, one for each field of Node.
const (
	OfServer Kinds = 1 << iota
	OfProcess
	OfCPU
	OfClients
	OfPubSub
	OfTracking
	OfTraffic
	OfCommands
	OfErrors
	OfLatencies
	OfMemory
	OfLog
	OfSnapshots
	OfBackups
	OfPartitions
	OfDatabases
	OfScripts
	OfStreams
	OfReplication
	OfCluster
	OfWrites
	OfPacks
	OfArchive

	// Exact makes OfDatabases wait for a long command, instead of returning earlier values.
	Exact
)

// Node holds the metrics that a node reports about itself.
type Node struct {
	Server      Server
	Process     Process
	CPU         CPU
	Clients     Clients
	PubSub      PubSub
	Tracking    Tracking
	Traffic     Traffic
	Commands    []Command // only commands that were called, in command table order
	Errors      []Error   // sorted by code
	Latencies   []Latency // in command table order; empty if latency-tracking is off
	Memory      Memory
	Log         Log
	Snapshots   Snapshots
	Backups     Backups
	Partitions  []Partition // sorted by number
	Databases   []Database  // non-empty databases, sorted by partition and number
	Scripts     Scripts
	Streams     Streams
	Replication Replication
	Cluster     Cluster
	Writes      string // "ready" if clients can write; otherwise the overview.WriteState that prevents it
	Packs       Packs
	Archive     Archive
	Clocks      Clocks // set with OfPartitions

	// These are set for all kinds. While one is large, other fields may hold earlier values.
	DiskStall time.Duration // the age of the oldest unfinished disk operation
	Running   time.Duration // how long a command or script has been blocking a partition
}

// Total returns the sums over all partitions.
func (n *Node) Total() (t Partition) {
	for _, p := range n.Partitions {
		t.Applied += p.Applied
		t.Unsaved += p.Unsaved
		t.SnapshotBytes += p.SnapshotBytes
		t.QueuedBytes += p.QueuedBytes
		t.Hits += p.Hits
		t.Misses += p.Misses
		t.Expired += p.Expired
		t.ExpiredFields += p.ExpiredFields
		t.Added += p.Added
		t.Acknowledged += p.Acknowledged
		t.Differing += p.Differing
	}
	return t
}

// Keys returns the total number of keys in all databases.
func (n *Node) Keys() (keys int) {
	for _, db := range n.Databases {
		keys += db.Keys
	}
	return keys
}
