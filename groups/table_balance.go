package groups

import (
	"slices"

	"github.com/millrace-io/millrace/internal/state/trees"
)

// A full block is split. A small block is merged with a neighbour if the result leaves free space.
const (
	smallRows  = maxRows / 4
	joinedRows = maxRows * 3 / 4 // leaves free space, so that a few inserts do not split the block again
)

// isSmall reports whether the table has so few rows that their layout need not be tight. The rows of a busy
// queue are replaced within milliseconds, and the next ones would widen the columns again.
func (t *table) isSmall() bool { return t.rows < 16*maxRows }

// split makes space for row r, which belongs at index i of a full block. It returns the block and the index at which to insert r. A
// row that belongs after the last row starts a new block, so ascending inserts produce full blocks. This also holds for the rows of
// one consumer in byOwner: after the first split in the middle, they are at the end of a block.
func (t *table) split(at span, i int, r *row) (*block, int) {
	b := at.block
	if i == maxRows {
		t.resize(b, b.seal)
		return t.add(t.keyOf(r), b.successor(r)).block, 0
	}
	right := t.splitAt(at, maxRows/2)
	if i <= maxRows/2 {
		return b, i
	}
	return right, i - maxRows/2
}

// splitAt moves the rows at index i and above to a new block.
func (t *table) splitAt(at span, i int) (right *block) {
	b := at.block
	t.bytes -= b.size()
	if t.isSmall() {
		right = b.cut(i)
	} else {
		right = b.slice(i, int(b.n))
		*b = *b.slice(0, i)
	}
	t.bytes += b.size()
	first := right.row(0)
	t.add(t.keyOf(&first), right)
	return right
}

// maxSpareBytes is the largest buffer that the block of an empty table may keep.
const maxSpareBytes = 128

// removeLastRow removes the only row of a block, and drops the block from the tree. It keeps the table's only block if that is small:
// otherwise, when each entry is acknowledged right after its delivery, every delivery would allocate a new block and a new tree.
func (t *table) removeLastRow(at span) {
	if trees.Of(t.tree).Len() > 1 || cap(at.block.data) > maxSpareBytes {
		t.drop(at)
		return
	}
	at = t.own(at)
	at.block.remove(0)
}

// isHeadOfQueue reports whether a block is the first of many. It will probably be emptied soon, so it is not worth shrinking.
func (t *table) isHeadOfQueue(at span) bool {
	if t.isSmall() {
		return false
	}
	first, _ := trees.Of(t.tree).Min()
	return first.block == at.block
}

// shrink frees memory after rows were removed from the block.
func (t *table) shrink(at span) {
	b := at.block
	// Try to merge only when the row count is a multiple of 8, because the neighbours are usually too full.
	if b.n <= smallRows && b.n%8 == 0 && t.joinNeighbour(at) {
		return
	}
	switch {
	case !b.underused():
	case t.isSmall():
		t.resize(b, func() { b.data = slices.Clone(b.data) })
	default:
		t.resize(b, b.compact)
	}
}

// resize runs change, which may resize the block, and updates t.bytes.
func (t *table) resize(b *block, change func()) {
	t.bytes -= b.size()
	change()
	t.bytes += b.size()
}

// joinNeighbour joins the block with the next or the previous one, if both fit into one.
func (t *table) joinNeighbour(at span) bool {
	var other span
	pick := func(s span) bool {
		if s.block == at.block {
			return true
		}
		other = s
		return false
	}
	trees.Of(t.tree).Ascend(at, pick)
	if other.block != nil && t.join(at, other) {
		return true
	}
	other = span{}
	trees.Of(t.tree).Descend(at, pick)
	return other.block != nil && t.join(other, at)
}

func (t *table) join(left, right span) bool {
	if left.block.n+right.block.n > joinedRows {
		return false
	}
	joined := left.block.join(right.block, t.token)
	t.drop(right)
	t.bytes += joined.size() - left.block.size()
	trees.Of(t.tree).Set(span{left.low, joined})
	return true
}
