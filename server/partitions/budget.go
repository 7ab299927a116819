package partitions

import (
	"github.com/millrace-io/millrace/internal/machine"
	"github.com/millrace-io/millrace/server/config"
)

const (
	// One part in cachePart of the budget is for the cache. When the rest is full, one part in packedPart of it is packed.
	cachePart  = 8
	packedPart = 4
	// unknownMemory counts as the memory of a machine that does not tell.
	unknownMemory = 2 << 30
	// processBytes is about what the process takes without any data.
	processBytes = 32 << 20
)

// budgetOf returns how much memory the recent entries of streams and the cache may have. other is the memory of the rest of the
// state. If stream-memory is all, the budget is that of auto.
func budgetOf(c *config.Config, other int64) (bytes int64, all bool) {
	if bytes = c.StreamMemoryBytes(); bytes > 0 {
		return bytes, false
	}
	// The other half is for the garbage collector, for entries that a snapshot holds on to, and for packs on their way to the disk.
	room := memoryOfMachine() / 3
	if c.MaxMemory > 0 {
		room = c.MaxMemory / 2
	}
	return max(room-other-processBytes/2, room/8), c.StreamMemory == config.StreamMemoryAll
}

// fitsIntoMemory reports whether a state of that size leaves the node room to work.
func fitsIntoMemory(c *config.Config, bytes int64) bool {
	limit := c.MaxMemory
	if limit == 0 {
		limit = memoryOfMachine()
	}
	return bytes+processBytes <= limit/4*3
}

func memoryOfMachine() int64 {
	if n := machine.Memory(); n > 0 {
		return n
	}
	return unknownMemory
}
