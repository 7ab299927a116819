package routing

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/millrace-io/millrace/replication"
)

// PauseDuration is the longest time for which ClusterRouter.PauseBroadcasts holds back writes that run in all partitions.
const PauseDuration = 2 * time.Second

// broadcasts tracks writes that run in all partitions, such as FLUSHALL. Slots that migrate during such a write would be changed twice
// or not at all, so broadcasts and migration batches exclude each other.
type broadcasts struct {
	router  *slotRouter
	reading atomic.Int64 // the running reads that cannot be repeated, which exclude migration batches too

	mu      sync.Mutex // guards the fields below
	running int
	parked  []*everywhere
	// No broadcast begins until the routing table has slots of partition source that are newer than version, or the time until has
	// passed.
	source  replication.PartitionID
	version uint64
	until   time.Time
}

// begin reports whether a write to all partitions may run now. If not, the write is queued, and release submits it later.
func (b *broadcasts) begin(e *everywhere) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.mayRunLocked() {
		e.parked, b.parked = time.Now(), append(b.parked, e)
		b.router.Refresh()
		return false
	}
	b.running++
	return true
}

func (b *broadcasts) end() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.running--
}

func (b *broadcasts) mayRun() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.mayRunLocked()
}

func (b *broadcasts) mayRunLocked() bool {
	t := b.router.table.Load()
	return t.stable() && (time.Now().After(b.until) || t.hasVersion(b.source, b.version+1))
}

func (b *broadcasts) waits() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.parked) > 0
}

// release submits the queued writes to all partitions if they may run, and fails those that have timed out.
func (b *broadcasts) release() {
	b.mu.Lock()
	n, runs := 0, b.mayRunLocked()
	for n < len(b.parked) && (runs || time.Since(b.parked[n].parked) > holdFor) {
		n++
	}
	due := b.parked[:n:n]
	b.parked = b.parked[n:]
	if runs {
		b.running += n
	}
	b.mu.Unlock()
	for _, e := range due {
		if runs {
			e.firstRound().submit()
		} else {
			e.r.To.Fill(replication.NotRun, b.replyTimedOut())
			b.router.Flush()
		}
	}
}

// replyTimedOut returns the reply to a write that was queued for too long.
func (b *broadcasts) replyTimedOut() []byte {
	t := b.router.table.Load()
	if t.stable() { // it has waited for a migration batch
		return replyStalled()
	}
	return b.router.replyTimedOut(t.routes...)
}

// hasVersion reports whether the routing table has at least the given version of a partition's slot assignment, or no slots for that
// partition.
func (t *table) hasVersion(id replication.PartitionID, version uint64) bool {
	p := t.find(id)
	return p == nil || p.Version >= version
}

// Broadcasting implements Broadcaster.
func (r *slotRouter) Broadcasting() bool {
	b := &r.broadcasts
	b.mu.Lock()
	defer b.mu.Unlock()
	return (b.running+len(b.parked) > 0 || r.gate.closed.Load()) && r.running.Err() == nil
}

// AwaitVersion implements ClusterRouter.
func (r *slotRouter) AwaitVersion(ctx context.Context, id replication.PartitionID, version uint64) error {
	return until(ctx, func() bool { return r.table.Load().hasVersion(id, version) })
}

// PauseBroadcasts implements ClusterRouter.
func (r *slotRouter) PauseBroadcasts(ctx context.Context, source replication.PartitionID, version uint64) error {
	w := &r.broadcasts
	w.mu.Lock()
	w.until = time.Time{} // end any earlier pause, so that the writes it held back run first
	w.mu.Unlock()
	r.Refresh()
	promised := false
	return until(ctx, func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		if !promised && len(w.parked) == 0 && r.table.Load().hasVersion(source, version) {
			promised, w.source, w.version, w.until = true, source, version, time.Now().Add(PauseDuration)
		}
		return promised && w.running == 0 && w.reading.Load() == 0
	})
}

// until polls, with backoff, for a condition that holds after a few log entries at most.
func until(ctx context.Context, holds func() bool) error {
	for pause := time.Millisecond; !holds(); pause = min(2*pause, rerouteEvery) {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pause):
		}
	}
	return nil
}
