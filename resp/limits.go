package resp

import (
	"net"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/commands"
	"github.com/millrace-io/millrace/internal/front/pubsub"
)

// Limits are the bounds on clients. They can be changed while the server runs.
type Limits struct {
	// MaxClients is the number of connections served at a time.
	MaxClients int
	// ProtoMaxBulkLen is the longest argument.
	ProtoMaxBulkLen int64
	// ClientQueryBuffer bounds the size of one request: the received bytes and those that its next header
	// announces, bookkeeping included.
	ClientQueryBuffer int64
	// Output bounds replies that wait to be sent to a normal client.
	Output OutputLimit
	// PubSubOutput is Output for a client with subscriptions, or in MONITOR.
	PubSubOutput OutputLimit
	// Memory bounds what all clients together take: beyond it those that take the most are closed. 0: no limit.
	Memory int64
	// Timeout closes connections that were idle for this long; 0: never.
	Timeout time.Duration
	// TCPKeepalive is the interval of keep-alive probes; 0: none.
	TCPKeepalive time.Duration
	// ProtectedMode refuses peers from other machines while no password is set.
	ProtectedMode bool
	// CertifiedUsers logs a client in as the user that the common name of its TLS certificate names.
	CertifiedUsers bool
}

// DefaultLimits returns the limits of Redis.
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

// The kinds of listener. Auto uses epoll where the system has it. A listener whose connections are not sockets
// always uses redcon.
const (
	ListenerAuto   ListenerKind = "auto"
	ListenerEpoll  ListenerKind = "epoll"
	ListenerRedcon ListenerKind = "redcon"
)

// Options are the options of a server.
type Options struct {
	// Listener is the kind of listener, "" means auto.
	Listener ListenerKind
	// Loops is the number of epoll loops; 0: half of GOMAXPROCS, at least one.
	Loops int
	// Limits at the start; the zero value means DefaultLimits.
	Limits Limits
	// MaxUnfinished and MaxUnfinishedBytes bound what one session has unfinished:
	// 0 means 1024 commands and 1 MiB. A single larger request runs alone.
	MaxUnfinished      int
	MaxUnfinishedBytes int
	// MaxUnsent is the number of unsent bytes at which a session is held back until its client has read: 0
	// means 1 MiB. A client that does not read while it sends more may go ahead, up to its limit.
	MaxUnsent int
	// Unread, if set, counts the bytes of long backlogs of replies that clients have not read.
	Unread *atomic.Int64
	// TrackedKeys is how many keys are remembered for clients with tracking; 0: any
	// number.
	TrackedKeys int
	// Redirect sends clients to the leaders of slots, as Redis Cluster does, instead of
	// serving them through any node.
	Redirect bool
	// ScansLed limits the reads without keys of redirected clients to the partitions that this node leads, as in Redis Cluster.
	ScansLed bool
	// Published, if set, is called for each message that a client has published, after the subscribers of this
	// node have got it.
	Published func(k pubsub.Kind, channel, payload []byte)
	// Listen listens on a TCP address; nil: as the system does.
	Listen func(addr string) (net.Listener, error)
	// Unpaused, if set, is called when a pause has ended, from any goroutine.
	Unpaused func()
	// Served, if set, is called for each command that a session itself has served, with the time that it took
	// so far. It must not keep args or by.
	Served func(c *commands.Command, args [][]byte, by Requester, took time.Duration)
	// Allows returns why the log may not have a command of that level yet; what names the
	// command in the error. nil: the log may have all commands.
	Allows func(level uint32, what string) error
}

// Requester is the client that sent a request.
type Requester interface {
	// Client returns its address, and the name that it gave itself.
	Client() (addr, name string)
}

func (o Options) withDefaults() Options {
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
	if o.Unread == nil {
		o.Unread = new(atomic.Int64)
	}
	return o
}

// Limits on a client that has not logged in, as in Redis.
const (
	maxUnauthenticatedArgs  = 10
	maxUnauthenticatedBulk  = 16384
	maxUnauthenticatedQuery = 1 << 20
	// maxUnauthenticatedUnsent is MaxUnsent for such a client, which gets only errors.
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
