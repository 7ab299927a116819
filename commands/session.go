package commands

import (
	"github.com/millrace-io/millrace/internal/clients/pubsub"
	"github.com/millrace-io/millrace/internal/clients/tracking"
	"github.com/millrace-io/millrace/resp/wire"
)

// Session is the connection of the client that sent the command. Its methods may be called
// only while the session runs the command.
type Session interface {
	ID() uint64
	Proto() wire.Proto
	SetProto(wire.Proto)
	DB() int
	SelectDB(int)
	// User returns the user of the connection, or nil if it is not logged in.
	User() *User
	Login(*User)
	Name() string
	SetName(string)
	// SetLib sets an attribute of CLIENT SETINFO: "lib-name" or "lib-ver".
	SetLib(attribute, value string)
	SetReplyMode(ReplyMode)
	// Multi begins a transaction, and returns false if one is already open. Discard drops the transaction and all watches, and returns
	// false if none is open. Unwatch drops only the watches.
	Multi() bool
	Discard() bool
	Unwatch()
	// TLS reports whether the connection uses TLS.
	TLS() bool
	// Tracking returns the connection's client-side caching status. Track enables or changes tracking, with options that the caller
	// has validated. StopTracking disables it.
	Tracking() tracking.Status
	Track(tracking.Options)
	StopTracking()
	// SetCaching applies CLIENT CACHING. The caller has checked that the connection's tracking mode allows it.
	SetCaching()
	// Subscribe and Unsubscribe send the client a confirmation for every name, ordered with the published messages. Confirmations that
	// are part of the command's reply are appended to out. Unsubscribe without names ends all subscriptions of that kind.
	Subscribe(out []byte, k pubsub.Kind, names [][]byte) []byte
	Unsubscribe(out []byte, k pubsub.Kind, names [][]byte) []byte
	// Subscribed reports whether the connection has subscriptions of any kind.
	Subscribed() bool
	// Publish sends a message and returns the number of receivers. If the session itself is
	// one, it gets the message after the reply of the command.
	Publish(k pubsub.Kind, channel, payload []byte) int
	// Monitor puts the connection into MONITOR mode, starting after this command's reply. It returns false within a transaction.
	Monitor() bool
	// SetReadOnly turns the mode of READONLY on or off.
	SetReadOnly(bool)
	// SetProxy makes the node forward the commands of the connection, even if it redirects other clients.
	SetProxy()
	// SetNoEvict and SetNoTouch set the modes of CLIENT NO-EVICT and CLIENT NO-TOUCH.
	SetNoEvict(bool)
	SetNoTouch(bool)
	// SyncOptions and SetSyncOptions get and set the options requested with REPLCONF.
	SyncOptions() SyncOptions
	SetSyncOptions(SyncOptions)
	// Fieldsets returns what HIMPORT has prepared on the connection.
	Fieldsets() *Fieldsets
	// Reset restores the connection's initial state, with the given user. Only the client library name is kept.
	Reset(*User)
	// CloseAfterReply closes the connection when all replies are sent. Commands that are pipelined after this one are not run.
	CloseAfterReply()
	// Info describes the session for CLIENT INFO.
	Info() ClientInfo
}

// ReplyMode is the mode of CLIENT REPLY.
type ReplyMode uint8

// The reply modes. ReplySkip suppresses the reply of the next command only.
const (
	ReplyOn ReplyMode = iota
	ReplyOff
	ReplySkip
)

// SyncOptions holds the options that a client has requested for SYNC.
type SyncOptions struct {
	FileOnly      bool // send no commands after the RDB file
	FunctionsOnly bool // omit keys from the RDB file
}

// ClientInfo is one line of CLIENT LIST. Times are Unix milliseconds.
type ClientInfo struct {
	ID                uint64
	Addr, LocalAddr   string
	FD                int
	Name              string
	Created, LastUsed int64
	DB                int
	User              *User // nil if not logged in
	Proto             wire.Proto
	LibName, LibVer   string
	Command           string // full name of the last command, "" before the first
	Blocked           bool
	Unix              bool // connected through the Unix socket
	Monitor           bool
	NoEvict, NoTouch  bool
	ReadOnly          bool // READONLY was called
	Queued            int  // commands in the transaction, or -1 outside a transaction
	Watched           int  // number of watched keys
	Closing           bool
	Subscriptions     pubsub.Counts
	Tracking          tracking.Status
	Bytes             int // total memory used by the client
	QueuedBytes       int // size of the commands queued in its transaction
	QueryBytes        int // bytes received and not yet run
	QueryFree         int
	ReplyBytes        int // bytes of replies not yet sent
	ReplySlots        int // number of replies that are still being computed
	NetIn, NetOut     uint64
	Commands          uint64
}
