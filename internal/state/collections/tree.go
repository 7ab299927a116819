package collections

import "github.com/cespare/xxhash/v2"

// The bounds of a node. A row above soleBytes has a leaf of its own, so that it is not moved when its neighbours
// change.
const (
	leafRows    = 128
	leafBytes   = 4 << 10
	soleBytes   = 1 << 10
	maxChildren = 64
)

// sortKey is where a row stands in an ordered tree: by prefix, then by rest.
type sortKey struct {
	prefix uint64
	rest   []byte
}

func (p sortKey) before(q sortKey) bool {
	return p.prefix < q.prefix || p.prefix == q.prefix && string(p.rest) < string(q.rest)
}

func (p sortKey) equals(q sortKey) bool {
	return p.prefix == q.prefix && string(p.rest) == string(q.rest)
}

// hashed is the key of a field or a member.
func hashed(name []byte) sortKey { return sortKey{xxhash.Sum64(name), name} }

// token marks the nodes that belong to one tree alone.
type token struct{ _ byte }

// tree is a sequence of rows with counts: a row is found by its index, and in an ordered tree by its
// key too.
type tree struct {
	root  child
	owner *token
	order func(row []byte) sortKey // nil: the sequence has no order
}

// child is a node with what its parent knows about it. The zero child has no rows.
type child struct {
	node  *node
	count int    // rows below it
	bytes int    // of these rows
	first uint64 // prefix of the first row's key
}

// node is a leaf with rows, or has children. It is never empty.
type node struct {
	owner    *token
	rows     []byte   // the rows of a leaf, one after the other
	ends     []uint16 // where each row but the last one ends
	children []child
}

func newTree(order func(row []byte) sortKey) tree { return tree{owner: new(token), order: order} }

// clone returns a tree with the same rows. The old tree must then not be changed any more, or be cloned, too.
func (t *tree) clone() tree { return tree{t.root, new(token), t.order} }

func (t *tree) len() int { return t.root.count }

func (n *node) len() int { return len(n.ends) + 1 }

// row returns row i of a leaf.
func (n *node) row(i int) []byte {
	start, end := n.start(i), len(n.rows)
	if i < len(n.ends) {
		end = int(n.ends[i])
	}
	return n.rows[start:end:end]
}

// start returns where row i begins; if i is the number of rows, where the last one ends.
func (n *node) start(i int) int {
	switch {
	case i == 0:
		return 0
	case i > len(n.ends):
		return len(n.rows)
	}
	return int(n.ends[i-1])
}

// firstRow returns the first row below n.
func (n *node) firstRow() []byte {
	for n.children != nil {
		n = n.children[0].node
	}
	return n.row(0)
}

// at returns row i.
func (t *tree) at(i int) []byte {
	n := t.root.node
	for n.children != nil {
		at, left := n.below(i)
		n, i = n.children[at].node, left
	}
	return n.row(i)
}

// below returns the child that has row i, and the row's index there. The number of rows counts as one of the last child.
func (n *node) below(i int) (at, left int) {
	for at < len(n.children)-1 && i >= n.children[at].count {
		i -= n.children[at].count
		at++
	}
	return at, i
}
