package keyed

import (
	"math"
	"slices"
	"sort"
	"unsafe"

	"github.com/millrace-io/millrace/streams"
)

// state is what the ledger knows about an entry. Snapshots store its values.
type state uint8

const (
	gone      state = iota
	latest          // also an open job
	tombstone       // a latest entry that marks its key as deleted
	ripe            // a tombstone that has outlasted the earlier entries of its key
	replaced
	held // a replaced entry that a pass could not delete
	numStates
)

// isLatest reports whether the table has a row for an entry in this state.
func (s state) isLatest() bool { return s == latest || s == tombstone || s == ripe }

// entry is an entry of the ledger.
type entry struct {
	id       streams.ID
	position uint64
	// tag is the fingerprint of the key. For a ripe tombstone it is when it became ripe, in Unix seconds.
	tag   uint32
	state state
}

// maxSlots is the capacity of a block.
const maxSlots = 1024

// block holds consecutive entries of the ledger. The states are separate from the slots, because
// a replacement changes only a state, and must not copy more after a Clone.
type block struct {
	base    streams.ID // at or below the IDs
	first   uint64     // at or below the positions
	states  []state
	slots   []slot
	offsets []uint32 // the positions minus first; nil while they are consecutive
	counts  [numStates]int32

	epoch      uint64 // of the struct and of states
	slotsEpoch uint64 // of slots and offsets
}

// slot is an entry whose ID is relative to the base of its block. seq is relative only if ms is 0.
type slot struct{ ms, seq, tag uint32 }

func newBlock(first entry, capacity int, epoch uint64) *block {
	return &block{
		base: first.id, first: first.position, epoch: epoch, slotsEpoch: epoch,
		states: make([]state, 0, capacity), slots: make([]slot, 0, capacity),
	}
}

func (b *block) live() int { return len(b.states) - int(b.counts[gone]) }

func (b *block) bytes() int64 {
	return int64(unsafe.Sizeof(*b)) + int64(cap(b.states)+cap(b.slots)*int(unsafe.Sizeof(slot{}))+4*cap(b.offsets))
}

func (b *block) id(i int) streams.ID {
	s := b.slots[i]
	if s.ms == 0 {
		return streams.ID{Ms: b.base.Ms, Seq: b.base.Seq + uint64(s.seq)}
	}
	return streams.ID{Ms: b.base.Ms + uint64(s.ms), Seq: uint64(s.seq)}
}

func (b *block) lastID() streams.ID { return b.id(len(b.slots) - 1) }

func (b *block) entry(i int) entry {
	offset := uint64(i)
	if b.offsets != nil {
		offset = uint64(b.offsets[i])
	}
	return entry{b.id(i), b.first + offset, b.slots[i].tag, b.states[i]}
}

// push appends an entry. It returns false if the block is full, or cannot represent the entry.
func (b *block) push(e entry) bool {
	n, ms, seq, offset := len(b.slots), e.id.Ms-b.base.Ms, e.id.Seq, e.position-b.first
	if ms == 0 {
		seq -= b.base.Seq
	}
	if n == maxSlots || ms|seq|offset > math.MaxUint32 {
		return false
	}
	if b.offsets == nil && offset != uint64(n) {
		b.offsets = make([]uint32, n, cap(b.slots))
		for i := range b.offsets {
			b.offsets[i] = uint32(i)
		}
	}
	if b.offsets != nil {
		b.offsets = append(b.offsets, uint32(offset))
	}
	b.slots = append(b.slots, slot{uint32(ms), uint32(seq), e.tag})
	b.states = append(b.states, e.state)
	b.counts[e.state]++
	return true
}

// find returns the index of the slot with a position, which must not be below first.
func (b *block) find(position uint64) (i int, ok bool) {
	offset := position - b.first
	switch {
	case offset > math.MaxUint32:
		return 0, false
	case b.offsets == nil:
		return int(offset), offset < uint64(len(b.states))
	}
	return slices.BinarySearch(b.offsets, uint32(offset))
}

// seek returns the index of the first slot at or above an ID.
func (b *block) seek(id streams.ID) int {
	if !b.base.Less(id) {
		return 0
	}
	return sort.Search(len(b.slots), func(i int) bool { return !b.id(i).Less(id) })
}

// joined returns one block with the remaining entries of some blocks, or nil if they do not fit.
func joined(epoch uint64, blocks ...*block) (all *block) {
	total := 0
	for _, b := range blocks {
		total += b.live()
	}
	for _, b := range blocks {
		for i, s := range b.states {
			if s == gone {
				continue
			}
			if all == nil {
				all = newBlock(b.entry(i), total, epoch)
			}
			if !all.push(b.entry(i)) {
				return nil
			}
		}
	}
	return all
}
