package stats

import (
	"time"

	"github.com/millrace-io/millrace/internal/display"
)

// Clients describes the current connections.
type Clients struct {
	Connected, Max int

	QueryBytesMax, ReplyBytesMax int // largest input and output buffer of any client
	Bytes                        int // memory of all clients: queries, replies and per-client state

	Watching, WatchedKeys int // clients with WATCH, and their keys

	Blocked              int // clients blocked on a key or by CLIENT PAUSE
	BlockedWithDeadline  int
	BlockingKeys         int // keys that clients are blocked on
	BlockingKeysOfGroups int // blocking keys for which deleting the key or its group would unblock a client
}

// PubSub counts subscribers and what they have subscribed to.
type PubSub struct {
	Clients                           int // clients with a subscription of any kind
	Channels, Patterns, ShardChannels int // those with at least one subscriber
}

// Tracking describes client-side caching.
type Tracking struct {
	Clients  int // clients with tracking enabled
	Keys     int // tracked keys
	Items    int // pairs of a key and a client that has read it
	Prefixes int // prefixes of clients in broadcasting mode
}

// Traffic counts client connections and commands since startup or the last CONFIG RESETSTAT.
type Traffic struct {
	ConnectionsReceived       uint64 // accepted connections
	ConnectionsRejected       uint64 // rejected by maxclients or protected mode
	Evicted                   uint64 // disconnected by maxmemory-clients
	Denied                    Denials
	Handshakes                uint64 // successful TLS handshakes
	HandshakesFailed          uint64
	Commands                  uint64 // processed commands, including rejected ones
	SlowCommands              int    // entries of SLOWLOG
	ErrorReplies              uint64
	NetIn, NetOut             uint64 // bytes
	Reads, Writes             uint64 // system calls that transferred data
	Rounds                    uint64 // event loop iterations; without epoll, the times that a connection's goroutine ran its session
	OutputLimitDisconnections uint64
	QueryBufferDisconnections uint64

	Recent Rates
}

// Rates holds the per-second rates of some counters over the last few seconds.
type Rates struct{ Commands, NetIn, NetOut, Rounds float64 }

// Command counts the calls of a command or subcommand by result.
type Command struct {
	Name     string        // the full name, such as client|list
	Calls    uint64        // calls that ran
	Failed   uint64        // calls that ran and returned an error
	Rejected uint64        // calls rejected before running
	Took     time.Duration // total time of all calls
}

// Error counts the error replies with one error code.
type Error struct {
	Code  string
	Count uint64
}

// Latency holds the latency percentiles of a command.
type Latency struct {
	Command     string // the full name
	Percentiles []Percentile
}

// Percentile is the latency that the given percentage of calls did not exceed.
type Percentile struct {
	Percent float64
	Took    time.Duration
}

// Denials counts failed authentications, and calls denied because of the command, a key or a channel.
type Denials struct{ Logins, Commands, Keys, Channels, Certificates uint64 }

// Seen holds the last-seen times of users on one node.
type Seen struct {
	Since time.Time // a user that is not listed has not been active after this time
	Users []Sighting
}

// Sighting records when a user last sent a command, and the address and name of the client.
type Sighting struct {
	User display.Text `json:"user"`
	At   time.Time    `json:"at"`
	Addr display.Text `json:"addr"`
	Name display.Text `json:"name"`
}
