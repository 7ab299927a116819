package keyspace

import "github.com/cespare/xxhash/v2"

// hashBits is how many bits of a key's hash are in its position, after the 14 bits of the
// slot.
const hashBits = 49

// position is a key's place in the order of keys: its slot, then the top bits of its
// xxHash64. Both are fixed for ever, as they order snapshots and make SCAN cursors.
type position uint64

const (
	positionBits = 14 + hashBits
	maxPosition  = position(1)<<positionBits - 1
)

func positionOf(name []byte) position {
	return position(Slot(name))<<hashBits | position(xxhash.Sum64(name)>>(64-hashBits))
}

func (p position) slot() uint16 { return uint16(p >> hashBits) }
