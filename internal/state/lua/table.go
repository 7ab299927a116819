package lua

import "math"

// table is a Lua table. Consecutive integer keys from 1 are stored in an array, and all other keys in insertion order, so that pairs
// has the same order on every replica.
type table struct {
	header
	run      *Run // the run that is charged for lookups; nil if all runs share the table
	readonly bool
	id       uint32
	meta     *table
	array    []Value
	nodes    []node
	index    []uint32 // hash table of node indexes + 1; nil while a linear search is as fast
	numbers  int      // number of nodes with a numeric key, including those with a nil value
}

// node is a key with its value. A node with a nil value stays in place until the next rehash, so that a traversal can continue from
// it.
type node struct {
	key, value Value
	hash       uint32
}

// maxSearched is the maximum number of nodes that are searched linearly.
const maxSearched = 8

// hashOf returns the hash of a non-nil key.
func hashOf(k Value) uint32 {
	switch k.Kind() {
	case String:
		return k.str().sum()
	case Number:
		return uint32(mix(math.Float64bits(k.float() + 0))) // -0 + 0 is 0
	case Table:
		return uint32(mix(uint64(k.table().id) + 1<<32))
	case Function:
		return uint32(mix(uint64(k.function().id) + 1<<33))
	case Thread:
		return uint32(mix(uint64(k.thread().id) + 1<<34))
	case Userdata:
		return uint32(len((*userdata)(k.p).name))
	}
	return uint32(k.n)
}

// find returns the index of a key in nodes, or -1.
func (t *table) find(k Value, hash uint32) int {
	if t.index == nil {
		for i := range t.nodes {
			if n := &t.nodes[i]; n.hash == hash && (n.key == k || t.equal(n.key, k)) {
				return i
			}
		}
		return -1
	}
	mask := uint32(len(t.index) - 1)
	first := hash & mask
	at := first
	for ; t.index[at] != 0; at = (at + 1) & mask {
		i := int(t.index[at] - 1)
		if n := &t.nodes[i]; n.hash == hash && (n.key == k || t.equal(n.key, k)) {
			return i
		}
	}
	t.chargeProbes((at - first) & mask)
	return -1
}

// equal compares two keys with the same hash. It charges steps for strings, so that long keys and hash collisions are not free.
func (t *table) equal(a, b Value) bool {
	if t.run != nil && a.Kind() == String {
		t.run.steps -= int64(1 + len(a.str().s)/16)
	}
	return equal(a, b)
}

// chargeProbes charges steps for an unusually long probe sequence.
func (t *table) chargeProbes(probes uint32) {
	if probes > 32 && t.run != nil {
		t.run.steps -= int64(probes / 4)
	}
}

// get returns the value of a key, and ignores the metatable.
func (t *table) get(k Value) Value {
	if k.isNumber() {
		f := k.float()
		if i := int(f); float64(i) == f && uint(i-1) < uint(len(t.array)) {
			return t.array[i-1]
		}
		if t.numbers == 0 {
			return Value{}
		}
	}
	if len(t.nodes) == 0 || k.IsNil() {
		return Value{}
	}
	if i := t.find(k, hashOf(k)); i >= 0 {
		return t.nodes[i].value
	}
	return Value{}
}

// getText returns the value of a key that is a string.
func (t *table) getText(k *text) Value {
	if len(t.nodes) == 0 {
		return Value{}
	}
	if i := t.find(k.value(), k.sum()); i >= 0 {
		return t.nodes[i].value
	}
	return Value{}
}

// set sets the value of a key that is neither nil nor NaN, and returns how many bytes the table has grown by.
func (t *table) set(k, v Value) (grown int) {
	if k.isNumber() {
		f := k.float()
		if i := int(f); float64(i) == f {
			switch {
			case uint(i-1) < uint(len(t.array)):
				t.array[i-1] = v
				return 0
			case i == len(t.array)+1:
				return t.push(k, v)
			}
		}
	}
	hash := hashOf(k)
	if i := t.find(k, hash); i >= 0 {
		t.nodes[i].value = v
		return 0
	}
	if v.IsNil() {
		return 0
	}
	return t.add(node{k, v, hash})
}

// push sets the key that follows the end of the array.
func (t *table) push(k, v Value) (grown int) {
	if t.numbers > 0 {
		if i := t.find(k, hashOf(k)); i >= 0 {
			t.nodes[i].value = Value{}
		}
	}
	if v.IsNil() {
		return 0
	}
	before := cap(t.array)
	t.append(v)
	t.absorbNodes()
	return (cap(t.array) - before) * valueBytes
}

// absorbNodes moves integer keys from the nodes into the array once the array has reached them.
func (t *table) absorbNodes() {
	for t.numbers > 0 {
		next := Int(len(t.array) + 1)
		i := t.find(next, hashOf(next))
		if i < 0 || t.nodes[i].value.IsNil() {
			return
		}
		t.append(t.nodes[i].value)
		t.nodes[i].value = Value{}
	}
}

// setFrom sets consecutive keys of a new table, starting at first. The values replace existing ones, and nil values also occupy a
// slot.
func (t *table) setFrom(first int, values []Value) (grown int) {
	before, need := cap(t.array), first-1+len(values)
	if need > before {
		t.growArray(need)
	}
	if need > len(t.array) {
		t.array = t.array[:need]
	}
	copy(t.array[first-1:], values)
	if t.numbers > 0 {
		for key := first; key <= need; key++ {
			if i := t.find(Int(key), hashOf(Int(key))); i >= 0 {
				t.nodes[i].value = Value{}
			}
		}
		t.absorbNodes()
	}
	return (cap(t.array) - before) * valueBytes
}

// append grows the array with its own growth policy rather than Go's, because a script's memory usage is part of its behaviour.
func (t *table) append(v Value) {
	if len(t.array) == cap(t.array) {
		t.growArray(max(4, 2*cap(t.array)))
	}
	t.array = append(t.array, v)
}

// growArray moves the elements to a new array with the given capacity.
func (t *table) growArray(size int) {
	old := t.array
	t.array = append(make([]Value, 0, size), old...)
	clear(old[:min(len(old), maxInline)]) // an inline array lives as long as the table, and must not retain values
}

const (
	valueBytes = 16
	nodeBytes  = 44
)

// add appends a node for a new key.
func (t *table) add(n node) (grown int) {
	if len(t.nodes) == cap(t.nodes) {
		grown = t.rehash()
	}
	t.nodes = append(t.nodes, n)
	if n.key.isNumber() {
		t.numbers++
	}
	if t.index != nil {
		t.enter(len(t.nodes) - 1)
	}
	return grown
}

// rehash removes the nodes with a nil value, and resizes the node list to fit the rest.
func (t *table) rehash() (grown int) {
	live := 0
	for i := range t.nodes {
		if !t.nodes[i].value.IsNil() {
			live++
		}
	}
	size := 4
	for size < live+live/2+1 {
		size *= 2
	}
	grown = (size - cap(t.nodes)) * nodeBytes
	old := t.nodes
	t.nodes, t.numbers, t.index = make([]node, 0, size), 0, nil
	for _, n := range old {
		if !n.value.IsNil() {
			t.nodes = append(t.nodes, n)
			if n.key.isNumber() {
				t.numbers++
			}
		}
	}
	if size > maxSearched {
		t.index = make([]uint32, 2*size)
		for i := range t.nodes {
			t.enter(i)
		}
	}
	return max(grown, 0)
}

func (t *table) enter(i int) {
	mask := uint32(len(t.index) - 1)
	first := t.nodes[i].hash & mask
	at := first
	for t.index[at] != 0 {
		at = (at + 1) & mask
	}
	t.chargeProbes((at - first) & mask)
	t.index[at] = uint32(i + 1)
}
