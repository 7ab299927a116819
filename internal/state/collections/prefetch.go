package collections

import "math"

const (
	// maxPrefetch is the maximum number of names that Prefetch processes.
	maxPrefetch = 16
	// minPrefetched is the number of rows below which a collection fits into the CPU cache.
	minPrefetched = 4096
	cacheLine     = 64
)

// Prefetch loads the rows in which a set or a hash probably has these members or fields into the CPU cache.
func (v *Value) Prefetch(names [][]byte) {
	if v.Large != nil {
		v.Large.rows.prefetch(names)
	}
}

// Prefetch loads the rows that probably hold the scores of these members into the CPU cache.
func (s *SortedSet) Prefetch(members [][]byte) {
	if s.Large != nil {
		s.Large.second.prefetch(members)
	}
}

// prefetch implements Prefetch for a tree in hash order. It finds all leaves before it reads any, so that the cache misses overlap.
func (t *tree) prefetch(names [][]byte) {
	if t.len() < minPrefetched {
		return
	}
	guesses := make([]guess, 0, maxPrefetch)
	for _, name := range names[:min(len(names), maxPrefetch)] {
		guesses = append(guesses, t.guess(hashed(name)))
	}
	load(guesses...)
}

// searchBoth returns how many rows come before p and before q. The cache misses of the two searches overlap. The tree must not be
// empty.
func (t *tree) searchBoth(p, q sortKey) (i, j int) {
	a, b := t.locate(p), t.locate(q)
	if t.len() >= minPrefetched {
		load(a.guess(p), b.guess(q))
	}
	i, _, _ = t.findIn(a, p)
	j, _, _ = t.findIn(b, q)
	return i, j
}

// guess is the probable location of a key.
type guess struct {
	leaf   *node // rarely an inner node
	row    int   // the row that findIn compares first
	offset int   // the estimated offset of that row
}

// guess is like locate followed by subtree.guess, but is faster because it counts no rows.
func (t *tree) guess(p sortKey) guess {
	c, next := &t.root, uint64(math.MaxUint64)
	for c.count > leafRows && c.node.children != nil {
		children := c.node.children
		at := t.childFor(children, p)
		c = &children[at]
		if at+1 < len(children) {
			next = children[at+1].first
		}
	}
	return subtree{child: c, next: next}.guess(p)
}

func (c subtree) guess(p sortKey) guess {
	s := c.span()
	row := s.probe(p.prefix)
	return guess{c.node, row, c.bytes * row / c.count}
}

// load reads the guessed rows and their neighbors. Its loops are short, so that the CPU runs many iterations at once. The result only
// keeps the compiler from eliminating the loads.
//
//go:noinline
func load(guesses ...guess) (sum int) {
	for _, g := range guesses {
		sum += len(g.leaf.rows) + len(g.leaf.children) // a node spans two cache lines
	}
	for _, g := range guesses {
		if n, at := g.leaf, g.offset; g.row < len(n.ends) {
			sum += int(n.ends[g.row]) + int(n.rows[max(at-cacheLine, 0)]+n.rows[at]+n.rows[min(at+cacheLine, len(n.rows)-1)])
		}
	}
	return sum
}
