package resp

import (
	"net"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/clients/pubsub"
	"github.com/millrace-io/millrace/internal/state/feature"
	"github.com/millrace-io/millrace/replication"
)

// Limits are the limits on clients. They can be changed while the server runs.
type Limits struct {
	// MaxClients is the maximum number of concurrent connections.
	MaxClients int
	// ProtoMaxBulkLen is the maximum length of an argument.
	ProtoMaxBulkLen int64
	// ClientQueryBuffer limits the size of one request: the bytes received plus the length declared by its next header, including
	// bookkeeping overhead.
	ClientQueryBuffer int64
	// Output limits the unsent replies of a normal client.
	Output OutputLimit
	// PubSubOutput replaces Output for a client with subscriptions or in MONITOR mode.
	PubSubOutput OutputLimit
	// Memory limits the total memory of all clients. Above it, the largest clients are disconnected. 0 means no limit.
	Memory int64
	// Timeout is the idle time after which a connection is closed. 0 means never.
	Timeout time.Duration
	// TCPKeepalive is the interval of keep-alive probes. 0 disables them.
	TCPKeepalive time.Duration
	// ProtectedMode rejects clients from other machines while no password is set.
	ProtectedMode bool
	// CertifiedUsers authenticates a client as the user named by the common name of its TLS certificate.
	CertifiedUsers bool
	// LegacyReplies omits the reply fields of Redis 8 for clients that name no version.
	LegacyReplies bool
}

// DefaultLimits returns the default limits of Redis.
func DefaultLimits() Limits {
	return Limits{
		MaxClients:        10000,
		ProtoMaxBulkLen:   512 << 20,
		ClientQueryBuffer: 1 << 30,
		PubSubOutput:      OutputLimit{Hard: 32 << 20, Soft: 8 << 20, SoftFor: time.Minute},
		TCPKeepalive:      300 * time.Second,
		ProtectedMode:     true,
	}
}

// ListenerKind chooses how connections are served.
type ListenerKind string

// The listener kinds. ListenerAuto uses epoll where it is available. A listener whose connections are not sockets always uses redcon.
const (
	ListenerAuto   ListenerKind = "auto"
	ListenerEpoll  ListenerKind = "epoll"
	ListenerRedcon ListenerKind = "redcon"
)

// Options configure a server.
type Options struct {
	// Listener is the listener kind. Empty means ListenerAuto.
	Listener ListenerKind
	// Loops is the number of epoll loops. 0 means half of GOMAXPROCS, from 1 to 8.
	Loops int
	// Limits are the initial limits. The zero value means DefaultLimits.
	Limits Limits
	// MaxUnfinished and MaxUnfinishedBytes limit a session's unfinished commands. 0 means 1024 commands and 1 MiB. A single larger
	// request runs alone.
	MaxUnfinished      int
	MaxUnfinishedBytes int
	// MaxUnsent is the number of unsent bytes at which a session is throttled until its client reads. 0 means 1 MiB. A client that
	// keeps sending without reading may exceed it, up to its output limit.
	MaxUnsent int
	// Unread, if set, counts the bytes in large backlogs of unread replies.
	Unread *atomic.Int64
	// Memory, if set, is the node's memory, whose limit also bounds the backlogs of subscribers.
	Memory Memory
	// TrackedKeys is the maximum number of keys tracked for client-side caching. 0 means no limit.
	TrackedKeys int
	// Redirect redirects clients to the leader of a hash slot, as Redis Cluster does, instead of serving them through any node.
	Redirect bool
	// ScanLedOnly restricts keyless reads by redirected clients to the partitions that this node leads, as in Redis Cluster.
	ScanLedOnly bool
	// Published, if set, is called for each message that a client publishes, after delivery to this node's subscribers.
	Published func(k pubsub.Kind, channel, payload []byte)
	// Listen listens on a TCP address. If nil, the system's network stack is used.
	Listen func(addr string) (net.Listener, error)
	// Unpaused, if set, is called from any goroutine when a pause ends.
	Unpaused func()
	// Served, if set, is called for each command that ran in the session instead of a partition, with the time taken so far. It must
	// not retain args or by.
	Served func(c *commands.Command, args [][]byte, by Requester, took time.Duration)
	// CrossSlot, if set, is called for each request that the router rejects with commands.ErrCrossSlot. It must not retain the request.
	CrossSlot func(*replication.Request)
	// Allows returns an error if the log does not yet allow commands of the given feature level. what names the command in the error.
	// If Allows is nil, all commands are allowed.
	Allows func(level uint32, what string) error
	// Level returns the feature level of the log. If it is nil, the log has the newest level.
	Level func() uint32
}

// Memory accounts for the memory of a node. Its methods are safe for concurrent use, and do not block.
type Memory interface {
	Used() int64
	// Max returns the limit, or 0 if there is none.
	Max() int64
	// Released reports that cached buffers have become garbage.
	Released(bytes int64)
}

// noMemory is a Memory without a limit.
type noMemory struct{}

func (noMemory) Used() int64    { return 0 }
func (noMemory) Max() int64     { return 0 }
func (noMemory) Released(int64) {}

// Requester is the client that sent a request.
type Requester interface {
	// Client returns the client's address and the name that it has set.
	Client() (addr, name string)
}

func (o Options) withDefaults() Options {
	if o.Level == nil {
		o.Level = func() uint32 { return feature.Newest }
	}
	if o.Listener == "" {
		o.Listener = ListenerAuto
	}
	if o.Limits == (Limits{}) {
		o.Limits = DefaultLimits()
	}
	if o.MaxUnfinished <= 0 {
		o.MaxUnfinished = 1024
	}
	if o.MaxUnfinishedBytes <= 0 {
		o.MaxUnfinishedBytes = 1 << 20
	}
	if o.MaxUnsent <= 0 {
		o.MaxUnsent = 1 << 20
	}
	if o.Memory == nil {
		o.Memory = noMemory{}
	}
	if o.Unread == nil {
		o.Unread = new(atomic.Int64)
	}
	return o
}

// Limits for unauthenticated clients, as in Redis.
const (
	maxUnauthenticatedArgs  = 10
	maxUnauthenticatedBulk  = 16384
	maxUnauthenticatedQuery = 1 << 20
	// maxUnauthenticatedUnsent replaces MaxUnsent for an unauthenticated client, which receives only errors.
	maxUnauthenticatedUnsent = 16 << 10
)

// parseLimits are the limits for the request that is being parsed.
type parseLimits struct {
	bulk          int64
	query         int64
	authenticated bool
}

func (l *Limits) parse(authenticated bool) parseLimits {
	p := parseLimits{bulk: l.ProtoMaxBulkLen, query: l.ClientQueryBuffer, authenticated: authenticated}
	if !authenticated {
		p.query = min(p.query, maxUnauthenticatedQuery)
	}
	return p
}
