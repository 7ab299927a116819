package replication

import (
	"time"

	"github.com/millrace-io/millrace/resp/wire"
)

// Kind classifies a request, and determines whether it is logged.
type Kind uint8

const (
	// Change may modify the state, and is logged.
	Change Kind = iota
	// Read modifies nothing and is not logged. It observes everything that was acknowledged before it arrived.
	Read
	// ReadHere is a Read that may be served from the local replica's possibly stale state.
	ReadHere
	// Ask tests whether a Change would modify anything. If so, the outcome is WouldChange. Otherwise the request runs as a Read. Once
	// the request has blocked on a key, it becomes a Change.
	Ask
	// Internal is a Change that the node itself makes. No client can send it.
	Internal
)

// Outcome describes how a request ended.
type Outcome uint8

const (
	// Ran means that the command has run, and the reply is its own, which may be an error.
	Ran Outcome = iota
	// NotRun means that the request has changed nothing, and the reply gives the reason. It is also the outcome of a transaction whose
	// watched key has changed.
	NotRun
	// Uncertain means that the command may have run, or may run later. The reply states this.
	Uncertain
	// WouldChange answers an Ask whose command would change something. There is no reply.
	WouldChange
	// Dropped means that there is no reply, because the client has disconnected or must be disconnected.
	Dropped
	// Elsewhere means that the request has changed nothing, because this partition is no longer responsible for it. There is no reply.
	Elsewhere
)

// Request is one client command that a partition is processing. The submitter gives up ownership of the request and everything that it
// points to until To.Fill is called. In between, only this package may access it.
type Request struct {
	// The fields that are read for every entry come first. Thousands of requests are in flight at once, so every CPU cache line
	// counts.

	// Op is the state machine's handle for the command, usually a pointer into its table. It is not logged; Versioned.Resolve sets it
	// for a request that is decoded from the log.
	Op any
	// Args is the command as the client sent it, Args[0] its name.
	Args [][]byte
	DB   int
	// SlotsVersion is the version of the partition's slots with which the request was routed, or AnySlots. It is set together with RouteState. A
	// request with a different version does not run, and is passed to Options.Returned.
	SlotsVersion uint64
	Proto        wire.Proto
	Kind         Kind
	// Awaits marks an internal request whose log entry may have to wait for another partition before it is applied, as in a slot
	// migration (see Sharing).
	Awaits bool
	// Tracks is set if the client may cache what it reads, and needs invalidation messages.
	Tracks bool
	// Holds is set if later requests of the connection must not run before this request's reply, because they may go to other
	// partitions, and there is no ordering across partitions. It is set together with RouteState.
	Holds bool
	// FollowsLoads is set if the request must not overtake one of its Pipeline and partition that is loading.
	FollowsLoads bool
	// Followed tells the router that the connection has further commands, so it should avoid Holds.
	Followed bool
	// LedOnly tells the router to limit a read that spans all partitions to those that this node leads, if it leads any.
	LedOnly bool
	// InExec marks a command of a transaction: it never waits.
	InExec bool
	// Woken marks a blocked request that is being retried.
	Woken bool
	// Sequence is set if Exec holds several commands or transactions of a pipeline, each with a Step.
	// See sequence.go.
	Sequence bool
	Step     Step
	override override
	gone     uint32 // 1 if the client has disconnected, so that the request must not block; set by Abandon
	// Exec holds the commands of a transaction. They run at one position in the log, and the request itself has no Args. Each command
	// fills its own reply. The request's own reply comes last: OK if the commands have run, or a null array if a watched key has
	// changed. The request is a Read if all its commands are.
	Exec []*Request
	// Run holds the commands of a run. See run.go.
	Run *Run
	// Note is optional data that the state machine needs in addition to the arguments. It is logged.
	Note []byte
	// Load, if not nil, loads into memory the data that the request will need. It may block on disk I/O while other requests overtake
	// this one, so the submitter must set FollowsLoads, or wait for the reply. If it fails, its error is the reply.
	Load func() error
	// Pipeline, if not 0, identifies the connection. A request without it is never held for waiters (holds.go), and may overtake those that are.
	Pipeline uint64
	// Release, if not nil, frees what Load has loaded. The state machine calls it when the request has run.
	Release func()
	// To gets the reply; nil if no client waits for one.
	To Replier

	// Keys is what the router and the state machine have determined about the keys in Args. It is not logged.
	Keys any
	// Caused holds the messages to clients that the last run of the request produced, apart from its reply. The state machine sets it,
	// and Options.Emit receives it. It is nil if there are none, or if no client is interested.
	Caused any
	// Client is optional client information for the state machine. It is not logged.
	Client any
	// RouteState is the router's state for the request. It is set before the request is submitted, and is not logged.
	RouteState any
	// Plan is like RouteState, for a request that package topics replaces with requests to shards. CatalogVersion is the version of that
	// package's cache by which the request was routed.
	Plan           any
	CatalogVersion uint64
	// Turn is a token that one client's requests in several partitions share, so that at most one of them is served after they block.
	// It is nil if the client has only this request.
	Turn *Turn
	// Watch holds the keys that must not have changed for the transaction to run.
	Watch []Watched
	// Forwarded identifies a request that was forwarded by a node without a replica. It is nil for this node's own clients. It is logged.
	Forwarded *Forwarded
	// Until is the deadline of a wait that began before the request was returned for rerouting. If it is nil, the arguments determine
	// the deadline.
	Until *time.Time

	bytes  int64   // the cached result of the method size
	waiter *waiter // set while the request is blocked on a key; guarded by waits.mu
}

// Heard reports whether this replica must build the reply, because a client may receive it. That includes the retry of a request that
// is blocked on this node.
func (r *Request) Heard() bool { return r.To != nil || r.waitsHere() || r.Forwarded != nil }

// waitsHere reports whether r is the retry of a request that is blocked on this node. All other nodes decode the retry from the log.
func (r *Request) waitsHere() bool { return r.Woken && r.waiter != nil }

// override indicates that a request is handled differently from what its Kind implies.
type override uint8

const (
	asItIs override = iota
	// toRead marks a Change that appears to be a no-op and runs as a read. It is logged if it turns out to change something.
	toRead
	// toLog marks a read that found a key past its deadline. It is logged, and its position in the log decides whether the key has
	// expired.
	toLog
	// inPieces marks a sequence whose commands are logged as several transactions.
	inPieces
)

// logged reports whether the request is currently expected to be logged.
func (r *Request) logged() bool {
	if r.Kind == Change || r.Kind == Internal {
		return r.override == asItIs
	}
	return r.override == toLog
}

// log marks a request that was going to run as a read, so that it is written to the log instead.
func (r *Request) log() {
	switch r.Kind {
	case Change, Ask:
		r.Kind, r.override = Change, asItIs
	case Read, ReadHere:
		r.override = toLog
	}
	if r.Sequence {
		return // its reads never need the log, because it can end before them
	}
	for _, c := range r.Exec {
		c.log()
	}
}

// isReadOnly reports whether the request changes nothing from its client's point of view.
func (r *Request) isReadOnly() bool {
	return r.Kind != Change && r.Kind != Internal || r.override == toRead
}

// Replier receives the reply to a request.
type Replier interface {
	// Fill receives the outcome and the reply. It is called once, from any goroutine, and must copy any data that it retains.
	Fill(o Outcome, reply []byte)
}

// discarded is a Replier that ignores the reply.
type discarded struct{}

func (discarded) Fill(Outcome, []byte) {}

// Guarded is a Replier whose client may lose its permissions while it is blocked.
type Guarded interface {
	Replier
	// Refused returns an error reply if the client has lost permission, and nil otherwise. It may be called from any goroutine before
	// the reply is filled, with no lock held except waits.polling.
	Refused() []byte
}

// WaitingReplier is a Replier that is notified when its request blocks on a key.
type WaitingReplier interface {
	Replier
	// Waiting receives the arguments that would resume the same wait elsewhere, and the deadline, which is zero if there is none. It
	// must not call the partition.
	Waiting(args [][]byte, until time.Time)
}

// PartReplier is a Replier that accepts a long reply in parts.
type PartReplier interface {
	Replier
	// FillPart copies one part of the reply; Fill follows with the last part. FillPart blocks until the client has consumed most of
	// the earlier parts, so only a few parts are in memory. It returns false if the client has disconnected or wants no reply.
	FillPart(part []byte) bool
}
