package keyspace

import (
	"cmp"
	"slices"
	"strings"
	"sync/atomic"
)

// keyTree is a radix tree that holds the keys of a database in order of position (hash slot, then hash) and name. Each level consumes
// the next digitBits of a position, so a search descends without comparisons. Positions are hashes, so the index of a key within its
// leaf can be interpolated. That makes a lookup as fast as in a hash table, which would be unordered, could not be shared with a view,
// and would never release memory.
//
// The zero keyTree is empty.
type keyTree struct {
	root  branch
	len   int
	epoch uint64 // number of copies taken
}

const (
	digitBits = 4
	// maxLeaf is the number of keys above which a leaf is split, unless all position bits are used up.
	maxLeaf = 64
)

// branch is a tree node: either a leaf with keys, or an inner node with children.
type branch struct {
	keys     []treeItem
	children *children
	epoch    uint64 // the tree's epoch when keys or children was allocated; if older, a copy of the tree may share them
}

// children holds the branches of an inner node.
type children struct {
	at    [Fanout]branch
	cache atomic.Value // see Subtree.Cache
}

// treeItem is a key in a keyTree. It stores the position next to the pointer, so that a search rarely dereferences the pointer.
type treeItem struct {
	pos position
	key *Key
}

func (k *Key) item() treeItem { return treeItem{positionOf(asBytes(k.Name())), k} }

func (i treeItem) less(q treeItem) bool {
	return i.pos < q.pos || i.pos == q.pos && i.key.Name() < q.key.Name()
}

// digit returns the index of the child that contains pos. left is the number of position bits that the lower levels consume.
func digit(pos position, left int) position { return pos >> left % (1 << digitBits) }

// copy returns a read-only snapshot of the tree.
func (t *keyTree) copy() keyTree {
	t.epoch++
	return *t
}

// leaf returns the leaf for a position, and the number of position bits in which the leaf's keys may differ.
func (t *keyTree) leaf(pos position) (b *branch, left int) {
	b, left = &t.root, positionBits
	for b.children != nil {
		left -= digitBits
		b = &b.children.at[digit(pos, left)]
	}
	return b, left
}

// guess interpolates the index of a position in a leaf, assuming evenly distributed keys.
func (b *branch) guess(pos position, left int) int {
	return int(uint64(pos) << (64 - left) >> 32 * uint64(len(b.keys)) >> 32)
}

// search returns the index of a key in a leaf, or the index at which it would be inserted.
func (b *branch) search(pos position, left int, name string) (i int, found bool) {
	keys := b.keys
	if len(keys) > maxLeaf { // a leaf is this large only if names were crafted to have the same hash
		return slices.BinarySearchFunc(keys, name, func(p treeItem, name string) int {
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

// ascend calls fn for each key at or after position from, until fn returns false.
func (t *keyTree) ascend(from position, fn func(treeItem) bool) {
	t.root.ascend(from, positionBits, fn)
}

func (b *branch) ascend(from position, left int, fn func(treeItem) bool) (more bool) {
	if b.children == nil {
		for _, p := range b.keys {
			if p.pos >= from && !fn(p) {
				return false
			}
		}
		return true
	}
	left -= digitBits
	for i := digit(from, left); i < 1<<digitBits; i++ {
		if !b.children.at[i].ascend(from, left, fn) {
			return false
		}
		from = 0
	}
	return true
}
