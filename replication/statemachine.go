package replication

import "github.com/millrace-io/millrace/internal/state/blocking"

// StateMachine is what a partition replicates. The apply goroutine and Rebuild call Apply, Restore and Clear under the state's write
// lock. Any goroutine may call View with the write lock held, and Read with the read lock held. Apply, Read and View.Read set the
// request's Caused, to nil if there are no notifications. A state machine may also implement the optional interfaces below.
type StateMachine interface {
	// Apply runs a logged request and appends its reply to out. ordinal is the request's position in its entry. If the request must
	// block, Apply returns what it waits for. For a read that Stops, only that result counts, and no reply is needed.
	Apply(r *Request, ordinal uint32, out []byte) ([]byte, *blocking.Wait)
	// Changed reports whether the request being applied has changed anything yet. After a panic this decides
	// whether the state can still be trusted.
	Changed() bool
	// Read runs a request that changes nothing: a read, or a write that Keyed.Quiet has found to be a no-op. If piggybacked is true,
	// the read runs at its position in a batch, at the time of the entry. If Read panics, only that request fails, with an error
	// reply.
	Read(r *Request, timeMs int64, piggybacked bool, out []byte) ([]byte, *blocking.Wait, ReadOutcome)

	// View returns a point-in-time view, which can be read while the state continues to change. Its cost does not depend on the size
	// of the state.
	View() View
	// Restore replaces the state with a snapshot.
	Restore(SectionReader) error
	// Clear resets the state to that of an empty log.
	Clear()
}

// Keyed is a StateMachine with keys: requests can wait for keys and watch them, and each entry has a time.
// Begin and Ready are called like Apply, the other methods like Read.
type Keyed interface {
	// Begin is called before the requests of an entry run, with the entry's index and its time in Unix ms.
	Begin(index uint64, timeMs int64)
	// Ready returns the keys that have changed since the last call, whose waiters should be polled. If all is true, the waiters of
	// every key should be.
	Ready() (keys []blocking.Signal, all bool)
	// Signaled returns the keys that Ready would return so far, without consuming them. It is called between Begin and Ready.
	Signaled() []blocking.Signal
	// Unchanged reports whether a watched key is still in the version that a client saw.
	Unchanged(w *Watched, timeMs int64) bool
	// Quiet reports whether a request that is to be logged would change nothing if it ran now.
	Quiet(r *Request, timeMs int64) bool
	// Wakes appends the wakeups that a request may cause once it is logged, so that waiters can be served in the same log entry.
	Wakes(r *Request, to []blocking.Wake) []blocking.Wake
	// Usage describes a command, which is no transaction, in u. It may reuse the buffer of u.
	Usage(r *Request, u *blocking.Usage)
	// IsScript is a fast way to get Usage.Script.
	IsScript(r *Request) bool
	// Has returns how many elements are available to pop at a key.
	Has(k blocking.Key) blocking.Wake
	// Stepwise reports whether a request for a key may have to run again although it does not block.
	Stepwise(db int, key []byte) bool
	// AnyStepwise reports whether that holds for any key. It is called without the lock.
	AnyStepwise() bool
}

// Tenured is a StateMachine whose timeouts restart after an outage.
type Tenured interface {
	// SetTenure is called before each entry, and when a snapshot is restored. One node has been the leader, and reachable, without
	// interruption since the given time, which is 0 at feature.First. ended means that the next entry with a time begins a new tenure.
	SetTenure(since int64, ended bool)
}

// Admitting is a StateMachine that can examine and reject a transaction before any of its commands runs.
type Admitting interface {
	// Rejects is called like Read. It returns the reply to the whole transaction if one of its commands must not run, and otherwise nil.
	Rejects(command *Request) []byte
	// TransactionNote returns what all replicas must know of a transaction's reads, which are not logged, or nil. It is called
	// from any goroutine, and must not use the state.
	TransactionNote(commands []*Request, level uint32) []byte
	// RejectsNote is like Rejects, for such a note.
	RejectsNote(note []byte, timeMs int64) []byte
	// ReturnsData reports whether the size of a command's reply may depend on the state, which it must not use.
	ReturnsData(command *Request) bool
	// ReplySize is called like Read, and estimates the bytes of such a reply.
	ReplySize(command *Request, timeMs int64) int64
}

// Maintainer is a StateMachine with time-driven work, such as key expiry. Its methods are called like Read.
type Maintainer interface {
	// Maintenance returns an internal request for the work that is due, or nil. On a follower, the request logs what only this replica
	// knows from the reads that it has served, such as consumers' last-seen times.
	Maintenance(timeMs int64, leads bool) *Request
	// NextMaintenance returns when maintenance may next be due, in Unix ms, or 0 for never. It must be cheap.
	NextMaintenance(leads bool) int64
}

// Stepping is a StateMachine that stores times, and converts them when the partition's clock is stepped.
type Stepping interface {
	// StepClock is called like Apply. The entry's time changes by ms, which may be negative. note is ClockStep.Note.
	StepClock(r *Request, ordinal uint32, ms int64, note []byte)
}

// Versioned is a StateMachine whose commands and rules can change between program versions.
type Versioned interface {
	// Resolve looks up the command of a request that was decoded from the log, and sets its Op. An error names what this version does
	// not support, and stops the node.
	Resolve(r *Request) error
	// AtLevel sets the feature level of subsequent entries. If a later level changes a rule, the old rule applies until that level is
	// reached. It is called under the state's write lock.
	AtLevel(level uint32)
}

// OnDisk is a StateMachine that keeps a part of its state in files of its own.
type OnDisk interface {
	// Unreadable returns an error if a panic in Apply means that on-disk state is unreadable, and nil otherwise. The error halts the
	// state, because the data may be readable on another replica or after a restart, and the request would then have a different
	// outcome.
	Unreadable(panicked any) error
}

// Preloading is an OnDisk state machine that can predict which files a request reads.
type Preloading interface {
	// Missing is called like Read. It returns a function that loads the next missing data without the lock, or nil if none is missing.
	// For an internal request the function returns no error; it may change the arguments instead.
	Missing(r *Request, timeMs int64) (load func() error)
}

// Unpredictable is an OnDisk state machine with requests whose reads cannot be preloaded. Its methods
// are called under the state's write lock, and return the same on all replicas.
type Unpredictable interface {
	// HasFiles reports whether a part of the state is on disk.
	HasFiles() bool
	// ReadUnpredicted reports whether such a request of the current entry has begun to read on-disk
	// state, cached or not.
	ReadUnpredicted() bool
}

// Referring is a View whose snapshot refers to the files of an OnDisk state machine.
type Referring interface {
	// Secure blocks until everything that the snapshot refers to is durable. index is the snapshot's last log index.
	Secure(index uint64) error
}

// Sharing is a StateMachine that exports hash slots to other partitions and imports slots from them. Only internal requests and
// Restore change its slots. Slots and Await are called like Read.
type Sharing interface {
	// Slots returns the version of the slot assignment. If gives is true, another partition may still need this log to import exported
	// slots, so no snapshot may replace the log.
	Slots() (version uint64, gives bool)
	// Await is called before an entry is applied, with each internal request of a batch in which some request has Awaits set. It
	// returns a channel if the entry must wait until that channel is closed, or an error if it would wait forever. The partition's
	// time is advanced to at least notBefore, in Unix ms.
	Await(r *Request) (notBefore int64, wait <-chan struct{}, err error)
	// ClockJumped is called like Apply, before the requests of an entry for which Await has advanced the partition's time by ms.
	// That period has not elapsed, and must not count toward timeouts.
	ClockJumped(ms int64)
}

// Prefetching is a StateMachine that runs requests faster if it can prefetch their data just before.
type Prefetching interface {
	// Prefetch receives the next requests, at most maxPrefetched. It is called under the state's lock, and must not change the state.
	Prefetch(reqs []*Request)
}

const maxPrefetched = 16

// ReadOutcome describes how a read ended.
type ReadOutcome uint8

const (
	// ReadDone means that the reply was appended, or that the request must block.
	ReadDone ReadOutcome = iota
	// ReadExpired means that a key is past its deadline. The request must be logged, so that its position in the log decides whether
	// the key has expired.
	ReadExpired
	// ReadLong means that the reply is so long that the request should run on a view.
	ReadLong
)

// View is the read-only state at one position in the log.
type View interface {
	// Snapshot writes the whole state.
	Snapshot(SectionWriter) error
	// Read runs a read, however long that takes. Unless send is nil, it may send the reply in parts: see
	// PartReplier. It returns the last part, or the whole reply.
	Read(r *Request, timeMs int64, send func(part []byte) bool) []byte
}

// SectionWriter writes a snapshot in sections. It must not retain body.
type SectionWriter interface {
	Section(kind uint8, body []byte) error
}

// SectionReader returns the sections in order, and io.EOF after the last one. body is valid until the next call.
type SectionReader interface {
	Next() (kind uint8, body []byte, err error)
}
