package tiered

import (
	"container/list"
	"sync"
	"sync/atomic"

	"github.com/millrace-io/millrace/storage/packs"
	"github.com/millrace-io/millrace/streams"
)

const (
	// maxPassed limits the cached bytes of packs that a reader has read to the end. Such packs stay cached briefly, because the other
	// consumers of the reader's group lag slightly. A scan of any length therefore leaves no more than this in the cache.
	// It exceeds the 2 MiB that maintenance sorts in one step, which must stay cached from their prefetch until the step runs.
	maxPassed = 3 << 20
	// minPinned is how many bytes may be pinned if the cache is smaller than that.
	minPinned = 32 << 20
	// itemOverhead is the memory of an item, apart from its chunks.
	itemOverhead = 512
)

// cache is an LRU cache of packs and blocks. The two halves of each, its IDs and its entries, are cached separately.
type cache struct {
	bytes atomic.Int64

	mu    sync.Mutex // guards the fields below, and those of the items
	limit int64      // of kept and passed, before growth
	items map[half]*item
	// Each loaded item is in one list. passed has those that a reader has finished, and pinned those that a command is about to use.
	kept, passed, pinned itemList
	ahead                readAhead
	growth               growth

	buffers blockBuffers
}

type itemList struct {
	list.List // of *item, newest first
	bytes     int64
}

func (l *itemList) oldest() *item { return l.Back().Value.(*item) }

type half struct {
	of     *packs.Record
	offset int64 // of a block
	is     streams.Half
}

type item struct {
	half
	pack *streams.Pack // the pack or the block
	// load blocks until opened or err is set. Its first caller does the work, for all items that were reserved together. It is nil
	// afterwards.
	load    func()
	opened  *streams.Opened
	err     error
	buffer  *[]byte // from blockBuffers, if opened refers to one
	pins    int
	waiters int       // calls of cache.load that have yet to retain opened
	unused  bool      // it counts as read-ahead
	in      *itemList // nil while the item is being loaded, and after its eviction
	at      *list.Element
}

func (it *item) memory() int64 { return it.opened.Memory() + itemOverhead }

func (c *cache) init() {
	c.items = map[half]*item{}
	c.resize(0, 0)
}

// findLocked returns a loaded item, or nil. If the IDs are not loaded, it returns the entries, which include them.
func (c *cache) findLocked(h half) *item {
	if it := c.items[h]; it != nil && it.in != nil {
		return it
	}
	if h.is == streams.PackIDs {
		return c.findLocked(half{h.of, h.offset, streams.PackEntries})
	}
	return nil
}

func (c *cache) get(h half) *streams.Opened {
	c.mu.Lock()
	defer c.mu.Unlock()
	it := c.findLocked(h)
	if it == nil {
		return nil
	}
	c.useLocked(it)
	switch it.in {
	case &c.kept:
		c.kept.MoveToFront(it.at)
	case &c.passed:
		c.moveLocked(it, &c.kept)
	}
	it.opened.Retain()
	return it.opened
}

// reserveLocked adds items that one call of read loads, and returns their item.load. read must set opened or err of each.
func (c *cache) reserveLocked(items []*item, read func([]*item)) (load func()) {
	var begun atomic.Bool
	done := make(chan struct{}) // unlike sync.Once, it lets a simulation's clock advance during the wait
	load = func() {
		if begun.Swap(true) {
			<-done
			return
		}
		defer close(done)
		read(items)
		c.mu.Lock()
		defer c.mu.Unlock()
		for _, it := range items {
			it.load = nil
			if it.err != nil {
				c.ahead.release(it)
				delete(c.items, it.half)
			} else {
				c.insertLocked(it)
			}
		}
		c.shrinkLocked()
	}
	for _, it := range items {
		it.load = load
		c.items[it.half] = it
	}
	return load
}

// insertLocked adds an item that was just loaded to its list.
func (c *cache) insertLocked(it *item) {
	c.growth.loaded(it)
	if it.unused {
		c.moveLocked(it, &c.ahead.loaded)
	} else {
		c.moveLocked(it, &c.kept)
	}
}

// load returns the content of an item, and calls read on a miss. Concurrent callers share one call of read.
func (c *cache) load(wanted *item, read func([]*item)) (*streams.Opened, error) {
	c.mu.Lock()
	if c.items[wanted.half] == nil {
		c.reserveLocked([]*item{wanted}, read)
		c.ahead.earn(wanted)
	}
	it := c.items[wanted.half]
	c.useLocked(it)
	it.waiters++
	load := it.load
	c.mu.Unlock()
	if load != nil {
		load()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	it.waiters--
	if it.err == nil {
		it.opened.Retain()
	}
	return it.opened, it.err
}

// add adds a loaded item, unless another goroutine has reserved or added it.
func (c *cache) add(it *item) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.items[it.half] != nil {
		return false
	}
	c.items[it.half] = it
	c.ahead.earn(it)
	c.insertLocked(it)
	c.shrinkLocked()
	return true
}

// pass marks an item for early eviction.
func (c *cache) pass(h half) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if it := c.items[h]; it != nil && it.in == &c.kept {
		c.moveLocked(it, &c.passed)
		c.shrinkLocked()
	}
}

// pin protects an item from eviction until unpin. It returns nil if the item is not loaded, or if too much is pinned.
func (c *cache) pin(h half) *item {
	c.mu.Lock()
	defer c.mu.Unlock()
	it := c.findLocked(h)
	if it == nil || it.pins == 0 && c.pinned.bytes >= max(c.limit+c.ahead.limit, minPinned) {
		return nil
	}
	c.useLocked(it)
	it.pins++
	c.moveLocked(it, &c.pinned)
	return it
}

func (c *cache) unpin(items []*item) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, it := range items {
		it.pins--
		if it.pins == 0 && it.in != nil {
			c.moveLocked(it, &c.kept)
		}
	}
	c.shrinkLocked()
}

// shrinkLocked evicts items until the cache is within its limits. It keeps the newest item even if that is larger than the cache,
// because a command is about to use it.
func (c *cache) shrinkLocked() {
	for c.passed.bytes > maxPassed {
		c.moveLocked(c.passed.oldest(), nil)
	}
	for c.kept.bytes+c.passed.bytes > c.limit+c.growth.bytes && c.kept.Len() > 1 {
		c.growth.evicted(c.kept.oldest())
		c.moveLocked(c.kept.oldest(), nil)
	}
}

// moveLocked moves a loaded item to the front of a list, or evicts it if the list is nil.
func (c *cache) moveLocked(it *item, to *itemList) {
	bytes := it.memory()
	if it.in != nil {
		it.in.Remove(it.at)
		it.in.bytes -= bytes
	}
	it.in = to
	if to != nil {
		it.at = to.PushFront(it)
		to.bytes += bytes
	} else {
		c.ahead.release(it)
		delete(c.items, it.half)
		c.recycleLocked(it)
	}
	c.bytes.Store(c.kept.bytes + c.passed.bytes + c.pinned.bytes + c.ahead.loaded.bytes)
}

// drop evicts the packs for which gone returns true.
func (c *cache) drop(gone func(*packs.Record) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, it := range c.items {
		if it.in != nil && gone(it.of) {
			c.moveLocked(it, nil)
		}
	}
}

// dropUnpinned evicts the blocks of a pack, except those that a command is about to use.
func (c *cache) dropUnpinned(r *packs.Record) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, it := range c.items {
		if it.in != nil && it.of == r && it.pins == 0 {
			c.moveLocked(it, nil)
		}
	}
}
