package keyspace

import "sync/atomic"

// Fanout is the number of children of a Subtree that is not a leaf.
const Fanout = 1 << digitBits

// Subtree is a part of the keys of a view. Successive views share the parts that have not changed
// (invariant 3 in doc.go), so a reader can cache what it has derived from them, at no cost to writes.
type Subtree struct {
	b    *branch
	left int // the number of position bits in which its keys may differ
}

// Root returns all keys of a database, which must exist.
func (v *View) Root(db int) Subtree { return Subtree{&v.dbs[db].keys.root, positionBits} }

// IsLeaf reports whether the subtree has no children.
func (t Subtree) IsLeaf() bool { return t.b.children == nil }

// HasWholeSlots reports whether keys with the same hash tag are either all in the subtree, or none.
func (t Subtree) HasWholeSlots() bool { return t.left >= hashBits }

// Keys iterates over the keys of a leaf.
func (t Subtree) Keys(yield func(*Key) bool) {
	for _, item := range t.b.keys {
		if !yield(item.key) {
			return
		}
	}
}

// Child returns one of the Fanout children.
func (t Subtree) Child(i int) Subtree { return Subtree{&t.b.children.at[i], t.left - digitBits} }

// Version differs between two views if a key of the subtree may have changed.
func (t Subtree) Version() uint64 { return t.b.epoch }

// Cache holds data derived from the children. Later views inherit it, so it must record the Version
// of each child, and must not keep keys or values in memory.
func (t Subtree) Cache() *atomic.Value { return &t.b.children.cache }
