package keyed

import (
	"math/bits"
	"slices"
	"unsafe"
)

const (
	digitBits = 4
	fanOut    = 1 << digitBits
	// maxRows is the size at which a leaf splits. An insertion moves half of its rows.
	maxRows = 128

	rowBytes      = int64(unsafe.Sizeof(row{}))
	childrenBytes = int64(unsafe.Sizeof([fanOut]node{}))
)

// table is a copy-on-write trie of uniformly distributed keys, whose leaves are sorted arrays. A
// lookup among a million keys has about two cache misses, a third of those in a B-tree.
type table struct {
	root  node
	epoch uint64
	rows  int
	bytes int64
}

type node struct {
	children *[fanOut]node // nil in a leaf
	rows     []row
	epoch    uint64 // of children or rows
}

type row struct {
	key   Key
	value uint64
}

// rest returns the bits of the key from a depth on, to the end of their word.
func (k Key) rest(depth int) uint64 {
	if depth < 64/digitBits {
		return k.high << (depth * digitBits)
	}
	return k.low << (depth*digitBits - 64)
}

func (k Key) digit(depth int) int { return int(k.rest(depth) >> (64 - digitBits)) }

// search returns the index of the first row of a leaf that is not below a key. It begins where a
// uniform distribution would put that row.
func (n *node) search(key Key, depth int) (i int, found bool) {
	guess, _ := bits.Mul64(key.rest(depth), uint64(len(n.rows)))
	i = int(guess)
	for i < len(n.rows) && n.rows[i].key.less(key) {
		i++
	}
	for i > 0 && !n.rows[i-1].key.less(key) {
		i--
	}
	return i, i < len(n.rows) && n.rows[i].key == key
}

func (t *table) get(key Key) (value uint64, ok bool) {
	n, depth := &t.root, 0
	for ; n.children != nil; depth++ {
		n = &n.children[key.digit(depth)]
	}
	i, ok := n.search(key, depth)
	if !ok {
		return 0, false
	}
	return n.rows[i].value, true
}

// put sets the value of a key, and returns the previous one.
func (t *table) put(key Key, value uint64) (old uint64, replaced bool) {
	n, depth := t.ownLeaf(key)
	i, replaced := n.search(key, depth)
	if replaced {
		old = n.rows[i].value
		n.rows[i].value = value
		return old, true
	}
	if len(n.rows) == cap(n.rows) {
		t.setRows(n, n.rows, 1+len(n.rows)/8)
	}
	n.rows = slices.Insert(n.rows, i, row{key, value})
	t.rows++
	if len(n.rows) > maxRows {
		t.split(n, depth)
	}
	return 0, false
}

func (t *table) delete(key Key) {
	n, depth := t.ownLeaf(key)
	if i, found := n.search(key, depth); found {
		n.rows = slices.Delete(n.rows, i, i+1)
		t.rows--
	}
	if t.rows == 0 {
		t.clear()
	}
}

func (t *table) clear() { *t = table{epoch: t.epoch} }

// ownLeaf returns the leaf for a key, which may be modified.
func (t *table) ownLeaf(key Key) (n *node, depth int) {
	n = &t.root
	for t.own(n); n.children != nil; depth++ {
		n = &n.children[key.digit(depth)]
		t.own(n)
	}
	return n, depth
}

func (t *table) own(n *node) {
	switch {
	case n.epoch == t.epoch:
	case n.children != nil:
		n.children, n.epoch = new(*n.children), t.epoch
	default:
		t.setRows(n, n.rows, 0)
	}
}

// setRows gives a leaf a copy of rows, with space for more.
func (t *table) setRows(n *node, rows []row, more int) {
	t.bytes -= int64(cap(n.rows)) * rowBytes
	n.rows, n.epoch = append(slices.Grow([]row(nil), len(rows)+more), rows...), t.epoch
	t.bytes += int64(cap(n.rows)) * rowBytes
}

func (t *table) split(n *node, depth int) {
	rows := n.rows
	t.setRows(n, nil, 0)
	n.children = new([fanOut]node)
	t.bytes += childrenBytes
	for digit := range n.children {
		end := 0
		for end < len(rows) && rows[end].key.digit(depth) == digit {
			end++
		}
		t.setRows(&n.children[digit], rows[:end], 0)
		rows = rows[end:]
	}
}

// join turns a node into a leaf if it has few rows left.
func (t *table) join(n *node) {
	total := 0
	for i := range n.children {
		total += len(n.children[i].rows)
		if n.children[i].children != nil || total > maxRows/2 {
			return
		}
	}
	rows := make([]row, 0, total)
	for i := range n.children {
		rows = append(rows, n.children[i].rows...)
		t.bytes -= int64(cap(n.children[i].rows)) * rowBytes
	}
	n.children = nil
	t.bytes -= childrenBytes
	t.setRows(n, rows, 0)
}

// all iterates over the rows in the order of their keys.
func (t *table) all(yield func(row) bool) { t.root.all(yield) }

func (n *node) all(yield func(row) bool) bool {
	for i := 0; n.children != nil && i < fanOut; i++ {
		if !n.children[i].all(yield) {
			return false
		}
	}
	for _, r := range n.rows {
		if !yield(r) {
			return false
		}
	}
	return true
}

// sweeper deletes stale rows, a few leaves at a time.
type sweeper struct {
	*table
	stale   func(row) bool
	left    int // rows to visit
	from    Key
	stopped bool
}

// sweep visits about limit rows from a key on. It returns where to continue, which is the zero key
// at the end.
func (t *table) sweep(from Key, limit int, stale func(row) bool) (next Key) {
	s := sweeper{table: t, stale: stale, left: limit, from: from}
	s.visit(&t.root, 0)
	return s.from
}

func (s *sweeper) visit(n *node, depth int) {
	if n.children == nil {
		s.visitLeaf(n)
		return
	}
	s.own(n)
	for digit := s.from.digit(depth); digit < fanOut && !s.stopped; digit++ {
		s.visit(&n.children[digit], depth+1)
	}
	s.join(n)
}

func (s *sweeper) visitLeaf(n *node) {
	if s.left <= 0 && len(n.rows) > 0 {
		s.from, s.stopped = n.rows[0].key, true
		return
	}
	s.from = Key{}
	s.left -= len(n.rows)
	kept := make([]row, 0, maxRows)
	for _, r := range n.rows {
		if !s.stale(r) {
			kept = append(kept, r)
		}
	}
	if len(kept) < len(n.rows) {
		s.rows -= len(n.rows) - len(kept)
		s.setRows(n, kept, 0)
	}
}
