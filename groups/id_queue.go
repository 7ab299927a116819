package groups

import (
	"slices"
	"sort"
	"unsafe"

	"github.com/millrace-io/millrace/streams"
)

// idQueue is a FIFO of ascending IDs in packed blocks. Unlike a table, it reaches both ends without a search. A copy must clone the slice
// of blocks, and use another token.
type idQueue struct {
	blocks []*block // none is empty
	length int
	bytes  int64
}

func queuedSize(b *block) int64 {
	return int64(unsafe.Sizeof(b)+unsafe.Sizeof(*b)) + int64(cap(b.data))
}

func firstID(b *block) streams.ID { return streams.ID{Ms: b.at(0, 0), Seq: b.at(0, 1)} }

func lastID(b *block) streams.ID {
	return streams.ID{Ms: b.at(int(b.n)-1, 0), Seq: b.at(int(b.n)-1, 1)}
}

// edit calls change with a block that belongs to the owner.
func (q *idQueue) edit(i int, owner *token, change func(*block)) {
	q.bytes -= queuedSize(q.blocks[i])
	if q.blocks[i].owner != owner {
		q.blocks[i] = q.blocks[i].clone(owner)
	}
	change(q.blocks[i])
	q.bytes += queuedSize(q.blocks[i])
}

// blockOf returns the index of the block that has or would receive an ID.
func (q *idQueue) blockOf(id streams.ID) int {
	return sort.Search(len(q.blocks)-1, func(i int) bool { return id.Less(firstID(q.blocks[i+1])) })
}

// insert adds an ID that the queue lacks.
func (q *idQueue) insert(id streams.ID, owner *token) {
	if q.length == 0 || lastID(q.blocks[len(q.blocks)-1]).Less(id) {
		q.push(id, owner)
		return
	}
	i := q.blockOf(id)
	if full := q.blocks[i]; full.n == maxRows {
		left, right := full.slice(0, maxRows/2), full.slice(maxRows/2, maxRows)
		q.bytes += queuedSize(left) + queuedSize(right) - queuedSize(full)
		q.blocks = slices.Replace(q.blocks, i, i+1, left, right)
		i = q.blockOf(id)
	}
	at, _ := q.blocks[i].search(new(idKey(id)), 2)
	q.edit(i, owner, func(b *block) { b.insert(at, &row{id.Ms, id.Seq}) })
	q.length++
}

// push appends an ID that is above all others.
func (q *idQueue) push(id streams.ID, owner *token) {
	if n := len(q.blocks); n == 0 || q.blocks[n-1].n == maxRows {
		q.blocks = append(q.blocks, newBlock(owner, 2))
		q.bytes += queuedSize(q.blocks[n])
	}
	q.edit(len(q.blocks)-1, owner, func(b *block) { b.insert(int(b.n), &row{id.Ms, id.Seq}) })
	q.length++
}

// remove removes an ID if the queue has it.
func (q *idQueue) remove(id streams.ID, owner *token) {
	i, at, found := 0, 0, q.length > 0
	if found && firstID(q.blocks[0]) != id {
		i = q.blockOf(id)
		at, found = q.blocks[i].search(new(idKey(id)), 2)
	}
	if !found {
		return
	}
	q.length--
	if q.blocks[i].n > 1 {
		q.edit(i, owner, func(b *block) { b.remove(at) })
		return
	}
	q.bytes -= queuedSize(q.blocks[i])
	if i > 0 || q.length == 0 {
		q.blocks = slices.Delete(q.blocks, i, i+1)
		return
	}
	q.blocks[0] = nil
	q.blocks = q.blocks[1:]
}
