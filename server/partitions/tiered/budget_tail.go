package tiered

import (
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/server/config"
)

const (
	// TailBytes is the budget of stream-memory auto at that level, unless more memory saves work.
	TailBytes = 32 << 20
	// A cold stream that is written again may collect blockAllowance bytes. Smaller blocks would have to be merged later.
	blockAllowance = 16 << 10
	// Capped streams stay in memory up to cappedBytes, plus cappedPerStream for each. Beyond that, rewriting them in every
	// snapshot costs more than packing them.
	cappedBytes     = 128 << 20
	cappedPerStream = 64 << 10
)

// tail computes the budget of stream-memory auto from what packing has recently achieved.
type tail struct {
	// The bytes that had been packed, those that were cold, and those of all entries, at the last review.
	packed, cold, total int64

	rewritten int64 // the recent peak of StreamSums.Mixed
	capped    int64 // the budget that holds all streams, or 0 unless they have stopped growing

	// surplus is the memory above the budget that is not yet due to move to disk. If it were due at once after an upgrade, writes
	// would wait until it is written.
	surplus int64
	last    int64 // the previous budget, or 0
}

// reduceToTail returns the part of the available memory that the node uses for stream entries.
func (p *Packer) reduceToTail(c *config.Config, sums keyspace.StreamSums, available int64) int64 {
	if c.StreamMemory != config.StreamMemoryAuto {
		p.tail = tail{}
		return available
	}
	packed := int64(0)
	for _, r := range p.all() {
		packed += r.offloaded.Load()
	}
	budget := p.tail.budget(sums, packed, available)
	p.tail.drain(sums, p.store.Unwritten())
	return budget
}

// budget returns the budget, which is at most limit. packed is the total size of the entries that have moved to disk so far.
func (t *tail) budget(sums keyspace.StreamSums, packed, limit int64) int64 {
	if packed-t.packed >= t.last/packedPart || packed < t.packed { // the latter after a replica has left
		t.review(sums, packed)
	}
	if sums.PackSize+sums.Recent < t.capped/4 { // most of the capped streams were deleted
		t.capped = 0
	}
	// Large streams are packed first if they have half of the memory, so they cannot take the allowance of the small ones.
	small := min(t.rewritten*blockAllowance, 2*(sums.Recent-sums.Large))
	budget := min(max(TailBytes+small, t.capped), limit)
	if t.last == 0 {
		t.last = limit
	}
	t.surplus += recentPart(t.last) - recentPart(budget)
	t.surplus = max(min(t.surplus, sums.Recent-recentPart(budget), recentPart(limit)-recentPart(budget)), 0)
	t.last = budget
	return budget
}

// review checks whether more memory would have saved the packing since the last review.
func (t *tail) review(sums keyspace.StreamSums, packed int64) {
	t.rewritten = max(sums.Mixed, t.rewritten-t.rewritten/8)
	grown, total := sums.PackSize-t.cold, sums.PackSize+sums.Recent
	// Streams that are written in turn drop their blocks in waves, so the cold part can shrink while the total does not.
	tolerance := (packed - t.packed) / 2
	steady := grown < tolerance && max(grown, total-t.total) > -tolerance
	if t.capped > 0 { // the streams have outgrown it
		t.capped = 0
	} else if steady && total <= cappedBytes+t.rewritten*cappedPerStream {
		t.capped = total + total/2
	}
	t.packed, t.cold, t.total = packed, sums.PackSize, total
}

// drain makes the next part of the surplus due, once the disk has caught up.
func (t *tail) drain(sums keyspace.StreamSums, unwritten int64) {
	step := t.last / packedPart
	if unwritten < step && sums.Recent-t.surplus <= recentPart(t.last) {
		t.surplus = max(t.surplus-step, 0)
	}
}
