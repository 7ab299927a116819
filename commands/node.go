package commands

import (
	"time"

	"github.com/millrace-io/millrace/internal/clients/pubsub"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/internal/stats"
	"github.com/millrace-io/millrace/streams"
)

// Node is the server's interface to commands. Any session may call its methods while it runs a command.
type Node interface {
	// Config returns the settings for CONFIG.
	Config() Config
	// Users returns the ACL users. LogUsers changes them through the log, and blocks until the change is visible in Users.
	Users() *Users
	LogUsers(changes ...UserChange) error
	// Databases returns the number of databases that SELECT accepts.
	Databases() int
	// RedisVersion returns the version of Redis that HELLO and INFO show.
	RedisVersion() string
	// EachClient calls fn for every connection, in the order of their IDs.
	EachClient(fn func(ClientInfo))
	// HasClient reports whether a connection with that ID exists.
	HasClient(id uint64) bool
	// Pause suspends all client commands, or only writes, until the given time. If a pause is already active, the later end and the
	// stricter mode win. done is called once, from any goroutine, when all earlier commands have been assigned a log position. Unpause
	// ends the pause.
	Pause(until time.Time, writesOnly bool, done func())
	Unpause()
	// Unblock unblocks a client, which gets its null reply or -UNBLOCKED. done is called once, from any goroutine, with whether the
	// client was blocked.
	Unblock(id uint64, withError bool, done func(unblocked bool))
	// EndScripts kills the read-only scripts on all partitions; see Machine.EndScripts.
	EndScripts() (ended, logged bool)
	// PubSub returns the registry of subscriptions.
	PubSub() *pubsub.Registry
	// Cluster returns the node's cluster, or nil for a standalone node.
	Cluster() Cluster
	// Stats returns the node's statistics of the given kinds.
	Stats(of stats.Kinds) *stats.Node

	Operator
	Debugger
}

// Config is the set of settings for CONFIG.
type Config interface {
	// Match returns the settings whose Redis name matches the glob pattern, as pairs of
	// name and value, in the order of their declaration.
	Match(pattern string) [][2]string
	// Knows reports whether a setting with the given name exists, and whether its value is secret.
	Knows(name string) (known, secret bool)
	// Set changes the settings atomically. Its error is sent to the client.
	Set(pairs [][2]string) error
	ResetStat()
	// Rewrite writes the changed settings to the configuration file. Its error is sent to the client.
	Rewrite() error
}

// Operator is the administrative part of Node. It is safe for concurrent use. Its methods do not block unless documented otherwise.
type Operator interface {
	// Kill closes a connection. It returns false if no connection has the ID.
	Kill(id uint64) bool
	// KillRemote closes a client connection on another node, and waits for that node's response. It returns false if no connection has
	// the ID.
	KillRemote(id uint64) (bool, error)
	// Clients returns the reply of MILLRACE CLIENTS.
	Clients() ([]byte, error)
	// StartSnapshot starts a snapshot. It returns false if another one is in progress. done, if non-nil, is called when the snapshot
	// is durable or has failed.
	StartSnapshot(done func(error)) bool
	// SyncLog waits until all acknowledged changes are on disk.
	SyncLog() error
	// Shutdown stops the node, as if it had received a signal.
	Shutdown()
	// StartFinalSnapshot is like StartSnapshot, for a node that is about to stop. If the disk is stalled,
	// the node stops with an error, and done may never be called.
	StartFinalSnapshot(done func(error)) bool
	// Restart restarts the process of a cluster member, or of this node if node is 0. It calls done as soon as the restart is
	// accepted, or with an error if the restart would interrupt writes.
	Restart(node NodeID, done func(error))
	// Upgrade raises the feature level of a standalone node's log to the highest that the node supports, and blocks until the change
	// is durable.
	Upgrade() error
	// SyncClock steps the partitions' clocks to the system time, and returns the steps. With dryRun it changes nothing.
	SyncClock(dryRun bool) ([]stats.ClockStep, error)
	// Compact erases the deleted stream entries from the pack files, snapshots and logs of all nodes.
	Compact() error
	// LostEntries returns the reply of MILLRACE LOST [VERIFY], and DropLost deletes the entries of the reply with that digest. Both block.
	LostEntries(verify bool) ([]byte, error)
	DropLost(digest string) (entries uint64, err error)
	// Modes returns the modes of the databases.
	Modes() Modes
	// CountEntries returns the number of stream entries from start to end, whichever node holds the key. It may be slow.
	CountEntries(db int, key []byte, start, end streams.ID) (uint64, error)
	// OutOfMemory reports whether the node's memory usage plus more bytes exceeds maxmemory.
	OutOfMemory(more int64) bool
	// MemoryError returns ErrOOM, with its cause if that is known.
	MemoryError() error
	// FreeMemory returns unused memory to the operating system, and blocks until that is done.
	FreeMemory()
	// Latencies returns the node's latency measurements.
	Latencies() Latencies
	// BeginBackup starts a backup and returns its ID. Unless fast is set, the backup is throttled to limit its impact on clients.
	BeginBackup(fast bool) (id string, err error)
	// BackupPart returns the next part of the given backup, or an empty part at the end.
	BackupPart(id string) ([]byte, error)
	// SendForRedis streams an RDB file to send in parts, until the file is complete or send returns false. The file contains a
	// point-in-time copy of the keys, or only the functions.
	SendForRedis(functionsOnly bool, send func(part []byte) bool) error
	// BackupNow starts a backup to the configured destination, and returns the backup's name.
	BackupNow() (name string, err error)
	// Promote turns a standby cluster into the primary, and returns a status message. Demote turns the cluster into a standby. Both
	// block until the change is complete.
	Promote(how Promotion) (string, error)
	Demote() error
	// Overview returns the report of MILLRACE OVERVIEW.
	Overview(reader *User) ([]byte, error)
	// Settings returns the reply of MILLRACE SETTINGS. ResetSetting discards a CONFIG SET override, so that the value from the
	// configuration files applies again.
	Settings() ([]byte, error)
	ResetSetting(name string) error
	// Streams and Stream return the replies of MILLRACE STREAMS and MILLRACE STREAM. The node supplies the current time and the lag
	// thresholds of the groups.
	Streams(stats.StreamOptions) ([]byte, error)
	Stream(db int, key []byte) ([]byte, error)
	// History and StreamHistory return the replies of MILLRACE HISTORY and MILLRACE STREAMHISTORY. Mark adds a user's annotation to
	// the metrics history of all nodes.
	History(HistorySpan) ([]byte, error)
	StreamHistory(span HistorySpan, db int, streams []string) ([]byte, error)
	Mark(text, user string)
	// ReportMove accepts the status report of an import from Redis, and returns the pending instruction for that import, or "". Moves
	// returns the reply of MILLRACE MOVES, and OrderMove sends an instruction to an import. Moves and OrderMove wait for the other
	// nodes.
	ReportMove(report []byte) (order string, err error)
	Moves() ([]byte, error)
	OrderMove(order, id string) error
	// SlowLog returns the log of slow commands.
	SlowLog() SlowLog
	// ACLLog returns the log of ACL denials.
	ACLLog() *ACLLog
	// ACLFile returns the path of the ACL file, or "" if there is none. LoadACLFile replaces the users with
	// those in the file, and SaveACLFile does the opposite.
	ACLFile() string
	LoadACLFile() error
	SaveACLFile() error
}

// HistorySpan is a time range, in Unix ms, that is divided into Steps intervals.
type HistorySpan struct {
	From, To int64
	Steps    int
}

// Promotion holds the options for promoting a standby cluster.
type Promotion struct {
	Force      bool // promote even if the old primary is still writing to the log archive
	NewArchive bool // promote without the old log archive, because it is lost
}

// Modes reports and changes which databases are unsharded.
type Modes interface {
	// Sharding returns the modes by which this node routes.
	Sharding() *keyspace.Sharding
	// Change sets the mode of a database, and blocks until all reachable nodes use it.
	Change(db int, unsharded bool) error
}

// Cluster is the cluster's interface to commands. It is safe for concurrent use. Methods with a done callback are asynchronous: done
// is called once, from any goroutine, when the operation completes, and its error is sent to the client.
type Cluster interface {
	// Topology returns the node's view of the cluster. It must be cheap, because sessions call it for every command in redirect mode.
	Topology() *Topology
	// Redirects reports whether the node redirects clients to the leaders instead of forwarding their commands.
	Redirects() bool
	// Links returns the connections to other nodes, and Traffic counts the messages on
	// them.
	Links() []ClusterLink
	Traffic() (sent, received, dropped uint64)
	// CountKeysInSlot returns the number of keys in a slot, and KeysInSlot returns up to max of their names. Both read database 0 of
	// the local replica, which may lag.
	CountKeysInSlot(slot uint16) int
	KeysInSlot(slot uint16, max int) []string

	// Add adds a node to this cluster. The node must be empty and standalone, and must listen for peers at addr. The operation
	// completes when the node is a member. The node catches up afterwards.
	Add(addr string, done func(error))
	// Remove removes a node from the cluster. The node may be up or down, and may be this node. The operation completes when no
	// partition needs the node any more.
	Remove(node NodeID, done func(error))
	// Keep cancels the removal of a node that has not left yet.
	Keep(node NodeID, done func(error))
	// Transfer transfers the leadership of a partition, or of AllPartitions, to a node. If to is 0, the cluster chooses the node.
	Transfer(partition int, to NodeID, done func(error))
	// Snapshot takes a local snapshot of a partition, or of AllPartitions. The operation completes when the snapshot is durable.
	Snapshot(partition int, done func(error))

	// CheckSplit returns warnings about the recent commands that a split would break. It blocks while it asks the other nodes.
	CheckSplit(partition, slot int) ([]string, error)
	// Split migrates a partition's slots, starting at slot, to a new partition. Merge migrates all of its slots to its neighbor.
	// Cancel stops a split or merge, and leaves migrated slots where they are. done is called as soon as the cluster has accepted the
	// operation.
	Split(partition, slot int, done func(error))
	Merge(partition int, done func(error))
	Cancel(done func(error))
	// Place pins the replicas of a partition to the given nodes. An empty list restores automatic placement.
	Place(partition int, nodes []NodeID, done func(error))

	// Level returns the feature level of the cluster's logs. Upgrade raises it to the highest level that all nodes support, and
	// completes when all live nodes use that level.
	Level() ClusterLevel
	Upgrade(done func(error))
}

// ClusterLevel is the feature level of a cluster's logs, which determines what they may contain.
type ClusterLevel struct {
	Now   uint32
	Known uint32        // the highest feature level that all members support
	Least NodeID        // a member that supports no level above Known
	In    time.Duration // time until the logs are raised to Known; 0 if unknown or already raised
}

// AllPartitions is a partition number that selects all partitions.
const AllPartitions = -1

// Halves is a slot number that makes Split divide a partition into two halves of equal size in bytes.
const Halves = -1

// ClusterLink is a connection with another node.
type ClusterLink struct {
	Node     NodeID
	Outgoing bool // this node dialed the connection
	Created  time.Time
	// Buffered is the number of bytes waiting to be sent, and Buffer is the size of the send buffer.
	Buffered, Buffer int
}

// Redirects reports whether the node is in a cluster and redirects clients to the leaders.
func Redirects(n Node) bool {
	c := n.Cluster()
	return c != nil && c.Redirects()
}

// Debugger is the part of Node that DEBUG uses. It is safe for concurrent use.
type Debugger interface {
	// DebugAllowed reports whether a client may use DEBUG. local is true if the client connects from this host.
	DebugAllowed(local bool) bool
	// View returns a view of each partition's current state.
	View() Views
	// Stall stalls all key commands for the given duration, or until the node stops. It blocks until then.
	Stall(time.Duration)
	// Reload rebuilds the state from the latest snapshot and the log after it, and blocks until that is done. If save is set, it takes
	// a snapshot first.
	Reload(save bool) error
	// PackAll moves the completed chunks of all streams to disk, or with tails all chunks, and returns when they are written.
	PackAll(tails bool) error
	// SetActiveExpire sets whether expired keys are deleted even if no command looks them up.
	SetActiveExpire(bool)
	// DebugLog writes a client's text to the log.
	DebugLog(text string)
}
