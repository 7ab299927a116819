package streams

import (
	"encoding/binary"
	"math/bits"
	"sort"

	"github.com/millrace-io/millrace/internal/state/trees"
)

// Part is the size of a part of a stream: the number of entries and their encoded size in bytes.
type Part struct {
	Entries uint64
	Bytes   int64
}

func (p *Part) add(o Part) {
	p.Entries += o.Entries
	p.Bytes += o.Bytes
}

func (p Part) without(o Part) Part { return Part{p.Entries - o.Entries, p.Bytes - o.Bytes} }

// CountAfter returns how many entries are above id.
func (s *Stream) CountAfter(id ID) uint64 { return s.PartAfter(id).Entries }

// PartAfter returns the number and size of the entries above id. It visits every chunk between id and the nearer end of the stream,
// and every page of pack references above id.
func (s *Stream) PartAfter(id ID) Part { return s.partAfter(id, s.readAfter) }

// MaxPartAfter returns an upper bound for PartAfter without reading a pack.
func (s *Stream) MaxPartAfter(id ID) Part { return s.partAfter(id, wholePack) }

// packCounter counts the entries above id in a pack that begins at or below id.
type packCounter func(p packRef, id ID) Part

func (s *Stream) partAfter(id ID, count packCounter) Part {
	packed := s.Packed()
	p := s.chunksAfter(id, Part{s.length, s.EntryBytes()}.without(Part{packed.Entries, packed.Bytes}))
	if id.Less(s.firstID) {
		p.add(Part{packed.Entries, packed.Bytes})
	} else if id.Less(s.LastPacked()) {
		p.add(packsAfter(s, id, count))
	}
	return p
}

// packsAfter counts the packed entries above id.
func packsAfter(s *Stream, id ID, count packCounter) (sum Part) {
	wholePage := func(page pageItem) bool {
		if id.Less(page.key) {
			sum.add(page.part())
		}
		return id.Less(page.key)
	}
	s.packs.scan(id, wholePage, func(p packRef) bool {
		if id.Less(p.firstLive) {
			sum.add(Part{uint64(p.live), p.bytes})
			return true
		}
		sum.add(count(p, id))
		return true
	})
	return sum
}

func wholePack(p packRef, id ID) Part {
	if !id.Less(p.lastLive) {
		return Part{}
	}
	return Part{uint64(p.live), p.bytes}
}

func (s *Stream) readAfter(p packRef, id ID) (sum Part) {
	if id == p.last && p.pack.shared {
		return sum
	}
	o := s.loadPack(p.target(), PackIDs)
	for i := range o.chunks {
		if !id.Less(o.chunks[i].last) {
			continue
		}
		if c := p.chunk(o, i); c != nil && id.Less(c.first) {
			sum.add(c.all())
		} else if c != nil {
			sum.add(c.after(id))
		}
	}
	return sum
}

// chunksAfter counts the unpacked entries above id. all must be the total of the unpacked entries.
func (s *Stream) chunksAfter(id ID, all Part) Part {
	holder := s.floor(id)
	switch holder {
	case nil:
		return all
	case &s.tail:
		return s.tail.after(id)
	}
	p := holder.after(id)
	begun := sort.Search(s.numSealed(), func(i int) bool {
		c, _ := trees.Of(s.sealed).GetAt(i)
		return id.Less(c.first)
	})
	if begun > s.numSealed()/2 {
		s.reverseSealed(func(c sealedChunk) bool {
			if c.chunk == holder {
				return false
			}
			p.add(c.all())
			return true
		})
		p.add(s.tail.all())
		return p
	}
	upTo := holder.all().without(p)
	s.scanSealed(func(c sealedChunk) bool {
		if c.chunk == holder {
			return false
		}
		upTo.add(c.all())
		return true
	})
	return all.without(upTo)
}

// all counts the chunk's live entries.
func (c *chunk) all() Part { return Part{uint64(c.live), c.entryBytes()} }

// after counts the chunk's live entries above id.
func (c *chunk) after(id ID) (p Part) {
	if !id.Less(c.last) {
		return p
	}
	for i, off := 0, 0; off < len(c.buf); i++ {
		e := c.entryAt(off)
		off = e.end
		if id.Less(e.id) && !c.isDead(i) {
			p.add(Part{1, int64(c.sizeOf(e))})
		}
	}
	return p
}

// MaxEntrySize returns an upper bound on what an entry with these names and values adds to EntryBytes.
func MaxEntrySize(fields [][]byte) int64 {
	const frame = 1 + 2*binary.MaxVarintLen64 + 3*binary.MaxVarintLen32 // flags, ID, and three lengths
	size := int64(frame)
	for _, f := range fields {
		size += int64(len(f) + 1 + bits.Len(uint(len(f)))/7)
	}
	return size
}
