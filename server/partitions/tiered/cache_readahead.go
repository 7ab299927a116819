package tiered

import (
	"slices"

	"github.com/millrace-io/millrace/streams"
)

// wastePart limits the read-ahead that is evicted unused to 1/wastePart of the bytes that readers have used.
const wastePart = 8

// readAhead accounts for the entries that were requested ahead of their use. When they reach the limit, further requests are dropped:
// if those evicted earlier ones freely, a few readers would displace each other's blocks on every call.
type readAhead struct {
	loaded itemList
	bytes  int64 // includes the items that are still being loaded
	limit  int64
	credit int64 // bytes that may be evicted unused, which frees the space of readers that have left
}

// earn records that a reader uses an item for the first time.
func (a *readAhead) earn(it *item) {
	if it.is == streams.PackEntries {
		a.credit = min(a.credit+it.pack.Size()/wastePart, a.limit)
	}
}

// release stops counting an item.
func (a *readAhead) release(it *item) {
	if it.unused {
		it.unused = false
		a.bytes -= it.pack.Size()
	}
}

// useLocked turns read-ahead into an ordinary item.
func (c *cache) useLocked(it *item) {
	if !it.unused {
		return
	}
	c.ahead.release(it)
	c.ahead.earn(it)
	if it.in != nil {
		c.moveLocked(it, &c.kept)
		c.shrinkLocked()
	}
}

// wants reports whether expect might load the blocks from first to last. It is cheaper than creating their items.
func (c *cache) wants(first, last half) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return (c.items[first] == nil || c.items[last] == nil) && c.admitLocked(first.is)
}

// admitLocked frees space for read-ahead as far as the credit allows, and reports whether there is any. IDs are small and need none.
func (c *cache) admitLocked(is streams.Half) bool {
	if is == streams.PackIDs {
		return true
	}
	a := &c.ahead
	for a.bytes >= a.limit && a.credit > 0 && a.loaded.Len() > 0 {
		a.credit -= a.loaded.oldest().pack.Size()
		c.moveLocked(a.loaded.oldest(), nil)
	}
	return a.bytes < a.limit
}

// expect reserves the missing ones of some items, and sends their load to a queue, unless that or the space for read-ahead is full.
// There must be no other sender.
func (c *cache) expect(items []*item, read func([]*item), queue chan<- func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	items = slices.DeleteFunc(items, func(it *item) bool { return c.items[it.half] != nil })
	if len(items) == 0 || len(queue) == cap(queue) || !c.admitLocked(items[0].is) {
		return
	}
	for _, it := range items {
		if it.is == streams.PackEntries {
			it.unused = true
			c.ahead.bytes += it.pack.Size()
		}
	}
	queue <- c.reserveLocked(items, read)
}
