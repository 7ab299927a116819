//lint:file-ignore ST1005 These error strings must match Redis, because clients compare them.

package commands

import (
	"errors"
	"fmt"
	"strings"
	"time"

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

// ServeCall is one run of a command that concerns the connection or the node, not the state of a partition: one of class Own, Deferred
// or Barrier.
type ServeCall struct {
	Command *Command
	Args    [][]byte
	Session Session
	Node    Node
	Table   *Table
	// Out is the buffer to which the command appends its reply. A command that appends
	// nothing has no reply, like CLIENT REPLY OFF.
	Out []byte
	// Later defers the reply to another goroutine. Serve calls it instead of appending a reply, and the returned function must then be
	// called exactly once with the reply, from any goroutine. After a Barrier command, the session runs no other command until then.
	// The ServeCall is valid only until Serve returns, so the goroutine must not use it.
	Later func() func(reply []byte)
	// Parts streams a reply that is too large for memory. The goroutine may retain Parts, and use it until it passes the last part to
	// the function returned by Later. An empty last part closes the connection.
	Parts interface {
		// FillPart blocks until the previous part has been sent. It returns false if the client has disconnected.
		FillPart(part []byte) bool
	}
	// InExec is set if the command runs in a transaction.
	InExec bool
	// Asleep is how long the command will sleep in another goroutine. It counts as execution time.
	Asleep time.Duration
}

// Background calls run, which may block, in a new goroutine, and sends its reply or error to the client. An error without a code gets
// the code ERR.
func (c *ServeCall) Background(run func() ([]byte, error)) {
	fill := c.Later()
	go func() {
		reply, err := run()
		if err != nil {
			reply = AppendError(nil, WithCode(err))
		}
		fill(reply)
	}()
}

var (
	errCachingOff = errors.New("ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled")
	errCachingYes = errors.New("ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.")
	errCachingNo  = errors.New("ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.")
)

// CheckCaching validates a CLIENT CACHING command for a client with the tracking status s.
func CheckCaching(args [][]byte, s tracking.Status) error {
	yes := EqualFold(args[2], "yes")
	switch {
	case !s.On:
		return errCachingOff
	case !yes && !EqualFold(args[2], "no"):
		return ErrSyntax
	case yes && !s.OptIn:
		return errCachingYes
	case !yes && !s.OptOut:
		return errCachingNo
	}
	return nil
}

// Kind returns the client type, as used by the TYPE filter.
func (i *ClientInfo) Kind() string {
	if i.Subscriptions.Any() {
		return "pubsub"
	}
	return "normal"
}

// flags returns the flags field of CLIENT LIST, in the same order as Redis.
func (i *ClientInfo) flags() string {
	flags := ""
	for _, f := range []struct {
		on     bool
		letter string
	}{
		{i.Monitor, "O"}, {i.Subscriptions.Any(), "P"}, {i.Queued >= 0, "x"}, {i.Blocked, "b"},
		{i.Tracking.On, "t"}, {i.Tracking.Broken, "R"}, {i.Tracking.BCast, "B"}, {i.Closing, "c"}, {i.Unix, "U"}, {i.ReadOnly, "r"}, {i.NoEvict, "e"}, {i.NoTouch, "T"},
	} {
		if f.on {
			flags += f.letter
		}
	}
	if flags == "" {
		return "N"
	}
	return flags
}

// AppendLine appends the client's line of CLIENT LIST: the fields of Redis 7.4, then those
// that Redis 8 has added.
func (i *ClientInfo) AppendLine(b *strings.Builder, now int64) {
	command := i.Command
	if command == "" {
		command = "NULL"
	}
	events := "r"
	if i.ReplyBytes > 0 {
		events = "rw"
	}
	fmt.Fprintf(b, "id=%d addr=%s laddr=%s fd=%d name=%s age=%d idle=%d flags=%s db=%d sub=%d psub=%d ssub=%d multi=%d watch=%d "+
		"qbuf=%d qbuf-free=%d argv-mem=0 multi-mem=%d rbs=0 rbp=0 obl=%d oll=%d omem=%d tot-mem=%d events=%s cmd=%s user=%s redir=%d resp=%d "+
		"lib-name=%s lib-ver=%s io-thread=0 tot-net-in=%d tot-net-out=%d tot-cmds=%d\n",
		i.ID, i.Addr, i.LocalAddr, i.FD, i.Name, (now-i.Created)/1000, (now-i.LastUsed)/1000, i.flags(), i.DB,
		i.Subscriptions[pubsub.Channel], i.Subscriptions[pubsub.Pattern], i.Subscriptions[pubsub.Shard], i.Queued, i.Watched,
		i.QueryBytes, i.QueryFree, i.QueuedBytes, i.ReplyBytes, i.ReplySlots, i.ReplyBytes, i.Bytes+i.QueryFree, events, command, i.User, Redirection(i.Tracking), i.Proto,
		i.LibName, i.LibVer, i.NetIn, i.NetOut, i.Commands)
}

// Redirection returns the redirect ID that Redis shows: -1 if tracking is off, or 0 if the client receives its own invalidations.
func Redirection(s tracking.Status) int64 {
	if !s.On {
		return -1
	}
	return int64(s.Redirect)
}
