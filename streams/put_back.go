package streams

import (
	"slices"

	"github.com/millrace-io/millrace/internal/state/trees"
)

// PutBack is the inverse of Drop: it inserts an entry in ID order, and changes no counter except the length. The caller must ensure
// that the ID is not above LastID and not in use.
func (s *Stream) PutBack(id ID, fields [][]byte, lim Limits) {
	unpackAt(s, id)
	c := s.floor(id)
	if c == nil {
		c = s.head()
	}
	var list []decodedEntry
	if c != nil {
		list = c.entries()
	}
	at, _ := slices.BinarySearchFunc(list, id, func(e decodedEntry, id ID) int { return e.id.Compare(id) })
	parts := buildChunks(slices.Insert(list, at, decodedEntry{id, fields}), lim, s.epoch)
	if c == nil || c == &s.tail {
		last := len(parts) - 1
		s.tail = parts[last]
		parts = parts[:last]
	} else {
		s.sealedSize.remove(c)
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

// insert adds a chunk to the tree at any position.
func (s *Stream) insert(c chunk) {
	if s.sealed == nil {
		s.sealed = newSealedTree()
	}
	c.buf = shrinkBuffer(c.buf)
	trees.Of(s.sealed).Set(sealedChunk{c.first, &c})
	s.sealedSize.add(&c)
}

// A decodedEntry is an entry outside of a chunk.
type decodedEntry struct {
	id     ID
	fields [][]byte
}

// entries returns the live entries of a chunk. Their fields alias the chunk's buffer, which never changes (invariant 3).
func (c *chunk) entries() (list []decodedEntry) {
	for i, off := 0, 0; off < len(c.buf); i++ {
		e := c.entryAt(off)
		if !c.isDead(i) {
			list = append(list, decodedEntry{e.id, c.appendFields(nil, e)})
		}
		off = e.end
	}
	return list
}

// buildChunks encodes the entries as one chunk. If that would exceed the limits, it splits the list in half, which leaves space for
// further inserts.
func buildChunks(list []decodedEntry, lim Limits, epoch uint64) []chunk {
	c := chunk{first: list[0].id, epoch: epoch}
	for i, e := range list {
		payload := 0
		for _, f := range e.fields {
			payload += len(f)
		}
		if i > 0 && !c.fits(payload, lim) {
			half := len(list) / 2
			return append(buildChunks(list[:half], lim, epoch), buildChunks(list[half:], lim, epoch)...)
		}
		c.add(e.id, e.fields)
	}
	return []chunk{c}
}
