package keyspace

import (
	"cmp"
	"slices"
	"strings"
)

// keyTree has the keys of a database in the order of position and name. Each level of the tree takes the next
// digitBits of a position, so a search compares nothing on its way down. Positions are hashes, so the place of a
// key in its leaf can be guessed. That makes a look-up as quick as in a hash table, which would not have the order,
// could not be shared with a view, and would never give memory back.
//
// The zero keyTree is empty.
type keyTree struct {
	root  branch
	len   int
	epoch uint64 // number of copies taken
}

const (
	digitBits = 4
	// maxLeaf is the number of keys above which a leaf is split, unless they have used up their positions.
	maxLeaf = 64
)

// branch is a leaf with keys, or has branches below it.
type branch struct {
	keys  []placed
	below *[1 << digitBits]branch
	epoch uint64 // of the tree when keys or below was made. In a later one a copy of the tree may see them
}

// placed is a key in the tree of a database. The position is beside the pointer, so that a search seldom follows the
// pointer.
type placed struct {
	pos position
	key *Key
}

func (k *Key) placed() placed { return placed{positionOf(asBytes(k.Name())), k} }

func (p placed) less(q placed) bool {
	return p.pos < q.pos || p.pos == q.pos && p.key.Name() < q.key.Name()
}

// digit returns which branch has a position, at a level below which so many of its bits are left.
func digit(pos position, left int) position { return pos >> left % (1 << digitBits) }

// copy returns a tree that keeps the present keys, and must not be changed.
func (t *keyTree) copy() keyTree {
	t.epoch++
	return *t
}

// leaf returns the leaf for a position, and how many bits of the position its keys may differ in.
func (t *keyTree) leaf(pos position) (b *branch, left int) {
	b, left = &t.root, positionBits
	for b.below != nil {
		left -= digitBits
		b = &b.below[digit(pos, left)]
	}
	return b, left
}

// guess returns where a position would stand in a leaf whose keys are spread evenly.
func (b *branch) guess(pos position, left int) int {
	return int(uint64(pos) << (64 - left) >> 32 * uint64(len(b.keys)) >> 32)
}

// search returns the index of a key in a leaf, or its place.
func (b *branch) search(pos position, left int, name string) (i int, found bool) {
	keys := b.keys
	if len(keys) > maxLeaf { // names that were made to have one hash
		return slices.BinarySearchFunc(keys, name, func(p placed, name string) int {
			return cmp.Or(cmp.Compare(p.pos, pos), strings.Compare(p.key.Name(), name))
		})
	}
	for i = b.guess(pos, left); i > 0 && keys[i-1].pos >= pos; {
		i--
	}
	for ; i < len(keys) && keys[i].pos <= pos; i++ {
		if keys[i].pos != pos {
			continue
		}
		if has := keys[i].key.Name(); has == name || has > name {
			return i, has == name
		}
	}
	return i, false
}

// find returns the key with that name, or nil.
func (t *keyTree) find(name []byte) *Key {
	if t.len == 0 {
		return nil
	}
	pos := positionOf(name)
	b, left := t.leaf(pos)
	if i, found := b.search(pos, left, asString(name)); found {
		return b.keys[i].key
	}
	return nil
}

// ascend calls fn with the keys from a position on, until it returns false.
func (t *keyTree) ascend(from position, fn func(placed) bool) { t.root.ascend(from, positionBits, fn) }

func (b *branch) ascend(from position, left int, fn func(placed) bool) (more bool) {
	if b.below == nil {
		for _, p := range b.keys {
			if p.pos >= from && !fn(p) {
				return false
			}
		}
		return true
	}
	left -= digitBits
	for i := digit(from, left); i < 1<<digitBits; i++ {
		if !b.below[i].ascend(from, left, fn) {
			return false
		}
		from = 0
	}
	return true
}
