package keyed

import (
	"slices"
	"sort"
	"unsafe"

	"github.com/millrace-io/millrace/streams"
)

// ledger is a copy-on-write list of entries in ID order. Positions ascend in the same order.
type ledger struct {
	blocks []placedBlock // each has an entry that is not gone
	next   uint64        // the position of the next entry
	counts [numStates]int64
	held   table // the number of held entries for each fingerprint
	bytes  int64 // of the blocks

	epoch       uint64
	blocksEpoch uint64 // of the slice
}

// placedBlock has a copy of its block's first position, so that a search reads no block.
type placedBlock struct {
	from uint64
	*block
}

// place locates an entry until the ledger changes.
type place struct{ block, slot int }

func (l *ledger) memory() int64 {
	return l.bytes + l.held.bytes + int64(cap(l.blocks))*int64(unsafe.Sizeof(placedBlock{}))
}

func (l *ledger) at(p place) entry { return l.blocks[p.block].entry(p.slot) }

func (l *ledger) state(p place) state { return l.blocks[p.block].states[p.slot] }

// find returns the entry with a position, or false if it is gone.
func (l *ledger) find(position uint64) (p place, ok bool) {
	low, high := 0, len(l.blocks)
	for low < high {
		if mid := int(uint(low+high) >> 1); l.blocks[mid].from <= position {
			low = mid + 1
		} else {
			high = mid
		}
	}
	if low == 0 {
		return p, false
	}
	p.block = low - 1
	p.slot, ok = l.blocks[p.block].find(position)
	return p, ok && l.state(p) != gone
}

// blockFor returns the index of the block in which an ID belongs.
func (l *ledger) blockFor(id streams.ID) int {
	return max(0, sort.Search(len(l.blocks), func(i int) bool { return id.Less(l.blocks[i].base) })-1)
}

// findID returns the entry with an ID, or false if there is none.
func (l *ledger) findID(id streams.ID) (p place, ok bool) {
	if len(l.blocks) == 0 {
		return p, false
	}
	p.block = l.blockFor(id)
	b := l.blocks[p.block]
	p.slot = b.seek(id)
	return p, p.slot < len(b.slots) && b.id(p.slot) == id && l.state(p) != gone
}

// seek returns the first entry at or above an ID whose state is between two others, inclusive.
func (l *ledger) seek(from streams.ID, low, high state) (place, bool) {
	for at := l.blockFor(from); at < len(l.blocks); at++ {
		b := l.blocks[at]
		if slices.Max(b.counts[low:high+1]) == 0 {
			continue
		}
		for i := b.seek(from); i < len(b.states); i++ {
			if s := b.states[i]; low <= s && s <= high {
				return place{at, i}, true
			}
		}
	}
	return place{}, false
}

// append adds an entry above all others, and returns its position.
func (l *ledger) append(id streams.ID, tag uint32, s state) uint64 {
	e := entry{id, l.next, tag, s}
	l.next++
	l.count(e, 1)
	capacity := 1
	if last := len(l.blocks) - 1; last >= 0 {
		if !l.blocks[last].lastID().Less(id) { // XSETID lets an entry reuse the ID of a deleted one
			l.replace(last, last+1, joined(l.epoch, l.blocks[last].block))
		}
		if len(l.blocks[last].slots) == maxSlots {
			capacity = maxSlots
		} else if l.push(last, e) {
			return e.position
		}
	}
	b := newBlock(e, capacity, l.epoch)
	b.push(e)
	l.replace(len(l.blocks), len(l.blocks), b)
	return e.position
}

func (l *ledger) push(at int, e entry) bool {
	b := l.ownSlots(at)
	l.bytes -= b.bytes()
	ok := b.push(e)
	l.bytes += b.bytes()
	return ok
}

// count adds n to the counters for an entry.
func (l *ledger) count(e entry, n int64) {
	l.counts[e.state] += n
	if e.state != held {
		return
	}
	key := heldKey(e.tag)
	if before, _ := l.held.get(key); int64(before)+n > 0 {
		l.held.put(key, uint64(int64(before)+n))
	} else {
		l.held.delete(key)
	}
}

func heldKey(fingerprint uint32) Key { return Key{high: uint64(fingerprint) << 32} }

// holds reports whether an entry with this fingerprint is held.
func (l *ledger) holds(fingerprint uint32) bool {
	_, ok := l.held.get(heldKey(fingerprint))
	return ok
}

// set changes the state of an entry. After setting gone, the caller must call tidy.
func (l *ledger) set(p place, to state) {
	b := l.own(p.block)
	e := entry{state: b.states[p.slot]}
	if e.state == held || to == held { // reading the tag would be a cache miss for each replacement
		e.tag = b.slots[p.slot].tag
	}
	l.count(e, -1)
	b.counts[e.state]--
	b.counts[to]++
	b.states[p.slot], e.state = to, to
	if to != gone {
		l.count(e, 1)
	}
}

func (l *ledger) setTag(p place, tag uint32) { l.ownSlots(p.block).slots[p.slot].tag = tag }

func (l *ledger) remove(p place) {
	l.set(p, gone)
	l.tidy(p.block)
}

// removeRange removes the entries in [from, to]. It visits only the blocks at both ends, and those
// with held entries.
func (l *ledger) removeRange(from, to streams.ID) {
	if len(l.blocks) == 0 || to.Less(l.blocks[0].base) {
		return
	}
	first, last := l.blockFor(from), l.blockFor(to)
	if first < last {
		for at := first + 1; at < last; at++ {
			l.uncount(at)
		}
		l.replace(first+1, last)
		l.removeIn(first+1, from, to)
	}
	l.removeIn(first, from, to)
	for at := min(first+1, len(l.blocks)-1); at >= first; at-- {
		l.tidy(at)
	}
}

// uncount subtracts the entries of a block that is about to be dropped.
func (l *ledger) uncount(at int) {
	if l.blocks[at].counts[held] > 0 {
		l.removeIn(at, streams.MinID, streams.MaxID)
		return
	}
	for s := latest; s < numStates; s++ {
		l.counts[s] -= int64(l.blocks[at].counts[s])
	}
}

func (l *ledger) removeIn(at int, from, to streams.ID) {
	b := l.blocks[at].block // set may replace it with a copy
	for i := b.seek(from); i < len(b.states); i++ {
		switch {
		case b.states[i] == gone:
		case to.Less(b.id(i)):
			return
		default:
			l.set(place{at, i}, gone)
		}
	}
}

// tidy drops a block without entries. It rebuilds one of which a quarter is gone, and joins it with
// a small neighbor.
func (l *ledger) tidy(at int) {
	if at >= len(l.blocks) {
		return // an earlier call has joined it with another
	}
	b := l.blocks[at].block
	switch {
	case b.live() == 0:
		l.replace(at, at+1)
	case 4*int(b.counts[gone]) <= len(b.states):
	case l.join(at - 1), l.join(at):
	default:
		l.replace(at, at+1, joined(l.epoch, b))
	}
}

// join replaces a block and the next with one, if they are small.
func (l *ledger) join(at int) bool {
	if at < 0 || at+1 == len(l.blocks) || l.blocks[at].live()+l.blocks[at+1].live() > maxSlots/2 {
		return false
	}
	both := joined(l.epoch, l.blocks[at].block, l.blocks[at+1].block)
	if both != nil {
		l.replace(at, at+2, both)
	}
	return both != nil
}

// replace replaces the blocks in [from, end) with at most one.
func (l *ledger) replace(from, end int, with ...*block) {
	l.ownBlocks()
	for _, b := range l.blocks[from:end] {
		l.bytes -= b.bytes()
	}
	if len(with) == 0 {
		l.blocks = slices.Delete(l.blocks, from, end)
	} else {
		l.blocks = slices.Replace(l.blocks, from, end, placedBlock{with[0].first, with[0]})
		l.bytes += with[0].bytes()
	}
	if len(l.blocks) < cap(l.blocks)/4 {
		l.blocks = append([]placedBlock(nil), l.blocks...)
	}
}

func (l *ledger) ownBlocks() {
	if l.blocksEpoch != l.epoch {
		l.blocks, l.blocksEpoch = slices.Clone(l.blocks), l.epoch
	}
}

// own returns a block whose states may be modified.
func (l *ledger) own(at int) *block {
	b := l.blocks[at].block
	if b.epoch == l.epoch {
		return b
	}
	c := *b
	c.states, c.epoch = cloneWithCapacity(b.states), l.epoch
	l.ownBlocks()
	l.blocks[at].block = &c
	return &c
}

// ownSlots returns a block that may be modified in any way.
func (l *ledger) ownSlots(at int) *block {
	b := l.own(at)
	if b.slotsEpoch != l.epoch {
		b.slots, b.offsets, b.slotsEpoch = cloneWithCapacity(b.slots), cloneWithCapacity(b.offsets), l.epoch
	}
	return b
}

func cloneWithCapacity[T any](s []T) []T {
	if s == nil {
		return nil
	}
	return append(make([]T, 0, cap(s)), s...)
}
