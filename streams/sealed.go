package streams

import (
	"slices"

	"github.com/millrace-io/millrace/internal/state/trees"
	"github.com/millrace-io/millrace/streams/slab"
)

// A sealedChunk is an item of the tree of sealed chunks, which no longer receive appends. It has a copy of the chunk's first ID, so
// that a search dereferences no chunk and a search key needs no allocation.
type sealedChunk struct {
	first ID
	*chunk
}

func newSealedTree() *trees.Tree[sealedChunk] {
	less := func(a, b sealedChunk) bool { return a.first.Less(b.first) }
	return trees.New(less)
}

func (s *Stream) numSealed() int {
	if s.sealed == nil {
		return 0
	}
	return trees.Of(s.sealed).Len()
}

// scanSealed calls fn with the sealed chunks, first to last, until fn returns false.
func (s *Stream) scanSealed(fn func(sealedChunk) bool) {
	if s.sealed != nil {
		trees.Of(s.sealed).Scan(fn)
	}
}

// reverseSealed calls fn with the sealed chunks, last to first, until fn returns false.
func (s *Stream) reverseSealed(fn func(sealedChunk) bool) {
	if s.sealed != nil {
		trees.Of(s.sealed).Reverse(fn)
	}
}

// seal moves the tail (the chunk that receives appends) into the tree and starts a new tail with at least the given capacity. The new
// tail uses the rest of the old tail's buffer if that is large enough, and a new buffer otherwise.
func (s *Stream) seal(capacity int) {
	next, shared := s.tail.buf[len(s.tail.buf):], s.sharedBufferSize(capacity)
	switch {
	case cap(next) >= capacity:
		s.tail.buf = slices.Clip(s.tail.buf)
	case shared > capacity:
		s.tail.buf = slices.Clip(s.tail.buf) // the unused remainder is small; see minChunksPerBuffer
		next = slab.Get(shared)
	default:
		s.tail.buf = shrinkBuffer(s.tail.buf)
		next = slab.Small(capacity)
	}
	s.appendSealed(s.tail)
	s.tail = chunk{buf: next}
}

// sharedBufferSize returns the size of a buffer to be shared by several chunks of the given capacity. It returns capacity if each
// chunk needs its own buffer.
func (s *Stream) sharedBufferSize(capacity int) int {
	if s.sealedSize.memory >= largeStream && slab.Size >= minChunksPerBuffer*capacity {
		return slab.Size
	}
	for size := maxShared; size >= minChunksPerBuffer*capacity; size /= 2 {
		if int64(size) <= s.sealedSize.memory/sharedPart {
			return size
		}
	}
	return capacity
}

// appendSealed adds a chunk at the end of the tree.
func (s *Stream) appendSealed(c chunk) {
	if s.sealed == nil {
		s.sealed = newSealedTree()
	}
	trees.Of(s.sealed).Load(sealedChunk{c.first, &c})
	s.sealedSize.add(&c)
}

// reopen makes the last chunk the tail, if there is no tail. As in Redis, the last chunk receives the next entry, even if it was once
// full or followed by other chunks. A chunk in a shared pack stays there (invariant 2).
func (s *Stream) reopen() {
	if s.tail.count > 0 {
		return
	}
	switch p, packed := packAt(s, MaxID); {
	case packed && p.pack.shared:
		return
	case packed:
		s.unpack(&p, false)
	}
	if s.sealed == nil {
		return
	}
	last, _ := trees.Of(s.sealed).PopMax()
	s.sealedSize.remove(last.chunk)
	s.tail = *last.chunk
	s.tail.buf = slices.Clip(s.tail.buf) // a clone may reopen the same buffer
	if trees.Of(s.sealed).Len() == 0 {
		s.sealed = nil
	}
}

// head returns the first chunk, or nil if the stream is empty. Like floor, after and before, it ignores packs; use a walk to include
// them.
func (s *Stream) head() *chunk {
	if s.sealed != nil {
		c, _ := trees.Of(s.sealed).Min()
		return c.chunk
	}
	return s.tailOrNil()
}

func (s *Stream) tailOrNil() *chunk {
	if s.tail.count == 0 {
		return nil
	}
	return &s.tail
}

// floor returns the last chunk that begins at or below id, or nil.
func (s *Stream) floor(id ID) *chunk {
	if s.tail.count > 0 && !id.Less(s.tail.first) {
		return &s.tail
	}
	if s.sealed == nil {
		return nil
	}
	var found *chunk
	trees.Of(s.sealed).Descend(sealedChunk{first: id}, func(c sealedChunk) bool {
		found = c.chunk
		return false
	})
	return found
}

// after returns the chunk after c, or nil.
func (s *Stream) after(c *chunk) *chunk {
	if c == &s.tail {
		return nil
	}
	var found *chunk
	trees.Of(s.sealed).Ascend(sealedChunk{first: c.first}, func(next sealedChunk) bool {
		if next.first == c.first {
			return true
		}
		found = next.chunk
		return false
	})
	if found == nil {
		return s.tailOrNil()
	}
	return found
}

// before returns the chunk before c, or nil.
func (s *Stream) before(c *chunk) *chunk {
	if s.sealed == nil {
		return nil
	}
	below, ok := c.first.Prev()
	if !ok {
		return nil
	}
	var found *chunk
	trees.Of(s.sealed).Descend(sealedChunk{first: below}, func(prev sealedChunk) bool {
		found = prev.chunk
		return false
	})
	return found
}

// modify calls fn to set tombstones on entries of c. If c is shared with a clone, fn receives a copy. Afterwards, modify drops the
// chunk if it has no live entries, or compacts it if necessary.
func (s *Stream) modify(c *chunk, fn func(*chunk)) {
	if c == &s.tail {
		s.modifyTail(fn)
		return
	}
	if c.opened != nil {
		modifyPacked(s, c, fn)
		return
	}
	s.sealedSize.remove(c)
	if c.epoch != s.epoch {
		own := *c
		own.dead, own.epoch = slices.Clone(c.dead), s.epoch
		c = &own
		trees.Of(s.sealed).Set(sealedChunk{c.first, c})
	}
	fn(c)
	if c.live == 0 {
		trees.Of(s.sealed).Delete(sealedChunk{first: c.first})
		if trees.Of(s.sealed).Len() == 0 {
			s.sealed = nil
		}
		return
	}
	if c.needsCompaction() {
		c.compact()
		c.buf = shrinkBuffer(c.buf)
	}
	s.sealedSize.add(c)
}

func (s *Stream) modifyTail(fn func(*chunk)) {
	if s.tail.epoch != s.epoch {
		s.tail.dead, s.tail.epoch = slices.Clone(s.tail.dead), s.epoch
	}
	fn(&s.tail)
	switch {
	case s.tail.live == 0:
		s.tail = chunk{}
		s.reopen()
	case s.tail.needsCompaction():
		s.tail.compact()
	}
}
