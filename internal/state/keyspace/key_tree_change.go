package keyspace

import "slices"

// set inserts a key, replacing any key with the same name.
func (t *keyTree) set(p treeItem) {
	b, left := &t.root, positionBits
	for t.own(b); b.children != nil; t.own(b) {
		left -= digitBits
		b = &b.children.at[digit(p.pos, left)]
	}
	i, found := b.search(p.pos, left, p.key.Name())
	if found {
		b.keys[i] = p
		return
	}
	if n := len(b.keys); n == cap(b.keys) {
		b.keys = append(make([]treeItem, 0, n+n/4+2), b.keys...) // append would double the size
	}
	b.keys = slices.Insert(b.keys, i, p)
	t.len++
	t.split(b, left)
}

// split distributes the keys of an overfull leaf over new child leaves.
func (t *keyTree) split(b *branch, left int) {
	if len(b.keys) <= maxLeaf || left < digitBits {
		return
	}
	rest := b.keys
	b.keys, b.children = nil, new(children)
	left -= digitBits
	for len(rest) > 0 {
		d, n := digit(rest[0].pos, left), 1
		for n < len(rest) && digit(rest[n].pos, left) == d {
			n++
		}
		b.children.at[d] = branch{keys: slices.Clone(rest[:n]), epoch: t.epoch}
		t.split(&b.children.at[d], left)
		rest = rest[n:]
	}
}

// delete removes a key, which must be in the tree.
func (t *keyTree) delete(p treeItem) {
	t.deleteBelow(&t.root, positionBits, p)
	t.len--
}

func (t *keyTree) deleteBelow(b *branch, left int, p treeItem) {
	t.own(b)
	if b.children != nil {
		left -= digitBits
		child := &b.children.at[digit(p.pos, left)]
		t.deleteBelow(child, left, p)
		if child.children == nil {
			b.join()
		}
		return
	}
	i, _ := b.search(p.pos, left, p.key.Name())
	b.keys = slices.Delete(b.keys, i, i+1)
	if len(b.keys) <= cap(b.keys)/4 {
		b.keys = append([]treeItem(nil), b.keys...)
	}
}

// join merges the child leaves of b into one leaf, if the result is at most half full.
func (b *branch) join() {
	n := 0
	for i := range b.children.at {
		n += len(b.children.at[i].keys)
		if n > maxLeaf/2 || b.children.at[i].children != nil {
			return
		}
	}
	keys := make([]treeItem, 0, n)
	for i := range b.children.at {
		keys = append(keys, b.children.at[i].keys...)
	}
	b.keys, b.children = keys, nil
}

// own copies the keys or children of b if a copy of the tree may share them.
func (t *keyTree) own(b *branch) {
	if b.epoch == t.epoch {
		return
	}
	b.keys, b.epoch = slices.Clone(b.keys), t.epoch
	if old := b.children; old != nil {
		b.children = &children{at: old.at}
		if cached := old.cache.Load(); cached != nil {
			b.children.cache.Store(cached)
		}
	}
}
