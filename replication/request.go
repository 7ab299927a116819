package replication

import (
	"time"

	"github.com/millrace-io/millrace/resp/wire"
)

// Kind says what a request does. That decides whether it gets a place in the log.
type Kind uint8

const (
	// Change may change the state: it gets a place in the log.
	Change Kind = iota
	// Read changes nothing and is not logged. It sees all that was acknowledged before it came.
	Read
	// ReadHere is a Read that this node's replica may answer from its state as it is, though the state may lag.
	ReadHere
	// Ask asks whether a Change would change anything. If it would, the outcome is WouldChange. If not, the
	// request runs as a Read. Once the request has waited for a key, it is a Change.
	Ask
	// Internal is a Change that the node itself makes. No client can send it.
	Internal
)

// Outcome says how a request ended.
type Outcome uint8

const (
	// Ran: the command has run, and the reply is its own, also if that is an error.
	Ran Outcome = iota
	// NotRun: the request has changed nothing, and the reply says why. A transaction also ends so if a watched
	// key has changed.
	NotRun
	// Uncertain: the command may have run, or may run later. The reply says so.
	Uncertain
	// WouldChange answers an Ask whose command would change something. There is no reply.
	WouldChange
	// Dropped: there is no reply, because the client is gone or must be disconnected.
	Dropped
	// Elsewhere: the request has changed nothing, as the partition is not the one for it any more. There is no reply.
	Elsewhere
)

// Request is one command of one client on its way through a partition. The submitter gives it away, with all it
// points to, and owns it again once To.Fill was called. In between only this package may touch it.
type Request struct {
	// What comes first is read for each entry. Thousands of requests are on their way at once, so each line of the
	// processor's cache counts.

	// Op is what the state machine knows of the command, usually a pointer into its table. It is not logged:
	// for a request from the log Versioned.Resolve sets it.
	Op any
	// Args is the command as the client sent it, Args[0] its name.
	Args [][]byte
	DB   int
	// Slots is the version of the partition's slots by which the request was routed, or AnySlots. It is set together with Way.
	// A request of another version does not run: Options.Returned gets it.
	Slots uint64
	Proto wire.Proto
	Kind  Kind
	// Awaits marks an internal request whose entry may have to wait before it is applied: see Sharing.
	Awaits bool
	// Tracks says that the client may cache what it reads, and has to be told when that changes.
	Tracks bool
	// Holds says that later requests of the connection must not run before this one's reply: they may go to
	// other partitions, which don't keep an order between them. It is set together with Way.
	Holds bool
	// LedOnly limits a read that spans all partitions to those that this node leads, if it leads any. It is for the router.
	LedOnly bool
	// InExec marks a command of a transaction: it never waits.
	InExec bool
	// Woken marks a request that has waited and looks again.
	Woken  bool
	turned turned
	gone   uint32 // 1: the client is gone, so the request must not wait any more; see Abandon
	// Exec holds the commands of a transaction. They run at one place in the log, and the request itself has no
	// Args. Each command fills its own reply. The request's own reply comes last: OK if the commands have run, a
	// null array if they have not because a watched key has changed. The request is a Read if all its commands are.
	Exec []*Request
	// Note is what the state machine has to know of the command besides its arguments; nil: nothing. It is logged.
	Note []byte
	// Load brings into memory what the request will need; nil: nothing. It may wait for the disk, and other requests pass meanwhile:
	// so Holds must be set, too. Its error is the reply.
	Load func() error
	// To gets the reply; nil if no client waits for one.
	To Replier

	// Keys is what the router and the state machine know of the keys in Args. It is not logged.
	Keys any
	// Caused is what the last run of the request has caused besides changes of the state and its reply:
	// messages to clients. The state machine sets it, and Options.Emit gets it. nil: there is nothing to tell,
	// or no client wants to know.
	Caused any
	// Client is what the state machine has to know of the request's client, nil for nothing. It is not logged.
	Client any
	// Way is what the router keeps about the request. It is set before the request is submitted, and not logged.
	Way any
	// Turn is shared by the requests of one client in several partitions. Once they wait, one of them at most
	// is served. nil: the client has only this request.
	Turn *Turn
	// Watch holds the keys that must not have changed for the transaction to run.
	Watch []Watched
	// Guest names the request of a node without a replica; nil: a client of this node has sent it. It is logged.
	Guest *Guest
	// Until is when the wait ends that the request has begun before it was returned; nil: its arguments say that.
	Until *time.Time

	bytes  int64   // see size
	waiter *waiter // set while the request waits for a key; covered by the lock of the waits
}

// Heard reports whether this replica has to make the reply, as a client may get it. That of a woken request goes to its waiter.
func (r *Request) Heard() bool { return r.To != nil || r.waitsHere() || r.Guest != nil }

// waitsHere reports whether this is the request of a woken waiter of this node. On all other nodes it comes from the log.
func (r *Request) waitsHere() bool { return r.Woken && r.waiter != nil }

// turned says whether a request takes another way than its kind says.
type turned uint8

const (
	asItIs turned = iota
	// toRead: a Change that seems to change nothing runs as a read. If it proves to change something, it is logged.
	toRead
	// toLog: a read has met a key past its deadline. It is logged, and its place in the log decides whether the
	// key has expired.
	toLog
)

// logged reports whether the request gets a place in the log, as far as is known now.
func (r *Request) logged() bool {
	if r.Kind == Change || r.Kind == Internal {
		return r.turned != toRead
	}
	return r.turned == toLog
}

// log gives the request a place in the log, though it was to run as a read.
func (r *Request) log() {
	switch r.Kind {
	case Change, Ask:
		r.Kind, r.turned = Change, asItIs
	case Read, ReadHere:
		r.turned = toLog
	}
	for _, c := range r.Exec {
		c.log()
	}
}

// looks reports whether the request changes nothing, as far as its client can see.
func (r *Request) looks() bool { return r.Kind != Change && r.Kind != Internal || r.turned == toRead }

// Replier takes the reply of a request.
type Replier interface {
	// Fill takes the outcome and the reply. It is called once, from any goroutine, and copies what it keeps.
	Fill(o Outcome, reply []byte)
}

// Guarded is a Replier whose client may lose the right to what it waits for.
type Guarded interface {
	Replier
	// Refused returns the error for a client that has lost the right, and nil for others. Any goroutine may call it
	// before the reply is filled, with no lock but that of looks.
	Refused() []byte
}

// WaitingReplier is a Replier that wants to know when its request waits for a key.
type WaitingReplier interface {
	Replier
	// Waiting gets the arguments with which it would wait for the same elsewhere, and the end of the wait; zero: there is none.
	// It must not call the partition.
	Waiting(args [][]byte, until time.Time)
}

// PartReplier is a Replier that takes a long reply in parts.
type PartReplier interface {
	Replier
	// FillPart takes a part of the reply and copies it; Fill follows with the last part.
	// FillPart waits until the client has taken most of the parts before, so a reply takes the
	// memory of a few. false: the client is gone, or wants no reply.
	FillPart(part []byte) bool
}
