package replication

import (
	"sync/atomic"
	"time"
)

// The bounds of a follower's in-flight batches. Beyond the lower one, they must be small.
const (
	minForwarded      = 4
	maxForwarded      = 128
	maxForwardedBytes = (minForwarded - 1) * maxEntryBytes
)

// forwardWindow limits the batches that a follower has in flight. It widens with the distance to the
// leader, so that a request does not wait for the round trips of earlier ones.
type forwardWindow struct {
	// latency is near the lowest of recent commit times, in ns. An average would include queuing.
	latency atomic.Int64
}

// committed records the commit time of a batch. Only the apply goroutine calls it.
func (w *forwardWindow) committed(took time.Duration) {
	old := w.latency.Load()
	w.latency.Store(min(int64(took), old+(int64(took)-old)/8))
}

// full reports whether the next batch must wait for those in flight.
func (w *forwardWindow) full(batches int, bytes int64) bool {
	limit := minForwarded
	if bytes <= maxForwardedBytes {
		limit += int(time.Duration(w.latency.Load()) / minEntryGap)
	}
	return batches >= min(limit, maxForwarded)
}
