package commands

import (
	"github.com/millrace-io/millrace/internal/front/pubsub"
	"github.com/millrace-io/millrace/internal/front/tracking"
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
	// Multi begins a transaction. It returns false within one. Discard drops the
	// transaction and all watches. It returns false outside of one. Unwatch drops only the
	// watches.
	Multi() bool
	Discard() bool
	Unwatch()
	// TLS reports whether the client speaks TLS.
	TLS() bool
	// Tracking returns how the keys that the connection reads are tracked. Track turns
	// tracking on or changes it; the caller has checked the options. StopTracking ends it.
	Tracking() tracking.Status
	Track(tracking.Options)
	StopTracking()
	// SetCaching applies a CLIENT CACHING. The caller has checked that it fits the
	// connection.
	SetCaching()
	// Subscribe and Unsubscribe confirm every name to the client, at its place among the
	// messages. They append the confirmations that are part of the command's reply to out.
	// Unsubscribe without names ends all subscriptions of that kind.
	Subscribe(out []byte, k pubsub.Kind, names [][]byte) []byte
	Unsubscribe(out []byte, k pubsub.Kind, names [][]byte) []byte
	// Subscribed reports whether the connection has subscriptions of any kind.
	Subscribed() bool
	// Publish sends a message and returns the number of receivers. If the session itself is
	// one, it gets the message after the reply of the command.
	Publish(k pubsub.Kind, channel, payload []byte) int
	// Monitor sends the client a line for every command of any client, from the reply of this command on. It returns false within a
	// transaction.
	Monitor() bool
	// SetReadOnly turns the mode of READONLY on or off.
	SetReadOnly(bool)
	// SetProxy makes the node forward the commands of the connection, even if it redirects other clients.
	SetProxy()
	// SetNoEvict and SetNoTouch set the modes of CLIENT NO-EVICT and CLIENT NO-TOUCH.
	SetNoEvict(bool)
	SetNoTouch(bool)
	// SyncWish and SetSyncWish keep what REPLCONF has asked for.
	SyncWish() SyncWish
	SetSyncWish(SyncWish)
	// Fieldsets returns what HIMPORT has prepared on the connection.
	Fieldsets() *Fieldsets
	// Reset puts the connection back into its first state, with that user. Only the name of
	// the client library stays.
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

// SyncWish is what a client wants from SYNC.
type SyncWish struct {
	FileOnly      bool // no commands after the file
	FunctionsOnly bool // no keys in it
}

// ClientInfo is one line of CLIENT LIST. Times are Unix milliseconds.
type ClientInfo struct {
	ID                uint64
	Addr, LocalAddr   string
	FD                int
	Name              string
	Created, LastUsed int64
	DB                int
	User              *User // nil: not logged in
	Proto             wire.Proto
	LibName, LibVer   string
	Command           string // full name of the last command, "" before the first
	Blocked           bool
	Unix              bool // connected through the Unix socket
	Monitor           bool
	NoEvict, NoTouch  bool
	ReadOnly          bool // READONLY was called
	Queued            int  // commands in the transaction; -1: no transaction
	Watched           int  // keys
	Closing           bool
	Subscriptions     pubsub.Counts
	Tracking          tracking.Status
	Bytes             int // all memory that the client takes
	QueuedBytes       int // of the commands in its transaction
	QueryBytes        int // bytes received and not yet run
	QueryFree         int
	ReplyBytes        int // bytes of replies not yet sent
	ReplySlots        int // replies not yet filled
	NetIn, NetOut     uint64
	Commands          uint64
}
