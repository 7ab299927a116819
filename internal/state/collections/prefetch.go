package collections

import "math"

const (
	// maxPrefetch is the maximum number of names that Prefetch processes.
	maxPrefetch = 16
	// minPrefetched is the number of rows below which a collection fits into the CPU cache.
	minPrefetched = 4096
	cacheLine     = 64
)

// Prefetch loads the rows in which a set or a hash probably has these members or fields into the CPU cache. It finds all leaves before
// it reads any, so that the cache misses overlap. The result only keeps the compiler from eliminating the loads.
//
//go:noinline
func (v *Value) Prefetch(names [][]byte) (sum int) {
	if v.Large == nil || v.Large.rows.len() < minPrefetched {
		return 0
	}
	var guesses [maxPrefetch]struct {
		leaf *node
		row  int
	}
	all := guesses[:min(len(names), maxPrefetch)]
	for i := range all {
		all[i].leaf, all[i].row = v.Large.rows.guess(hashed(names[i]))
	}
	for _, g := range all {
		if n := g.leaf; g.row < len(n.ends) {
			at := len(n.rows) * g.row / n.len()
			sum += int(n.ends[g.row]) + int(n.rows[max(at-cacheLine, 0)]+n.rows[at]+n.rows[min(at+cacheLine, len(n.rows)-1)])
		}
	}
	return sum
}

// guess returns the leaf for a key, and the row that find compares first, without reading that leaf. It may instead return an inner node
// that has few rows.
func (t *tree) guess(p sortKey) (leaf *node, row int) {
	c, next := &t.root, uint64(math.MaxUint64)
	for c.count > leafRows && c.node.children != nil {
		children := c.node.children
		at := t.childFor(children, p)
		c = &children[at]
		if at+1 < len(children) {
			next = children[at+1].first
		}
	}
	s := span{high: c.count, minPrefix: c.first, maxPrefix: next}
	return c.node, s.probe(p.prefix)
}
