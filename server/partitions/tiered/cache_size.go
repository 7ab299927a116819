package tiered

import "github.com/zeebo/xxh3"

const (
	// minCache is the smallest limit for the items that readers have used.
	minCache = 4 << 20
	// Read-ahead gets 1/readAheadPart of the cache's size, and at least minReadAhead.
	readAheadPart = 4
	minReadAhead  = 2 << 20
	// The cache grows with its readers by up to maxGrowth, or 1/growthPart of the node's memory. Each call of decay returns
	// 1/decayPart of the growth.
	maxGrowth  = 64 << 20
	growthPart = 16
	decayPart  = 16
	// maxGhosts is twice the number of full blocks in maxGrowth.
	maxGhosts = 8192
)

// growth adapts the cache to the number of its readers, each of which needs the block at its position. The cache grows by each item
// that is loaded again soon after its eviction.
type growth struct {
	bytes, limit int64
	// ghosts is a direct-mapped table of the hashes of evicted items. Pointers would keep the space of deleted files allocated.
	ghosts [maxGhosts]uint64
}

func ghostOf(h half) uint64 {
	key := h.of.Key()
	return xxh3.HashSeed(key.Hash[:], uint64(h.offset)<<1|uint64(h.is))
}

func (g *growth) evicted(it *item) {
	hash := ghostOf(it.half)
	g.ghosts[hash%maxGhosts] = hash
}

func (g *growth) loaded(it *item) {
	if hash := ghostOf(it.half); g.ghosts[hash%maxGhosts] == hash {
		g.ghosts[hash%maxGhosts] = 0
		g.bytes = min(g.bytes+it.memory(), g.limit)
	}
}

// resize sets the size of the cache before any growth. memory is the most that the node may use.
func (c *cache) resize(bytes, memory int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	ahead := max(bytes/readAheadPart, minReadAhead)
	for ahead < c.ahead.limit && c.ahead.bytes > 2*ahead && c.ahead.loaded.Len() > 0 {
		c.moveLocked(c.ahead.loaded.oldest(), nil)
	}
	c.ahead.limit = ahead
	c.limit = max(bytes-ahead, minCache)
	c.growth.limit = min(memory/growthPart, maxGrowth)
	c.growth.bytes = min(c.growth.bytes, c.growth.limit)
	c.shrinkLocked()
}

// decay shrinks a cache that has grown. It grows again if its readers remain.
func (c *cache) decay() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.growth.bytes = c.growth.bytes / decayPart * (decayPart - 1)
	c.shrinkLocked()
}
