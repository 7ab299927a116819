package commands

import "github.com/millrace-io/millrace/streams"

// Operator has the methods of a node for its operators. Any goroutine may call them. They
// do not wait unless they say so.
type Operator interface {
	// Kill closes a connection. It returns false when there is none with that ID.
	Kill(id uint64) bool
	// KillFar closes the connection of a client of another node, and waits for its answer. It returns false when there is
	// none with that ID.
	KillFar(id uint64) (bool, error)
	// Clients returns the reply of MILLRACE CLIENTS.
	Clients() ([]byte, error)
	// StartSnapshot begins a snapshot. It returns false while another one is being taken.
	// done may be nil; it is called when the snapshot is durable or has failed.
	StartSnapshot(done func(error)) bool
	// SyncLog waits until all acknowledged changes are on disk.
	SyncLog() error
	// Shutdown makes the node stop as a signal does.
	Shutdown()
	// Restart has a node stop and its program start again: this node with 0, or another member of the cluster. It calls done as
	// soon as that is decided, with an error when clients could not write meanwhile.
	Restart(node NodeID, done func(error))
	// Upgrade raises the log of a node on its own to the highest level that the node knows,
	// and waits until that is on disk.
	Upgrade() error
	// CountEntries returns how many entries the stream at a key has from start to end, on whichever node. It may take long.
	CountEntries(db int, key []byte, start, end streams.ID) (uint64, error)
	// OutOfMemory reports whether the node uses more memory than maxmemory allows, or would
	// with that many more bytes.
	OutOfMemory(more int64) bool
	// FreeMemory gives unused memory back to the system, and waits for that.
	FreeMemory()
	// Latencies returns what the node has measured about latency.
	Latencies() Latencies
	// BeginBackup begins a backup and returns its id. Unless it is to be fast, the node pauses
	// while it writes the backup, so that clients hardly notice it.
	BeginBackup(fast bool) (id string, err error)
	// BackupPart returns the next part of the backup with that id, and an empty one after the last.
	BackupPart(id string) ([]byte, error)
	// SendForRedis passes a file that a Redis loads to send, part by part, until it is whole or send returns false. It has the keys of
	// one moment, or only the functions.
	SendForRedis(functionsOnly bool, send func(part []byte) bool) error
	// BackupNow begins a backup to the place that the settings name, and returns its name there.
	BackupNow() (name string, err error)
	// Promote has a standby take over, and returns a sentence about it. Demote has the cluster become one. Both wait until that is done.
	Promote(how Promotion) (string, error)
	Demote() error
	// Overview returns the report of MILLRACE OVERVIEW.
	Overview(reader *User) ([]byte, error)
	// Settings returns the reply of MILLRACE SETTINGS. ResetSetting forgets what CONFIG SET has set, so that the configuration
	// files count again for this setting.
	Settings() ([]byte, error)
	ResetSetting(name string) error
	// Streams and Stream return the replies of MILLRACE STREAMS and MILLRACE STREAM. The node
	// knows the time and how far groups may lag.
	Streams(StreamOptions) ([]byte, error)
	Stream(db int, key []byte) ([]byte, error)
	// History and StreamHistory return the replies of MILLRACE HISTORY and MILLRACE STREAMHISTORY. Mark notes what a user
	// tells in the history of all nodes.
	History(HistorySpan) ([]byte, error)
	StreamHistory(span HistorySpan, db int, streams []string) ([]byte, error)
	Mark(text, user string)
	// ReportMove takes the report of an import, and returns the order for it, "" for none. Moves returns the reply of MILLRACE
	// MOVES, and OrderMove gives an order; these two wait for the other nodes.
	ReportMove(report []byte) (order string, err error)
	Moves() ([]byte, error)
	OrderMove(order, id string) error
	// SlowLog returns the log of slow commands.
	SlowLog() SlowLog
	// ACLLog returns the log of what users were denied.
	ACLLog() *ACLLog
	// ACLFile returns the path of the file with users, or "" for none. ReadACLFile and
	// WriteACLFile return and replace its text.
	ACLFile() string
	ReadACLFile() (string, error)
	WriteACLFile(text string) error
}

// HistorySpan is a time that is cut into so many steps. The times are in Unix ms.
type HistorySpan struct {
	From, To int64
	Steps    int
}

// Promotion says how a standby takes over.
type Promotion struct {
	Force      bool // although the old side still writes the archive
	NewArchive bool // without the archive
}
