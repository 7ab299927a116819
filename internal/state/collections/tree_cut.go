package collections

import "slices"

// cut removes the rows in [from, to).
func (t *tree) cut(from, to int) {
	if from >= to {
		return
	}
	t.cutBelow(&t.root, from, to)
	for n := t.root.node; n != nil && len(n.children) == 1; n = t.root.node {
		t.root = n.children[0]
	}
}

// cutBelow removes rows from the subtree c. If it removes all of them, c becomes the zero child.
func (t *tree) cutBelow(c *child, from, to int) {
	if from == 0 && to == c.count {
		*c = child{}
		return
	}
	n := t.own(c)
	if n.children == nil {
		n.cut(from, to)
		c.count, c.bytes = n.len(), len(n.rows)
		if from == 0 {
			c.first = t.prefix(n.row(0))
		}
		return
	}
	at, start := n.childAt(from)
	emptied := false
	for i, left := at, to-from; left > 0; i++ {
		below := &n.children[i]
		end, bytes := min(start+left, below.count), below.bytes
		t.cutBelow(below, start, end)
		c.bytes -= bytes - below.bytes
		emptied = emptied || below.node == nil
		left -= end - start
		start = 0
	}
	c.count -= to - from
	if emptied {
		n.children = slices.DeleteFunc(n.children, func(c child) bool { return c.node == nil })
	}
	t.join(n, at)
	t.join(n, at-1)
	c.first = n.children[0].first
}

// cut removes some, but not all, of a leaf's rows.
func (n *node) cut(from, to int) {
	start, end := n.start(from), n.start(to)
	n.rows = slices.Delete(n.rows, start, end)
	if to > len(n.ends) {
		n.ends = n.ends[:from-1] // the end offset of the last row is implicit
		return
	}
	n.ends = slices.Delete(n.ends, from, to)
	shift(n.ends[from:], start-end)
}

// join merges child i of n with the next child, if the result has space for more rows.
func (t *tree) join(n *node, i int) {
	if i < 0 || i+1 >= len(n.children) || !joinable(&n.children[i], &n.children[i+1]) {
		return
	}
	left, right := t.own(&n.children[i]), n.children[i+1].node
	if left.children != nil {
		left.children = append(left.children, right.children...)
	} else {
		for j := range right.len() {
			left.insert(left.len(), right.row(j))
		}
	}
	n.children[i] = t.childOf(left)
	n.children = slices.Delete(n.children, i+1, i+2)
}

func joinable(a, b *child) bool {
	if a.node.children != nil {
		return len(a.node.children)+len(b.node.children) <= maxChildren*3/4
	}
	sole := a.count == 1 && a.bytes > soleBytes || b.count == 1 && b.bytes > soleBytes
	return !sole && a.count+b.count <= leafRows*3/4 && a.bytes+b.bytes <= leafBytes*3/4
}
