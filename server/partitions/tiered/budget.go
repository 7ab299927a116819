package tiered

import (
	"time"

	"github.com/millrace-io/millrace/internal/machine"
	"github.com/millrace-io/millrace/internal/state/keyspace"
	"github.com/millrace-io/millrace/server/config"
)

const (
	// The cache gets 1/cachePart of the memory budget, and recent entries get the rest. When they exceed it, 1/packedPart of that
	// space is freed by moving entries to disk.
	cachePart  = 8
	packedPart = 4
	// unknownMemory is assumed if the machine's memory cannot be determined.
	unknownMemory = 2 << 30
	// processBytes is the approximate memory use of the process without data.
	processBytes = 32 << 20
	// minBudget is the smallest memory budget, however small maxmemory is. A budget of 0 would keep all entries in memory.
	minBudget = 1 << 20
	// unpackedOverhead is approximately how much more memory a block needs than its size.
	unpackedOverhead = 256
	// The approximate memory of an idle stream, and of the reference to a block.
	idleBytes = 400
	refBytes  = 24
	// maxBehind is how many bytes above stream-memory may wait to be written before compression is turned off.
	maxBehind = 64 << 20
	// pressureLasts is how long the budget stays reduced; see underPressure.
	pressureLasts = 10 * time.Second
)

// budgetOf returns the memory budget for recent stream entries and the cache. other is the memory used by the rest of the state. index
// is the part of that for cold streams. It counts twice, as it is costly for the garbage collector. If stream-memory is "all", it returns
// the budget for "auto" and true.
func budgetOf(c *config.Config, other, index int64) (bytes int64, all bool) {
	bytes = c.StreamMemoryBytes()
	if bytes > 0 {
		return bytes, false
	}
	// Use only a fraction of the memory. The remainder is for the garbage collector, for entries that a snapshot pins, and for packs
	// that are being written.
	available := memoryOfMachine() / 3
	if c.MaxMemory > 0 {
		available = c.MaxMemory / 2
	}
	least := min(available/8, (memoryLimit(c)-other-other/8-processBytes)/2)
	return max(available-other-index-processBytes/2, least, minBudget), c.StreamMemory == config.StreamMemoryAll
}

// fitsIntoMemory reports whether a state of that size leaves the node enough headroom.
func fitsIntoMemory(c *config.Config, bytes int64) bool {
	return bytes+processBytes <= memoryLimit(c)/4*3
}

func memoryLimit(c *config.Config) int64 {
	if c.MaxMemory > 0 {
		return c.MaxMemory
	}
	return memoryOfMachine()
}

func memoryOfMachine() int64 {
	if n := machine.Memory(); n > 0 {
		return n
	}
	return unknownMemory
}

// recentPart returns the part of the memory budget that is for recent stream entries rather than the cache.
func recentPart(budget int64) int64 { return budget - budget/cachePart }

// updateBudget computes the memory budget for stream entries, and sets the store's cache size and write throttling accordingly.
func (p *Packer) updateBudget(sums keyspace.StreamSums, now time.Time) (budget int64) {
	c := p.o.Live.Config()
	budget, all := budgetOf(c, p.o.Node.Dataset()-sums.Recent, sums.Cold*idleBytes+sums.Blocks*refBytes)
	if c.StreamMemoryBytes() == 0 && (p.underPressure(now) || p.crowdsIndex(sums)) {
		budget = max(budget/4, minBudget)
	}
	budget = min(budget, p.diskBudget(c, sums))
	budget = p.reduceToTail(c, sums, budget)
	p.store.cache.resize(budget/cachePart, memoryLimit(c))
	pace, over := Gentle, sums.Recent+p.store.Unwritten()-p.tail.surplus-budget
	// Only what this node can write counts. The leader of another partition may have a larger budget.
	p.farBehind.Store(min(over, p.store.Unwritten()) > min(max(budget, TailBytes), 2*maxBehind, memoryLimit(c)/8))
	switch {
	case p.store.Unwritten() == 0 || over <= 0 && !p.throttled.Load():
		p.behind.Store(0)
	case over > maxBehind:
		pace = Plain
	default:
		pace = Hurried
	}
	p.store.SetPace(pace, budget/packedPart)
	if pace != Gentle {
		p.behind.CompareAndSwap(0, now.UnixNano())
		p.store.behindAt.Store(now.UnixNano())
	}
	var warn bool
	switch {
	case all && (sums.Packs == 0 || fitsIntoMemory(c, p.o.Node.Dataset()+sums.PackSize+sums.Blocks*unpackedOverhead)):
		budget = 0
	case all:
		warn = true
		if !p.warned {
			p.o.Logger.Warn("streams do not fit in memory; cold entries stay on disk, as with stream-memory auto", "code", "pack-memory-exceeded")
		}
	}
	p.warned = warn
	p.unpacks.Store(all && budget == 0)
	p.budget.Store(budget)
	return budget
}

// underPressure reports whether the node has recently been above maxmemory although no entries were due to move to disk. That happens
// when large requests and replies use the memory that the budget leaves free.
func (p *Packer) underPressure(now time.Time) bool {
	stalled := now.Sub(time.Unix(0, p.progress.Load())) > maxThrottle/2
	if stalled && p.aboveMaxMemory() && !p.o.Node.Snapshotting() {
		p.pressure = now.Add(pressureLasts)
	}
	return now.Before(p.pressure)
}

// crowdsIndex reports whether an index is growing close to where it would have to wait for memory.
func (p *Packer) crowdsIndex(sums keyspace.StreamSums) bool {
	limit := p.o.Memory.Max()
	return sums.Indexing > 0 && limit > 0 && p.o.Memory.Used() > limit/4*3
}
