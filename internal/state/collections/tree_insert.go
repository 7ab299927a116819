package collections

import "slices"

// insert inserts a row at index i, which may be the number of rows to append. In an ordered tree, i must come from search.
func (t *tree) insert(i int, row []byte) {
	if t.root.node == nil {
		t.root = t.leafOf(row)
		return
	}
	if right := t.insertBelow(&t.root, i, row); right != nil {
		t.root = t.parentOf(append([]child{t.root}, right...))
	}
}

// insertBelow inserts a row at index i of the subtree c. If c overflows, it returns the new siblings that follow c.
func (t *tree) insertBelow(c *child, i int, row []byte) (right []child) {
	n := t.own(c)
	if n.children == nil {
		return t.insertIntoLeaf(c, i, row)
	}
	at, i := n.childAt(i)
	if i == 0 && at > 0 && n.children[at-1].count < n.children[at].count {
		at-- // either child would do; choose the one with fewer rows, so that a queue fills its last leaf
		i = n.children[at].count
	}
	right = t.insertBelow(&n.children[at], i, row)
	c.count++
	c.bytes += len(row)
	c.first = n.children[0].first
	if right == nil {
		return nil
	}
	n.children = slices.Insert(n.children, at+1, right...)
	if len(n.children) <= maxChildren {
		return nil
	}
	half := len(n.children) / 2
	if at+1+len(right) == len(n.children) {
		half = maxChildren // appending produces full nodes
	}
	rest := t.parentOf(n.children[half:])
	clear(n.children[half:])
	n.children = n.children[:half]
	c.count -= rest.count
	c.bytes -= rest.bytes
	return []child{rest}
}

// insertIntoLeaf implements insertBelow for a leaf that t owns.
func (t *tree) insertIntoLeaf(c *child, i int, row []byte) (right []child) {
	n := c.node
	sole := len(row) > soleBytes || len(n.rows) > soleBytes && len(n.ends) == 0
	switch {
	case !sole && n.len() < leafRows && len(n.rows)+len(row) <= leafBytes:
		n.insert(i, row)
		c.count++
		c.bytes += len(row)
		if i == 0 {
			c.first = t.prefix(row)
		}
		return nil
	case i == n.len():
		return []child{t.leafBeside(n, row)}
	case i == 0:
		old := *c
		*c = t.leafBeside(n, row)
		return []child{old}
	case sole:
		rest := t.splitLeaf(c, i)
		return []child{t.leafOf(row), rest}
	}
	rest := t.splitLeaf(c, n.middle())
	if i <= c.count {
		t.insertIntoLeaf(c, i, row)
	} else {
		t.insertIntoLeaf(&rest, i-c.count, row)
	}
	return []child{rest}
}

// middle returns the index of a row that is preceded by about half of the bytes. The result is neither 0 nor the number of rows.
func (n *node) middle() int {
	i, _ := slices.BinarySearch(n.ends, uint16(len(n.rows)/2))
	return min(i+1, len(n.ends))
}

// splitLeaf moves the rows at index i and above from a leaf that t owns to a new leaf, which it returns.
func (t *tree) splitLeaf(c *child, i int) child {
	n, start := c.node, c.node.start(i)
	rest := &node{owner: t.owner, rows: slices.Clone(n.rows[start:])}
	for _, end := range n.ends[i:] {
		rest.ends = append(rest.ends, end-uint16(start))
	}
	n.rows, n.ends = slices.Clone(n.rows[:start]), slices.Clone(n.ends[:i-1])
	c.count, c.bytes = n.len(), len(n.rows)
	return t.childOf(rest)
}

// insert inserts a row at index i of a leaf that has space for it.
func (n *node) insert(i int, row []byte) {
	start, last := n.start(i), i == n.len()
	if need := len(n.rows) + len(row); need > cap(n.rows) {
		n.rows = append(make([]byte, 0, need+need/8), n.rows...)
	}
	n.rows = slices.Insert(n.rows, start, row...)
	if last {
		n.ends = append(n.ends, uint16(start))
		return
	}
	n.ends = slices.Insert(n.ends, i, uint16(start+len(row)))
	shift(n.ends[i+1:], len(row))
}

// shift adds delta, which may be negative, to each offset.
func shift(offsets []uint16, delta int) {
	for i := range offsets {
		offsets[i] += uint16(delta)
	}
}

// overwrite replaces row i in place. It returns false if the new row has a different length. In an ordered tree, both rows must have
// the same key.
func (t *tree) overwrite(i int, row []byte) bool {
	c := &t.root
	for {
		n := t.own(c)
		if n.children == nil {
			old := n.row(i)
			if len(old) == len(row) {
				copy(old, row)
			}
			return len(old) == len(row)
		}
		var at int
		at, i = n.childAt(i)
		c = &n.children[at]
	}
}

// set replaces row i. In an ordered tree both rows must have the same key.
func (t *tree) set(i int, row []byte) {
	if !t.overwrite(i, row) {
		t.cut(i, i+1)
		t.insert(i, row)
	}
}

// own returns the node of c for writing, copying it first if another tree may share it.
func (t *tree) own(c *child) *node {
	n := c.node
	if n.owner == t.owner {
		return n
	}
	c.node = &node{owner: t.owner, rows: slices.Clone(n.rows), ends: slices.Clone(n.ends)}
	if n.children != nil {
		c.node.children = append(make([]child, 0, maxChildren+2), n.children...)
	}
	return c.node
}

func (t *tree) prefix(row []byte) uint64 {
	if t.order == nil {
		return 0
	}
	return t.order(row).prefix
}

func (t *tree) leafOf(row []byte) child {
	return t.childOf(&node{owner: t.owner, rows: append(make([]byte, 0, len(row)), row...)})
}

// leafBeside returns a new leaf for a row that precedes or follows a full leaf. Further rows are likely to go to the new leaf, not the
// full one. So it trims the spare capacity of the full leaf, and preallocates the new leaf at the same size: growing incrementally
// would produce eight times that size in garbage.
func (t *tree) leafBeside(full *node, row []byte) child {
	if cap(full.rows)-len(full.rows) > len(full.rows)/8 {
		full.rows = slices.Clone(full.rows)
	}
	if len(row) > soleBytes || len(full.ends) == 0 {
		return t.leafOf(row)
	}
	rows := append(slices.Grow([]byte(nil), len(full.rows)), row...)
	return t.childOf(&node{owner: t.owner, rows: rows, ends: make([]uint16, 0, len(full.ends))})
}

func (t *tree) parentOf(children []child) child {
	return t.childOf(&node{owner: t.owner, children: append(make([]child, 0, maxChildren+2), children...)})
}

func (t *tree) childOf(n *node) child {
	if n.children == nil {
		return child{n, n.len(), len(n.rows), t.prefix(n.row(0))}
	}
	c := child{node: n, first: n.children[0].first}
	for _, below := range n.children {
		c.count += below.count
		c.bytes += below.bytes
	}
	return c
}

// addAll inserts the rows of a small collection into an ordered tree.
func (t *tree) addAll(rows packed) {
	for row := range rows.from(0) {
		i, _ := t.search(t.order(row))
		t.insert(i, row)
	}
}
