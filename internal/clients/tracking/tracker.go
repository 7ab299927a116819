package tracking

// Invalidation lists keys that have changed. It is valid only during Invalidate.
type Invalidation struct {
	// Keys lists the changed keys. If it is nil, any key may have changed.
	Keys []string
	// Encoded caches the wire encoding for each protocol. Many trackers may receive the same Invalidation in turn, so only the first
	// has to encode it.
	Encoded [2][]byte
}

// Receiver receives a tracker's invalidations. It is called under the table's lock, from any goroutine.
type Receiver interface {
	// Invalidate must neither block nor call the table.
	Invalidate(*Invalidation)
}

// Tracker is the table's state for one client. Its fields belong to the table.
type Tracker struct {
	to       Receiver
	on       bool
	bcast    bool
	noLoop   bool
	keys     map[*entry]int  // the keys that it has read, with its index in entry.trackers
	prefixes map[*prefix]int // its prefixes, with its index in prefix.trackers
}

// NewTracker returns a tracker that is inactive until Table.Start is called.
func NewTracker(to Receiver) *Tracker {
	return &Tracker{to: to, keys: make(map[*entry]int), prefixes: make(map[*prefix]int)}
}

// ignores reports whether NOLOOP suppresses t's invalidations for a write by the client with the tracker by.
func (t *Tracker) ignores(by *Tracker) bool { return t == by && t.noLoop }

// Reader is a client whose reads may need to be tracked.
type Reader interface {
	// Tracker returns the client's tracker, or nil if it has none.
	Tracker() *Tracker
	// DidRead is called after a command of the client has read the state, and before its keys are recorded. Later invalidations must be
	// sent after the command's reply.
	DidRead()
}

// entry is a key that trackers have read.
type entry struct {
	key      string
	index    int // index in Table.all
	trackers []*Tracker
}

// join adds t to the trackers that are notified when the key e changes.
func (t *Tracker) join(e *entry) {
	t.keys[e] = len(e.trackers)
	e.trackers = append(e.trackers, t)
}

// leave removes t from the key by moving the key's last tracker into its position.
func (t *Tracker) leave(e *entry) {
	i, last := t.keys[e], len(e.trackers)-1
	e.trackers[i] = e.trackers[last]
	e.trackers[i].keys[e] = i
	e.trackers[last] = nil
	e.trackers = e.trackers[:last]
	delete(t.keys, e)
}
