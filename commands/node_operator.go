package commands

import (
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/streams"
)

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
	// Restart restarts the process of a cluster member, or of this node if node is 0. It calls done as soon as the restart is
	// accepted, or with an error if the restart would interrupt writes.
	Restart(node NodeID, done func(error))
	// Upgrade raises the feature level of a standalone node's log to the highest that the node supports, and blocks until the change
	// is durable.
	Upgrade() error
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
	Streams(StreamOptions) ([]byte, error)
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
	// ACLFile returns the path of the ACL file, or "" if there is none. ReadACLFile and WriteACLFile read and replace its contents.
	ACLFile() string
	ReadACLFile() (string, error)
	WriteACLFile(text string) error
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
