package replication

import (
	"sync"
	"time"
)

const (
	// maxExtraEntries keeps the entries in flight below the depth of the transport's pipeline.
	maxExtraEntries = 12
	// minEntryGap is the shortest average time between entries for which the window is widened.
	minEntryGap = 2 * time.Millisecond
)

// window paces a leader's entries by the speed of its disk and the distance of its followers.
type window struct {
	mu        sync.Mutex    // guards the fields below
	store     time.Duration // the average time of a log write
	roundTrip time.Duration // to a quorum
	storing   bool          // the last proposed entry is not stored yet
	awaited   bool          // the proposer waits for that
}

// extra returns how many entries can be stored during a round trip. It does not use the commit time,
// because that includes queuing, which a wider window would increase further.
func (w *window) extra() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return min(int(w.roundTrip/max(w.store, minEntryGap)), maxExtraEntries)
}

func (w *window) proposed() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.storing = true
}

// await reports whether the next entry must wait until the last one is stored. Raft accepts none during
// a sync, and an entry that is built afterwards includes the requests that arrive meanwhile.
func (w *window) await() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.awaited = w.storing
	return w.awaited
}

func (w *window) isAwaited() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.awaited
}

// stored records a write to the log, and reports whether the proposer waits for it. If Raft rejects an
// entry, the first write of the next term or of a failed transfer ends the wait.
func (w *window) stored(took, roundTrip time.Duration) (awaited bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.store += (took - w.store) / 8
	w.roundTrip = roundTrip
	awaited = w.awaited
	w.storing, w.awaited = false, false
	return awaited
}
