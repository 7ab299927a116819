package collections

import "math"

// search returns how many rows come before p, and whether the next row has the key p.
func (t *tree) search(p sortKey) (i int, found bool) {
	i, _, found = t.find(p)
	return i, found
}

// find is like search, but also returns the row if it was found.
func (t *tree) find(p sortKey) (i int, row []byte, found bool) {
	if t.root.node == nil {
		return 0, nil, false
	}
	return t.findIn(t.locate(p), p)
}

// subtree is the part of a tree that remains to be searched. It is valid until the tree is modified.
type subtree struct {
	*child
	start int    // index of its first row in the tree
	next  uint64 // prefix of the row after its last row
}

// locate returns the leaf for a key without reading that leaf. It may instead return an inner node that has few rows. The tree must
// not be empty.
func (t *tree) locate(p sortKey) subtree {
	c := subtree{child: &t.root, next: math.MaxUint64}
	for c.count > leafRows && c.node.children != nil {
		c = t.descend(c, p)
	}
	return c
}

// descend returns the child of an inner node in which p belongs.
func (t *tree) descend(c subtree, p sortKey) subtree {
	children := c.node.children
	at := t.childFor(children, p)
	for j := range children[:at] {
		c.start += children[j].count
	}
	if at+1 < len(children) {
		c.next = children[at+1].first
	}
	c.child = &children[at]
	return c
}

// findIn completes find after locate.
func (t *tree) findIn(c subtree, p sortKey) (i int, row []byte, found bool) {
	for c.node.children != nil {
		c = t.descend(c, p)
	}
	s := c.span()
	for s.low < s.high {
		at := s.probe(p.prefix)
		row = c.node.row(at)
		switch has := t.order(row); {
		case has.equals(p):
			return c.start + at, row, true
		case has.before(p):
			s.low, s.minPrefix = at+1, has.prefix
		default:
			s.high, s.maxPrefix = at, has.prefix
		}
	}
	return c.start + s.low, nil, false
}

// span is the range [low, high) of leaf rows that remains to be searched. Their prefixes lie between minPrefix and maxPrefix.
type span struct {
	low, high            int
	minPrefix, maxPrefix uint64
	probes               int
}

func (c subtree) span() span { return span{high: c.count, minPrefix: c.first, maxPrefix: c.next} }

// maxGuesses is the number of interpolation steps before a search falls back to bisection, because prefixes may be unevenly
// distributed.
const maxGuesses = 6

// probe returns the next row to compare. Each probe costs a hash and a cache miss. Hashes are evenly distributed, and scores usually
// are, so interpolation needs three probes where bisection needs seven.
func (s *span) probe(prefix uint64) int {
	s.probes++
	if s.probes > maxGuesses || prefix <= s.minPrefix || prefix >= s.maxPrefix {
		return int(uint(s.low+s.high) >> 1)
	}
	part := float64(prefix-s.minPrefix) / float64(s.maxPrefix-s.minPrefix)
	return min(s.low+int(part*float64(s.high-s.low)), s.high-1)
}

// childFor returns the last child that begins at or before p, or the first child if there is none.
func (t *tree) childFor(children []child, p sortKey) int {
	at := lastAtMost(children, p.prefix)
	if children[at].first != p.prefix {
		return at
	}
	low, high := 1, at+1 // several children may begin with this prefix
	for low < high {
		mid := int(uint(low+high) >> 1)
		c := &children[mid]
		if c.first == p.prefix && p.before(t.order(c.node.firstRow())) {
			high = mid
		} else {
			low = mid + 1
		}
	}
	return low - 1
}

// lastAtMost returns the last child whose first prefix is at most prefix, or the first child if there is none. It scans from an
// interpolated position, because bisection mispredicts every other branch.
func lastAtMost(children []child, prefix uint64) int {
	last := len(children) - 1
	low, high := children[0].first, children[last].first
	switch {
	case prefix >= high:
		return last
	case prefix < low:
		return 0
	}
	at := int(float64(prefix-low) / float64(high-low) * float64(last))
	for children[at].first > prefix {
		at--
	}
	for children[at+1].first <= prefix {
		at++
	}
	return at
}
