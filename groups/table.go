package groups

import (
	"unsafe"

	"github.com/millrace-io/millrace/internal/state/trees"
)

// table is a sorted set of rows with a unique key, packed into the blocks of a
// tree. All operations are O(log n) in the number of rows; clone is O(1).
type table struct {
	schema
	tree  *trees.Tree[span]
	token *token
	rows  int
	bytes int64
	// edited is the span that was modified last, or zero after a span has left the tree.
	edited span
}

// span is a tree item that holds one block. Its rows are at or above low and below the low of the next span. low may be below the
// first key, because it is not updated when the first row is removed.
type span struct {
	low   key
	block *block
}

// blockOverhead is the memory used by a block, excluding its rows: the struct, and its item in a tree node that is between half full
// and full.
const blockOverhead = int64(unsafe.Sizeof(block{}) + unsafe.Sizeof(span{})*3/2)

// tableOverhead is the memory used by an empty table.
const tableOverhead = int64(unsafe.Sizeof(table{})) + 128

func (b *block) size() int64 { return blockOverhead + int64(cap(b.data)) }

func newTable(s schema) table {
	less := func(a, b span) bool {
		if a.low[0] != b.low[0] {
			return a.low[0] < b.low[0]
		}
		return a.low[1] < b.low[1] || a.low[1] == b.low[1] && a.low[2] < b.low[2]
	}
	return table{schema: s, token: new(token), tree: trees.New(less)}
}

// clone returns a table that shares all blocks with t. It also writes to t.
func (t *table) clone() table {
	c := *t
	c.tree = trees.Copy(t.tree)
	t.token, c.token = new(token), new(token)
	return c
}

// locate returns the block whose range contains k. It returns false if k is below all blocks.
func (t *table) locate(k *key) (at span, ok bool) {
	// Most inserts and many lookups hit the last block.
	at, ok = trees.Of(t.tree).Max()
	if !ok || at.low.compare(k) <= 0 {
		return at, ok
	}
	// Changes in the other blocks come in runs.
	if b := t.edited.block; b != nil && b.n > 0 && t.edited.low.compare(k) <= 0 && b.compare(int(b.n)-1, k, t.keys) >= 0 {
		return t.edited, true
	}
	ok = false
	trees.Of(t.tree).Descend(span{low: *k}, func(s span) bool {
		at, ok = s, true
		return false
	})
	return at, ok
}

func (t *table) get(k *key) (r row, ok bool) {
	at, ok := t.locate(k)
	if !ok {
		return r, false
	}
	i, ok := at.block.search(k, t.keys)
	if !ok {
		return r, false
	}
	return at.block.row(i), true
}

// seek returns the first row at or above k.
func (t *table) seek(k *key) (r row, ok bool) {
	at, ok := t.locate(k)
	if !ok {
		return t.min()
	}
	if i, _ := at.block.search(k, t.keys); i < int(at.block.n) {
		return at.block.row(i), true
	}
	trees.Of(t.tree).Ascend(at, func(s span) bool {
		ok = s.block != at.block
		if ok {
			r = s.block.row(0)
		}
		return !ok
	})
	return r, ok
}

// countBelow returns the number of rows below a key. It visits their blocks.
func (t *table) countBelow(to key) (n int) {
	trees.Of(t.tree).Scan(func(s span) bool {
		i, _ := s.block.search(&to, t.keys)
		n += i
		return i == int(s.block.n)
	})
	return n
}

func (t *table) clear() { *t = newTable(t.schema) }

// min and max return the first and the last row.
func (t *table) min() (r row, ok bool) {
	at, ok := trees.Of(t.tree).Min()
	if !ok || at.block.n == 0 {
		return r, false
	}
	return at.block.row(0), true
}

func (t *table) max() (r row, ok bool) {
	at, ok := trees.Of(t.tree).Max()
	if !ok || at.block.n == 0 {
		return r, false
	}
	return at.block.row(int(at.block.n) - 1), true
}

// insert puts r into the table. It returns the row with the same key that r replaced, if
// any.
func (t *table) insert(r *row) (old row, replaced bool) {
	k := t.keyOf(r)
	at := t.locateForInsert(&k)
	i, found := at.block.search(&k, t.keys)
	if found {
		old = at.block.row(i)
		before := at.block.size()
		at.block.set(i, r)
		t.bytes += at.block.size() - before
		return old, true
	}
	b := at.block
	if b.n == maxRows {
		b, i = t.split(at, i, r)
	}
	before := b.size()
	b.insert(i, r)
	t.bytes += b.size() - before
	t.rows++
	return old, false
}

// locateForInsert returns the block that contains k or should receive it. The caller may modify the block.
func (t *table) locateForInsert(k *key) span {
	if at, ok := t.locate(k); ok {
		return t.own(at)
	}
	first, ok := trees.Of(t.tree).Min()
	if !ok {
		return t.add(*k, newBlock(t.token, t.cols))
	}
	first = t.own(first)
	trees.Of(t.tree).Delete(first)
	first.low = *k
	trees.Of(t.tree).Set(first)
	t.edited = first
	return first
}

// own returns the span with a block that may be modified, copying the block if it is shared.
func (t *table) own(at span) span {
	if at.block.owner != t.token {
		t.bytes -= at.block.size()
		at.block = at.block.clone(t.token)
		t.bytes += at.block.size()
		trees.Of(t.tree).Set(at)
	}
	t.edited = at
	return at
}

// add inserts a new block into the tree.
func (t *table) add(low key, b *block) span {
	at := span{low, b}
	trees.Of(t.tree).Set(at)
	t.bytes += b.size()
	return at
}

// drop removes a block from the tree.
func (t *table) drop(at span) {
	trees.Of(t.tree).Delete(at)
	t.edited = span{}
	t.bytes -= at.block.size()
}

// delete removes the row with the key k.
func (t *table) delete(k *key) (old row, ok bool) {
	at, ok := t.locate(k)
	if !ok {
		return old, false
	}
	i, ok := at.block.search(k, t.keys)
	if !ok {
		return old, false
	}
	old = at.block.row(i)
	t.rows--
	if at.block.n == 1 {
		t.removeLastRow(at)
		return old, true
	}
	at = t.own(at)
	at.block.remove(i)
	if i > 0 || !t.isHeadOfQueue(at) {
		t.shrink(at)
	}
	return old, true
}

// descend is like ascend for the rows at or below from, in reverse order.
func (t *table) descend(from key, fn func(r *row) bool) {
	var r row
	trees.Of(t.tree).Descend(span{low: from}, func(s span) bool {
		i, found := s.block.search(&from, t.keys)
		if !found {
			i--
		}
		for ; i >= 0; i-- {
			r = s.block.row(i)
			if !fn(&r) {
				return false
			}
		}
		return true
	})
}

// ascend calls fn with the rows at or above from, in order, until fn returns false. r is
// valid only until the next call.
func (t *table) ascend(from key, fn func(r *row) bool) {
	start := span{low: from}
	if at, ok := t.locate(&from); ok {
		start.low = at.low
	}
	first := true
	var r row
	trees.Of(t.tree).Ascend(start, func(s span) bool {
		i := 0
		if first {
			i, _ = s.block.search(&from, t.keys)
			first = false
		}
		for ; i < int(s.block.n); i++ {
			r = s.block.row(i)
			if !fn(&r) {
				return false
			}
		}
		return true
	})
}
