package replication

import "github.com/millrace-io/millrace/internal/state/blocking"

// StateMachine is what a partition replicates. The apply goroutine and Rebuild call Apply, Restore and Clear,
// under the state's write lock. Any goroutine with the write lock may call View, any with the read lock Read.
// Apply, Read, and the Read of a View set the request's Caused, to nil if there is nothing to tell. A state
// machine can have further abilities: each is one of the interfaces below.
type StateMachine interface {
	// Apply runs a logged request and appends its reply to out. ordinal is the request's place in its entry. If
	// the request has to wait, Apply returns for what.
	Apply(r *Request, ordinal uint32, out []byte) ([]byte, *blocking.Wait)
	// Changed reports whether the request being applied has changed anything yet. After a panic this decides
	// whether the state can still be trusted.
	Changed() bool
	// Read runs a request that changes nothing: a read, or a logged request that is Quiet. riding says that a
	// read runs at its place in a batch, at the time of the entry. If Read panics only the request fails, with
	// an error as its reply.
	Read(r *Request, timeMs int64, riding bool, out []byte) ([]byte, *blocking.Wait, ReadOutcome)

	// View returns the state as it is now, to be read while the state goes on changing. Its cost does not
	// depend on the size of the state.
	View() View
	// Restore replaces the state by that of a snapshot.
	Restore(SectionReader) error
	// Clear replaces the state by that of an empty log.
	Clear()
}

// Keyed is a StateMachine with keys: requests can wait for keys and watch them, and each entry has a time.
// Begin and Ready are called like Apply, the other methods like Read.
type Keyed interface {
	// Begin is called before the requests of an entry run, with its index in the log and its time in Unix ms. ledSince
	// is since when one node leads without a break, so that clients could reach it; 0 in a log of the first level.
	Begin(index uint64, timeMs, ledSince int64)
	// Ready returns the keys that have changed since its last call, so that their waiters should look again.
	// all says that the waiters of all keys should.
	Ready() (keys []blocking.Key, all bool)
	// Unchanged reports whether a watched key is still in the version that a client saw.
	Unchanged(w *Watched, timeMs int64) bool
	// Quiet reports whether a request that is to be logged would change nothing if it ran now.
	Quiet(r *Request, timeMs int64) bool
	// Wakes appends what a request that is to be logged may bring to keys. So waiters can be served in the same log entry.
	Wakes(r *Request, to []blocking.Wake) []blocking.Wake
	// Has returns how many elements there are at a key for those that pop them.
	Has(k blocking.Key) blocking.Wake
}

// Upkept is a StateMachine in which something becomes due by itself, for example when a key expires. Its
// methods are called like Read.
type Upkept interface {
	// Upkeep returns an internal request for what is due, nil if nothing is. On a replica that does not lead,
	// the request logs what only this replica knows, because it has answered reads.
	Upkeep(timeMs int64, leads bool) *Request
	// NextUpkeep returns when the next upkeep may be due, in Unix ms, 0 for never. It must be cheap.
	NextUpkeep(leads bool) int64
}

// Versioned is a StateMachine that learns new commands and new rules with new versions of the program.
type Versioned interface {
	// Resolve finds the command of a request that comes from the log, and sets its Op. Its error names what
	// this program does not know, and ends the node.
	Resolve(r *Request) error
	// AtLevel says which level the entries have from now on. If a later level changes a rule, the old rule
	// applies until then. It is called like Apply.
	AtLevel(level uint32)
}

// OnDisk is a StateMachine that keeps a part of its state in files of its own.
type OnDisk interface {
	// Unreadable returns an error if a panic of Apply says that such a part can't be read, else nil. The error halts the state: on
	// another replica, or at the next start, the part may be readable, and the request would have another outcome.
	Unreadable(panicked any) error
}

// Referring is a View whose snapshot refers to such files.
type Referring interface {
	// Secure returns when all that the snapshot refers to is durable. index is that of its last log entry.
	Secure(index uint64) error
}

// Sharing is a StateMachine that gives hash slots to other partitions, and takes theirs. Only internal requests and Restore change
// its slots. Its methods are called like Read.
type Sharing interface {
	// Slots returns the version of its slots. gives says that another partition may still need the log, to get slots
	// that this one has given: no snapshot must replace it.
	Slots() (version uint64, gives bool)
	// Await is called before an entry is applied, with the internal requests of a batch that has one with Awaits. It returns
	// a channel if the entry has to wait until that is closed, and an error if it would wait for ever. The partition's time will not be
	// before notBefore, in Unix ms.
	Await(r *Request) (notBefore int64, wait <-chan struct{}, err error)
}

// Prefetching is a StateMachine that runs requests faster if it has seen them a moment before.
type Prefetching interface {
	// Prefetch gets the next requests, at most maxPrefetched. It is called like Read, and has no effect.
	Prefetch(reqs []*Request)
}

const maxPrefetched = 16

// ReadOutcome says how a read ended.
type ReadOutcome uint8

const (
	// ReadDone: the reply was appended, or the request has to wait.
	ReadDone ReadOutcome = iota
	// ReadExpired: a key is past its deadline. The request has to be logged, so that its place in the log
	// decides whether the key has expired.
	ReadExpired
	// ReadLong: the reply is so long that the request should run on a view.
	ReadLong
)

// View is the state at one point of the log. It can only be read.
type View interface {
	// Snapshot writes the whole state.
	Snapshot(SectionWriter) error
	// Read runs a read, however long that takes. Unless send is nil, it may send the reply in parts: see
	// PartReplier. It returns the last part, or the whole reply.
	Read(r *Request, timeMs int64, send func(part []byte) bool) []byte
}

// SectionWriter takes a snapshot in sections. It must not keep body.
type SectionWriter interface {
	Section(kind uint8, body []byte) error
}

// SectionReader returns the sections in their order, and io.EOF behind the last one. body is valid until the next call.
type SectionReader interface {
	Next() (kind uint8, body []byte, err error)
}
