package streams

import (
	"slices"

	"github.com/millrace-io/millrace/internal/state/trees"
)

// PutBack is the opposite of Drop: it adds an entry at the place of its ID, and changes no counter but the length. The
// caller must have checked that the ID is not above LastID, and that no entry has it.
func (s *Stream) PutBack(id ID, fields [][]byte, lim Limits) {
	s.unpackAt(id)
	c := s.floor(id)
	if c == nil {
		c = s.head()
	}
	var list []loose
	if c != nil {
		list = c.entries()
	}
	at, _ := slices.BinarySearchFunc(list, id, func(e loose, id ID) int { return e.id.Compare(id) })
	parts := asChunks(slices.Insert(list, at, loose{id, fields}), lim, s.epoch)
	if c == nil || c == &s.tail {
		last := len(parts) - 1
		s.tail = parts[last]
		parts = parts[:last]
	} else {
		s.sealedWeight.remove(c)
		trees.Of(s.sealed).Delete(sealedChunk{first: c.first})
	}
	for i := range parts {
		s.insert(parts[i])
	}
	if s.length == 0 || id.Less(s.firstID) {
		s.firstID = id
	}
	s.length++
}

// insert adds a chunk to the tree, at its place.
func (s *Stream) insert(c chunk) {
	if s.sealed == nil {
		s.sealed = newSealedTree()
	}
	c.buf = trimmed(c.buf)
	trees.Of(s.sealed).Set(sealedChunk{c.first, &c})
	s.sealedWeight.add(&c)
}

// loose is an entry outside of a chunk.
type loose struct {
	id     ID
	fields [][]byte
}

// entries returns the live entries of a chunk. Their bytes are those of the chunk, which never change (invariant 3).
func (c *chunk) entries() (list []loose) {
	for i, off := 0, 0; off < len(c.buf); i++ {
		e := c.entryAt(off)
		if !c.isDead(i) {
			list = append(list, loose{e.id, c.appendFields(nil, e)})
		}
		off = e.end
	}
	return list
}

// asChunks returns the entries as one chunk. If that would exceed the limits, each half becomes a chunk, so that the next
// entries find room.
func asChunks(list []loose, lim Limits, epoch uint64) []chunk {
	c := chunk{first: list[0].id, epoch: epoch}
	for i, e := range list {
		payload := 0
		for _, f := range e.fields {
			payload += len(f)
		}
		if i > 0 && !c.fits(payload, lim) {
			half := len(list) / 2
			return append(asChunks(list[:half], lim, epoch), asChunks(list[half:], lim, epoch)...)
		}
		c.add(e.id, e.fields)
	}
	return []chunk{c}
}
