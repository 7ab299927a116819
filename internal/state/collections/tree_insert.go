package collections

import "slices"

// insert puts a row before row i; if i is the number of rows, at the end. In an ordered tree i must come from search.
func (t *tree) insert(i int, row []byte) {
	if t.root.node == nil {
		t.root = t.leafOf(row)
		return
	}
	if right := t.insertBelow(&t.root, i, row); right != nil {
		t.root = t.parentOf(append([]child{t.root}, right...))
	}
}

// insertBelow puts a row before row i of c. If c has no room for all rows, it returns the new nodes that come after c.
func (t *tree) insertBelow(c *child, i int, row []byte) (right []child) {
	n := t.own(c)
	if n.children == nil {
		return t.insertIntoLeaf(c, i, row)
	}
	at, i := n.below(i)
	if i == 0 && at > 0 && n.children[at-1].count < n.children[at].count {
		at-- // the row may go to either child; the one with fewer rows is chosen, so that a queue fills its last leaf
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
		half = maxChildren // appended rows leave full nodes
	}
	rest := t.parentOf(n.children[half:])
	clear(n.children[half:])
	n.children = n.children[:half]
	c.count -= rest.count
	c.bytes -= rest.bytes
	return []child{rest}
}

// insertIntoLeaf is insertBelow for a leaf of t.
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
		rest := t.cutOff(c, i)
		return []child{t.leafOf(row), rest}
	}
	rest := t.cutOff(c, n.middle())
	if i <= c.count {
		t.insertIntoLeaf(c, i, row)
	} else {
		t.insertIntoLeaf(&rest, i-c.count, row)
	}
	return []child{rest}
}

// middle returns a row that has about half of the bytes before it. It is neither the first row nor the end.
func (n *node) middle() int {
	i, _ := slices.BinarySearch(n.ends, uint16(len(n.rows)/2))
	return min(i+1, len(n.ends))
}

// cutOff moves the rows from row i on out of a leaf of t, and returns them as a new leaf.
func (t *tree) cutOff(c *child, i int) child {
	n, start := c.node, c.node.start(i)
	rest := &node{owner: t.owner, rows: slices.Clone(n.rows[start:])}
	for _, end := range n.ends[i:] {
		rest.ends = append(rest.ends, end-uint16(start))
	}
	n.rows, n.ends = slices.Clone(n.rows[:start]), slices.Clone(n.ends[:i-1])
	c.count, c.bytes = n.len(), len(n.rows)
	return t.childOf(rest)
}

// insert puts a row before row i of a leaf that has room for it.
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
	for j := i + 1; j < len(n.ends); j++ {
		n.ends[j] += uint16(len(row))
	}
}

// overwrite replaces row i by a row of the same length, and returns false when the lengths differ. In an ordered tree
// both rows must have the same key.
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
		at, i = n.below(i)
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

// own returns the node of c for changing. It replaces a node that another tree may see with a copy.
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

// leafBeside returns a leaf for a row that comes before or after a full leaf. More rows are likely to follow it there, and
// none into the full one. So the full leaf loses its spare room, and the new one gets as much room as that has filled:
// growing step by step would leave eight times its size as garbage.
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

// addAll puts the rows of a small collection into an ordered tree.
func (t *tree) addAll(rows packed) {
	for row := range rows.from(0) {
		i, _ := t.search(t.order(row))
		t.insert(i, row)
	}
}
