package trees

import "github.com/tidwall/btree"

// Tree is a btree.BTreeG without its methods. Use Of to call them.
type Tree[T any] btree.BTreeG[T]

// New returns an empty tree without locks.
func New[T any](less func(a, b T) bool) *Tree[T] { return NewOfDegree(less, 0) }

// NewOfDegree is like New, with a minimum number of children per node; 0 selects the library's default.
func NewOfDegree[T any](less func(a, b T) bool, degree int) *Tree[T] {
	return (*Tree[T])(btree.NewBTreeGOptions(less, btree.Options{NoLocks: true, Degree: degree}))
}

// Of returns t as the library's type.
func Of[T any](t *Tree[T]) *btree.BTreeG[T] { return (*btree.BTreeG[T])(t) }

// Copy returns a copy-on-write clone of t. It also writes to t.
func Copy[T any](t *Tree[T]) *Tree[T] { return (*Tree[T])(Of(t).Copy()) }

// Map is a btree.Map with string keys, without its methods. Use OfMap to call them. The zero value is an empty map.
type Map[V any] btree.Map[string, V]

// OfMap returns m as the library's type.
func OfMap[V any](m *Map[V]) *btree.Map[string, V] { return (*btree.Map[string, V])(m) }

// CopyMap returns a copy-on-write clone of m. It also writes to m.
func CopyMap[V any](m *Map[V]) *Map[V] { return (*Map[V])(OfMap(m).Copy()) }

// IntMap is like Map, with integer keys.
type IntMap[V any] btree.Map[uint64, V]

// OfIntMap returns m as the library's type.
func OfIntMap[V any](m *IntMap[V]) *btree.Map[uint64, V] { return (*btree.Map[uint64, V])(m) }

// CopyIntMap is like CopyMap.
func CopyIntMap[V any](m *IntMap[V]) *IntMap[V] { return (*IntMap[V])(OfIntMap(m).Copy()) }
