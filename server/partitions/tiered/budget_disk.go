package tiered

import (
	"context"
	"math"

	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/server/config"
	"github.com/millrace-io/millrace/storage/snapshot"
)

const (
	// DiskCopies is how often data in memory may be stored: in the log, in the retained snapshots,
	// and in the next. A cold entry is stored once.
	DiskCopies = 1 + snapshot.Retained + 1
	// minDiskBudget is the smallest memory budget that a lack of disk space causes.
	minDiskBudget = 8 << 20
)

// diskBudget returns the largest memory budget for stream-memory auto whose snapshots fit on the
// disk. A node without cold entries gets them only shortly before it would reject writes. After that,
// it leaves more space for the log, which makes snapshots less frequent.
func (p *Packer) diskBudget(c *config.Config, sums keyspace.StreamSums) int64 {
	if c.StreamMemory != config.StreamMemoryAuto {
		return math.MaxInt64
	}
	other := p.o.Node.Dataset() - sums.Recent
	budget := p.o.Node.SnapshotSpace()/DiskCopies - other
	if sums.Packs > 0 {
		budget /= 2
	}
	return max(budget, minDiskBudget)
}

// diskSpace returns how many bytes of new packs the disk can store. The log has priority, and so has
// the next snapshot, without which a deletion frees nothing.
func (p *Packer) diskSpace() int64 {
	free, err := p.o.Disk.Free()
	if err != nil {
		return math.MaxInt64
	}
	return min(free-p.store.Unwritten()-p.reserve(), p.o.Node.PackSpace())
}

// PackDue moves some of the entries that exceed the memory budget to disk, without waiting for Run.
// It reports whether it moved any.
func (p *Packer) PackDue(ctx context.Context) bool {
	before := p.packed()
	p.runOnce(ctx)
	return p.packed() > before
}

// reserve returns the disk space that packs must leave free for the log.
func (p *Packer) reserve() int64 { return p.o.Disk.LogReserve(p.o.Live.Config()) }

// Needs returns the free disk space that is required to write packs, or 0 if no packs are expected soon.
func (p *Packer) Needs() int64 {
	if budget, sums := p.budget.Load(), p.sums(); budget == 0 || sums.Packs == 0 && sums.Recent < budget/2 {
		return 0
	}
	return p.reserve()
}
